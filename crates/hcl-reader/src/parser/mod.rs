//! A recursive-descent parser with one token of lookahead and no backtracking.

mod directives;
mod expression;
mod operations;
mod skip;
mod strings;
mod structure;

use std::borrow::Cow;

use crate::MAX_DEPTH;
use crate::error::{Error, ErrorKind, Expected};
use crate::lexer::{Kind as Sign, Lexer, Token};
use crate::location::Span;
use crate::tree::{Body, Duplicate, Expression, Word};

type Result<T> = std::result::Result<T, Error>;

/// Whether a newline ends an expression. Inside brackets, it does not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lines {
    Significant,
    Ignored,
}

/// An expression's terminators, in addition to a comma or closing bracket.
#[derive(Debug, Clone, Copy)]
struct Until {
    lines: Lines,
    /// Whether the expression is a map key, which ends at `=` or `:`.
    is_key: bool,
}

pub(crate) struct Parser<'t> {
    text: &'t str,
    lexer: Lexer<'t>,
    /// The lookahead token.
    token: Token,
    /// The end offset of the last consumed token, excluding newlines.
    end: usize,
    /// The current nesting depth.
    depth: usize,
    /// Whether operations are parsed. Otherwise they are skipped.
    pub(crate) operations: bool,
    pub(crate) duplicates: Vec<Duplicate<'t>>,
}

impl<'t> Parser<'t> {
    pub(crate) fn new(text: &'t str) -> Self {
        Self::starting_at(text, 0)
    }

    pub(crate) fn starting_at(text: &'t str, start: usize) -> Self {
        let mut lexer = Lexer::new(text).starting_at(start);
        let token = lexer.next();
        Self { text, lexer, token, end: start, depth: 0, operations: false, duplicates: Vec::new() }
    }

    /// Parses the input as a file.
    pub(crate) fn file(&mut self) -> Result<Body<'t>> {
        self.body(None)
    }

    /// Parses the input as a single expression.
    pub(crate) fn value(&mut self) -> Result<Expression<'t>> {
        let value = self.expression(Lines::Ignored)?;
        self.expect(Sign::End, Expected::End)?;
        Ok(value)
    }

    #[cfg(test)]
    pub(crate) fn steps(&self) -> usize {
        self.lexer.steps()
    }

    /// Consumes the next token.
    fn take(&mut self) -> Result<Token> {
        if let Sign::Invalid(kind) = self.token.kind {
            return Err(Error::new(kind, self.token.span.clone()));
        }
        if self.token.kind != Sign::Newline {
            self.end = self.token.span.end;
        }
        Ok(std::mem::replace(&mut self.token, self.lexer.next()))
    }

    fn take_if(&mut self, sign: Sign) -> Result<bool> {
        let is_it = self.token.kind == sign;
        if is_it {
            self.take()?;
        }
        Ok(is_it)
    }

    fn skip_newlines(&mut self) -> Result<()> {
        while self.take_if(Sign::Newline)? {}
        Ok(())
    }

    fn expect(&mut self, sign: Sign, expected: Expected) -> Result<()> {
        if self.take_if(sign)? { Ok(()) } else { Err(self.unexpected(expected)) }
    }

    fn unexpected(&self, expected: Expected) -> Error {
        let kind = match self.token.kind {
            Sign::Invalid(kind) => kind,
            sign => ErrorKind::Expected { expected, found: Self::name_of(sign) },
        };
        Error::new(kind, self.token.span.clone())
    }

    /// Describes a token's kind without quoting its text, which may be secret.
    fn name_of(sign: Sign) -> &'static str {
        match sign {
            Sign::Newline => "the end of the line",
            Sign::Name => "a name",
            Sign::Number => "a number",
            Sign::Quote | Sign::Text => "a string",
            Sign::QuoteEnd => "the end of a string",
            Sign::Heredoc { .. } | Sign::HeredocEnd => "a heredoc",
            Sign::Interpolation { .. } => "`${`",
            Sign::Directive => "`%{`",
            Sign::Open(b'(') => "`(`",
            Sign::Open(b'[') => "`[`",
            Sign::Open(_) => "`{`",
            Sign::Close(b')') => "`)`",
            Sign::Close(b']') => "`]`",
            Sign::Close(_) | Sign::TemplateEnd { .. } => "`}`",
            Sign::Comma => "`,`",
            Sign::Equals => "`=`",
            Sign::Colon => "`:`",
            Sign::Minus => "`-`",
            Sign::Dot => "`.`",
            Sign::Operator | Sign::Invalid(_) => "an operator",
            Sign::End => "the end of the text",
        }
    }

    fn text_of(&self, span: &Span) -> &'t str {
        self.text.get(span.clone()).unwrap_or_default()
    }

    fn word(&mut self) -> Result<Word<'t>> {
        let Token { span, .. } = self.take()?;
        Ok(Word { text: Cow::Borrowed(self.text_of(&span)), span })
    }

    /// Runs `read` one nesting level deeper, enforcing [`MAX_DEPTH`].
    fn within<T>(&mut self, opening: &Token, read: impl FnOnce(&mut Self, &Token) -> Result<T>) -> Result<T> {
        if self.depth >= MAX_DEPTH {
            return Err(Error::new(ErrorKind::TooDeep, opening.span.clone()));
        }
        self.depth += 1;
        let read = read(self, opening);
        self.depth -= 1;
        read
    }

    /// Consumes the expected closing bracket.
    fn closing(&mut self, bracket: u8, expected: Expected, opening: &Token) -> Result<()> {
        match self.token.kind {
            Sign::Close(closing) if closing == bracket => self.take().map(drop),
            Sign::End => Err(unclosed(opening)),
            _ => Err(self.unexpected(expected)),
        }
    }
}

/// Builds the error for a delimiter that is still open at the end of input.
fn unclosed(opening: &Token) -> Error {
    let kind = match opening.kind {
        Sign::Open(bracket) => ErrorKind::OpenBracket(char::from(bracket)),
        Sign::Heredoc { .. } => ErrorKind::OpenHeredoc,
        _ => ErrorKind::OpenQuote,
    };
    Error::new(kind, opening.span.clone())
}
