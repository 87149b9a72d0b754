//! Parses literals and calls, and detects compound expressions.

use super::skip::closes;
use super::{Lines, Parser, Result, Until, unclosed};
use crate::duplicates;
use crate::error::{Construct, Expected};
use crate::lexer::{Kind as Sign, Token};
use crate::location::Span;
use crate::number::Number;
use crate::tree::{Call, Computed, Entry, Expression, Kind, Word};

impl<'t> Parser<'t> {
    pub(super) fn expression(&mut self, lines: Lines) -> Result<Expression<'t>> {
        if lines == Lines::Ignored {
            self.skip_newlines()?;
        }
        let start = self.token.span.start;
        let term = self.term(Until { lines, is_key: false })?;
        self.rest(start, term, Until { lines, is_key: false })
    }

    /// Parses or skips any operators and traversals after `term`.
    fn rest(&mut self, start: usize, term: Expression<'t>, until: Until) -> Result<Expression<'t>> {
        if self.operations {
            return self.operations_after(start, term, until.lines);
        }
        if until.lines == Lines::Ignored {
            self.skip_newlines()?;
        }
        let sign = self.text_of(&self.token.span);
        let what = match self.token.kind {
            Sign::Operator if sign == "?" => Construct::Conditional,
            Sign::Operator | Sign::Minus => Construct::Operator,
            Sign::Dot | Sign::Open(b'[') => Construct::Access,
            _ => return Ok(term),
        };
        self.skip(until)?;
        let kind = match term.kind {
            // Report the variable itself, not its traversal.
            Kind::Variable(name) if what == Construct::Access => Kind::Variable(name),
            _ => Kind::Computed(Computed { construct: what, sign }),
        };
        Ok(Expression { kind, span: start..self.end })
    }

    /// Parses a literal, call, variable or unary operation.
    pub(super) fn term(&mut self, until: Until) -> Result<Expression<'t>> {
        let start = self.token.span.start;
        let kind = match self.token.kind {
            Sign::Name => {
                let name = self.take()?;
                return self.named(name.span);
            }
            Sign::Number => {
                let Token { span, .. } = self.take()?;
                Kind::Number(Number::new(false, self.text_of(&span)))
            }
            Sign::Minus | Sign::Operator => {
                let Token { span, kind } = self.take()?;
                if kind == Sign::Minus && self.token.kind == Sign::Number {
                    let Token { span, .. } = self.take()?;
                    Kind::Number(Number::new(true, self.text_of(&span)))
                } else if self.operations {
                    self.unary(&Token { kind, span }, until.lines)?
                } else {
                    self.skip(until)?;
                    Kind::Computed(Computed { construct: Construct::Operator, sign: self.text_of(&span) })
                }
            }
            Sign::Quote => {
                let quote = self.take()?;
                self.within(&quote, Self::quoted)?
            }
            Sign::Heredoc { indented } => {
                let opening = self.take()?;
                self.within(&opening, |parser, opening| parser.heredoc(opening, indented))?
            }
            Sign::Open(bracket) => {
                let opening = self.take()?;
                let read = match bracket {
                    b'(' => return self.within(&opening, Self::parenthesis),
                    b'[' => Self::list,
                    _ => Self::map,
                };
                self.within(&opening, read)?
            }
            _ => return Err(self.unexpected(Expected::Value)),
        };
        Ok(Expression { kind, span: start..self.end })
    }

    fn named(&mut self, mut name: Span) -> Result<Expression<'t>> {
        let start = name.start;
        // A function can have a namespace, as in `provider::aws::arn_parse`.
        while self.operations && self.text_of(&self.token.span) == "::" {
            self.take()?;
            if self.token.kind != Sign::Name {
                return Err(self.unexpected(Expected::Value));
            }
            name.end = self.take()?.span.end;
        }
        let kind = match self.text_of(&name) {
            text if self.token.kind == Sign::Open(b'(') => {
                let opening = self.take()?;
                let (arguments, expands) = self.within(&opening, Self::arguments)?;
                Kind::Call(Box::new(Call {
                    name: Word { text: text.into(), span: name },
                    arguments,
                    expands,
                }))
            }
            "null" => Kind::Null,
            "true" => Kind::Bool(true),
            "false" => Kind::Bool(false),
            text => Kind::Variable(text),
        };
        Ok(Expression { kind, span: start..self.end })
    }

    fn parenthesis(&mut self, opening: &Token) -> Result<Expression<'t>> {
        let inner = self.expression(Lines::Ignored)?;
        self.closing(b')', Expected::Parenthesis, opening)?;
        Ok(inner)
    }

    fn list(&mut self, opening: &Token) -> Result<Kind<'t>> {
        self.skip_newlines()?;
        match self.loop_in(opening)? {
            Some(kind) => Ok(kind),
            None => {
                let items = self.items_until(b']', opening)?;
                self.closing(b']', Expected::ListEnd, opening)?;
                Ok(Kind::List(items))
            }
        }
    }

    /// The arguments of a call, and whether `...` follows the last one.
    fn arguments(&mut self, opening: &Token) -> Result<(Vec<Expression<'t>>, bool)> {
        let arguments = self.items_until(b')', opening)?;
        let expands = self.operations && self.take_word(Sign::Operator, "...")?;
        self.closing(b')', Expected::ListEnd, opening)?;
        Ok((arguments, expands))
    }

    /// Parses comma-separated expressions up to `bracket`.
    fn items_until(&mut self, bracket: u8, opening: &Token) -> Result<Vec<Expression<'t>>> {
        let mut items = Vec::new();
        loop {
            self.skip_newlines()?;
            if self.token.kind == Sign::Close(bracket) {
                break;
            }
            if self.token.kind == Sign::End {
                return Err(unclosed(opening));
            }
            items.push(self.expression(Lines::Ignored)?);
            if !self.take_if(Sign::Comma)? {
                break;
            }
        }
        Ok(items)
    }

    fn map(&mut self, opening: &Token) -> Result<Kind<'t>> {
        self.skip_newlines()?;
        if let Some(kind) = self.loop_in(opening)? {
            return Ok(kind);
        }
        let mut entries = Vec::new();
        let read = self.entries(opening, &mut entries);
        duplicates::in_map(&mut entries, &mut self.duplicates);
        read.map(|()| Kind::Map(entries))
    }

    fn entries(&mut self, opening: &Token, entries: &mut Vec<Entry<'t>>) -> Result<()> {
        loop {
            self.skip_newlines()?;
            match self.token.kind {
                Sign::Close(b'}') => return self.take().map(drop),
                Sign::End => return Err(unclosed(opening)),
                _ => {}
            }
            let key = self.key()?;
            if !matches!(self.token.kind, Sign::Equals | Sign::Colon) {
                return Err(self.unexpected(Expected::KeyValue));
            }
            self.take()?;
            let value = self.expression(Lines::Significant)?;
            entries.push(Entry { key, value, repeated: false });
            match self.token.kind {
                Sign::Comma | Sign::Newline => self.take().map(drop)?,
                _ => return self.closing(b'}', Expected::MapEnd, opening),
            }
        }
    }

    fn key(&mut self) -> Result<Expression<'t>> {
        let until = Until { lines: Lines::Significant, is_key: true };
        let start = self.token.span.start;
        let term = match self.token.kind {
            Sign::Name => {
                let Token { span, .. } = self.take()?;
                if matches!(self.token.kind, Sign::Equals | Sign::Colon) {
                    return Ok(Expression { kind: Kind::String(self.text_of(&span).into()), span });
                }
                self.named(span)?
            }
            Sign::Invalid(_) => return Err(self.unexpected(Expected::Key)),
            sign if closes(sign) || matches!(sign, Sign::Comma | Sign::Equals | Sign::Colon | Sign::Dot) => {
                return Err(self.unexpected(Expected::Key));
            }
            _ => self.term(until)?,
        };
        let key = self.rest(start, term, until)?;
        Ok(Expression { span: start..self.end, ..key })
    }
}
