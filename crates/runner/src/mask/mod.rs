//! Masks the values of sensitive variables in logs.
//!
//! Terraform hides them in plans, but still prints a value that fails validation. Known values are therefore replaced
//! with asterisks on read, byte for byte so that offsets are preserved. The file itself is masked when the stage ends,
//! because logs outlive the run's settings.
//!
//! Matching accounts for Terraform's own transformations: HCL and JSON quoting, encoding functions, structured display
//! of JSON, and indented, prefixed, coloured or wrapped lines (`spelling`, `secret`).
//!
//! Masking is best effort. It misses values that are hashed, split or otherwise transformed, and ignores those shorter
//! than `MIN_SECRET_BYTES` bytes, which would match too much.

mod secret;
mod spelling;

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use aho_corasick::{AhoCorasick, Match, MatchKind};

use secret::{MatchResult, Secret};
pub use spelling::leaves;
use spelling::spellings;

/// The minimum length of a masked value or line, excluding whitespace.
const MIN_SECRET_BYTES: usize = 6;
/// The chunk size for masking a file.
const CHUNK_BYTES: usize = 1024 * 1024;

/// Finds and masks a set of secrets in logs and JSON documents.
pub struct Mask {
    /// Matches the first word of each secret. Pattern IDs index into `secrets`.
    beginnings: AhoCorasick,
    secrets: Vec<Secret>,
    longest: usize,
}

impl std::fmt::Debug for Mask {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Mask(of {})", self.secrets.len())
    }
}

/// Counts the non-whitespace bytes in `text`.
fn length(text: &str) -> usize {
    words(text).map(<[u8]>::len).sum()
}

fn words(text: &str) -> impl Iterator<Item = &[u8]> {
    text.split_ascii_whitespace().map(str::as_bytes)
}

impl Mask {
    /// Builds a mask, or returns `None` if no value is long enough to mask.
    pub fn of(texts: &[String]) -> Option<Self> {
        let spelled = texts.iter().flat_map(|text| spellings(text));
        let mut secrets: Vec<Secret> = spelled.flat_map(|text| Secret::of(&text, MIN_SECRET_BYTES)).collect();
        secrets.sort_unstable();
        secrets.dedup();
        let longest = secrets.iter().map(Secret::longest).max()?;
        // Overlapping matches make the result independent of where a read starts.
        let beginnings =
            AhoCorasick::builder().match_kind(MatchKind::Standard).build(secrets.iter().map(Secret::first));
        let beginnings = beginnings
            .inspect_err(|error| tracing::error!(%error, "can't search logs for sensitive values"))
            .ok()?;
        Some(Self { beginnings, secrets, longest })
    }

    /// The bytes of context needed on each side of a chunk to mask it.
    pub const fn margin(&self) -> usize {
        self.longest - 1
    }

    fn follow(&self, bytes: &[u8], begins: Match, more: bool) -> MatchResult {
        let secret = self.secrets.get(begins.pattern().as_usize());
        secret.map_or(MatchResult::No, |secret| secret.follow(bytes, begins.range(), more))
    }

    /// Returns the byte ranges of all matches.
    fn find(&self, bytes: &[u8]) -> Vec<Range<usize>> {
        let found = self.beginnings.find_overlapping_iter(bytes);
        let found = found.filter_map(|begins| match self.follow(bytes, begins, false) {
            MatchResult::Found(places) => Some(places),
            MatchResult::No | MatchResult::Unfinished => None,
        });
        found.flatten().collect()
    }

    /// Masks `bytes` in place and returns whether anything matched. Secrets cut off at either end are missed.
    pub fn apply(&self, bytes: &mut [u8]) -> bool {
        let found = self.find(bytes);
        for range in &found {
            bytes[range.clone()].fill(b'*');
        }
        !found.is_empty()
    }

    /// Whether `json` contains a secret.
    pub fn is_in(&self, json: &str) -> bool {
        self.occurs_in(json.as_bytes())
    }

    /// Whether `bytes` contains a secret.
    pub fn occurs_in(&self, bytes: &[u8]) -> bool {
        !self.find(bytes).is_empty()
    }

    /// Masks a JSON document in place, preserving its validity and length. Matching numbers become `null`. Returns
    /// whether anything matched.
    pub fn apply_to_json(&self, json: &mut [u8]) -> bool {
        let found = self.find(json);
        if found.is_empty() {
            return false;
        }
        let strings = strings(json);
        for range in found {
            // Find the first string that ends after the match starts.
            let next = strings.partition_point(|string| string.end <= range.start);
            match strings.get(next).filter(|string| string.start <= range.start) {
                Some(string) => json[range.start..range.end.min(string.end)].fill(b'*'),
                None => nullify_number(json, range.start),
            }
        }
        true
    }

