//! Masks sensitive values in policy output.
//!
//! A policy can print any input, so its output is searched for sensitive parameters and for plan values marked by
//! `after_sensitive` and similar fields.
//!
//! - Strings are found as in logs and reviews, by the `mask` crate.
//! - Numbers are masked in each format that policies use.
//! - Keys of a sensitive map are masked unless they look like attribute names, which messages need.
//! - If a message truncates a secret, the remaining prefix is masked.
//!
//! Derived values, such as substrings and case conversions, are not detected. Masking prevents accidental
//! leaks; it does not stop a malicious policy.

mod numbers;

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use mask::Mask;

use self::numbers::other_spellings;
use crate::data::show::TRUNCATION_MARKER;
use crate::data::{Data, Key, show};

/// The replacement for a masked value.
pub const MASK: &str = "(sensitive value)";

/// Shorter prefixes of truncated secrets are not masked, because they would match ordinary words.
const MIN_PREFIX_LENGTH: usize = 8;

/// Shorter keys of a sensitive map are not masked.
const MIN_KEY_LENGTH: usize = 8;

/// Whether a key of a sensitive map looks like data rather than an attribute name.
pub(crate) fn is_secret_key(key: &str) -> bool {
    key.chars().count() >= MIN_KEY_LENGTH && !key.chars().all(|c| c.is_ascii_alphabetic() || "_-".contains(c))
}

/// A set of strings to mask. Cheap to clone.
#[derive(Clone, Default)]
pub struct Secrets {
    texts: Arc<BTreeSet<String>>,
    mask: Option<Arc<Mask>>,
}

impl std::fmt::Debug for Secrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Secrets").finish_non_exhaustive()
    }
}

impl Secrets {
    /// Creates a set of secrets, ignoring empty strings.
    pub fn new(texts: impl IntoIterator<Item = String>) -> Secrets {
        let texts: BTreeSet<String> = texts.into_iter().filter(|text| !text.is_empty()).collect();
        Secrets { mask: Mask::of(&texts).map(Arc::new), texts: texts.into() }
    }

    /// Appends the secrets in fully sensitive `data` to `texts`: its values, and keys that do not look like attribute
    /// names.
    pub fn collect(data: &Data, texts: &mut Vec<String>) {
        match data {
            Data::Str(text) => texts.push(text.to_text().into_owned()),
            Data::Int(_) => texts.push(show::show_data(data)),
            Data::Float(float) => {
                texts.push(show::show_data(data));
                texts.extend(other_spellings(*float));
            }
            Data::List(items) => items.iter().for_each(|item| Secrets::collect(item, texts)),
            Data::Map(map) => {
                for (key, item) in map.entries() {
                    texts.extend(Some(show::show_key(key)).filter(|key| is_secret_key(key)));
                    Secrets::collect(item, texts);
                }
            }
            Data::Undefined | Data::Null | Data::Bool(_) => {}
        }
    }

    /// Whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.texts.is_empty()
    }

    /// Masks the secrets in a text.
    pub fn mask(&self, text: &str) -> String {
        replace(text, self.mask.iter().flat_map(|mask| mask.find_in_value(text)).collect())
    }

    /// Masks complete and truncated secrets in a message.
    pub(crate) fn mask_message(&self, text: &str) -> String {
        let Some(mask) = &self.mask else { return text.to_owned() };
        let mut found = mask.find_in_value(text);
        for (cut, _) in text.match_indices(TRUNCATION_MARKER) {
            // The cut can be inside an escape.
            let end = text[..cut].trim_end_matches('\\').len();
            let length = mask.cut_off(&text.as_bytes()[end.saturating_sub(mask.margin())..end]);
            found.extend((length >= MIN_PREFIX_LENGTH).then_some(end - length..end));
        }
        replace(text, found)
    }

    fn is_secret(&self, text: &str) -> bool {
        self.texts.contains(text)
    }

    /// Masks the secrets in data.
    pub fn mask_data(&self, data: &Data) -> Data {
        if self.is_empty() {
            return data.clone();
        }
        match data {
            Data::Str(text) => {
                let text = text.to_text();
                if self.is_secret(&text) { MASK.into() } else { self.mask(&text).into() }
            }
            Data::Int(_) | Data::Float(_) if self.is_secret(&show::show_data(data)) => MASK.into(),
            Data::List(items) => Data::list(items.iter().map(|item| self.mask_data(item))),
            Data::Map(map) => Data::map(map.entries().iter().map(|(key, item)| {
                let key = match key {
                    Key::Str(text) => Key::from(self.mask(&text.to_text())),
                    other if self.is_secret(&show::show_key(other)) => Key::from(MASK),
                    other => other.clone(),
                };
                (key, self.mask_data(item))
            })),
            other => other.clone(),
        }
    }
}

