//! The ways to read a text: as it is, without its escapes, and with its base64 decoded, which may again hold either.

use std::ops::Range;

use base64::Engine as _;
use base64::alphabet::STANDARD;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};

use crate::unescape::Unescaped;

/// How many layers of base64 are decoded.
const MAX_DEPTH: usize = 3;

/// Decodes letters that were cut out of longer base64.
const BASE64: GeneralPurpose = GeneralPurpose::new(&STANDARD, NO_PAD.with_decode_allow_trailing_bits(true));

/// One way to read a part of a text.
pub(crate) struct Reading<'a> {
    pub(crate) bytes: &'a [u8],
    /// How many layers of base64 were decoded for it.
    pub(crate) depth: usize,
    /// The part of the text that a range stands for.
    pub(crate) source: &'a dyn Fn(Range<usize>) -> Range<usize>,
}

/// Visits each reading of `text` that has at least `shortest` bytes.
pub(crate) fn each(text: &[u8], shortest: usize, visit: &mut dyn FnMut(&Reading<'_>)) {
    if text.len() >= shortest {
        Reading { bytes: text, depth: 0, source: &|range| range }.unfold(shortest, visit);
    }
}

impl Reading<'_> {
    fn unfold(&self, shortest: usize, visit: &mut dyn FnMut(&Reading<'_>)) {
        visit(self);
        let Some(unescaped) = Unescaped::of(self.bytes) else { return self.decode(shortest, visit) };
        let source = &|range| (self.source)(unescaped.source(range));
        let plain = Reading { bytes: &unescaped.bytes, depth: self.depth, source };
        visit(&plain);
        plain.decode(shortest, visit);
    }

    /// Other letters can precede base64, as in a path, so each run of letters is decoded from each of its first four.
    fn decode(&self, shortest: usize, visit: &mut dyn FnMut(&Reading<'_>)) {
        if self.depth == MAX_DEPTH {
            return;
        }
        let shortest = shortest.max(crate::parts::MIN_WORD_BYTES);
        let mut decoded = Vec::new();
        for run in runs(self.bytes, (shortest * 4).div_ceil(3)) {
            for start in run.clone().take(4) {
                // A single letter holds no byte.
                let end = run.end - usize::from((run.end - start) % 4 == 1);
                decoded.clear();
                if BASE64.decode_vec(&self.bytes[start..end], &mut decoded).is_ok() {
                    self.unfold_decoded(start, &decoded, shortest, visit);
                }
            }
        }
    }

    /// Visits the parts of `decoded` that are text. Its letters begin at `start`.
    fn unfold_decoded(
        &self,
        start: usize,
        decoded: &[u8],
        shortest: usize,
        visit: &mut dyn FnMut(&Reading<'_>),
    ) {
        let mut offset = 0;
        for chunk in decoded.utf8_chunks() {
            let bytes = chunk.valid().as_bytes();
            if bytes.len() >= shortest {
                // A letter that also holds bits of a neighbouring byte stays, so that the rest can still be decoded.
                let source = &|range: Range<usize>| {
                    let first = start + ((offset + range.start) * 4).div_ceil(3);
                    (self.source)(first..first.max(start + (offset + range.end) * 4 / 3))
                };
                Reading { bytes, depth: self.depth + 1, source }.unfold(shortest, visit);
            }
            offset += bytes.len() + chunk.invalid().len();
        }
    }
}

/// The runs of at least `length` letters of base64.
fn runs(text: &[u8], length: usize) -> impl Iterator<Item = Range<usize>> {
    let is_letter = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/');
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
