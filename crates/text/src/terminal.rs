//! Sanitizes untrusted text, such as run logs, for display in a terminal.
//!
//! Providers and scripts can print anything. Colors pass through, but sequences that move the cursor, set the title,
//! write the clipboard or overwrite earlier lines are rendered as visible text.

use std::fmt::Write as _;

/// The maximum length of an allowed color sequence.
const SGR_LIMIT: usize = 64;

/// A streaming sanitizer. Its output is valid UTF-8 whose only controls are newlines, tabs and optionally colors (`ESC
/// [ … m`), regardless of chunk boundaries.
#[derive(Debug)]
pub struct Filter {
    colour: bool,
    state: State,
    /// The bytes of an incomplete UTF-8 character.
    partial: Vec<u8>,
    /// Whether a color is active and needs a reset.
    coloured: bool,
}

#[derive(Debug, PartialEq, Eq)]
enum State {
    Ground,
    /// A carriage return, which is part of a line break if a line feed follows.
    Return,
    /// An incomplete escape sequence, which may be a color.
    Escape(String),
}

impl Filter {
    /// Creates a filter that preserves colors if `colour` is set, and otherwise strips them.
    pub const fn new(colour: bool) -> Self {
        Self { colour, state: State::Ground, partial: Vec::new(), coloured: false }
    }

    /// Processes a chunk, and returns the sanitized text that is ready for display.
    pub fn push(&mut self, bytes: &[u8]) -> String {
        let mut out = String::with_capacity(bytes.len());
        let joined;
        let mut rest = if self.partial.is_empty() {
            bytes
        } else {
            joined = [&*std::mem::take(&mut self.partial), bytes].concat();
            &*joined
        };
        while !rest.is_empty() {
            match std::str::from_utf8(rest) {
                Ok(text) => {
                    self.text(text, &mut out);
                    break;
                }
                Err(error) => {
                    let (valid, after) = rest.split_at(error.valid_up_to());
                    self.text(std::str::from_utf8(valid).unwrap_or_default(), &mut out);
                    let Some(length) = error.error_len() else {
                        self.partial = after.to_vec();
                        break;
                    };
                    self.char(char::REPLACEMENT_CHARACTER, &mut out);
                    rest = &after[length..];
                }
            }
        }
        out
    }

    /// Flushes buffered input, and resets any active color.
    pub fn finish(&mut self) -> String {
        let mut out = String::new();
        if !std::mem::take(&mut self.partial).is_empty() {
            self.char(char::REPLACEMENT_CHARACTER, &mut out);
        }
        self.flush_pending(&mut out);
        if std::mem::take(&mut self.coloured) {
            out.push_str("\x1b[0m");
        }
        out
    }

    fn text(&mut self, text: &str, out: &mut String) {
        let mut rest = text;
        while !rest.is_empty() {
            if self.state == State::Ground {
                let plain =
                    rest.bytes().take_while(|byte| matches!(byte, b' '..=b'~' | b'\n' | b'\t')).count();
                out.push_str(&rest[..plain]);
                rest = &rest[plain..];
            }
            if let Some(char) = rest.chars().next() {
                self.char(char, out);
                rest = &rest[char.len_utf8()..];
            }
        }
    }

    fn char(&mut self, char: char, out: &mut String) {
        match &mut self.state {
            State::Ground => self.ground(char, out),
            // Several CRs before an LF are one line break.
            State::Return if char == '\r' => {}
            State::Return => {
                self.flush_pending(out);
                if char != '\n' {
                    self.ground(char, out);
                }
            }
            State::Escape(sequence) => {
                let fits = match (sequence.len(), char) {
                    (0, '[') => true,
                    (0, _) => false,
                    (length, '0'..='9' | ';' | ':') => length < SGR_LIMIT,
                    (_, 'm') => return self.colour(out),
                    _ => false,
                };
                if fits {
                    sequence.push(char);
                } else {
                    self.flush_pending(out);
                    self.ground(char, out);
                }
            }
        }
    }

