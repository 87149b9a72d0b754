//! The ways to read a text: as it is, without its escapes, and with its base64 decoded, which may again hold either.

use std::ops::Range;

use base64::Engine as _;
use base64::alphabet::STANDARD;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};

use crate::parts::MIN_SECRET_BYTES;
use crate::unescape::Unescaped;

/// How many layers of base64 are decoded.
const MAX_DEPTH: usize = 3;

/// Decodes letters that were cut out of longer base64.
const BASE64: GeneralPurpose = GeneralPurpose::new(&STANDARD, NO_PAD.with_decode_allow_trailing_bits(true));

const NO_LETTER: u8 = u8::MAX;
/// The six bits that each letter of base64 stands for.
const VALUES: [u8; 256] = {
    let letters = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mut values = [NO_LETTER; 256];
    let mut value = 0;
    while value < 64 {
        values[letters[value as usize] as usize] = value;
        value += 1;
    }
    values
};

/// One way to read a part of a text.
pub(crate) struct Reading<'a> {
    pub(crate) bytes: &'a [u8],
    /// How many layers of base64 were decoded for it.
    pub(crate) depth: usize,
    /// The part of the text that a range stands for.
    pub(crate) source: &'a dyn Fn(Range<usize>) -> Range<usize>,
}

/// What every match has. It spares decoding most words.
#[derive(Clone, Copy)]
pub(crate) struct Least {
    bytes: usize,
    /// Consecutive ASCII bytes. A short secret is found in base64 only beside other text.
    ascii: usize,
}

impl Least {
    /// `None` without patterns.
    pub(crate) fn of(patterns: &[Vec<u8>]) -> Option<Self> {
        let ascii = |pattern: &Vec<u8>| match pattern.is_ascii() {
            true => pattern.len().max(MIN_SECRET_BYTES),
            false => pattern.split(|byte| !byte.is_ascii()).map(<[u8]>::len).max().unwrap_or(0),
        };
        Some(Self { bytes: patterns.iter().map(Vec::len).min()?, ascii: patterns.iter().map(ascii).min()? })
    }

    /// Whether a match can be one byte.
    pub(crate) const fn has_single_bytes(self) -> bool {
        self.bytes == 1
    }

    /// Whether enough consecutive groups of four letters stand for ASCII, which leaves the highest bit of each byte clear.
    fn may_be_in(self, letters: &[u8]) -> bool {
        let is_ascii = |group: &[u8; 4]| {
            let value = |at: usize| VALUES[usize::from(group[at])];
            value(0) & 32 | value(1) & 8 | value(2) & 2 == 0
        };
        let needed = self.ascii.saturating_sub(2) / 3;
        let mut found = 0;
        for group in letters.as_chunks().0 {
            found = if found >= needed || is_ascii(group) { found + 1 } else { 0 };
        }
        found >= needed
    }
}

/// Visits each reading of `text` that may hold a match.
pub(crate) fn each(text: &[u8], least: Least, visit: &mut dyn FnMut(&Reading<'_>)) {
    if text.len() >= least.bytes {
        Reading { bytes: text, depth: 0, source: &|range| range }.unfold(least, visit);
    }
}

impl Reading<'_> {
    fn unfold(&self, least: Least, visit: &mut dyn FnMut(&Reading<'_>)) {
        visit(self);
        let Some(unescaped) = Unescaped::of(self.bytes) else { return self.decode(least, visit) };
        let source = &|range| (self.source)(unescaped.source(range));
        let plain = Reading { bytes: &unescaped.bytes, depth: self.depth, source };
        visit(&plain);
        plain.decode(least, visit);
    }

    /// Other letters can precede base64, as in a path, so each run of letters is decoded from each of its first four.
    fn decode(&self, least: Least, visit: &mut dyn FnMut(&Reading<'_>)) {
        if self.depth == MAX_DEPTH {
            return;
        }
        let mut decoded = Vec::new();
        for run in runs(self.bytes, (least.bytes.max(MIN_SECRET_BYTES) * 4).div_ceil(3)) {
            for start in run.clone().take(4).filter(|start| least.may_be_in(&self.bytes[*start..run.end])) {
                // A single letter holds no byte.
                let end = run.end - usize::from((run.end - start) % 4 == 1);
                decoded.clear();
                if BASE64.decode_vec(&self.bytes[start..end], &mut decoded).is_ok() {
                    self.unfold_decoded(start, &decoded, least, visit);
                }
            }
        }
    }

    /// Visits the parts of `decoded` that are text. Its letters begin at `start`.
    fn unfold_decoded(
        &self,
        start: usize,
        decoded: &[u8],
        least: Least,
        visit: &mut dyn FnMut(&Reading<'_>),
    ) {
        let mut offset = 0;
        for chunk in decoded.utf8_chunks() {
            let bytes = chunk.valid().as_bytes();
            if bytes.len() >= least.bytes.max(MIN_SECRET_BYTES) {
                // A letter that also holds bits of a neighbouring byte stays, so that the rest can still be decoded.
                let source = &|range: Range<usize>| {
                    let first = start + ((offset + range.start) * 4).div_ceil(3);
                    (self.source)(first..first.max(start + (offset + range.end) * 4 / 3))
                };
                Reading { bytes, depth: self.depth + 1, source }.unfold(least, visit);
            }
            offset += bytes.len() + chunk.invalid().len();
        }
    }
}

/// The runs of at least `length` letters of base64.
fn runs(text: &[u8], length: usize) -> impl Iterator<Item = Range<usize>> {
    let is_letter = |byte: &u8| VALUES[usize::from(*byte)] != NO_LETTER;
    let mut start = 0;
    std::iter::from_fn(move || {
        // Looking from the far end skips most of an ordinary text.
        while let Some(other) = text.get(start..start + length)?.iter().rposition(|byte| !is_letter(byte)) {
            start += other + 1;
        }
        let end = start + text[start..].iter().take_while(|byte| is_letter(byte)).count();
        Some(std::mem::replace(&mut start, end)..end)
    })
}
