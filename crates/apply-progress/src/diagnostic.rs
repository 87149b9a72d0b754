//! Reads Terraform's errors, which it prints after its last operation, as their lines arrive.

use diagnostics::{Place, Severity};

/// The maximum number of characters of a summary.
const MAX_SUMMARY: usize = 300;
/// The number of bytes after which the rest of an error is ignored.
const MAX_TEXT: usize = 4096;

/// Phrases of errors that stop an operation without showing whether it took effect.
const UNKNOWN_RESULT: [&str; 4] =
    ["context canceled", "signal: killed", "Request cancelled", "Plugin did not respond"];

/// An error that is being read.
#[derive(Debug, Clone)]
pub(crate) struct Diagnostic {
    pub(crate) summary: String,
    /// The resource that the error is about.
    pub(crate) address: Option<String>,
    /// The words so far, because Terraform wraps lines inside phrases.
    text: String,
    /// Whether the line that may name an address has passed.
    has_detail: bool,
}

impl Diagnostic {
    /// Starts an error, if this is its first line.
    pub(crate) fn start(line: &str) -> Option<Self> {
        let (Severity::Error, text) = diagnostics::heading(line)? else { return None };
        let summary = text::shortened(text, MAX_SUMMARY);
        Some(Self { summary, address: None, text: text.to_owned(), has_detail: false })
    }

    /// Reads a further line, without its frame.
    pub(crate) fn push(&mut self, line: &str) {
        // A summary can span lines, and a command's output follows the place.
        if !self.has_detail
            && let Some(place) = Place::parse(line)
        {
            self.has_detail = true;
            if let Place::Address(address) = place {
                self.address = Some(address.to_owned());
            }
        }
        if self.text.len() < MAX_TEXT {
            self.text.extend(line.split_whitespace().flat_map(|word| [" ", word]));
        }
    }

    pub(crate) fn leaves_result_unknown(&self) -> bool {
        UNKNOWN_RESULT.iter().any(|phrase| self.text.contains(phrase))
    }
}
