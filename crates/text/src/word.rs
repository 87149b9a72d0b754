//! Tells where a secret that is an ordinary word, such as `postgres`, is a value, and where it is a name or a part of one.

use std::ops::Range;

use crate::escape::without_colours;

/// How much of its line, on each side of a word, [`is_value`] reads.
pub const CONTEXT_BYTES: usize = 96;

/// The length of `infrastructure`. A longer text is more likely a passphrase.
const MAX_LETTERS: usize = 14;
/// As in `postgres`.
const MAX_CONSONANTS: usize = 4;

/// The words with which Terraform describes a plan and an apply. Masking one in such a sentence would only give it away.
const TERRAFORM_WORDS: &str = "terraform opentofu create created update updated replace replaced replacement destroy destroyed \
    change changed changes import imported forget resource resources module provider complete";

/// Whether the text is a single pronounceable word, in lower case, in upper case or capitalized.
#[must_use]
pub fn is_ordinary(text: &[u8]) -> bool {
    let is_vowel = |letter: &u8| b"aeiouy".contains(&letter.to_ascii_lowercase());
    let [first, rest @ ..] = text else { return false };
    text.len() <= MAX_LETTERS
        && (first.is_ascii_alphabetic() && rest.iter().all(u8::is_ascii_lowercase)
            || text.iter().all(u8::is_ascii_uppercase))
        && text.iter().any(is_vowel)
        && text.split(is_vowel).all(|consonants| consonants.len() <= MAX_CONSONANTS)
}

/// Whether a key has the form of an attribute's name, such as `s3_bucket`.
#[must_use]
pub fn is_attribute_name(key: &[u8]) -> bool {
    key.contains(&b'_') && key.iter().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'))
}

/// Whether the word at `range` stands on its own as a value. It does not in `postgresql`, `module.postgres` or `postgres = 1`.
///
/// `text` can be a log, a value, or a value with JSON escapes.
#[must_use]
pub fn is_value(text: &[u8], range: &Range<usize>) -> bool {
    let (before, after) = &surroundings(text, range);
    let word = &text[range.clone()];
    let is_terraforms = TERRAFORM_WORDS.split(' ').any(|own| own.as_bytes().eq_ignore_ascii_case(word));
    !(is_joined(before, after) || is_name(before, after) || is_terraforms && is_in_sentence(before, after))
}

/// Whether the text at `range` is all of a value: of `text` itself, of a quoted string, or of what a line assigns or prints.
#[must_use]
pub fn is_whole_value(text: &[u8], range: &Range<usize>) -> bool {
    let (before, after) = surroundings(text, range);
    let is_quoted = before.ends_with('"') && after.starts_with('"');
    let starts = before.is_empty() || ["=", "= ", "-> ", "): "].iter().any(|start| before.ends_with(start));
    let ends = after.is_empty() || after == "]" || after.starts_with(" -> ");
    (is_quoted || starts && ends) && !is_name(&before, &after)
}