    fn ground(&mut self, char: char, out: &mut String) {
        match char {
            '\x1b' => self.state = State::Escape(String::new()),
            '\r' => self.state = State::Return,
            _ => out.push(visible(char)),
        }
    }

    /// Flushes a pending CR or incomplete escape sequence as visible text.
    fn flush_pending(&mut self, out: &mut String) {
        match std::mem::replace(&mut self.state, State::Ground) {
            State::Ground => {}
            State::Return => out.push('\n'),
            State::Escape(sequence) => {
                out.push('\u{241B}');
                out.push_str(&sequence);
            }
        }
    }

    fn colour(&mut self, out: &mut String) {
        if let State::Escape(sequence) = std::mem::replace(&mut self.state, State::Ground)
            && self.colour
        {
            self.coloured = !matches!(sequence.as_str(), "[" | "[0");
            // Writing into a string can't fail.
            let _ = write!(out, "\x1b{sequence}m");
        }
    }
}

/// Replaces a control character with a visible placeholder.
fn visible(char: char) -> char {
    match char {
        '\n' | '\t' => char,
        // Unicode's Control Pictures block follows ASCII order.
        '\0'..='\x1f' => char::from_u32(0x2400 + u32::from(char)).unwrap_or(char::REPLACEMENT_CHARACTER),
        '\x7f' => '\u{2421}',
        char if crate::is_control_or_bidi(char) => char::REPLACEMENT_CHARACTER,
        char => char,
    }
}

/// Sanitizes text and strips colors, preserving line breaks.
pub fn text(text: &str) -> String {
    let mut filter = Filter::new(false);
    filter.push(text.as_bytes()) + &filter.finish()
}

