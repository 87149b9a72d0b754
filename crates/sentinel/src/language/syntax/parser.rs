//! The parser's token cursor and top-level declarations. See also `parse_stmt`, `parse_expr` and `comments`.

use std::collections::HashMap;
use std::sync::Arc;

use super::ast::{Expr, ExprKind, File, Import, Name, Param};
use super::lexer::{Comment, Lexer};
use super::token::{Kw, Op, Tok, Token};
use crate::data::Data;
use crate::error::{Error, ErrorKind};
use crate::source::{Source, Span};

/// How deep blocks and expressions may be nested.
pub(super) const MAX_NESTING: u32 = 400;

/// Parses a file.
pub(crate) fn parse(source: &Source) -> Result<File, Error> {
    let mut parser = Parser::new(source)?;
    parser.file()
}

/// The syntactic role of an ambiguous token, for the formatter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mark {
    /// The `{` or `}` of a map.
    MapBrace,
    /// The `(` of a call or of parameters, the `[` of an index.
    Postfix,
    /// A `+`, `-` or `!` with one operand.
    Unary,
    /// The `:` of a slice.
    SliceColon,
    /// The `:` of a slice with two bounds, at least one of which contains an operator.
    WideSliceColon,
    /// The `when` or `else` of a `case`.
    Clause,
    /// The `:` that ends a clause.
    ClauseColon,
}

/// Parser annotations for the formatter.
#[derive(Default)]
pub(crate) struct Marks {
    /// Token roles by byte offset.
    pub(crate) tokens: HashMap<u32, Mark>,
    /// The start and end offsets of right operands that are indented if they start a line.
    pub(crate) operands: HashMap<u32, u32>,
}

/// Parses a file for the formatter.
pub(crate) fn marks(source: &Source) -> Result<Marks, Error> {
    let mut parser = Parser::new(source)?;
    parser.marks = Some(Marks::default());
    parser.file()?;
    Ok(parser.marks.unwrap_or_default())
}

/// Whether `data` is a valid parameter default, with no null or undefined at any depth.
fn is_literal(data: &Data) -> bool {
    !matches!(data, Data::Null | Data::Undefined)
        && data.items().iter().all(is_literal)
        && data.entries().iter().all(|(_, item)| is_literal(item))
}

pub(super) struct Parser<'s> {
    pub(super) source: &'s Source,
    lexer: Lexer<'s>,
    pub(super) token: Token,
    /// The span of the last consumed token.
    pub(super) last: Span,
    pub(super) comments: Vec<Comment>,
    names: HashMap<&'s str, Arc<str>>,
    depth: u32,
    marks: Option<Marks>,
}

impl<'s> Parser<'s> {
    fn new(source: &'s Source) -> Result<Parser<'s>, Error> {
        let mut comments = Vec::new();
        let mut lexer = Lexer::new(source)?;
        let token = lexer.next(Some(&mut comments))?;
        Ok(Parser {
            source,
            lexer,
            token,
            last: Span::default(),
            comments,
            names: HashMap::new(),
            depth: 0,
            marks: None,
        })
    }

    pub(super) fn advance(&mut self) -> Result<Token, Error> {
        let next = self.lexer.next(Some(&mut self.comments))?;
        let token = std::mem::replace(&mut self.token, next);
        self.last = token.span;
        Ok(token)
    }

    /// Whether the current token is the end of a line and the next line starts with `.name`.
    pub(super) fn before_selector(&self) -> bool {
        matches!(self.token.tok, Tok::Semicolon { written: false }) && self.lexer.before_selector()
    }

    /// The token after the current one.
    pub(super) fn peek(&self) -> Result<Token, Error> {
        self.lexer.clone().next(None)
    }

    /// The two tokens after the current one.
    pub(super) fn peek_two(&self) -> Result<(Token, Token), Error> {
        let mut lexer = self.lexer.clone();
        Ok((lexer.next(None)?, lexer.next(None)?))
    }

    /// The second token after the current one.
    pub(super) fn peek_second(&self) -> Result<Token, Error> {
        Ok(self.peek_two()?.1)
    }

    pub(super) fn is_op(&self, op: Op) -> bool {
        self.token.tok == Tok::Op(op)
    }

    pub(super) fn is_kw(&self, word: Kw) -> bool {
        self.token.tok == Tok::Keyword(word)
    }

    pub(super) fn take_op(&mut self, op: Op) -> Result<bool, Error> {
        let found = self.is_op(op);
        if found {
            self.advance()?;
        }
        Ok(found)
    }

    pub(super) fn take_kw(&mut self, word: Kw) -> Result<bool, Error> {
        let found = self.is_kw(word);
        if found {
            self.advance()?;
        }
        Ok(found)
    }

    pub(super) fn expect_op(&mut self, op: Op, what: &str) -> Result<Span, Error> {
        if self.is_op(op) {
            return Ok(self.advance()?.span);
        }
        Err(self.unexpected(what))
    }

    /// Builds an "expected …, found …" error at the current token.
    pub(super) fn unexpected(&self, expected: &str) -> Error {
        let mut error = Error::new(
            ErrorKind::Syntax,
            format!("expected {expected}, found {}", self.token.tok.describe()),
        )
        .label(format!("expected {expected}"));
        if matches!(self.token.tok, Tok::Semicolon { written: false }) {
            error = error.note("a continued line must end with an operator, a comma or an opening bracket");
        }
        error.at(self.source, self.token.span)
    }

    /// Builds the error for a missing identifier, with a hint if the token is a keyword.
    pub(super) fn expected_name(&self, expected: &str) -> Error {
        let error = self.unexpected(expected);
        match self.token.tok {
            Tok::Keyword(word) => error.note(format!("`{word}` is reserved and cannot be a name")),
            _ => error,
        }
    }

    pub(super) fn error(&self, span: Span, message: impl Into<String>) -> Error {
        Error::new(ErrorKind::Syntax, message).at(self.source, span)
    }

    /// Marks the current token.
    pub(super) fn mark(&mut self, mark: Mark) {
        self.mark_at(self.token.span, mark);
    }

    /// Marks a token that was read before.
    pub(super) fn mark_at(&mut self, token: Span, mark: Mark) {
        if let Some(marks) = &mut self.marks {
            marks.tokens.insert(token.start, mark);
        }
    }

    /// Marks the right side of an operator.
    pub(super) fn mark_operand(&mut self, operand: Span) {
        if let Some(marks) = &mut self.marks {
            marks.operands.insert(operand.start, operand.end);
        }
    }

    /// Undoes [`Parser::mark_operand`].
    pub(super) fn unmark_operand(&mut self, operand: Span) {
        if let Some(marks) = &mut self.marks {
            marks.operands.remove(&operand.start);
        }
    }

    pub(super) fn text(&self, span: Span) -> &'s str {
        &self.source.text()[span.start as usize..span.end as usize]
    }