    /// Returns the length of the suffix of `tail` that could be the start of a secret.
    pub fn unfinished(&self, tail: &[u8]) -> usize {
        let begun = |first: &[u8]| {
            (1..first.len().min(tail.len() + 1)).rev().find(|length| tail.ends_with(&first[..*length]))
        };
        let words = self.secrets.iter().filter_map(|secret| begun(secret.first())).max().unwrap_or(0);
        let mut begins = self.beginnings.find_overlapping_iter(tail);
        let followed = begins.find(|begins| self.follow(tail, *begins, true) == MatchResult::Unfinished);
        words.max(followed.map_or(0, |begins| tail.len() - begins.start()))
    }

    /// Masks a finished file in place. An I/O error leaves it partly masked.
    pub fn rewrite(&self, file: &File) -> io::Result<()> {
        let length = file.metadata()?.len();
        let mut offset = 0;
        let mut piece = Vec::new();
        while offset < length {
            let wanted =
                usize::try_from(length - offset).unwrap_or(usize::MAX).min(CHUNK_BYTES + self.margin());
            piece.resize(wanted, 0);
            file.read_exact_at(&mut piece, offset)?;
            if self.apply(&mut piece) {
                file.write_all_at(&piece, offset)?;
            }
            offset += CHUNK_BYTES as u64;
        }
        Ok(())
    }
}

/// Returns the ranges of a JSON document's strings, excluding quotes.
fn strings(json: &[u8]) -> Vec<Range<usize>> {
    let mut strings = Vec::new();
    let mut open = None;
    let mut escaped = false;
    for (at, byte) in json.iter().enumerate() {
        match (open, byte) {
            (Some(_), _) if escaped => escaped = false,
            (Some(_), b'\\') => escaped = true,
            (Some(start), b'"') => {
                strings.push(start..at);
                open = None;
            }
            (None, b'"') => open = Some(at + 1),
            _ => {}
        }
    }
    strings
}