/// Sanitizes text into one line, replacing line breaks and tabs with spaces.
pub fn line(given: &str) -> String {
    text(given).trim().split(['\n', '\t']).map(str::trim).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn filtered(colour: bool, pieces: &[&[u8]]) -> String {
        let mut filter = Filter::new(colour);
        let mut out: String = pieces.iter().map(|piece| filter.push(piece)).collect();
        out.push_str(&filter.finish());
        out
    }

    #[test]
    fn unsafe_sequences_are_made_visible() {
        let table: &[(&[u8], &str)] = &[
            (b"plan: 1 to add\n\tindented\n", "plan: 1 to add\n\tindented\n"),
            ("größe ✓ 大".as_bytes(), "größe ✓ 大"),
            (b"\x1b[1m\x1b[38;5;12mbold\x1b[0m", "\x1b[1m\x1b[38;5;12mbold\x1b[0m"),
            (b"\x1b[38:2::1:2:3mx\x1b[m", "\x1b[38:2::1:2:3mx\x1b[m"),
            // An unterminated color must not leak into the prompt.
            (b"\x1b[31mred", "\x1b[31mred\x1b[0m"),
            // Cursor, screen, title, clipboard, hyperlink, device control, character set, reset.
            (b"\x1b[2J\x1b[1;1H", "␛[2J␛[1;1H"),
            (b"\x1b]0;title\x07", "␛]0;title␇"),
            (b"\x1b]52;c;eA==\x1b\\", "␛]52;c;eA==␛\\"),
            (b"\x1bP$q\x1b\\", "␛P$q␛\\"),
            (b"\x1b(0\x1bc", "␛(0␛c"),
            // Sequences that only resemble colors.
            (b"\x1b[?25h\x1b[>4;2m\x1b[1 m\x1b[1\x1b[2m", "␛[?25h␛[>4;2m␛[1 m␛[1\x1b[2m\x1b[0m"),
            (b"\x1b[", "␛["),
            (b"\x1b", "␛"),
            (b"a\0b\x08c\x7f", "a␀b␈c␡"),
            // C1 control characters, UTF-8 encoded and raw.
            ("\u{9b}2J\u{85}".as_bytes(), "\u{fffd}2J\u{fffd}"),
            (b"\x9b2J\xff", "\u{fffd}2J\u{fffd}"),
            (b"cut \xe2\x82", "cut \u{fffd}"),
            // Bidirectional overrides.
            ("a\u{202e}b\u{2066}c".as_bytes(), "a\u{fffd}b\u{fffd}c"),
            // A line that would overwrite another.
            (b"50%\r100%\r\ndone\r", "50%\n100%\ndone\n"),
            (b"a\r\r\nb", "a\nb"),
        ];
        for (bytes, shown) in table {
            assert_eq!(filtered(true, &[bytes]), *shown, "{:?}", String::from_utf8_lossy(bytes));
        }
    }

    #[test]
    fn disabled_colors_are_stripped() {
        assert_eq!(filtered(false, &[b"\x1b[1mbold\x1b[0m \x1b[2J"]), "bold ␛[2J");
    }

    #[test]
    fn line_collapses_breaks_and_tabs() {
        assert_eq!(line(" a\nb\tc\x1b[31m\r\n\x07 "), "a b c ␇");
    }

    /// Checks, independently of the filter, that `text` has no control characters outside color sequences.
    fn is_safe(text: &str, colour: bool) -> bool {
        let mut rest = text;
        while let Some(start) = rest.find('\x1b') {
            let Some(length) = rest[start..].find('m') else { return false };
            let parameters = &rest[start + 1..start + length];
            let is_sgr = parameters.strip_prefix('[').is_some_and(|parameters| {
                parameters.chars().all(|char| char.is_ascii_digit() || ";:".contains(char))
            });
            if !colour || !is_sgr || rest[..start].chars().any(is_unsafe) {
                return false;
            }
            rest = &rest[start + length + 1..];
        }
        !rest.chars().any(is_unsafe)
    }

    fn is_unsafe(char: char) -> bool {
        (char.is_control() && char != '\n' && char != '\t') || "\u{202e}\u{2067}\u{200f}".contains(char)
    }

    /// Generates bytes with many escape sequences and invalid UTF-8.
    fn hostile_bytes() -> impl Strategy<Value = Vec<u8>> {
        let piece = prop_oneof![
            proptest::collection::vec(any::<u8>(), 0..6),
            "[ -~]{0,8}".prop_map(String::into_bytes),
            proptest::sample::select(vec![
                &b"\x1b"[..],
                b"\x1b[",
                b"\x1b[31m",
                b"\x1b[0m",
                b"\x1b[2J",
                b"\x1b]0;",
                b"\x07",
                b"\r",
                b"\n",
                b"\r\n",
                b"\xc2\x9b",
                b"\xe2\x80\xae",
                b"\xf0\x9f",
                b"31m",
                b";",
                b"m",
                b"\x9c",
            ])
            .prop_map(<[u8]>::to_vec),
        ];
        proptest::collection::vec(piece, 0..24).prop_map(|pieces| pieces.concat())
    }

    proptest! {
        #[test]
        fn output_is_always_safe(bytes in hostile_bytes(), colour in any::<bool>()) {
            let shown = filtered(colour, &[&bytes]);
            prop_assert!(is_safe(&shown, colour), "{:?}", shown);
        }

        #[test]
        fn chunk_boundaries_do_not_affect_output(
            bytes in hostile_bytes(),
            colour in any::<bool>(),
            cuts in proptest::collection::vec(any::<proptest::sample::Index>(), 0..8),
        ) {
            let mut cuts: Vec<_> = cuts.iter().map(|cut| cut.index(bytes.len() + 1)).collect();
            cuts.extend([0, bytes.len()]);
            cuts.sort_unstable();
            let pieces: Vec<_> = cuts.windows(2).map(|pair| &bytes[pair[0]..pair[1]]).collect();
            prop_assert_eq!(filtered(colour, &pieces), filtered(colour, &[&bytes]));
        }

        #[test]
        fn plain_text_is_unchanged(text in "[a-zA-Z0-9 äöü✓大\n\t.:/{}\"'-]{0,64}") {
            prop_assert_eq!(filtered(true, &[text.as_bytes()]), text);
        }

        #[test]
        fn line_never_has_line_break(text in any::<String>()) {
            prop_assert!(!line(&text).contains(['\n', '\r', '\t', '\x1b']));
        }
    }
}
