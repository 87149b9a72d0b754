//! Masks the values of sensitive variables in logs.
//!
//! Terraform hides them in plans, but still prints a value that fails validation. Known values are therefore replaced
//! with asterisks on read, byte for byte so that offsets are preserved. The file itself is masked when the stage ends,
//! because logs outlive the run's settings.
//!
//! Matching accounts for Terraform's own transformations: HCL and JSON quoting, encoding functions, structured display
//! of JSON, and indented, prefixed, coloured or wrapped lines (`spelling`, `gap`).
//!
//! Masking is best effort. It misses values that are hashed, split or otherwise transformed. Public parts are not masked on
//! their own (`credentials`, `names`). A secret that is short, or an ordinary word, is masked only where it is a value ([`text::word`]).
//!
//! Building and applying a mask take linear time. Secrets can have megabytes, so do both on a blocking thread.

mod credentials;
mod gap;
mod json;
mod names;
mod pattern;
mod search;
mod spelling;
mod trie;

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use lifecycle::StageError;
use text::word;

pub use credentials::{leaves, public_leaves};
pub use names::is_public_variable;
pub(crate) use names::{is_public_when_passed, is_short_setting};
use pattern::{longest_match, patterns};
use search::{Matches, merged, search};
use spelling::{MIN_SECRET_BYTES, MIN_WORD_BYTES};
use trie::{GAP, Trie};

/// The chunk size for masking a file.
const CHUNK_BYTES: usize = 1024 * 1024;
/// The limit for all spellings of all secrets together, which bounds the memory of a mask.
const MAX_PATTERN_BYTES: usize = 32 << 20;

/// Finds and masks a set of secrets in logs and JSON documents.
pub struct Mask {
    /// `None` if the secrets are too large to search for. Any text then counts as a secret.
    tries: Option<Tries>,
    /// The maximum length of a match, with the context that decides it.
    longest: usize,
    /// The maximum length of a match of several words.
    reach: usize,
}

struct Tries {
    words: Option<Trie>,
    others: Trie,
}

/// The secrets are too large to search for.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the sensitive values are too large to mask, so the output is withheld; shorten or remove the largest"
)]
pub struct TooLarge;

impl From<TooLarge> for StageError {
    fn from(error: TooLarge) -> Self {
        Self::Permanent(error.to_string())
    }
}

impl std::fmt::Debug for Mask {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Mask").finish_non_exhaustive()
    }
}

fn all_patterns(texts: &[String]) -> Result<Vec<Vec<u8>>, TooLarge> {
    let (mut all, mut size) = (BTreeSet::new(), 0);
    for text in BTreeSet::from_iter(texts) {
        if size + text.len() > MAX_PATTERN_BYTES {
            return Err(TooLarge);
        }
        for pattern in patterns(text) {
            let length = pattern.len();
            size += if all.insert(pattern) { length } else { 0 };
        }
    }
    if size > MAX_PATTERN_BYTES { Err(TooLarge) } else { Ok(Vec::from_iter(all)) }
}

/// The maximum length of a match of several words.
fn reach(patterns: &[Vec<u8>]) -> usize {
    patterns
        .iter()
        .filter(|pattern| pattern.contains(&GAP))
        .map(|pattern| longest_match(pattern))
        .max()
        .unwrap_or(0)
}

impl Mask {
    /// Builds a mask, or returns `None` if there is nothing to mask. If the values are too large, the mask withholds
    /// every text.
    pub fn of(texts: &[String]) -> Option<Self> {
        let Ok(patterns) = all_patterns(texts).inspect_err(|error| tracing::error!("{error}")) else {
            return Some(Self { tries: None, longest: 1, reach: 0 });
        };
        let reach = reach(&patterns);
        let (words, others): (Vec<_>, Vec<_>) = patterns
            .into_iter()
            .partition(|pattern| pattern.len() < MIN_SECRET_BYTES || word::is_ordinary(pattern));
        let of_words = words.iter().map(|word| word.len() + word::CONTEXT_BYTES + 1);
        let longest = others.iter().map(|pattern| longest_match(pattern)).chain(of_words).max()?;
        let tries = Tries { words: (!words.is_empty()).then(|| Trie::of(&words)), others: Trie::of(&others) };
        Some(Self { tries: Some(tries), longest, reach })
    }

