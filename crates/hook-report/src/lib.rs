//! Reads what a hook writes to `$SIGNALBOX_REPORT` (docs/guides/checks.md), without I/O.
//!
//! A report comes from the code under review. Nothing here cuts a text, because its secrets are masked later.

mod paths;
mod sarif;
#[cfg(test)]
mod tests;

use checks::Report;

pub use paths::Checkout;

/// The size of the largest report that is read.
pub const MAX_BYTES: u64 = 4 << 20;

/// Why a report is not shown. No message quotes the report.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unreadable {
    /// It is binary, or in an encoding such as UTF-16.
    #[error("it is not UTF-8 text")]
    NotText,
    /// It starts like a JSON object.
    #[error(
        "it is not valid SARIF 2.1.0 (line {line}, column {column}); write SARIF, or text that does not start with `{{`"
    )]
    NotSarif {
        /// The line of the first error.
        line: usize,
        /// Its column.
        column: usize,
    },
    /// Parsing it would take too much memory.
    #[error("it has too many results; have the tool report fewer")]
    TooManyResults,
}

/// Reads plain text or SARIF. An empty file is an empty report.
///
/// # Errors
/// It is neither.
pub fn read(bytes: &[u8], checkout: &Checkout<'_>) -> Result<Report, Unreadable> {
    if bytes.contains(&0) {
        return Err(Unreadable::NotText);
    }
    let text = String::from_utf8_lossy(bytes);
    let text = text.trim_start_matches('\u{feff}');
    if text.trim_start().starts_with('{') {
        sarif::read(text, checkout)
    } else {
        Ok(Report::of_text(text.to_owned()))
    }
}
