//! Runtime values.
//!
//! Scalars are held by value. Lists and maps are shared handles ([`List`], [`Map`]): the language passes them by
//! reference, so `append` inside a function is visible to the caller. A handle over immutable [`Data`] stays a view
//! until it is first written.

pub(crate) mod cell;
mod children;
mod convert;
pub(crate) mod display;
mod frame;
mod list;
mod map;
mod native;
pub(crate) mod ops;

use std::rc::Rc;

pub(crate) use convert::{to_bool, to_float, to_int, to_string};
pub(crate) use frame::{Closure, Frame, RuleCell, RuleState};
pub(crate) use list::{List, ListCell};
pub(crate) use map::{ENTRY_SIZE, Map, MapCell, Receiver};
pub(crate) use native::{NATIVE, Native, NativeFn};

use crate::data::{Data, Key, Str};
use crate::language::builtins::Builtin;

/// The source location that produced an `undefined`, reported when a policy's result is undefined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Origin {
    /// The index of the unit (source file), or `u32::MAX` if unknown.
    pub(crate) unit: u32,
    /// Byte offset in that unit.
    pub(crate) offset: u32,
}

impl Origin {
    pub(crate) const UNKNOWN: Origin = Origin { unit: u32::MAX, offset: 0 };
}

/// A value during evaluation.
#[derive(Clone)]
pub(crate) enum Value {
    Undefined(Origin),
    Null,
    Bool(bool),
    Int(i64),
    Float(f64),
    Str(Str),
    List(List),
    Map(Map),
    Func(Rc<Closure>),
    Builtin(Builtin),
    Native(Rc<Native>),
    Rule(Rc<RuleCell>),
}

/// A peeked collection element: its handle if one exists, otherwise the underlying data.
pub(crate) enum Peeked {
    Value(Value),
    Data(Data),
}

impl Peeked {
    fn of(children: &children::Children, at: usize, data: &Data) -> Peeked {
        match children.get(at as u32) {
            Some(value) => Peeked::Value(value.clone()),
            None => Peeked::Data(data.clone()),
        }
    }
}

impl Value {
    /// Converts immutable data to a value. Collections get new handles.
    pub(crate) fn from_data(data: &Data) -> Value {
        match data {
            Data::Undefined => Value::Undefined(Origin::UNKNOWN),
            Data::Null => Value::Null,
            Data::Bool(b) => Value::Bool(*b),
            Data::Int(i) => Value::Int(*i),
            Data::Float(f) => Value::Float(*f),
            Data::Str(s) => Value::Str(s.clone()),
            Data::List(items) => Value::List(List::frozen(items.clone())),
            Data::Map(map) => Value::Map(Map::frozen(map.clone())),
        }
    }

    pub(crate) fn str(text: impl Into<Str>) -> Value {
        Value::Str(text.into())
    }

    pub(crate) fn list(items: Vec<Value>) -> Value {
        Value::List(List::owned(items))
    }

    pub(crate) fn is_undefined(&self) -> bool {
        matches!(self, Value::Undefined(_))
    }

    /// The name that `types.type_of` and error messages use.
    pub(crate) fn type_name(&self) -> &'static str {
        match self {
            Value::Undefined(_) => "undefined",
            Value::Null => "null",
            Value::Bool(_) => "bool",
            Value::Int(_) => "int",
            Value::Float(_) => "float",
            Value::Str(_) => "string",
            Value::List(_) => "list",
            Value::Map(_) => "map",
            Value::Func(_) | Value::Builtin(_) | Value::Native(_) => "func",
            Value::Rule(_) => "rule",
        }
    }

    /// Converts the value to a map key, if it is valid as one.
    pub(crate) fn to_key(&self) -> Option<Key> {
        match self {
            Value::Bool(b) => Some(Key::Bool(*b)),
            Value::Int(i) => Some(Key::Int(*i)),
            Value::Float(f) if !f.is_nan() => Some(Key::Float(*f)),
            Value::Str(s) => Some(Key::Str(s.clone())),
            _ => None,
        }
    }

    pub(crate) fn from_key(key: &Key) -> Value {
        match key {
            Key::Bool(b) => Value::Bool(*b),
            Key::Int(i) => Value::Int(*i),
            Key::Float(f) => Value::Float(*f),
            Key::Str(s) => Value::Str(s.clone()),
        }
    }

    /// Whether the value is a reference type, and so can be part of a cycle.
    pub(crate) fn is_shared(&self) -> bool {
        matches!(self, Value::List(_) | Value::Map(_) | Value::Func(_) | Value::Rule(_) | Value::Native(_))
    }
}
