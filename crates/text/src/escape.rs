//! Escapes text for terminals and shells.

/// Whether `char` is a control character or a bidirectional formatting character.
pub fn is_control_or_bidi(char: char) -> bool {
    char.is_control()
        || matches!(char, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Escapes control and bidirectional characters as `\n` or `\u{1b}`, producing one terminal-safe line. See
/// [`is_control_or_bidi`].
pub fn escaped(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for char in text.chars() {
        if is_control_or_bidi(char) { shown.extend(char.escape_debug()) } else { shown.push(char) }
    }
    shown
}

/// Strips ANSI CSI sequences, such as colors (`ESC [ … m`).
///
/// Other control characters stay. `anstream` drops them, which would join a secret to the next word and so hide it from masking.
pub fn without_colours(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut parts = text.split("\u{1b}[");
    plain.push_str(parts.next().unwrap_or_default());
    for part in parts {
        // A truncated sequence has no final byte.
        let end = part.find(|c: char| c.is_ascii_alphabetic()).map_or(part.len(), |end| end + 1);
        plain.push_str(&part[end..]);
    }
    plain
}

/// The text as one word of a POSIX shell, quoted only if necessary.
pub fn shell_word(text: &str) -> String {
    // Quoting fails only for a NUL, which is left for the command's own checks.
    shlex::Quoter::new().allow_nul(true).quote(text).unwrap_or_default().into_owned()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn escapes_only_control_and_bidi_characters() {
        let table = [
            ("größe \"x\" \\ ✓ 大", "größe \"x\" \\ ✓ 大"),
            ("a\u{1b}[2J\r\nb\t", "a\\u{1b}[2J\\r\\nb\\t"),
            ("\u{9b}\u{7f}\0", "\\u{9b}\\u{7f}\\0"),
            ("a\u{202e}b\u{2066}c\u{200f}", "a\\u{202e}b\\u{2066}c\\u{200f}"),
        ];
        for (text, shown) in table {
            assert_eq!(escaped(text), shown);
        }
    }

    #[test]
    fn strips_ansi_sequences() {
        for (text, plain) in [
            ("\u{1b}[31m│\u{1b}[0m \u{1b}[1;31mError: \u{1b}[0mno", "│ Error: no"),
            ("plain", "plain"),
            ("cut off\u{1b}[1;3", "cut off"),
            ("a\u{1b}[2Kb\u{1b}[", "ab"),
        ] {
            assert_eq!(without_colours(text), plain);
        }
    }

    proptest! {
        #[test]
        fn escaped_text_has_no_control_characters(text in any::<String>()) {
            prop_assert!(!escaped(&text).contains(is_control_or_bidi));
        }
    }

    #[test]
    fn shell_words_are_quoted_only_if_necessary() {
        for (text, word) in [
            ("/a/b.c", "/a/b.c"),
            ("", "''"),
            ("a b", "'a b'"),
            (r#"a.b["eu"]"#, r#"'a.b["eu"]'"#),
            ("a.b[0]", "'a.b[0]'"),
            ("it's $x", r#""it's "'$x'"#),
        ] {
            assert_eq!(shell_word(text), word);
        }
    }
}
