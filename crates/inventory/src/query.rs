//! Finds the lines that contain all words of a query.

use memchr::memmem::Finder;
use memchr::{memchr, memrchr};

const MAX_BYTES: usize = 500;

/// Text that cannot be searched for.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("the search text must have 1 to {MAX_BYTES} bytes, and no control characters")]
pub struct InvalidQuery;

/// Search terms, matched literally and ignoring ASCII case.
#[derive(Debug)]
pub struct Query {
    longest: String,
    others: Vec<String>,
}

impl Query {
    /// Splits the text at white space.
    ///
    /// # Errors
    /// [`InvalidQuery`].
    pub fn new(text: &str) -> Result<Self, InvalidQuery> {
        if text.len() > MAX_BYTES || text.trim().contains(char::is_control) {
            return Err(InvalidQuery);
        }
        let mut words: Vec<_> = text.split_whitespace().map(str::to_ascii_lowercase).collect();
        words.sort_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
        words.dedup();
        Ok(Self { longest: words.pop().ok_or(InvalidQuery)?, others: words })
    }

    /// A word that every match contains.
    pub fn longest_word(&self) -> &str {
        &self.longest
    }

    /// Returns the first `limit` matching lines, and the total number of matches.
    pub fn find(&self, lines: &str, limit: usize) -> (Vec<String>, usize) {
        let (folded, finder) = (lines.to_ascii_lowercase(), Finder::new(&self.longest));
        let (bytes, mut end, mut first, mut count) = (folded.as_bytes(), 0, Vec::new(), 0);
        while let Some(at) = finder.find(&bytes[end..]).map(|offset| end + offset) {
            let start = memrchr(b'\n', &bytes[..at]).map_or(0, |before| before + 1);
            end = memchr(b'\n', &bytes[at..]).map_or(bytes.len(), |offset| at + offset);
            if self.others.iter().all(|word| folded[start..end].contains(word)) {
                count += 1;
                first.extend((count <= limit).then(|| lines[start..end].to_owned()));
            }
        }
        (first, count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_words_must_be_in_one_line() {
        let find = |text| Query::new(text).unwrap().find("aws_s3.Logs\naws_s3.aws[\"é%\"]\ngcp.logs", 1);
        assert_eq!(find("AWS"), (vec!["aws_s3.Logs".to_owned()], 2));
        assert_eq!(find("logs gcp").0, ["gcp.logs"]);
        assert_eq!([find("é%").1, find("a%s").1, find("gcp aws").1], [1, 0, 0]);
    }

    #[test]
    fn blank_and_long_text_is_refused() {
        assert!([" ", "a\0", &"a".repeat(501)].iter().all(|text| Query::new(text).is_err()));
    }
}
