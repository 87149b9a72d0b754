//! `decimal`: exact numbers of up to 100 digits, with infinities and not-a-number.

mod math;
mod number;

use std::cmp::Ordering;

use number::Number;

use super::{Call, Functions, Methods};
use crate::error::Error;
use crate::value::{Map, Value};

pub(super) const FUNCTIONS: Functions = &[
    (&["new"], |call| with_number(call, |number| number.object())),
    (&["infinity", "inf"], |call| {
        with_number(call, |sign| Number::Infinite { negative: sign.is_negative() }.object())
    }),
    (&["is_nan", "isnan"], |call| with_number(call, |number| Value::Bool(number == Number::Nan))),
    (&["is_infinite", "is_inf", "isinf", "isinfinite"], |call| {
        with_number(call, |number| Value::Bool(matches!(number, Number::Infinite { .. })))
    }),
];

pub(super) const METHODS: Methods = &[
    (&["is"], |call, this| compare(call, this, Ordering::is_eq)),
    // NaN is unordered, and unequal to everything.
    (&["is_not"], |call, this| {
        with_operands(call, this, |a, b| Value::Bool(a.compare(b) != Some(Ordering::Equal)))
    }),
    (&["less_than", "lt"], |call, this| compare(call, this, Ordering::is_lt)),
    (&["less_than_or_equals", "lte"], |call, this| compare(call, this, Ordering::is_le)),
    (&["greater_than", "gt"], |call, this| compare(call, this, Ordering::is_gt)),
    (&["greater_than_or_equals", "gte"], |call, this| compare(call, this, Ordering::is_ge)),
    (&["add"], |call, this| binary(call, this, Number::add)),
    (&["subtract", "sub"], |call, this| binary(call, this, |a, b| a.add(&b.neg()))),
    (&["multiply", "mul"], |call, this| binary(call, this, Number::multiply)),
    (&["divide", "div"], |call, this| binary(call, this, Number::divide)),
    (&["modulo", "mod", "remainder", "rem"], |call, this| binary(call, this, Number::remainder)),
    (&["power", "pow"], |call, this| binary(call, this, Number::power)),
    (&["exp"], |call, this| unary(call, this, Number::exp)),
    (&["loge", "ln"], |call, this| unary(call, this, Number::ln)),
    (&["log10", "log"], |call, this| unary(call, this, Number::log10)),
    (&["square_root", "sqrt"], |call, this| unary(call, this, Number::sqrt)),
    (&["ceiling", "ceil"], |call, this| unary(call, this, Number::ceil)),
    (&["floor"], |call, this| unary(call, this, Number::floor)),
    (&["absolute", "abs"], |call, this| unary(call, this, Number::abs)),
    (&["negate", "neg"], |call, this| unary(call, this, Number::neg)),
];

pub(super) fn constant(name: &str) -> Option<Value> {
    (name == "nan").then(|| Number::Nan.object())
}

fn with_number(call: &Call<'_, '_>, result: fn(Number) -> Value) -> Result<Value, Error> {
    call.with_one(|call, value| number(call, value).map(result))
}

/// The maximum length of a numeric string, which bounds parsing time. Only 100 digits are significant.
const MAX_LENGTH: usize = 10_000;

/// A number from an int, a float, text or a decimal.
fn number(call: &Call<'_, '_>, value: &Value) -> Result<Number, Error> {
    let found = match value {
        Value::Int(i) => Some(Number::from(*i)),
        Value::Float(f) => Some(Number::from_float(*f)),
        Value::Str(text) if text.len() > MAX_LENGTH => None,
        Value::Str(text) => Number::parse(&text.to_text()),
        Value::Map(map) => match map.get_name(b"string") {
            Some(Value::Str(text)) if text.len() > MAX_LENGTH => None,
            Some(Value::Str(text)) => Number::parse(&text.to_text()),
            _ => return Err(call.type_error("a number", value)),
        },
        other => return Err(call.type_error("a number, a string or a decimal", other)),
    };
    let shown = || crate::value::display::excerpt(value);
    found.ok_or_else(|| call.error(format!("was given `{}`, which is not a decimal number", shown())))
}

/// Parses the method's receiver, and charges for the operation.
fn receiver(call: &Call<'_, '_>, this: &Map) -> Result<Number, Error> {
    // Decimal operations cost far more than integer ones.
    call.eval.meter.steps(100)?;
    number(call, &Value::Map(this.clone()))
}

fn unary(call: &Call<'_, '_>, this: &Map, operation: fn(&Number) -> Number) -> Result<Value, Error> {
    let this = receiver(call, this)?;
    let [] = call.exactly()?;
    Ok(operation(&this).object())
}

fn with_operands(
    call: &Call<'_, '_>,
    this: &Map,
    result: impl Fn(&Number, &Number) -> Value,
) -> Result<Value, Error> {
    let this = receiver(call, this)?;
    call.with_one(|call, other| Ok(result(&this, &number(call, other)?)))
}

fn binary(
    call: &Call<'_, '_>,
    this: &Map,
    operation: fn(&Number, &Number) -> Number,
) -> Result<Value, Error> {
    with_operands(call, this, |a, b| operation(a, b).object())
}

fn compare(call: &Call<'_, '_>, this: &Map, holds: fn(Ordering) -> bool) -> Result<Value, Error> {
    with_operands(call, this, |a, b| Value::Bool(a.compare(b).is_some_and(holds)))
}