/// Replaces the number containing offset `at` with `null`, if that fits.
fn nullify_number(json: &mut [u8], at: usize) {
    let of_a_number = |byte: &u8| matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.' | b'e' | b'E');
    let start = json[..at].iter().rposition(|byte| !of_a_number(byte)).map_or(0, |before| before + 1);
    let end = json[at..].iter().position(|byte| !of_a_number(byte)).map_or(json.len(), |after| at + after);
    if let Some((null, rest)) = json[start..end].split_at_mut_checked(4) {
        null.copy_from_slice(b"null");
        rest.fill(b' ');
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn mask(values: &[&str]) -> Mask {
        Mask::of(&values.iter().map(|value| (*value).to_owned()).collect::<Vec<_>>()).unwrap()
    }

    fn masked(values: &[&str], text: &str) -> String {
        let mut bytes = text.as_bytes().to_vec();
        mask(values).apply(&mut bytes);
        String::from_utf8(bytes).unwrap()
    }

    #[test]
    fn masks_all_terraform_quoting_styles() {
        let table = [
            ("hunter2", r#"var.a is "hunter2""#, r#"var.a is "*******""#),
            ("a\"b${c}d", r#"is "a\"b$${c}d""#, r#"is "**********""#),
            ("a\"b${c}d", r#"{"a": "a\"b${c}d"}"#, r#"{"a": "*********"}"#),
            ("line of a key 01\nline of a key 02", "  line of a key 02\n", "  ****************\n"),
            (
                "ada:pa55word1\nbob:hunter22",
                "+ ada:pa55word1\n+ bob:hunter22",
                "+ *************\n+ ************",
            ),
            ("a<b>&c;d", r#"{"x":"a\u003cb\u003e\u0026c;d"}"#, r#"{"x":"***********************"}"#),
            (
                r#"{"user":"ada-ada","n":[1234567]}"#,
                "+ user = \"ada-ada\"\n+ 1234567,",
                "+ user = \"*******\"\n+ *******,",
            ),
            ("correct horse battery", "is correct horse\nbattery.", "is *************\n*******."),
            // Wrapped twice inside a diagnostic.
            (
                "correct horse battery",
                "\u{1b}[31m│\u{1b}[0m \u{1b}[0mis correct\n\u{1b}[31m│\u{1b}[0m \u{1b}[0mhorse\n│ battery",
                "\u{1b}[31m│\u{1b}[0m \u{1b}[0mis *******\n\u{1b}[31m│\u{1b}[0m \u{1b}[0m*****\n│ *******",
            ),
            // Short lines, in a plan and in provisioner output.
            (
                "ab1\ncd2\nef3",
                "  <<-EOT\n      + ab1\n      + cd2\n        ef3\n",
                "  <<-EOT\n      + ***\n      + ***\n        ***\n",
            ),
            (
                "ab1\ncd2",
                "a.b (local-exec): ab1\na.b (local-exec): cd2\nab1 cd",
                "a.b (local-exec): ***\na.b (local-exec): ***\nab1 cd",
            ),
            (
                "hunter2",
                "user: aHVudGVyMg==, dXNlcjpodW50ZXIyIQ==",
                "user: *********g==, dXNlcjp*********IQ==",
            ),
            ("a/b c?d", "x=a%2Fb+c%3Fd&y=a%2Fb%20c%3Fd", "x=***********&y=*************"),
            ("abcabc", "abcabcabc", "*********"),
            ("hunter2", "hunter", "hunter"),
        ];
        for (value, text, expected) in table {
            assert_eq!(masked(&[value], text), expected);
        }
    }

    #[test]
    fn collects_leaves_and_skips_short_values() {
        let mut texts = Vec::new();
        leaves(
            &serde_json::json!({ "pin": 123_456, "on": true, "list": ["secret-1", null, "no"] }),
            &mut texts,
        );
        assert_eq!(texts, ["secret-1", "no", "123456"]);
        assert!(Mask::of(&["short".to_owned(), String::new()]).is_none());
    }

    #[test]
    fn holds_back_partial_matches() {
        let mask = mask(&["hunter2", "secret"]);
        for (tail, held) in [
            ("is hunt", 4),
            ("is hunter", 6),
            ("is hunter2", 0),
            ("s", 1),
            ("secre", 5),
            ("", 0),
            ("is x", 0),
        ] {
            assert_eq!(mask.unfinished(tail.as_bytes()), held, "{tail}");
        }
    }

    #[test]
    fn masked_json_stays_valid() {
        let mask = mask(&["hunter2", "a\"b<c>d", "1234567"]);
        let table = [
            (r#"{"a":"hunter2","hunter2":1}"#, r#"{"a":"*******","*******":1}"#),
            (r#"{"a":"xhunter2x\\"}"#, r#"{"a":"x*******x\\"}"#),
            (r#"["a\"b\u003cc\u003ed"]"#, r#"["******************"]"#),
            (
                r#"{"a":1234567,"b":-1234567.5e3 ,"c":"1234567"}"#,
                r#"{"a":null   ,"b":null         ,"c":"*******"}"#,
            ),
            (r#"{"a":7}"#, r#"{"a":7}"#),
        ];
        for (document, expected) in table {
            let mut bytes = document.as_bytes().to_vec();
            mask.apply_to_json(&mut bytes);
            assert_eq!(String::from_utf8(bytes).unwrap(), expected);
            serde_json::from_str::<serde_json::Value>(expected).unwrap();
        }
    }

    #[test]
    fn debug_output_omits_secrets() {
        let shown = format!("{:?}", mask(&["hunter2"]));
        assert!(shown.starts_with("Mask(of ") && !shown.contains("hunter2"), "{shown}");
    }

    proptest! {
        /// Masking in chunks is equivalent to masking the whole log.
        #[test]
        fn matches_across_chunk_boundaries(
            text in "[abc \n+]{0,80}",
            values in prop::collection::vec("[abc]{3,5}[abc \n]{1,3}[abc]{3}", 1..4),
            size in 1_usize..20,
        ) {
            let values: Vec<&str> = values.iter().map(String::as_str).collect();
            let mask = mask(&values);
            let mut whole = text.clone().into_bytes();
            mask.apply(&mut whole);
            let bytes = text.as_bytes();
            let mut pieces = Vec::new();
            for start in (0..bytes.len()).step_by(size) {
                let end = (start + size).min(bytes.len());
                let (from, to) = (start.saturating_sub(mask.margin()), (end + mask.margin()).min(bytes.len()));
                let mut window = bytes[from..to].to_vec();
                mask.apply(&mut window);
                pieces.extend_from_slice(&window[start - from..end - from]);
            }
            prop_assert_eq!(&pieces, &whole);
        }
    }

    /// Covers secrets that straddle a chunk boundary.
    #[test]
    fn masks_file_in_place() {
        for before in 0..9 {
            let file = tempfile::tempfile().unwrap();
            let mut content = vec![b'x'; CHUNK_BYTES - before];
            content.extend_from_slice(b"hunter2 hunter2");
            file.write_all_at(&content, 0).unwrap();
            mask(&["hunter2"]).rewrite(&file).unwrap();
            let mut left = vec![0; content.len()];
            file.read_exact_at(&mut left, 0).unwrap();
            assert!(left.ends_with(b"x******* *******"), "{before}");
        }
    }
}
