//! Expressions that terraform can evaluate without variables or functions, as in a `.tfvars` file.

use crate::MAX_DEPTH;
use crate::error::{Error, ErrorKind};
use crate::lexer::{Kind as Sign, Lexer};
use crate::tree::{Expression, Kind, Part};

impl Expression<'_> {
    /// Checks that the expression uses no variables or functions. Operators, conditionals and `for` are left to
    /// Terraform.
    ///
    /// # Errors
    ///
    /// Reports the first variable or function call.
    pub fn check_standalone(&self) -> Result<(), Error> {
        match &self.kind {
            Kind::Null | Kind::Bool(_) | Kind::Number(_) | Kind::String(_) => Ok(()),
            Kind::Computed(_) | Kind::Operation(_) => Ok(()),
            Kind::List(items) => items.iter().try_for_each(Self::check_standalone),
            Kind::Map(entries) => entries
                .iter()
                .flat_map(|entry| [&entry.key, &entry.value])
                .try_for_each(Self::check_standalone),
            Kind::Template(parts) => parts.iter().try_for_each(|part| match part {
                Part::Text(_) => Ok(()),
                Part::Value(value) => value.check_standalone(),
            }),
            Kind::Call(_) | Kind::Variable(_) => self.constant().map(drop),
        }
    }
}

/// Applies [`MAX_DEPTH`] to the expressions that the parser skips, too.
pub(crate) fn check_depth(text: &str) -> Result<(), Error> {
    let mut lexer = Lexer::new(text);
    loop {
        let token = lexer.next();
        if lexer.depth() > MAX_DEPTH {
            return Err(Error::new(ErrorKind::TooDeep, token.span));
        }
        if token.kind == Sign::End {
            return Ok(());
        }
    }
}
