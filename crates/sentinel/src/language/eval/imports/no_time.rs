//! A stub for builds without the `time` feature. Every use is an error, so policies fail closed.

use super::{Functions, Methods};
use crate::error::Error;
use crate::language::eval::Interpreter;
use crate::value::Value;

pub(super) const FUNCTIONS: Functions = &[];
pub(super) const METHODS: Methods = &[];

pub(super) fn constant(_: &str, _: &mut Interpreter<'_>) -> Result<Option<Value>, Error> {
    Err(Error::runtime("the import `time` is not part of this build"))
}