/// Masks `ranges`. Overlapping ranges share one mask.
fn replace(text: &str, mut ranges: Vec<Range<usize>>) -> String {
    ranges.sort_by_key(|range| range.start);
    let mut masked = String::with_capacity(text.len());
    let mut done = 0;
    for range in ranges {
        let start = text.floor_char_boundary(range.start);
        if start >= done {
            masked.extend([&text[done..start], MASK]);
        }
        done = done.max(text.ceil_char_boundary(range.end));
    }
    masked + &text[done..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ordinary_word_is_masked_only_as_a_value() {
        let masked = secrets(&["postgres"]).mask("aws_db_instance.postgres runs postgresql as \"postgres\"");
        assert_eq!(masked, format!("aws_db_instance.postgres runs postgresql as \"{MASK}\""));
    }

    #[test]
    fn masks_truncated_secret() {
        let secrets = secrets(&[
            "correct horse battery staple",
            "corral\n-----BEGIN KEY-----\nMIIEvQIBADANBgkq",
            "ab\"cd\"ef, gh",
        ]);
        for (text, masked) in [
            ("was given `correct horse ba ...`", "was given `(sensitive value) ...`"),
            ("x-correct horse battery staple, correct  ...", "x-(sensitive value), (sensitive value) ..."),
            ("key: MIIEvQIB ...", "key: (sensitive value) ..."),
            ("[\"a\", \"ab\\\"cd\\\"ef, g\\ ...", "[\"a\", \"(sensitive value)\\ ..."),
            ("a correct ...", "a correct ..."),
            ("correct horse ba, a ...", "correct horse ba, a ..."),
            ("correct horse ba...", "correct horse ba..."),
        ] {
            assert_eq!(secrets.mask_message(text), masked);
        }
    }

    #[test]
    fn masks_secret_containing_truncation_marker() {
        let secrets = secrets(&["wait ... and see ... later"]);
        for text in
            ["wait ... and see ...", "wait ... and see ... late ...", "wait ... and see ... later ..."]
        {
            assert!(secrets.mask_message(text).starts_with(&format!("{MASK} ...")), "{text}");
        }
    }

    fn secrets(texts: &[&str]) -> Secrets {
        Secrets::new(texts.iter().map(|text| (*text).to_owned()))
    }

    #[test]
    fn masks_secret_inside_text() {
        assert_eq!(secrets(&["hunter2"]).mask("password=hunter2!"), "password=(sensitive value)!");
    }

    #[test]
    fn longest_secret_wins() {
        assert_eq!(secrets(&["hunter", "hunter2"]).mask("hunter2"), "(sensitive value)");
    }

    #[test]
    fn short_secret_masked_only_as_whole_value() {
        let secrets = secrets(&["1"]);
        assert_eq!(secrets.mask("10 of 21"), "10 of 21");
        assert_eq!(secrets.mask("1"), MASK);
        let data = Data::list([Data::Int(1), Data::Int(21), "1".into()]);
        assert_eq!(secrets.mask_data(&data), Data::list([MASK.into(), Data::Int(21), MASK.into()]));
    }

    #[test]
    fn repetitive_secret_is_masked_quickly() {
        let zeros = "A".repeat(100_000);
        let secrets = secrets(&[&zeros, &format!("{zeros}{}", "xyz".repeat(20_000))]);
        assert_eq!(secrets.mask(&format!("x{zeros}y")), format!("x{MASK}y"));
        let message = format!("{}b{} ...", &zeros[..8_000], &zeros[..8_000]);
        assert_eq!(secrets.mask_message(&message), format!("{}b{MASK} ...", &zeros[..8_000]));
    }

    #[test]
    fn attribute_names_are_not_secrets() {
        let mut texts = Vec::new();
        let data: Data =
            serde_json::from_str(r#"{"adminPassword": 1, "storage-class": 2, "a.b@example.com": 3}"#)
                .unwrap();
        Secrets::collect(&data, &mut texts);
        texts.retain(|text| text.parse::<i64>().is_err());
        assert_eq!(texts, ["a.b@example.com"]);
    }

    #[test]
    fn masking_scales_to_many_secrets() {
        let secrets = Secrets::new((0..50_000).map(|at| format!("secret-number-{at:08}")));
        let text = "nothing to see ".repeat(1000) + "secret-number-00031337";
        assert!(secrets.mask(&text).ends_with(MASK));
    }

    #[test]
    fn masks_escaped_secret() {
        assert_eq!(secrets(&["a\"b c"]).mask(r#"["a\"b c"]"#), r#"["(sensitive value)"]"#);
    }

    fn json(text: &str) -> String {
        serde_json::Value::from(text).to_string()
    }

    fn literal(text: &str) -> String {
        let mut quoted = String::new();
        show::quote(&mut quoted, text);
        quoted
    }

    #[test]
    fn masks_repeatedly_quoted_secret() {
        for secret in [
            "hunter2\"x\nline two",
            "C:\\new\\table",
            "a\u{1}b\tcé\u{7f}",
            "\\\"\\\"",
            "\\\\\\\\",
            "{\"a\": \"\\n\"}",
        ] {
            for quoting in ["l", "j", "jl", "jj", "jjl", "jjj", "ljl"] {
                let text = quoting.chars().fold(secret.to_owned(), |text, kind| match kind {
                    'l' => literal(&text),
                    _ => json(&text),
                });
                let masked = secrets(&[secret]).mask(&format!("x{text}y"));
                if secret.contains(char::is_alphabetic) {
                    assert_eq!(masked.replace(['\\', '"'], ""), format!("x{MASK}y"), "{quoting} {text}");
                } else if quoting.len() <= 2 {
                    // A secret of nothing but escapes is found in two levels of quoting, and can get several masks.
                    assert!(masked.contains(MASK), "{quoting} {text}");
                    assert_eq!(masked.replace(MASK, "").replace(['\\', '"'], ""), "xy", "{quoting} {text}");
                }
            }
        }
    }

    #[test]
    fn masks_secret_after_backslash() {
        assert_eq!(secrets(&["nuclear"]).mask("C:\\nuclear"), format!("C:\\{MASK}"));
        assert_eq!(secrets(&["clear"]).mask("C:\\nclear, \\tclear"), format!("C:\\n{MASK}, \\t{MASK}"));
    }

    #[test]
    fn preserves_surrounding_text() {
        let text = "\\\\a\\n\\x41 \\u12 \\";
        assert_eq!(secrets(&["hunter2"]).mask(text), text);
        assert_eq!(
            secrets(&["hunter2"]).mask(&format!("{text}hunter2{text}")),
            format!("{text}{MASK}{text}")
        );
        assert_eq!(
            secrets(&["hun\"ter2"]).mask(&format!("{text} hun\\\"ter2 {text}")),
            format!("{text} {MASK} {text}")
        );
    }

    #[test]
    fn masks_each_line_of_secret() {
        let secrets =
            secrets(&["-----BEGIN KEY-----\nMIIEvQIBADANBgkq\r\n  hkiG9w0BAQEF\nAB==\n-----END KEY-----"]);
        let masked = secrets.mask("[\"MIIEvQIBADANBgkq\", \"hkiG9w0BAQEF\"] AB==");
        assert_eq!(masked, format!("[\"{MASK}\", \"{MASK}\"] AB=="));
    }

    fn collected(json: &str) -> Secrets {
        let mut texts = Vec::new();
        Secrets::collect(&serde_json::from_str(json).unwrap(), &mut texts);
        Secrets::new(texts)
    }

    #[test]
    fn masks_sensitive_keys_except_short_or_alphabetic() {
        let secrets = collected(
            r#"{"alice@example.com": 1, "AKIA1234": [{"hunter2-hunter2": null}], "client_certificate": 2, "a-b": 3}"#,
        );
        let text = "alice@example.com has AKIA1234 hunter2-hunter2, no client_certificate, no a-b";
        assert_eq!(secrets.mask(text), format!("{MASK} has {MASK} {MASK}, no client_certificate, no a-b"));
    }

    /// Rego prints numbers without an exponent and stores 64-bit integers exactly. Sentinel's `string` uses six
    /// decimals.
    #[test]
    fn masks_all_number_formats() {
        for (number, spellings) in [
            ("1e-9", &["1e-9", "0.000000001"][..]),
            ("1234.5678", &["1234.5678", "1234.567800"]),
            ("1.5e300", &["1.5e300", &1.5e300.to_string()]),
            ("1234567890123456789012", &["1.2345678901234568e21", "1234567890123456800000"]),
            ("9223372036854775808", &["9223372036854775808", "9.223372036854776e18"]),
        ] {
            for spelling in spellings {
                let masked = collected(number).mask(&format!("is {spelling}!"));
                assert!(masked.starts_with(&format!("is {MASK}")), "{number}: {masked}");
            }
        }
        // The trailing digits are lost to rounding, so they are not masked.
        assert_eq!(
            collected("18446744073709551615").mask("is 18446744073709551615!"),
            format!("is {MASK}1615!")
        );
        assert_eq!(collected("0.5").mask("is 0.500000, 15.25!"), "is 0.500000, 15.25!");
    }

    #[test]
    fn masks_secret_used_as_key() {
        let data = Data::map([(Key::Int(77), Data::Int(1)), (Key::from("a77"), Data::Int(2))]);
        let masked = secrets(&["77"]).mask_data(&data);
        assert_eq!(masked, Data::map([(Key::from(MASK), Data::Int(1)), (Key::from("a77"), Data::Int(2))]));
    }

    proptest::proptest! {
        #[test]
        fn arbitrary_quoted_secrets_are_masked(
            signs in proptest::collection::vec("[a-n\\\\\"\n\té]{0,2}", 7),
            neighbours in ["[a-n\\\\\"\n]{0,4}", "[a-n\\\\\"\n]{0,4}"],
            quoting in proptest::collection::vec(proptest::bool::ANY, 0..4),
        ) {
            let secret = signs.join("Q");
            let quote = |text: String, as_json: &bool| if *as_json { json(&text) } else { literal(&text) };
            let text = quoting.iter().fold(neighbours.join(&secret), quote);
            let masked = secrets(&[&secret]).mask(&text);
            proptest::prop_assert!(!masked.contains('Q'), "{masked:?} of {text:?}");
        }
    }
}
