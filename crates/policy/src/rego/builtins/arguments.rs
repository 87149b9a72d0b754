//! Checks the types of arguments.

use anyhow::{Error, Result, anyhow};
use regorus::{
    Value,
    value::{Object, Set},
};

use crate::rego::kind::kind;
use crate::rego::value::in_order;

pub(super) fn expected(what: &str, value: &Value) -> Error {
    anyhow!("expected {what}, not {}", kind(value))
}

pub(super) fn string(value: &Value) -> Result<&str> {
    match value {
        Value::String(text) => Ok(text),
        other => Err(expected("a string", other)),
    }
}

pub(super) fn integer(value: &Value) -> Result<i64> {
    value.as_i64().map_err(|_| expected("a 64-bit integer", value))
}

pub(super) fn array(value: &Value) -> Result<&[Value]> {
    value.as_array().map(|items| items.as_slice()).map_err(|_| expected("an array", value))
}

pub(super) fn set(value: &Value) -> Result<&Set> {
    value.as_set().map_err(|_| expected("a set", value))
}

pub(super) fn object(value: &Value) -> Result<&Object> {
    value.as_object().map_err(|_| expected("an object", value))
}

/// The elements of an array or a set.
pub(super) fn members(value: &Value) -> Result<Vec<&Value>> {
    match value {
        Value::Array(items) => Ok(items.iter().collect()),
        Value::Set(items) => Ok(in_order(items)),
        other => Err(expected("an array or a set", other)),
    }
}
