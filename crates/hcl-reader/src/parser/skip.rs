//! Skips unparsed expressions by matching brackets and quotes.

use super::{Lines, Parser, Result, Until, unclosed};
use crate::error::Construct;
use crate::lexer::{Kind as Sign, Token};
use crate::tree::{Computed, Kind};

impl<'t> Parser<'t> {
    /// Skips to the end of the current expression.
    pub(super) fn skip(&mut self, until: Until) -> Result<()> {
        loop {
            match self.token.kind {
                sign if opens(sign) => {
                    self.skip_to_closing()?;
                    continue;
                }
                sign if closes(sign) => return Ok(()),
                Sign::End | Sign::Comma => return Ok(()),
                Sign::Newline if until.lines == Lines::Significant => return Ok(()),
                Sign::Equals | Sign::Colon if until.is_key => return Ok(()),
                _ => self.take()?,
            };
        }
    }

    /// Skips the delimited group that starts at the next token.
    pub(super) fn skip_to_closing(&mut self) -> Result<()> {
        let opening = self.take()?;
        self.skip_open(&opening)
    }

    /// Skips past the delimiter that closes `opening`.
    fn skip_open(&mut self, opening: &Token) -> Result<()> {
        let mut open: usize = 1;
        while open > 0 {
            match self.token.kind {
                sign if opens(sign) => open += 1,
                sign if closes(sign) => open -= 1,
                Sign::End => return Err(unclosed(opening)),
                _ => {}
            }
            self.take()?;
        }
        Ok(())
    }

    /// Parses or skips a `for` expression, if one starts here.
    pub(super) fn loop_in(&mut self, opening: &Token) -> Result<Option<Kind<'t>>> {
        let sign = self.text_of(&self.token.span);
        if self.token.kind != Sign::Name || sign != "for" {
            return Ok(None);
        }
        if self.operations {
            return self.for_expression(opening).map(Some);
        }
        self.skip_open(opening)?;
        Ok(Some(Kind::Computed(Computed { construct: Construct::For, sign })))
    }
}

fn opens(sign: Sign) -> bool {
    matches!(
        sign,
        Sign::Open(_) | Sign::Quote | Sign::Heredoc { .. } | Sign::Interpolation { .. } | Sign::Directive
    )
}

pub(super) fn closes(sign: Sign) -> bool {
    matches!(sign, Sign::Close(_) | Sign::QuoteEnd | Sign::HeredocEnd | Sign::TemplateEnd { .. })
}
