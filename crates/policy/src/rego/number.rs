//! Numbers with OPA's arithmetic: binary floats with a 64-bit mantissa, stored as their shortest decimal.
//!
//! A [`Value`] holds an integer or an `f64`, which is less precise. A longer decimal is represented by an `f64` that
//! orders the same way against every decimal of up to 15 digits, and [`Arithmetic`] remembers its digits.

use std::{cmp::Ordering, collections::HashMap, num::NonZeroU64};

use anyhow::{Result, anyhow, bail};
use bigdecimal::num_bigint::BigInt;
use bigdecimal::{BigDecimal, RoundingMode};
use num_traits::{One, Signed, Zero};
use regorus::Value;

use super::kind::kind;

const MANTISSA_BITS: u64 = 64;
/// The number of decimal digits needed to round-trip a 64-bit mantissa.
const MAX_DIGITS: u64 = 21;
/// Bounds the cost of an exponent.
const MAX_EXPONENT: u64 = 1_000;

#[derive(Debug, Clone, Copy)]
pub(super) enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
}

/// Reads a decimal number.
pub(super) fn parse(text: &str) -> Result<Value> {
    match text.parse::<i64>() {
        Ok(integer) => Ok(integer.into()),
        Err(_) => represent(&decimal(text)?),
    }
}

pub(super) fn decimal(text: &str) -> Result<BigDecimal> {
    let is_decimal = text.bytes().all(|byte| byte.is_ascii_digit() || b"+-.eE".contains(&byte));
    match text.parse::<BigDecimal>() {
        Ok(number) if is_decimal && text.parse::<f64>().is_ok() => {
            if number.fractional_digit_count().unsigned_abs() > MAX_EXPONENT {
                bail!("the number is out of range");
            }
            Ok(number)
        }
        _ => bail!("\"{text}\" is not a number"),
    }
}

pub(super) fn represent(number: &BigDecimal) -> Result<Value> {
    if number.is_integer() {
        return Value::from_numeric_string(&number.with_scale(0).to_plain_string());
    }
    let nearest: f64 = number.to_scientific_notation().parse()?;
    let shortest = decimal(&format!("{nearest:e}"))?;
    Ok(Value::from(match number.cmp(&shortest) {
        _ if shortest.digits() > u64::from(f64::DIGITS) => nearest,
        Ordering::Less => nearest.next_down(),
        Ordering::Equal => nearest,
        Ordering::Greater => nearest.next_up(),
    }))
}

/// The results of one evaluation that an `f64` does not hold exactly, by the bits of that `f64`.
#[derive(Default)]
pub(super) struct Arithmetic(HashMap<u64, BigDecimal>);

impl Arithmetic {
    /// Applies the operator from left to right.
    pub(super) fn fold<'v>(
        &mut self,
        operator: Operator,
        first: &Value,
        rest: impl Iterator<Item = &'v Value> + Clone,
    ) -> Result<Value> {
        let small = |total: i64, operand: &Value| {
            let operand = operand.as_i64().ok()?;
            match operator {
                Operator::Add => total.checked_add(operand),
                Operator::Subtract => total.checked_sub(operand),
                Operator::Multiply => total.checked_mul(operand),
                Operator::Divide => total.checked_div(operand).filter(|quotient| quotient * operand == total),
            }
        };
        if let Some(total) = first.as_i64().ok().and_then(|first| rest.clone().try_fold(first, small)) {
            return Ok(total.into());
        }
        let one = BigDecimal::one();
        let mut total = rounded(&self.exact(first)?, &one);
        for operand in rest {
            let operand = rounded(&self.exact(operand)?, &one);
            total = match operator {
                Operator::Add => rounded(&(total + operand), &one),
                Operator::Subtract => rounded(&(total - operand), &one),
                Operator::Multiply => rounded(&(total * operand), &one),
                Operator::Divide if operand.is_zero() => bail!("divide by zero"),
                Operator::Divide => rounded(&total, &operand),
            };
        }
        self.remember(shortest(total))
    }

    /// The decimal that a value represents.
    pub(super) fn exact(&self, value: &Value) -> Result<BigDecimal> {
        let number = value.as_number().map_err(|_| anyhow!("expected a number, not {}", kind(value)))?;
        match number.as_f64().and_then(|float| self.0.get(&float.to_bits())) {
            Some(exact) => Ok(exact.clone()),
            None => decimal(&number.format_decimal()),
        }
    }

    /// The `f64` nearest to a remembered result, which is what OPA formats. Any other value is unchanged.
    pub(super) fn nearest(&self, value: &Value) -> Value {
        let exact = value.as_f64().ok().and_then(|float| self.0.get(&float.to_bits()));
        let nearest = exact.and_then(|exact| exact.to_scientific_notation().parse::<f64>().ok());
        nearest.map_or_else(|| value.clone(), Value::from)
    }

    fn remember(&mut self, number: BigDecimal) -> Result<Value> {
        let value = represent(&number)?;
        if !number.is_integer() && number.normalized().digits() > u64::from(f64::DIGITS) {
            let known = self.0.entry(value.as_f64()?.to_bits()).or_insert_with(|| number.clone());
            if *known != number {
                bail!(
                    "the results {known} and {number} are too close to tell apart; round them, or use `opa`"
                );
            }
        }
        Ok(value)
    }
}

/// The quotient, rounded to the nearest float, with ties to even.
fn rounded(dividend: &BigDecimal, divisor: &BigDecimal) -> BigDecimal {
    if dividend.is_zero() {
        return BigDecimal::zero();
    }
    let scale = dividend.fractional_digit_count().max(divisor.fractional_digit_count());
    let integer = |number: &BigDecimal| number.abs().with_scale(scale).into_bigint_and_exponent().0;
    let (numerator, denominator) = (integer(dividend), integer(divisor));
    // The scaled quotient has at least two bits more than the mantissa.
    let shift = (MANTISSA_BITS + 2 + denominator.bits()).saturating_sub(numerator.bits());
    let numerator = numerator << shift;
    let quotient = &numerator / &denominator;
    let excess = quotient.bits() - MANTISSA_BITS;
    let mut mantissa = &quotient >> excess;
    let unit = denominator << excess;
    let twice_remainder: BigInt = (numerator - &mantissa * &unit) << 1_u8;
    if twice_remainder > unit || (twice_remainder == unit && mantissa.bit(0)) {
        mantissa += 1_u8;
    }
    let fives = num_traits::pow(BigInt::from(5), usize::try_from(shift).unwrap_or(usize::MAX));
    let magnitude = BigDecimal::new((mantissa << excess) * fives, shift.cast_signed());
    if dividend.is_negative() == divisor.is_negative() { magnitude } else { -magnitude }
}

/// The shortest decimal that rounds to this float.
fn shortest(float: BigDecimal) -> BigDecimal {
    let one = BigDecimal::one();
    // Rounding to 15 digits finds any shorter decimal too.
    (u64::from(f64::DIGITS)..=MAX_DIGITS)
        .filter_map(NonZeroU64::new)
        .map(|digits| float.with_precision_round(digits, RoundingMode::HalfEven))
        .find(|candidate| rounded(candidate, &one) == float)
        .unwrap_or(float)
}
