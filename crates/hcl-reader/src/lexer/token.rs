//! Tokens.

use crate::error::ErrorKind;
use crate::location::Span;

/// A token and its span.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Token {
    pub(crate) kind: Kind,
    pub(crate) span: Span,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Newline,
    Name,
    /// An unsigned number.
    Number,
    /// An opening `"`.
    Quote,
    QuoteEnd,
    /// `<<END` or `<<-END`, including the line break.
    Heredoc {
        indented: bool,
    },
    HeredocEnd,
    /// Text of a string or heredoc, with its escapes.
    Text,
    /// `${`, or `${~`
    Interpolation {
        trims: bool,
    },
    /// `%{`, or `%{~`
    Directive,
    /// The `}` or `~}` that closes an interpolation or directive.
    TemplateEnd {
        trims: bool,
    },
    /// `(`, `[` or `{`
    Open(u8),
    /// `)`, `]` or `}`
    Close(u8),
    Comma,
    Equals,
    Colon,
    Minus,
    /// `.`
    Dot,
    /// Any other operator.
    Operator,
    Invalid(ErrorKind),
    End,
}

impl Token {
    /// Shortens the span for error reporting.
    pub(super) fn ending(mut self, end: usize) -> Self {
        self.span.end = end;
        self
    }
}
