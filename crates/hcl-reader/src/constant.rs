//! Converts literal expressions to values.

use std::borrow::Cow;

use serde_json::Value;

use crate::error::{Construct, Error, ErrorKind};
use crate::tree::{Entry, Expression, Kind};

/// The outermost level of a literal.
#[derive(Debug, Clone, PartialEq)]
pub enum Constant<'e, 't> {
    /// `null`
    Null,
    /// `true` or `false`
    Bool(bool),
    /// An exactly represented number.
    Number(serde_json::Number),
    /// A string or a heredoc.
    String(&'e str),
    /// A list; its items need not be literals.
    List(&'e [Expression<'t>]),
    /// A map; its keys and values need not be literals.
    Map(&'e [Entry<'t>]),
}

impl<'t> Expression<'t> {
    /// Returns the value of a literal: null, a boolean, an exact 64-bit number, a string or heredoc without `${…}` or
    /// `%{…}`, a list or a map.
    ///
    /// # Errors
    ///
    /// Reports the kind and span of any other expression.
    pub fn constant(&self) -> Result<Constant<'_, 't>, Error> {
        Ok(match &self.kind {
            Kind::Null => Constant::Null,
            Kind::Bool(value) => Constant::Bool(*value),
            Kind::Number(number) => {
                Constant::Number(number.exact().ok_or_else(|| self.error(ErrorKind::Precision))?)
            }
            Kind::String(text) => Constant::String(text),
            Kind::List(items) => Constant::List(items),
            Kind::Map(entries) => Constant::Map(entries),
            Kind::Template(_) => return Err(self.error(ErrorKind::NotConstant(Construct::Interpolation))),
            Kind::Call(_) => return Err(self.error(ErrorKind::NotConstant(Construct::Function))),
            Kind::Variable(_) => return Err(self.error(ErrorKind::NotConstant(Construct::Variable))),
            Kind::Computed(computed) => return Err(self.error(ErrorKind::NotConstant(computed.construct))),
            Kind::Operation(operation) => {
                return Err(self.error(ErrorKind::NotConstant(operation.construct())));
            }
        })
    }

    /// Converts a string, number or boolean to a map key, as Terraform does.
    ///
    /// # Errors
    ///
    /// Fails for any other expression.
    pub fn key(&self) -> Result<Cow<'_, str>, Error> {
        match (self.constant()?, &self.kind) {
            (Constant::String(text), _) => Ok(Cow::Borrowed(text)),
            (Constant::Bool(value), _) => Ok(Cow::Borrowed(if value { "true" } else { "false" })),
            (Constant::Number(_), Kind::Number(number)) => {
                number.to_text().map(Cow::Owned).ok_or_else(|| self.error(ErrorKind::Precision))
            }
            _ => Err(self.error(ErrorKind::Key { found: self.kind.name() })),
        }
    }

    /// Converts a literal to JSON recursively.
    ///
    /// # Errors
    ///
    /// Fails on a non-literal element or a duplicate key.
    pub fn to_json(&self) -> Result<Value, Error> {
        Ok(match self.constant()? {
            Constant::Null => Value::Null,
            Constant::Bool(value) => Value::Bool(value),
            Constant::Number(number) => Value::Number(number),
            Constant::String(text) => Value::String(text.to_owned()),
            Constant::List(items) => Value::Array(items.iter().map(Self::to_json).collect::<Result<_, _>>()?),
            Constant::Map(entries) => {
                let entries = entries.iter().map(|entry| match entry.repeated {
                    true => Err(entry.key.error(ErrorKind::Repeated)),
                    false => Ok((entry.key.key()?.into_owned(), entry.value.to_json()?)),
                });
                Value::Object(entries.collect::<Result<_, _>>()?)
            }
        })
    }

    fn error(&self, kind: ErrorKind) -> Error {
        Error::new(kind, self.span.clone())
    }
}
