//! Strings and heredocs.

use super::directives::Tag;
use super::{Lines, Parser, Result, unclosed};
use crate::error::{Construct, Error, ErrorKind, Expected};
use crate::lexer::{Kind as Sign, Token};
use crate::template::{Piece, assemble, heredoc, unescape};
use crate::tree::{Computed, Expression, Kind, Part};

impl<'t> Parser<'t> {
    pub(super) fn quoted(&mut self, quote: &Token) -> Result<Kind<'t>> {
        let (mut parts, mut tags, floor) = (Vec::new(), Vec::new(), self.depth);
        loop {
            match self.token.kind {
                Sign::QuoteEnd => {
                    self.take()?;
                    return Ok(assemble(Self::fold(parts, tags, false)?));
                }
                Sign::Text => {
                    let Token { span, .. } = self.take()?;
                    let text = unescape(self.text_of(&span)).map_err(|escape| {
                        Error::new(ErrorKind::Escape, span.start + escape.start..span.start + escape.end)
                    })?;
                    // Fast path: most strings have no interpolation.
                    if parts.is_empty() && self.take_if(Sign::QuoteEnd)? {
                        return Ok(Kind::String(text));
                    }
                    parts.push(Part::Text(text));
                }
                _ => parts.push(Part::Value(self.template_value(quote, floor, &mut tags)?)),
            }
        }
    }

    pub(super) fn heredoc(&mut self, opening: &Token, indented: bool) -> Result<Kind<'t>> {
        let (mut pieces, mut tags, floor) = (Vec::new(), Vec::new(), self.depth);
        loop {
            match self.token.kind {
                Sign::HeredocEnd => {
                    self.take()?;
                    return Ok(assemble(Self::fold(heredoc(pieces, indented), tags, true)?));
                }
                Sign::Text => {
                    let Token { span, .. } = self.take()?;
                    pieces.push(Piece::Text(self.text_of(&span)));
                }
                _ => pieces.push(Piece::Value(self.template_value(opening, floor, &mut tags)?)),
            }
        }
    }

    /// Parses an interpolation or directive.
    fn template_value(
        &mut self,
        opening: &Token,
        floor: usize,
        tags: &mut Vec<Tag<'t>>,
    ) -> Result<Expression<'t>> {
        if self.operations {
            let (value, tag) = self.tag(opening, floor)?;
            tags.push(tag);
            return Ok(value);
        }
        let start = self.token.span.start;
        let computed = |what, sign| Kind::Computed(Computed { construct: what, sign });
        match self.token.kind {
            Sign::Interpolation { trims } => {
                self.take()?;
                let value = self.expression(Lines::Ignored)?;
                let Sign::TemplateEnd { trims: trims_too } = self.token.kind else {
                    return Err(match self.token.kind {
                        Sign::End => unclosed(opening),
                        _ => self.unexpected(Expected::InterpolationEnd),
                    });
                };
                self.take()?;
                match trims || trims_too {
                    true => {
                        Ok(Expression { kind: computed(Construct::TrimMarker, "~"), span: start..self.end })
                    }
                    false => Ok(value),
                }
            }
            Sign::Directive => {
                self.skip_to_closing()?;
                Ok(Expression { kind: computed(Construct::Directive, "%{"), span: start..self.end })
            }
            _ => Err(self.unexpected(Expected::Value)),
        }
    }
}