    /// Returns those of `texts` that occur anywhere in `bytes`, in one search.
    pub fn occurring(mut texts: Vec<String>, bytes: &[u8]) -> Result<Vec<String>, TooLarge> {
        let all = all_patterns(&texts)?;
        if all.is_empty() {
            return Ok(Vec::new());
        }
        let trie = Trie::of(&all);
        let Some(ends) = search(&trie, bytes, reach(&all)).states else { return Ok(texts) };
        // A match also contains the patterns that are its suffixes.
        let mut found = BTreeSet::new();
        for mut state in ends {
            while found.insert(state) {
                state = trie.failure(state);
            }
        }
        let is_found = |pattern: &Vec<u8>| trie.state_of(pattern).is_some_and(|state| found.contains(&state));
        texts.retain(|text| patterns(text).iter().any(is_found));
        Ok(texts)
    }

    /// The bytes of context needed on each side of a chunk to mask it.
    pub const fn margin(&self) -> usize {
        self.longest - 1
    }

    /// The secrets in `bytes`, in order. If the secrets are too large to search for, those are all its lines.
    pub fn find(&self, bytes: &[u8]) -> Vec<Range<usize>> {
        let mut ranges = self.find_except_words(bytes);
        let Some(words) = self.tries.as_ref().and_then(|tries| tries.words.as_ref()) else { return ranges };
        let is_value = |range: &Range<usize>| match range.len() {
            ..MIN_WORD_BYTES => word::is_whole_value(bytes, range),
            _ => word::is_value(bytes, range),
        };
        ranges.extend(search(words, bytes, 0).ranges.into_iter().filter(is_value));
        ranges.sort_by_key(|range| range.start);
        merged(ranges)
    }

    /// The secrets in a string that a plan or a state holds.
    pub fn find_in_value(&self, text: &str) -> Vec<Range<usize>> {
        json::without_encoded_names(text.as_bytes(), self.find(text.as_bytes()))
    }

    fn find_except_words(&self, bytes: &[u8]) -> Vec<Range<usize>> {
        let Some(tries) = &self.tries else {
            let ends = memchr::memchr_iter(b'\n', bytes).chain([bytes.len()]);
            return ends.scan(0, |start, end| Some(std::mem::replace(start, end + 1)..end)).collect();
        };
        search(&tries.others, bytes, self.reach).ranges
    }

    /// Masks `bytes` in place and returns whether anything matched. Secrets cut off at either end are missed.
    pub fn apply(&self, bytes: &mut [u8]) -> bool {
        let ranges = self.find(bytes);
        for range in &ranges {
            bytes[range.clone()].fill(b'*');
        }
        !ranges.is_empty()
    }

