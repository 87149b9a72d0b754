//! Errors and their source locations.

use std::fmt;

use annotate_snippets::{AnnotationKind, Level, Renderer, Snippet};
pub(crate) use text::nearest;

use crate::data::show;
use crate::source::{Position, Source, Span};

/// The maximum message length, because messages are stored several times. A longer `error(…)` message appears in full
/// in the print output.
const MAX_MESSAGE: usize = 16 << 10;

/// The maximum stored length of a source line. A file may be one long line, and a configuration stores a location for
/// each source.
const MAX_LINE: usize = 4 << 10;

/// The limit that a policy exceeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Limit {
    /// Too many evaluation steps.
    Steps,
    /// Calls or values nested too deep.
    Depth,
    /// Too much memory in use.
    Memory,
    /// The evaluation timed out.
    Time,
}

/// The kind of an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The source cannot be parsed.
    Syntax,
    /// The source parses but is invalid, such as `break` outside a loop or an unknown import.
    Semantic,
    /// A configuration file is invalid.
    Config,
    /// An operation failed during evaluation.
    Runtime,
    /// The policy called `error(…)`.
    Raised,
    /// A resource limit was exceeded.
    Limit(Limit),
    /// A required file is missing, unreadable or invalid.
    File,
    /// A remote source is refused, or cannot be fetched.
    Remote,
    /// A source path is outside the policy set's directory.
    Outside,
}

/// An error's location, with the source line for display.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Location {
    /// The position.
    pub position: Position,
    /// The source line.
    pub line: String,
    /// The number of bytes to highlight, at least one.
    pub length: usize,
    /// The 1-based column in characters.
    pub(crate) column: usize,
}

impl Location {
    pub(crate) fn of(source: &Source, span: Span) -> Location {
        let position = source.position(span.start);
        let whole = source.line(position.line);
        let before = floor_boundary(whole, position.column - 1);
        let column = whole[..before].chars().count() + 1;
        let line = show::truncate(whole, MAX_LINE);
        let room = line.len().saturating_sub(position.column - 1).max(1);
        let length = ((span.end.saturating_sub(span.start)) as usize).clamp(1, room);
        Location { position, line, length, column }
    }
}

/// An error with an optional source location.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{0}")]
pub struct Error(Box<Inner>);

#[derive(Debug, Clone)]
struct Inner {
    kind: ErrorKind,
    message: String,
    label: String,
    place: Option<Location>,
    notes: Vec<String>,
    /// How many of the notes are call sites.
    call_sites: usize,
}

impl fmt::Display for Inner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(place) = &self.place {
            write!(f, "{}:{}:{}: ", place.position.filename, place.position.line, place.column)?;
        }
        f.write_str(&self.message)
    }
}

impl Error {
    /// Creates an error without a location.
    pub fn new(kind: ErrorKind, message: impl Into<String>) -> Error {
        let mut message = message.into();
        if message.len() > MAX_MESSAGE {
            message = show::truncate(&message, MAX_MESSAGE);
        }
        Error(Box::new(Inner {
            kind,
            message,
            label: String::new(),
            place: None,
            notes: Vec::new(),
            call_sites: 0,
        }))
    }

    pub(crate) fn runtime(message: impl Into<String>) -> Error {
        Error::new(ErrorKind::Runtime, message)
    }

    pub(crate) fn config(message: impl Into<String>) -> Error {
        Error::new(ErrorKind::Config, message)
    }

    pub(crate) fn limit(limit: Limit, message: impl Into<String>) -> Error {
        Error::new(ErrorKind::Limit(limit), message)
    }

    /// Sets the location unless one is already set, because the innermost is the most useful.
    #[must_use]
    pub fn at(mut self, source: &Source, span: Span) -> Error {
        if self.0.place.is_none() {
            self.0.place = Some(Location::of(source, span));
        }
        self
    }

    /// Like [`Error::at`], with an optional precomputed location.
    #[must_use]
    pub(crate) fn at_location(mut self, place: Option<&Location>) -> Error {
        self.0.place = self.0.place.or_else(|| place.cloned());
        self
    }

    /// Sets the short label shown at the caret.
    #[must_use]
    pub(crate) fn label(mut self, label: impl Into<String>) -> Error {
        self.0.label = label.into();
        self
    }

    /// Adds a note for a cross-file call site. Only the innermost three are recorded.
    #[must_use]
    pub(crate) fn called_at(mut self, place: Location) -> Error {
        const MAX_CALL_SITES: usize = 3;
        if self.0.call_sites >= MAX_CALL_SITES {
            return self;
        }
        self.0.call_sites += 1;
        let Location { position, line, column, .. } = place;
        self.note(format!(
            "called at {}:{}:{column}: {}",
            position.filename,
            position.line,
            show::excerpt_of(line.trim())
        ))
    }

    /// Adds a help note.
    #[must_use]
    pub fn note(mut self, note: impl Into<String>) -> Error {
        self.0.notes.push(note.into());
        self
    }

    /// The kind.
    pub fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// The message without the location.
    pub fn message(&self) -> &str {
        &self.0.message
    }

    /// The source location, if known.
    pub fn location(&self) -> Option<&Location> {
        self.0.place.as_ref()
    }

    /// The help notes.
    pub fn notes(&self) -> &[String] {
        &self.0.notes
    }

    /// The error with sensitive values masked.
    #[must_use]
    pub(crate) fn masked(mut self, mask: impl Fn(&str) -> String) -> Error {
        self.0.message = mask(&self.0.message);
        for note in &mut self.0.notes {
            *note = mask(note);
        }
        self
    }

    /// Renders a compiler-style diagnostic: the location, the source line with a caret, and notes.
    pub fn render(&self) -> String {
        let title = Level::ERROR.primary_title(&self.0.message);
        // Long lines are truncated, so omit the snippet if the column is past the end.
        let shown = |place: &&Location| place.position.column <= MAX_LINE;
        let Some(place) = self.0.place.as_ref().filter(shown) else {
            let mut text = format!("error: {}", self.0.message);
            if let Some(Location { position, column, .. }) = &self.0.place {
                text.push_str(&format!("\n --> {}:{}:{column}", position.filename, position.line));
            }
            for note in &self.0.notes {
                text.push_str("\n  = note: ");
                text.push_str(note);
            }
            return text;
        };
        let start = floor_boundary(&place.line, place.position.column - 1);
        let end = ceil_boundary(&place.line, start + place.length);
        let snippet = Snippet::source(&place.line)
            .path(&place.position.filename)
            .line_start(place.position.line)
            .annotation(AnnotationKind::Primary.span(start..end).label(self.0.label.as_str()));
        let notes = self.0.notes.iter().map(|note| Level::NOTE.message(note.as_str()));
        let group = notes.fold(title.element(snippet), |group, note| group.element(note));
        Renderer::plain().render(&[group])
    }
}

fn floor_boundary(text: &str, at: usize) -> usize {
    let at = at.min(text.len());
    (0..=at).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0)
}

fn ceil_boundary(text: &str, at: usize) -> usize {
    let at = at.min(text.len());
    (at..=text.len()).find(|at| text.is_char_boundary(*at)).unwrap_or(text.len())
}
