//! Template directives and strip markers.
//!
//! A template is first read as a flat list, because a heredoc's indentation is removed across its directives. The list is
//! then folded: `%{ if }` becomes a conditional, and `%{ for }` a loop.

use std::borrow::Cow;

use super::{Lines, Parser, Result, unclosed};
use crate::MAX_DEPTH;
use crate::error::{Error, ErrorKind, Expected};
use crate::lexer::{Kind as Sign, Token};
use crate::location::Span;
use crate::tree::{Expression, Kind, Loop, Operation, Output, Part};

/// Describes one [`Part::Value`] of the flat list.
pub(super) struct Tag<'t> {
    role: Role<'t>,
    strips_before: bool,
    strips_after: bool,
    span: Span,
}

enum Role<'t> {
    Interpolation,
    If,
    Else,
    EndIf,
    For(Box<Loop<'t>>),
    EndFor,
}

/// A directive that has not ended yet.
enum Open<'t> {
    If(Expression<'t>),
    Else { condition: Expression<'t>, then: Expression<'t> },
    For(Box<Loop<'t>>),
}

impl<'t> Parser<'t> {
    /// Parses `${…}` or `%{…}` in a template that began at the depth `floor`. The expression is a placeholder for
    /// directives that have none.
    pub(super) fn tag(&mut self, opening: &Token, floor: usize) -> Result<(Expression<'t>, Tag<'t>)> {
        if !matches!(self.token.kind, Sign::Interpolation { .. } | Sign::Directive) {
            return Err(self.unexpected(Expected::Value));
        }
        let first = self.take()?;
        self.skip_newlines()?;
        let role = match first.kind {
            Sign::Directive => self.directive()?,
            _ => Role::Interpolation,
        };
        // Each open directive is a level of nesting. `fold` refuses the ones that do not match.
        match role {
            Role::If | Role::For(_) if self.depth >= MAX_DEPTH => {
                return Err(Error::new(ErrorKind::TooDeep, first.span));
            }
            Role::If | Role::For(_) => self.depth += 1,
            Role::EndIf | Role::EndFor if self.depth <= floor => {
                return Err(Error::new(ErrorKind::Directive, first.span));
            }
            Role::EndIf | Role::EndFor => self.depth -= 1,
            Role::Interpolation | Role::Else => {}
        }
        let value = match role {
            Role::Interpolation | Role::If => self.expression(Lines::Ignored)?,
            _ => Expression { kind: Kind::Null, span: first.span.clone() },
        };
        let strips_after = match self.token.kind {
            Sign::TemplateEnd { trims } => trims,
            Sign::End => return Err(unclosed(opening)),
            _ => return Err(self.unexpected(Expected::InterpolationEnd)),
        };
        self.take()?;
        let strips_before = self.text_of(&first.span).ends_with('~');
        Ok((value, Tag { role, strips_before, strips_after, span: first.span.start..self.end }))
    }

    fn directive(&mut self) -> Result<Role<'t>> {
        if self.is_at(Sign::Name, "for") {
            return Ok(Role::For(Box::new(self.loop_head()?)));
        }
        for (word, role) in
            [("if", Role::If), ("else", Role::Else), ("endif", Role::EndIf), ("endfor", Role::EndFor)]
        {
            if self.take_word(Sign::Name, word)? {
                return Ok(role);
            }
        }
        Err(self.unexpected(Expected::Directive))
    }

    /// Applies the strip markers, and nests the parts between directives. Without tags, nothing changes.
    pub(super) fn fold(mut flat: Vec<Part<'t>>, tags: Vec<Tag<'t>>, by_line: bool) -> Result<Vec<Part<'t>>> {
        if tags.is_empty() {
            return Ok(flat);
        }
        strip(&mut flat, &tags, by_line);
        let mut tags = tags.into_iter();
        let mut open: Vec<(Open<'t>, Span, Vec<Part<'t>>)> = Vec::new();
        let mut parts = Vec::new();
        for part in flat {
            let (value, tag) = match part {
                Part::Value(value) if let Some(tag) = tags.next() => (value, tag),
                text => {
                    parts.push(text);
                    continue;
                }
            };
            match tag.role {
                Role::Interpolation => parts.push(Part::Value(value)),
                Role::If => open.push((Open::If(value), tag.span, std::mem::take(&mut parts))),
                Role::For(head) => open.push((Open::For(head), tag.span, std::mem::take(&mut parts))),
                role => {
                    let mismatch = || Error::new(ErrorKind::Directive, tag.span.clone());
                    let (directive, first, outer) = open.pop().ok_or_else(mismatch)?;
                    let span = first.start..tag.span.end;
                    let body = body(std::mem::take(&mut parts), &span);
                    let operation = match (directive, role) {
                        (Open::If(condition), Role::Else) => {
                            open.push((Open::Else { condition, then: body }, first, outer));
                            continue;
                        }
                        (Open::If(condition), Role::EndIf) => {
                            let otherwise = Expression { kind: Kind::String("".into()), span: span.clone() };
                            Operation::Conditional { condition, then: body, otherwise }
                        }
                        (Open::Else { condition, then }, Role::EndIf) => {
                            Operation::Conditional { condition, then, otherwise: body }
                        }
                        (Open::For(head), Role::EndFor) => Operation::For(*head, Output::Text(body)),
                        _ => return Err(mismatch()),
                    };
                    parts = outer;
                    parts.push(Part::Value(Expression { kind: Kind::Operation(Box::new(operation)), span }));
                }
            }
        }
        match open.pop() {
            Some((_, span, _)) => Err(Error::new(ErrorKind::Directive, span)),
            None => Ok(parts),
        }
    }
}

/// The text between two directives. The empty part keeps a lone interpolation a string.
fn body<'t>(mut parts: Vec<Part<'t>>, span: &Span) -> Expression<'t> {
    parts.push(Part::Text("".into()));
    Expression { kind: Kind::Template(parts), span: span.clone() }
}

/// Removes the whitespace next to each `~`. In a heredoc, a marker reaches no further than one line.
fn strip(parts: &mut [Part<'_>], tags: &[Tag<'_>], by_line: bool) {
    let mut values: usize = 0;
    for part in parts {
        let Part::Text(text) = part else {
            values += 1;
            continue;
        };
        let mut kept: &str = text;
        if values.checked_sub(1).and_then(|previous| tags.get(previous)).is_some_and(|tag| tag.strips_after) {
            let line = kept.split_inclusive('\n').next().filter(|_| by_line).unwrap_or(kept);
            kept = &kept[line.len() - line.trim_start().len()..];
        }
        if tags.get(values).is_some_and(|tag| tag.strips_before) {
            let line = kept.split_inclusive('\n').next_back().filter(|_| by_line).unwrap_or(kept);
            kept = &kept[..kept.len() - (line.len() - line.trim_end().len())];
        }
        if kept.len() < text.len() {
            *text = Cow::Owned(kept.to_owned());
        }
    }
}