    pub(super) fn intern(&mut self, span: Span) -> Arc<str> {
        let text = self.text(span);
        self.names.entry(text).or_insert_with(|| Arc::from(text)).clone()
    }

    pub(super) fn name(&mut self, what: &str) -> Result<Name, Error> {
        if self.token.tok != Tok::Ident {
            return Err(self.expected_name(what));
        }
        let span = self.advance()?.span;
        Ok(Name { text: self.intern(span), span })
    }

    /// Runs `parse` one nesting level deeper, enforcing the depth limit.
    pub(super) fn nested<T>(
        &mut self,
        parse: impl FnOnce(&mut Self) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if self.depth >= MAX_NESTING {
            return Err(self.error(self.token.span, format!("nested more than {MAX_NESTING} deep")));
        }
        self.depth += 1;
        let result = crate::stack::maybe_grow(|| parse(self));
        self.depth -= 1;
        result
    }

    fn file(&mut self) -> Result<File, Error> {
        let mut file = File { imports: Vec::new(), params: Vec::new(), body: Vec::new(), description: None };
        let start = self.skip_semicolons()?;
        file.description = self.description(start);
        while self.is_kw(Kw::Import) && !self.is_assigned()? {
            file.imports.push(self.import()?);
            self.end_statement()?;
        }
        while self.is_kw(Kw::Param) && !self.is_assigned()? {
            file.params.push(self.param()?);
            self.end_statement()?;
        }
        while self.token.tok != Tok::Eof {
            if self.is_kw(Kw::Import) && !self.is_assigned()? {
                return Err(self
                    .error(self.token.span, "an import must be at the top of the file")
                    .note("imports come first, then parameters, then everything else"));
            }
            if self.is_kw(Kw::Param) && !self.is_assigned()? {
                return Err(self
                    .error(self.token.span, "a parameter must be at the top of the file")
                    .note("imports come first, then parameters, then everything else"));
            }
            let statement = self.statement()?;
            file.body.push(statement);
            self.end_statement()?;
        }
        Ok(file)
    }

    pub(super) fn skip_semicolons(&mut self) -> Result<Span, Error> {
        while matches!(self.token.tok, Tok::Semicolon { .. }) {
            self.advance()?;
        }
        Ok(self.token.span)
    }

    /// Expects a statement terminator: a semicolon, `}` or the end of the file.
    pub(super) fn end_statement(&mut self) -> Result<(), Error> {
        match self.token.tok {
            Tok::Semicolon { .. } => {
                self.skip_semicolons()?;
                Ok(())
            }
            Tok::Eof | Tok::Op(Op::RBrace) => Ok(()),
            _ => Err(self.unexpected("the end of the statement")),
        }
    }

    fn import(&mut self) -> Result<Import, Error> {
        let start = self.advance()?.span;
        let Tok::Str(path) = &self.token.tok else {
            return Err(self.unexpected("the name of an import in quotes"));
        };
        let path = path.to_text().into_owned();
        self.advance()?;
        let mut members = Vec::new();
        while self.take_op(Op::Dot)? {
            members.push(self.name("a member of the import")?);
        }
        let alias = if self.take_kw(Kw::As)? { Some(self.name("a name for the import")?) } else { None };
        Ok(Import { path, members, alias, span: start.to(self.last) })
    }

    fn param(&mut self) -> Result<Param, Error> {
        self.advance()?;
        let name = self.name("the name of a parameter")?;
        let default = if self.take_kw(Kw::Default)? {
            let value = self.expr()?;
            Some(self.constant(value)?)
        } else {
            None
        };
        Ok(Param { name, default })
    }

    /// The default of a parameter: literals, signed numbers, lists and maps of these.
    fn constant(&self, expr: Expr) -> Result<Data, Error> {
        let refused = |span| {
            self.error(span, "the default of a parameter must be a literal")
                .note("strings, numbers, `true`, `false`, and lists and maps of these")
        };
        match expr.kind {
            ExprKind::Const(data) if !is_literal(&data) => Err(refused(expr.span)),
            ExprKind::Const(data) => Ok(data),
            ExprKind::Name(name) if &*name == "true" => Ok(Data::Bool(true)),
            ExprKind::Name(name) if &*name == "false" => Ok(Data::Bool(false)),
            ExprKind::List(items) => items
                .into_iter()
                .map(|item| self.constant(item))
                .collect::<Result<Vec<_>, _>>()
                .map(Data::list),
            _ => Err(refused(expr.span)),
        }
    }
}
