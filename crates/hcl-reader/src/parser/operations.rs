//! Operators, conditionals, indexing and `for`, parsed without backtracking.

use super::{Lines, Parser, Result, Until};
use crate::MAX_DEPTH;
use crate::error::{Error, ErrorKind, Expected};
use crate::lexer::{Kind as Sign, Token};
use crate::tree::{Expression, Kind, Loop, Operation, Operator, Output, Step, Word};

impl<'t> Parser<'t> {
    /// Completes the expression that begins with `term`.
    pub(super) fn operations_after(
        &mut self,
        start: usize,
        term: Expression<'t>,
        lines: Lines,
    ) -> Result<Expression<'t>> {
        let first = self.accessed(start, term, lines)?;
        let condition = self.binary(start, first, 0, lines)?;
        if !self.is_at(Sign::Operator, "?") {
            return Ok(condition);
        }
        let mark = self.take()?;
        let conditional = self.within(&mark, |parser, _| {
            let then = parser.expression(Lines::Ignored)?;
            parser.expect(Sign::Colon, Expected::Colon)?;
            parser.skip_newlines()?;
            Ok(Operation::Conditional { condition, then, otherwise: parser.expression(lines)? })
        })?;
        Ok(self.operation(start, conditional))
    }

    /// Parses the operand of `!` or `-`, which has been taken.
    pub(super) fn unary(&mut self, sign: &Token, lines: Lines) -> Result<Kind<'t>> {
        let operation = match self.text_of(&sign.span) {
            "!" => Operation::Not,
            "-" => Operation::Negate,
            _ => {
                let kind = ErrorKind::Expected { expected: Expected::Value, found: "an operator" };
                return Err(Error::new(kind, sign.span.clone()));
            }
        };
        let operand = self.within(sign, |parser, _| parser.operand(lines))?;
        Ok(Kind::Operation(Box::new(operation(operand))))
    }

    /// Parses the rest of `[for …]` or `{for …}`.
    pub(super) fn for_expression(&mut self, opening: &Token) -> Result<Kind<'t>> {
        let mut head = self.loop_head()?;
        self.expect(Sign::Colon, Expected::Colon)?;
        let first = self.expression(Lines::Ignored)?;
        let (output, bracket) = if opening.kind == Sign::Open(b'[') {
            (Output::List(first), b']')
        } else {
            self.expect_word(Sign::Operator, "=>")?;
            let value = self.expression(Lines::Ignored)?;
            (Output::Map { key: first, value, grouped: self.take_word(Sign::Operator, "...")? }, b'}')
        };
        if self.take_word(Sign::Name, "if")? {
            head.filter = Some(self.expression(Lines::Ignored)?);
        }
        self.closing(bracket, Expected::Loop, opening)?;
        Ok(Kind::Operation(Box::new(Operation::For(head, output))))
    }

    /// Parses `for key, value in collection`.
    pub(super) fn loop_head(&mut self) -> Result<Loop<'t>> {
        self.expect_word(Sign::Name, "for")?;
        let first = self.loop_variable()?;
        let (key, value) = match self.take_word(Sign::Comma, ",")? {
            true => (Some(first), self.loop_variable()?),
            false => (None, first),
        };
        self.expect_word(Sign::Name, "in")?;
        Ok(Loop { key, value, collection: self.expression(Lines::Ignored)?, filter: None })
    }

    pub(super) fn is_at(&self, sign: Sign, text: &str) -> bool {
        self.token.kind == sign && self.text_of(&self.token.span) == text
    }

    /// Takes this token, and the line breaks after it, if it comes next.
    pub(super) fn take_word(&mut self, sign: Sign, text: &str) -> Result<bool> {
        let found = self.is_at(sign, text);
        if found {
            self.take()?;
            self.skip_newlines()?;
        }
        Ok(found)
    }

    fn expect_word(&mut self, sign: Sign, text: &str) -> Result<()> {
        if self.take_word(sign, text)? { Ok(()) } else { Err(self.unexpected(Expected::Loop)) }
    }

    fn loop_variable(&mut self) -> Result<Word<'t>> {
        if self.token.kind != Sign::Name {
            return Err(self.unexpected(Expected::Loop));
        }
        let name = self.word()?;
        self.skip_newlines()?;
        Ok(name)
    }

    fn operation(&self, start: usize, operation: Operation<'t>) -> Expression<'t> {
        Expression { kind: Kind::Operation(Box::new(operation)), span: start..self.end }
    }

    fn operand(&mut self, lines: Lines) -> Result<Expression<'t>> {
        self.skip_newlines()?;
        let start = self.token.span.start;
        let term = self.term(Until { lines, is_key: false })?;
        self.accessed(start, term, lines)
    }

    /// Takes the operators whose precedence is at least `lowest`.
    fn binary(
        &mut self,
        start: usize,
        first: Expression<'t>,
        lowest: u8,
        lines: Lines,
    ) -> Result<Expression<'t>> {
        let mut rest = Vec::new();
        while matches!(self.token.kind, Sign::Operator | Sign::Minus)
            && let Some((operator, precedence)) = Operator::parse(self.text_of(&self.token.span))
            && precedence >= lowest
        {
            self.take()?;
            self.skip_newlines()?;
            let start = self.token.span.start;
            let operand = self.operand(lines)?;
            rest.push((operator, self.binary(start, operand, precedence + 1, lines)?));
        }
        Ok(if rest.is_empty() { first } else { self.operation(start, Operation::Binary { first, rest }) })
    }

    fn accessed(&mut self, start: usize, value: Expression<'t>, lines: Lines) -> Result<Expression<'t>> {
        let (mut steps, mut splats) = (Vec::new(), 0);
        loop {
            if lines == Lines::Ignored {
                self.skip_newlines()?;
            }
            if !matches!(self.token.kind, Sign::Dot | Sign::Open(b'[')) {
                break;
            }
            let opening = self.take()?;
            if opening.kind == Sign::Dot {
                self.attribute_steps(&mut steps)?;
            } else {
                steps.push(self.within(&opening, Self::index)?);
            }
            // A splat nests the steps after it.
            splats += usize::from(matches!(steps.last(), Some(Step::Splat | Step::AttributeSplat)));
            if self.depth + splats > MAX_DEPTH {
                return Err(Error::new(ErrorKind::TooDeep, opening.span));
            }
        }
        Ok(if steps.is_empty() { value } else { self.operation(start, Operation::Access { value, steps }) })
    }

    fn attribute_steps(&mut self, steps: &mut Vec<Step<'t>>) -> Result<()> {
        let text = self.text_of(&self.token.span);
        match self.token.kind {
            // The lexer reads the `0.1` of `list.0.1` as one number.
            Sign::Name | Sign::Number => steps.extend(text.split('.').map(Step::Attribute)),
            Sign::Operator if text == "*" => steps.push(Step::AttributeSplat),
            _ => return Err(self.unexpected(Expected::Attribute)),
        }
        self.take().map(drop)
    }

    fn index(&mut self, opening: &Token) -> Result<Step<'t>> {
        self.skip_newlines()?;
        let step = match self.take_word(Sign::Operator, "*")? {
            true => Step::Splat,
            false => Step::Index(self.expression(Lines::Ignored)?),
        };
        self.closing(b']', Expected::IndexEnd, opening)?;
        Ok(step)
    }
}
