//! Divides the lines of one diagnostic into its parts, and shortens them for storage.

use crate::{Diagnostic, Location, Place, Severity};

const MAX_SUMMARY_CHARS: usize = 4000;
const MAX_DETAIL_CHARS: usize = 400;
/// The errors whose detail ends with the output of a script, and what precedes that output.
const OF_SCRIPTS: [(&str, &str); 2] =
    [("local-exec provisioner error", "Output:"), ("External Program Execution Failed", "Error Message:")];
/// How many of a script's last lines are kept. That is where it says what failed.
const LAST_LINES: usize = 5;

/// A diagnostic with everything that was printed of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Printed {
    /// Whether it is an error.
    pub severity: Severity,
    /// The first paragraph of its summary, on one line.
    pub summary: String,
    /// The resource instance that it is about.
    pub address: Option<String>,
    /// Its place in the code.
    pub location: Option<Location>,
    /// The quoted lines of code, and the values of their references, without indentation.
    pub snippet: Vec<String>,
    /// All other lines.
    pub detail: Vec<String>,
}

impl Printed {
    /// `body` has the lines after the heading, without their frame.
    pub(crate) fn of(severity: Severity, heading: &str, body: &[&str]) -> Self {
        let is_place = |line: &&str| Place::parse(line).is_some();
        let wrapped = body.iter().take_while(|line| !line.is_empty() && !is_place(line)).count();
        let (wrapped, rest) = body.split_at(wrapped);
        // A provider's summary can have several paragraphs.
        let (further_summary, rest) = rest.split_at(rest.iter().position(is_place).unwrap_or(0));
        let source = rest.iter().take_while(|line| line.is_empty() || line.starts_with(' ')).count();
        let (source, detail) = rest.split_at(source);

        let detail = further_summary.iter().chain(detail).skip_while(|line| line.is_empty());
        let mut printed = Self {
            severity,
            summary: one_line([heading].iter().chain(wrapped)),
            address: None,
            location: None,
            snippet: Vec::new(),
            detail: detail.map(|line| (*line).to_owned()).collect(),
        };
        for line in source.iter().filter(|line| !line.is_empty()) {
            match Place::parse(line) {
                Some(Place::Address(address)) => printed.address = Some(address.to_owned()),
                Some(Place::Location(location)) => printed.location = Some(location),
                None => printed.snippet.push(line.trim().to_owned()),
            }
        }
        printed
    }

    /// What is worth storing. Mask the log first: a secret that is cut in two is no longer recognized.
    pub fn brief(&self) -> Diagnostic {
        let paragraph = || shortened(&one_line(self.detail.iter().take_while(|line| !line.is_empty())));
        let detail = self.end_of_script().unwrap_or_else(paragraph);
        Diagnostic {
            severity: self.severity,
            summary: text::shortened(&self.summary, MAX_SUMMARY_CHARS),
            detail: (!detail.is_empty()).then_some(detail),
            address: self.address.clone(),
            location: self.location.clone(),
        }
    }

    /// What precedes a script's output, and its last lines. `None` if the output has just one line, which needs no cutting.
    fn end_of_script(&self) -> Option<String> {
        let (_, marker) = OF_SCRIPTS.iter().find(|(summary, _)| self.summary == *summary)?;
        let detail = self.detail.join("\n");
        let (intro, output) = detail.split_once(marker)?;
        let output = Vec::from_iter(output.lines().map(str::trim).filter(|line| !line.is_empty()));
        if output.len() < 2 && intro.len() < MAX_DETAIL_CHARS / 2 {
            return None;
        }
        let mut lines = vec![format!("{} {marker}", shortened(&one_line(intro.split_whitespace())))];
        if output.len() > LAST_LINES {
            lines.push("…".to_owned());
        }
        for line in &output[output.len().saturating_sub(LAST_LINES)..] {
            lines.push(shortened(line));
        }
        Some(lines.join("\n"))
    }
}

/// Joins what Terraform has wrapped.
fn one_line(lines: impl Iterator<Item = impl AsRef<str>>) -> String {
    Vec::from_iter(lines.map(|line| line.as_ref().trim().to_owned())).join(" ")
}

fn shortened(detail: &str) -> String {
    text::shortened(detail, MAX_DETAIL_CHARS)
}
