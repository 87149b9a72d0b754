//! Recognizes single lines of a diagnostic, without their colors.

use crate::{Location, Severity};

/// A line that says what a diagnostic is about. The address precedes the location.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Place<'a> {
    /// `  with aws_vpc.main,`
    Address(&'a str),
    /// `  on main.tf line 3, in resource "aws_vpc" "main":`
    Location(Location),
}

impl<'a> Place<'a> {
    /// Reads a line without its frame.
    pub fn parse(line: &'a str) -> Option<Self> {
        if let Some(rest) = line.strip_prefix("  with ") {
            return rest.strip_suffix(',').map(Self::Address);
        }
        let place = line.strip_prefix("  on ")?.strip_suffix(':')?;
        // A file's name can contain the separator.
        for (start, separator) in place.match_indices(" line ") {
            let rest = &place[start + separator.len()..];
            let (number, block) = match rest.split_once(", in ") {
                Some((number, block)) => (number, Some(block.to_owned())),
                None => (rest, None),
            };
            if let Ok(line) = number.parse() {
                return Some(Self::Location(Location { file: place[..start].to_owned(), line, block }));
            }
        }
        None
    }
}

/// The severity and the start of the summary, if this line without its frame starts a diagnostic.
pub fn heading(line: &str) -> Option<(Severity, &str)> {
    match line.strip_prefix("Error: ") {
        Some(summary) => Some((Severity::Error, summary.trim())),
        None => Some((Severity::Warning, line.strip_prefix("Warning: ")?.trim())),
    }
}

/// The line without the bar that Terraform draws beside a diagnostic. `None` if it has none, as with `-no-color`.
pub fn unframed(line: &str) -> Option<&str> {
    let rest = line.strip_prefix('│')?;
    Some(rest.strip_prefix(' ').unwrap_or(rest))
}