    /// Returns `text` with its secrets masked.
    pub fn masked(&self, text: String) -> String {
        let mut bytes = text.into_bytes();
        self.apply(&mut bytes);
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Masks an address as [`Self::apply_to_plan`] does: only in the keys of its instances, and not for an ordinary word.
    pub fn masked_address(&self, address: String) -> String {
        let mut bytes = address.into_bytes();
        for range in json::in_instance_keys(&bytes, &|key| self.find_except_words(key)) {
            bytes[range].fill(b'*');
        }
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Whether `text` contains a secret.
    pub fn is_in(&self, text: &str) -> bool {
        !self.find_in_value(text).is_empty()
    }

    /// Masks the values in a plan's JSON in place, preserving its validity and length. Matching numbers become `null`. Returns
    /// whether anything matched.
    pub fn apply_to_plan(&self, json: &mut [u8]) -> Result<bool, TooLarge> {
        self.tries.as_ref().ok_or(TooLarge)?;
        let finders =
            json::Finders { in_value: &|value| self.find(value), in_key: &|key| self.find_except_words(key) };
        Ok(json::mask(json, &finders))
    }

    /// Returns the length of the suffix of `tail` that further text could turn into a secret.
    pub fn unfinished(&self, tail: &[u8]) -> usize {
        let Some(Tries { words, others }) = &self.tries else { return 0 };
        let of_words = words.iter().flat_map(|words| {
            let Matches { ranges, unfinished_from, .. } = search(words, tail, 0);
            // The rest of its line decides whether a word is a value.
            let is_undecided = |word: &Range<usize>| {
                tail.len() - word.end < word::CONTEXT_BYTES && !tail[word.end..].contains(&b'\n')
            };
            ranges.into_iter().filter(is_undecided).map(|word| word.start).chain([unfinished_from])
        });
        tail.len() - of_words.fold(search(others, tail, self.reach).unfinished_from, usize::min)
    }

    /// Masks a finished file in place. An I/O error leaves it partly masked.
    pub fn rewrite(&self, file: &File) -> io::Result<()> {
        let length = usize::try_from(file.metadata()?.len()).map_err(io::Error::other)?;
        let (margin, step) = (self.margin(), CHUNK_BYTES.max(self.margin()));
        // The original bytes from `start` on. Asterisks in the margin would hide a match that overlaps another.
        let (mut start, mut window) = (0, Vec::new());
        for offset in (0..length).step_by(step) {
            let end = length.min(offset + step);
            window.drain(..offset.saturating_sub(margin) - start);
            start = offset.saturating_sub(margin);
            let known = window.len();
            window.resize(length.min(end + margin) - start, 0);
            file.read_exact_at(&mut window[known..], (start + known) as u64)?;
            let mut masked = window.clone();
            if self.apply(&mut masked) {
                file.write_all_at(&masked[offset - start..end - start], offset as u64)?;
            }
        }
        Ok(())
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
        mask(values).masked(text.to_owned())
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
            ("ab1ab1", "ab1ab1ab1", "*********"),
            ("hunter2", "hunter", "hunter"),
        ];
        for (value, text, expected) in table {
            assert_eq!(masked(&[value], text), expected);
        }
    }

    #[test]
    fn short_secrets_are_masked_as_values() {
        for (value, text, expected) in [
            ("ab1de", r#"var.a is "ab1de", not ab1def"#, r#"var.a is "*****", not ab1def"#),
            ("ab1de", "db://app:ab1de@host", "db://app:*****@host"),
            ("4711", "~ pin = 4711 -> 14711", "~ pin = **** -> 14711"),
            (
                "a",
                "+ a = \"a\"\nx.a[\"a\"]: a plan\nx.y (local-exec): a\n",
                "+ a = \"*\"\nx.a[\"a\"]: a plan\nx.y (local-exec): *\n",
            ),
            ("1", "Plan: 1 to add\n+ pin = 1\n", "Plan: 1 to add\n+ pin = *\n"),
        ] {
            assert_eq!(masked(&[value], text), expected);
        }
        let mut plan = br#"{"after": ["123", 123, 1234, "x123"]}"#.to_vec();
        mask(&["123"]).apply_to_plan(&mut plan).unwrap();
        assert_eq!(plan, br#"{"after": ["***", "*", 1234, "x123"]}"#);
    }

    #[test]
    fn collects_leaves_and_skips_keywords() {
        let mut texts = Vec::new();
        leaves(
            &serde_json::json!({ "pin": 123_456, "on": true, "list": ["secret-1", null, "no"] }),
            &mut texts,
        );
        assert_eq!(texts, ["secret-1", "123456"]);
        assert!(Mask::of(&["true".to_owned(), String::new()]).is_none());
    }

    #[test]
    fn holds_back_partial_matches() {
        let mask = mask(&["hunter2", "secre7"]);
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
    fn ordinary_word_is_masked_only_as_a_value() {
        let log =
            "# terraform_data.postgres will be destroyed\n- user = \"postgres\"\n- engine = \"postgresql\"\n";
        assert_eq!(masked(&["postgres", "terraform"], log), log.replace("\"postgres\"", "\"********\""));
        let mask = mask(&["postgres"]);
        let whole = mask.masked(log.to_owned());
        for end in 0..log.len() {
            let released = end - mask.unfinished(&log.as_bytes()[..end]);
            assert_eq!(mask.masked(log[..end].to_owned())[..released], whole[..released]);
        }
    }

    #[test]
    fn debug_output_omits_secrets() {
        let shown = format!("{:?}", mask(&["hunter2"]));
        assert!(shown.starts_with("Mask") && !shown.contains("hunter2"), "{shown}");
    }

    /// Each row is the worst case of a simpler algorithm.
    #[test]
    fn masks_large_and_repetitive_secrets() {
        let lines = |line: fn(usize) -> String| Vec::from_iter((0..2_000).map(line));
        let table = [
            vec!["a".repeat(70_000)],
            vec!["abc".repeat(25_000)],
            vec!["7".repeat(70_000)],
            vec!["ab ".repeat(3_000)],
            vec!["a\n".repeat(3_000)],
            vec!["}\n".repeat(3_000)],
            vec!["-\n".repeat(3_000)],
            vec![format!("- {}x", "-".repeat(4_000))],
            vec![lines(|number| format!("export KEY={number}")).join("\n")],
            lines(|number| format!("token {number:04}")),
            (6..300).chain([70_000]).map(|length| "a".repeat(length)).collect(),
        ];
        for (row, secrets) in table.into_iter().enumerate() {
            let mask = Mask::of(&secrets).unwrap();
            let text = format!("<{}>", secrets.concat().repeat(2));
            let masked = mask.masked(text.clone());
            let inside = &masked[1..masked.len() - 1];
            assert!(masked.starts_with('<') && inside.chars().all(|c| "* \n".contains(c)), "{row}");
            assert!(mask.unfinished(&text.as_bytes()[..5]) == 4, "{row}");
            let mut json = serde_json::to_vec(&[&text]).unwrap();
            assert!(Mask::occurring(secrets.clone(), &json).unwrap() == secrets, "{row}");
            assert_eq!(mask.apply_to_plan(&mut json), Ok(true), "{row}");
            serde_json::from_slice::<[String; 1]>(&json).unwrap();
        }
    }

    #[test]
    fn undecided_matches_are_masked() {
        let text = format!("before {} {}after", "-".repeat(4_000), "=".repeat(2_000));
        let masked = masked(&["- hunter2"], &text);
        assert!(masked.starts_with("before ---") && masked.contains("***") && masked.ends_with("==after"));
    }

    #[test]
    fn oversized_secrets_withhold_all_text() {
        let secrets = vec!["a".repeat(MAX_PATTERN_BYTES + 1)];
        let mask = Mask::of(&secrets).unwrap();
        assert_eq!(mask.masked("any\ntext".to_owned()), "***\n****");
        assert!(mask.is_in("text"));
        assert_eq!(mask.apply_to_plan(&mut b"1".to_owned()), Err(TooLarge));
        assert_eq!(Mask::occurring(secrets, b"text"), Err(TooLarge));
    }

    #[test]
    fn finds_occurring_secrets() {
        let texts = ["hunter2", "my-hunter2", "two words", "hunter3", "two wolves"].map(str::to_owned);
        assert_eq!(Mask::occurring(texts.to_vec(), b"my-hunter2, two\nwords").unwrap(), texts[..3]);
    }

    #[test]
    fn masks_overlapping_matches_across_file_chunks() {
        let file = tempfile::tempfile().unwrap();
        let mut content = [vec![b'x'; CHUNK_BYTES - 20], vec![b'7'; 20]].concat();
        let mask = mask(&["77777777"]);
        content.extend(vec![b'7'; mask.margin() + 3]);
        file.write_all_at(&content, 0).unwrap();
        mask.rewrite(&file).unwrap();
        file.read_exact_at(&mut content, 0).unwrap();
        assert!(!content.contains(&b'7'));
    }

    proptest! {
        /// Every occurrence is masked, and what a growing log has released never changes.
        #[test]
        fn masks_every_occurrence(
            text in "[7b \n-]{0,60}",
            values in prop::collection::vec("[7b-]{1,3}[7b \n-]{0,3}[7b]{5}", 1..4),
            at in 0_usize..60,
        ) {
            let values: Vec<&str> = values.iter().map(String::as_str).collect();
            let mask = mask(&values);
            let (before, after) = text.split_at(at.min(text.len()));
            let text = [before, values[0], after].concat();
            let whole = mask.masked(text.clone());
            for value in &values {
                for start in (0..text.len()).filter(|start| text[*start..].starts_with(value)) {
                    prop_assert!(!whole[start..start + value.len()].contains(['7', 'b']), "{}", whole);
                }
            }
            for end in 0..text.len() {
                let released = end - mask.unfinished(&text.as_bytes()[..end]);
                prop_assert_eq!(&mask.masked(text[..end].to_owned())[..released], &whole[..released]);
            }
        }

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
