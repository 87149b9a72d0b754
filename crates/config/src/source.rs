//! Source text, locations and redaction.

use std::fmt;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use serde::Serialize;

use crate::spans::Spans;

/// A location in a config file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Location {
    /// The 1-based line number.
    pub line: usize,
    /// The 1-based column, in characters.
    pub column: usize,
    /// The byte range, on character boundaries. Offsets exclude any byte order mark.
    pub span: Range<usize>,
}

/// The location of a definition, and the absolute path of its file.
///
/// All values compare equal, so that moving a block does not count as changing it.
#[derive(Debug, Clone)]
pub struct DefinedAt(pub Location, pub Arc<Path>);

/// Formats the location as `path:line`.
impl fmt::Display for DefinedAt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.1.display(), self.0.line)
    }
}

impl PartialEq for DefinedAt {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for DefinedAt {}

/// The text that diagnostics refer to. `Debug` omits the text, which may contain secrets.
pub(crate) struct SourceFile {
    name: String,
    text: String,
    /// The spans to redact.
    hidden: Spans,
    line_starts: Vec<usize>,
    /// The number of characters before each [`BLOCK`] of bytes, which keeps column lookups fast on very long lines.
    characters: Vec<usize>,
}

/// The interval between cached character counts, in bytes.
const BLOCK: usize = 1 << 10;

fn characters(bytes: &[u8]) -> usize {
    // Each character has exactly one byte that is not a continuation byte.
    bytes.iter().filter(|byte| **byte & 0b1100_0000 != 0b1000_0000).count()
}

impl SourceFile {
    pub(crate) fn new(name: String, text: String) -> Self {
        let line_starts = std::iter::once(0).chain(text.match_indices('\n').map(|(at, _)| at + 1)).collect();
        let blocks = text.as_bytes().chunks(BLOCK);
        let before = blocks.scan(0, |before, block| {
            let here = *before;
            *before += characters(block);
            Some(here)
        });
        let characters = before.collect();
        Self { name, text, hidden: Spans::default(), line_starts, characters }
    }

    /// Returns the number of characters that start before the byte `offset`.
    fn characters_before(&self, offset: usize) -> usize {
        let block = (offset / BLOCK).min(self.characters.len().saturating_sub(1));
        let rest = self.text.as_bytes().get(block * BLOCK..offset).unwrap_or_default();
        self.characters.get(block).copied().unwrap_or(0) + characters(rest)
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// Returns the text with hidden spans masked. Whitespace and UTF-8 widths are preserved, so spans, lines and
    /// columns remain valid.
    pub(crate) fn redacted(&self) -> String {
        let mut shown = String::with_capacity(self.text.len());
        for span in self.hidden.iter() {
            let hidden = self.text.ceil_char_boundary(span.start)..self.text.ceil_char_boundary(span.end);
            shown.push_str(self.text.get(shown.len()..hidden.start).unwrap_or_default());
            shown.extend(self.text.get(hidden).unwrap_or_default().chars().map(
                |char| match char.len_utf8() {
                    _ if char.is_whitespace() => char,
                    1 => '*',
                    2 => '×',
                    3 => '•',
                    _ => '🞄',
                },
            ));
        }
        shown.push_str(self.text.get(shown.len()..).unwrap_or_default());
        shown
    }

    /// Clamps `span` to the file and to character boundaries, and computes its line and column.
    pub(crate) fn locate(&self, span: &Range<usize>) -> Location {
        let start = self.text.floor_char_boundary(span.start);
        let end = self.text.ceil_char_boundary(span.end).max(start);
        let line = self.line_starts.partition_point(|&line_start| line_start <= start);
        let line_start = self.line_starts.get(line - 1).copied().unwrap_or(0);
        let before = match &self.text.as_bytes()[line_start..start] {
            short if short.len() < BLOCK => characters(short),
            _ => self.characters_before(start) - self.characters_before(line_start),
        };
        Location { line, column: before + 1, span: start..end }
    }

    /// Marks `span` for redaction.
    pub(crate) fn hide(&mut self, span: &Range<usize>) {
        self.hidden.add(span);
    }
}

impl fmt::Debug for SourceFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SourceFile").field("name", &self.name).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locate_returns_one_based_character_positions() {
        let source = SourceFile::new("f".into(), "a\nüü = 1\n".into());
        let at = |start, end| {
            let location = source.locate(&(start..end));
            (location.line, location.column, location.span)
        };
        assert_eq!(at(0, 1), (1, 1, 0..1));
        assert_eq!(at(2, 6), (2, 1, 2..6));
        assert_eq!(at(6, 7), (2, 3, 6..7));
        assert_eq!(at(3, 5), (2, 1, 2..6), "a span inside a character grows to hold it");
        assert_eq!(at(11, 11), (3, 1, 11..11), "the end of the file");
        assert_eq!(at(90, 99), (3, 1, 11..11), "a span beyond the file ends with it");
    }

    #[test]
    fn columns_are_correct_on_long_lines() {
        let text = "é€🙂a".repeat(1_000);
        let source = SourceFile::new("f".into(), format!("\n{text}"));
        for (column, (at, _)) in text.char_indices().enumerate() {
            let place = source.locate(&(at + 1..at + 1));
            assert_eq!((place.line, place.column), (2, column + 1));
        }
        let end = text.len() + 1;
        assert_eq!(source.locate(&(end..end)).column, 4_001);
    }

    #[test]
    fn redaction_preserves_offsets_and_lines() {
        let text = "a = \"sé€🙂\n x\" # s";
        let mut source = SourceFile::new("f".into(), text.into());
        let end = text.find(" #").unwrap();
        source.hide(&(4..end));
        assert_eq!(source.redacted(), "a = **×•🞄\n ** # s");
        assert_eq!(source.redacted().len(), text.len());
        assert_eq!(source.redacted().chars().count(), text.chars().count());
    }
}