/// The rest of the line on each side of `range`, without colours and JSON escapes.
fn surroundings(text: &[u8], range: &Range<usize>) -> (String, String) {
    let plain =
        |bytes| without_colours(&String::from_utf8_lossy(bytes)).replace(r"\n", "\n").replace(r#"\""#, "\"");
    let before = plain(&text[range.start.saturating_sub(CONTEXT_BYTES)..range.start]);
    let after = plain(&text[range.end..text.len().min(range.end + CONTEXT_BYTES)]);
    (
        before.rsplit('\n').next().unwrap_or_default().to_owned(),
        after.split('\n').next().unwrap_or_default().to_owned(),
    )
}

fn is_letter(char: char) -> bool {
    char.is_alphanumeric() || char == '_'
}

/// Whether the word is a part of a longer word, an address or a host name.
fn is_joined(before: &str, after: &str) -> bool {
    let follows_escape = matches!(
        before.as_bytes(),
        [.., b'\\', b'r' | b't'] | [.., b'%', b'0'..=b'7', _] | [.., b'\\', b'u', _, _, _, _]
    );
    before.strip_suffix('-').unwrap_or(before).ends_with(is_letter) && !follows_escape
        || before.ends_with('.') && !before.ends_with("..")
        || after.strip_prefix(['-', '.']).unwrap_or(after).starts_with(is_letter)
}

/// Whether the word is the key of an instance, the label of a block, or a key in HCL, JSON or YAML.
fn is_name(before: &str, after: &str) -> bool {
    let (before, after, is_quoted) = match before.strip_suffix('"').zip(after.strip_prefix('"')) {
        Some((before, after)) => (before, after, true),
        None => (before, after, false),
    };
    let starts_line = before.trim_start_matches([' ', '+', '-', '~']).is_empty();
    let starts_member = starts_line || before.trim_end().ends_with(['{', ',']);
    let assigned = after.trim_start().strip_prefix('=');
    is_quoted
        && after.starts_with(']')
        && before.strip_suffix('[').is_some_and(|name| name.ends_with(is_letter))
        || matches!(after.split('#').next().unwrap_or_default().trim_end(), " {" | " {}")
        || assigned.is_some_and(|value| !value.is_empty() && !value.starts_with('='))
        || is_quoted && starts_member && after.starts_with(':')
        || starts_line && (after == ":" || after.starts_with(": "))
}

fn is_in_sentence(before: &str, after: &str) -> bool {
    before.strip_suffix(' ').is_some_and(|rest| !rest.ends_with([':', '=']))
        || after.strip_prefix(' ').is_some_and(|rest| rest.starts_with(char::is_alphabetic))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finds(word: &str, text: &str) -> bool {
        text.match_indices(word).any(|(start, _)| is_value(text.as_bytes(), &(start..start + word.len())))
    }

    #[test]
    fn only_single_pronounceable_words_are_ordinary() {
        for word in ["postgres", "Production", "ENABLED", "infrastructure"] {
            assert!(is_ordinary(word.as_bytes()), "{word}");
        }
        for other in ["", "hunter2", "my-secret", "db_admin", "xkqjzhwa", "PostGres", "correcthorsebattery"] {
            assert!(!is_ordinary(other.as_bytes()), "{other}");
        }
    }

    #[test]
    fn word_on_its_own_is_a_value() {
        for text in [
            "postgres",
            "+ user = \"postgres\"",
            "~ user = \"postgres\" -> \"app\"",
            "db://app:postgres@host",
            "app%3Apostgres%40host",
            r#"{"users":["postgres"]}"#,
            r#"{\"user\":\"postgres\"}"#,
            r"first\npostgres\nlast",
            "a.b (local-exec): \u{1b}[0mpostgres",
            "psql -W postgres -h db",
            "the password is postgres.",
            "parsing \"postgres\": invalid syntax",
            "PASSWORD=postgres",
            "[id=postgres]",
            "PASSWORD=postgres\0USER=app",
        ] {
            assert!(finds("postgres", text), "{text}");
        }
    }

    #[test]
    fn names_and_their_parts_are_not_values() {
        for text in [
            "postgresql",
            "my-postgres-db",
            "postgres_role.app",
            "\u{1b}[1m  # terraform_data.postgres\u{1b}[0m will be created",
            "module.a[0].postgres.b",
            "a.b[\"postgres\"]: Creating...",
            "+ resource \"terraform_data\" \"postgres\" {",
            "+ postgres { # forces replacement",
            "\u{1b}[32m+\u{1b}[0m postgres     = 1",
            "+ \"postgres\" = 1",
            r#"{"a":1,"postgres":2}"#,
            r"a: 1\n  postgres:\n    b: 2",
        ] {
            assert!(!finds("postgres", text), "{text}");
        }
    }

    #[test]
    fn terraforms_sentences_stay_readable() {
        assert!(!finds("destroy", "  - destroy\nPlan: 0 to add, 0 to change, 1 to destroy."));
        assert!(!finds("terraform", "run \"terraform init\", or delete .terraform/ and run terraform"));
        for text in ["terraform", "+ user = \"terraform\"", "a.b (local-exec): terraform", "USER=terraform"] {
            assert!(finds("terraform", text), "{text}");
        }
    }
}
