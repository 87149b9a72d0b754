//! Removes the escapes of JSON, YAML, HCL and URLs from a text, however deeply they are nested.
//!
//! Whenever the output ends in an escape, that is replaced, so `%255Cn` becomes a newline in one pass. The result need not be
//! the original value: `a\nb` and `a\\nb` give the same. A secret is unescaped in the same way, so the two still match.

use std::ops::Range;

/// A text without its escapes.
pub(crate) struct Unescaped {
    pub(crate) bytes: Vec<u8>,
    /// The offset after each replaced escape, here and in the source.
    anchors: Vec<(usize, usize)>,
}

impl Unescaped {
    /// `None` if the text has no escape.
    pub(crate) fn of(source: &[u8]) -> Option<Self> {
        let mut read = source.iter().position(starts_escape)?;
        let mut text = Self { bytes: Vec::with_capacity(source.len()), anchors: Vec::new() };
        text.bytes.extend_from_slice(&source[..read]);
        // Whether the output may end in the start of an escape.
        let mut is_pending = false;
        while let Some(byte) = source.get(read) {
            if !is_pending && !starts_escape(byte) {
                let rest = &source[read..];
                let plain = rest.iter().position(starts_escape).unwrap_or(rest.len());
                text.bytes.extend_from_slice(&rest[..plain]);
                read += plain;
                continue;
            }
            text.bytes.push(*byte);
            read += 1;
            while text.replace_last_escape(read) {}
            let continues_escape = |last: &u8| last.is_ascii_hexdigit() || matches!(last, b'u' | b'U' | b'x');
            is_pending = text.bytes.last().is_some_and(|last| starts_escape(last) || continues_escape(last));
        }
        (!text.anchors.is_empty()).then_some(text)
    }

    /// Returns whether the output ended in an escape. `read` is how much of the source it stands for.
    fn replace_last_escape(&mut self, read: usize) -> bool {
        let Some((length, meaning)) = last_escape(&self.bytes) else { return false };
        let start = self.bytes.len() - length;
        self.bytes.truncate(start);
        match meaning {
            Meaning::Byte(byte) => self.bytes.push(byte),
            Meaning::Character(char) => self.bytes.extend(char.encode_utf8(&mut [0; 4]).bytes()),
            Meaning::Template(sign) => self.bytes.extend([sign, b'{']),
        }
        while self.anchors.pop_if(|(own, _)| *own > start).is_some() {}
        self.anchors.push((self.bytes.len(), read));
        true
    }

    /// The offset in the source at which the byte at `offset` starts.
    pub(crate) fn source_offset(&self, offset: usize) -> usize {
        let passed = self.anchors.partition_point(|(own, _)| *own <= offset);
        self.anchors[..passed].last().map_or(offset, |(own, source)| source + offset - own)
    }

    /// The part of the source that a range stands for.
    pub(crate) fn source(&self, range: Range<usize>) -> Range<usize> {
        self.source_offset(range.start)..self.source_offset(range.end)
    }
}

const fn starts_escape(byte: &u8) -> bool {
    matches!(byte, b'\\' | b'%' | b'\'' | b'$')
}

enum Meaning {
    Byte(u8),
    Character(char),
    /// `${` or `%{`.
    Template(u8),
}

/// The length and the meaning of the escape at the end of `text`.
fn last_escape(text: &[u8]) -> Option<(usize, Meaning)> {
    let byte = |length, byte| Some((length, Meaning::Byte(byte)));
    match *text {
        [.., b'\\', b'n'] => byte(2, b'\n'),
        [.., b'\\', b'r'] => byte(2, b'\r'),
        [.., b'\\', b't'] => byte(2, b'\t'),
        [.., b'\\', b'b'] => byte(2, 0x08),
        [.., b'\\', b'f'] => byte(2, 0x0c),
        [.., b'\\', other] if !other.is_ascii_alphanumeric() => byte(2, other),
        [.., b'\'', b'\''] => byte(2, b'\''),
        [.., b'$', b'$', b'{'] => Some((3, Meaning::Template(b'$'))),
        [.., b'%', b'%', b'{'] => Some((3, Meaning::Template(b'%'))),
        [.., last] if last.is_ascii_hexdigit() => last_numeric_escape(text),
        _ => None,
    }
}

fn last_numeric_escape(text: &[u8]) -> Option<(usize, Meaning)> {
    if let Some(code) = last_number(text, b"%", 2) {
        return Some((3, Meaning::Byte(u8::try_from(code).ok()?)));
    }
    let character = |length, code| Some((length, Meaning::Character(char::from_u32(code)?)));
    if let Some(low @ 0xdc00..0xe000) = last_number(text, br"\u", 4)
        && let Some(high @ 0xd800..0xdc00) = last_number(&text[..text.len() - 6], br"\u", 4)
    {
        return character(12, 0x1_0000 + ((high - 0xd800) << 10) + (low - 0xdc00));
    }
    [(br"\x", 2), (br"\u", 4), (br"\U", 8)]
        .into_iter()
        .find_map(|(sign, digits)| character(sign.len() + digits, last_number(text, sign, digits)?))
}

/// The value of the hexadecimal digits at the end of `text`, if `sign` precedes them.
fn last_number(text: &[u8], sign: &[u8], digits: usize) -> Option<u32> {
    let (before, digits) = text.split_at(text.len().checked_sub(digits)?);
    let add = |number: u32, digit: &u8| Some(number << 4 | char::from(*digit).to_digit(16)?);
    before.ends_with(sign).then(|| digits.iter().try_fold(0, add))?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_escapes_are_removed_in_one_pass() {
        for (source, expected) in [
            (r#"a\\\"b\\u0026c"#, "a\"b&c"),
            ("%255Cn%C3%A9", "\né"),
            (r"\ud83d\ude00 \U0001F600 \x07", "😀 😀 \u{7}"),
            ("it''s $$${a} %%{b}", "it's ${a} %{b}"),
            (r"C:\\user %4", r"C:\user %4"),
        ] {
            assert_eq!(Unescaped::of(source.as_bytes()).unwrap().bytes, expected.as_bytes(), "{source}");
        }
        assert!(Unescaped::of(br"100% of $a's \user").is_none());
    }

    #[test]
    fn ranges_cover_whole_escapes() {
        let source = r#"x=\\\"%C3%A9\\u0026;"#;
        let text = Unescaped::of(source.as_bytes()).unwrap();
        let sources = [0..2, 2..3, 3..5, 5..6, 6..7].map(|range| &source[text.source(range)]);
        assert_eq!(sources, ["x=", r#"\\\""#, "%C3%A9", r"\\u0026", ";"]);
    }
}
