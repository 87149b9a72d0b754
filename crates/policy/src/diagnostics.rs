//! Errors from loading a policy set.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A 1-based line and column in a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Location {
    /// The line.
    pub line: u32,
    /// The column, in characters.
    pub column: u32,
}

impl Location {
    /// Locates a byte offset in `text`, clamping it to the end.
    pub(crate) fn at(text: &str, offset: usize) -> Self {
        let mut end = offset.min(text.len());
        while !text.is_char_boundary(end) {
            end -= 1;
        }
        let before = &text[..end];
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        let count = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        Self {
            line: count(before.matches('\n').count() + 1),
            column: count(before[line_start..].chars().count() + 1),
        }
    }
}

/// An error in a policy set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnostic {
    /// The file, relative to the set's folder; empty if the folder itself is at fault.
    pub file: String,
    /// The location in the file, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<Location>,
    /// The source line at the error's location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_line: Option<String>,
    /// The error message.
    pub message: String,
    /// The suggested fix.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub help: Option<String>,
}

impl Diagnostic {
    /// Creates an error that applies to a whole file.
    pub fn of_file(file: impl Into<String>, message: impl Into<String>) -> Self {
        Self { file: file.into(), place: None, source_line: None, message: message.into(), help: None }
    }

    /// Creates an error at a location in `text`.
    pub fn at(file: impl Into<String>, text: &str, place: Location, message: impl Into<String>) -> Self {
        let line = usize::try_from(place.line).unwrap_or(usize::MAX);
        let source_line = text.lines().nth(line.saturating_sub(1)).map(str::to_owned);
        Self { file: file.into(), place: Some(place), source_line, message: message.into(), help: None }
    }

    /// Creates an error at a byte range of `text`.
    #[cfg(feature = "rego")]
    pub(crate) fn at_span(
        file: impl Into<String>,
        text: &str,
        span: Option<std::ops::Range<usize>>,
        message: impl Into<String>,
    ) -> Self {
        Self::at(file, text, Location::at(text, span.map_or(0, |span| span.start)), message)
    }

    /// Adds a suggested fix.
    #[must_use]
    pub fn help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }
}

impl fmt::Display for Diagnostic {
    /// Formats `file:line:column: message; help`, followed by the source line and a caret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.file.is_empty() {
            write!(f, "{}:", self.file)?;
        }
        if let Some(Location { line, column }) = self.place {
            write!(f, "{line}:{column}:")?;
        }
        if !self.file.is_empty() {
            f.write_str(" ")?;
        }
        f.write_str(&self.message)?;
        if let Some(help) = &self.help {
            write!(f, "; {help}")?;
        }
        if let (Some(place), Some(source)) = (self.place, &self.source_line) {
            // Preserve tabs, so that the caret is aligned at any tab width.
            let indent: String = source
                .chars()
                .take(usize::try_from(place.column).unwrap_or(1).saturating_sub(1))
                .map(|c| if c == '\t' { '\t' } else { ' ' })
                .collect();
            write!(f, "\n    {source}\n    {indent}^")?;
        }
        Ok(())
    }
}

/// All errors that prevent a policy set from loading, sorted by file and location.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LoadError {
    mistakes: Vec<Diagnostic>,
}

impl LoadError {
    /// Creates a load error. An empty list is replaced by a generic diagnostic.
    pub fn new(mut diagnostics: Vec<Diagnostic>) -> Self {
        if diagnostics.is_empty() {
            diagnostics
                .push(Diagnostic::of_file("", "the set cannot be loaded, and its engine gave no reason"));
        }
        diagnostics.sort_by(|a, b| (&a.file, a.place).cmp(&(&b.file, b.place)));
        Self { mistakes: diagnostics }
    }

    /// Returns the diagnostics, of which there is at least one.
    pub fn diagnostics(&self) -> &[Diagnostic] {
        &self.mistakes
    }
}

impl From<Diagnostic> for LoadError {
    fn from(diagnostic: Diagnostic) -> Self {
        Self::new(vec![diagnostic])
    }
}

impl fmt::Display for LoadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, diagnostic) in self.mistakes.iter().enumerate() {
            if index > 0 {
                f.write_str("\n")?;
            }
            write!(f, "{diagnostic}")?;
        }
        Ok(())
    }
}

/// Builds the warning for a file that looks like set configuration, but is ignored.
pub(crate) fn ignored_file_warning(file: &str, manifest: &str) -> String {
    format!("{file} is ignored: a run reads only {manifest} of a set's configuration")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locations_are_one_based_and_count_characters() {
        let text = "ä = 1\n  é x\n";
        assert_eq!(Location::at(text, 0), Location { line: 1, column: 1 });
        assert_eq!(Location::at(text, text.find('x').unwrap()), Location { line: 2, column: 5 });
        assert_eq!(Location::at(text, 1), Location { line: 1, column: 1 }, "inside a character");
        assert_eq!(Location::at(text, 999), Location { line: 3, column: 1 });
    }

    #[test]
    fn display_shows_source_caret_and_help() {
        let diagnostic =
            Diagnostic::at("a.rego", "x\n\tbad y", Location { line: 2, column: 6 }, "unexpected y")
                .help("write z");
        assert_eq!(diagnostic.to_string(), "a.rego:2:6: unexpected y; write z\n    \tbad y\n    \t    ^");
    }
}
