//! Character classes for identifiers, and formatting of invalid characters.

use std::sync::LazyLock;

use regex::Regex;

/// Matches by Unicode category, because the standard library's predicates also accept `Ⅷ` and `²`.
static LETTERS: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"^\pL$").ok());
static DIGITS: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"^\p{Nd}$").ok());

fn is_of(category: &LazyLock<Option<Regex>>, c: char) -> bool {
    category.as_ref().is_some_and(|category| category.is_match(c.encode_utf8(&mut [0; 4])))
}

/// Whether `c` can start an identifier.
pub(crate) fn starts_name(c: char) -> bool {
    c == '_' || if c.is_ascii() { c.is_ascii_alphabetic() } else { is_of(&LETTERS, c) }
}

/// Whether `c` can continue an identifier.
pub(crate) fn continues_name(c: char) -> bool {
    starts_name(c) || if c.is_ascii() { c.is_ascii_digit() } else { is_of(&DIGITS, c) }
}

/// Whether `text` is an identifier or keyword.
pub(crate) fn is_name(text: &str) -> bool {
    text.starts_with(starts_name) && text.chars().all(continues_name)
}

/// Formats a character for an error message, using its code point if it is unprintable.
pub(super) fn describe_char(c: char) -> String {
    let is_seen = c.escape_debug().len() == 1 || c.is_ascii_graphic();
    if is_seen { format!("`{c}`") } else { format!("the character U+{:04X}", u32::from(c)) }
}
