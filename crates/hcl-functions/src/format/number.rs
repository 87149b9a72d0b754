//! The numeric verbs of `format`.

use std::num::NonZeroU64;

use bigdecimal::RoundingMode::HalfEven;
use bigdecimal::num_bigint::BigInt;
use bigdecimal::{BigDecimal, Signed as _, Zero as _};

use super::verb::Verb;

const TERRAFORM_BITS: u64 = 512;

pub(super) fn integer(verb: &Verb<'_>, number: &BigDecimal) -> String {
    if verb.precision == Some(0) && number.is_zero() {
        return String::new();
    }
    let (base, prefix) = match verb.letter {
        'b' => (2, "0b"),
        'o' => (8, "0"),
        'x' | 'X' => (16, "0x"),
        _ => (10, ""),
    };
    let digits = number.abs().with_scale(0).into_bigint_and_exponent().0.to_str_radix(base);
    let digits = format!("{digits:0>least$}", least = verb.precision.unwrap_or(0));
    let zeros = verb.has('0') && !verb.has('-') && verb.precision.is_none();
    assemble(verb, number, if verb.has('#') { prefix } else { "" }, &digits, zeros)
}

pub(super) fn float(verb: &Verb<'_>, number: &BigDecimal) -> String {
    let (magnitude, places) = (number.abs(), verb.precision.unwrap_or(6));
    let digits = match verb.letter {
        'f' => binary(&magnitude).with_scale_round(places as i64, HalfEven).to_plain_string(),
        'e' | 'E' => scientific(&significant(&magnitude, places + 1), places),
        _ => {
            let rounded =
                verb.precision.map_or(magnitude.normalized(), |digits| significant(&magnitude, digits));
            if (-4..places.max(1) as i64).contains(&exponent(&rounded)) {
                rounded.to_plain_string()
            } else {
                scientific(&rounded, 0)
            }
        }
    };
    assemble(verb, number, "", &digits, verb.has('0'))
}

fn assemble(verb: &Verb<'_>, number: &BigDecimal, prefix: &str, digits: &str, zeros: bool) -> String {
    let sign =
        if number.is_negative() { Some('-') } else { ['+', ' '].into_iter().find(|flag| verb.has(*flag)) };
    let mut text: String = sign.into_iter().chain(prefix.chars()).collect();
    if zeros {
        text += &"0".repeat(verb.width.saturating_sub(text.len() + digits.len()));
    }
    text += digits;
    if verb.letter.is_ascii_uppercase() {
        text.make_ascii_uppercase();
    }
    verb.pad(&text, " ")
}

/// The binary approximation that Terraform holds. It decides which way a tie such as 2.675 is rounded.
fn binary(number: &BigDecimal) -> BigDecimal {
    let (digits, scale) = number.normalized().into_bigint_and_exponent();
    let Ok(scale @ 1..) = u32::try_from(scale) else { return number.clone() };
    // Four bits for each decimal place leave the quotient longer than the mantissa.
    let shift = TERRAFORM_BITS as u32 + 4 * scale + 1;
    let quotient = (digits << shift) / BigInt::from(10).pow(scale);
    let excess = quotient.bits() - TERRAFORM_BITS;
    let rounded = (((quotient >> (excess - 1)) + 1_u8) >> 1_u8) << excess;
    BigDecimal::new(rounded * BigInt::from(5).pow(shift), shift.into())
}

fn significant(number: &BigDecimal, digits: usize) -> BigDecimal {
    let digits = NonZeroU64::new(digits as u64).unwrap_or(NonZeroU64::MIN);
    binary(number).with_precision_round(digits, HalfEven).normalized()
}

fn exponent(number: &BigDecimal) -> i64 {
    number.digits() as i64 - 1 - number.fractional_digit_count()
}

/// Formats `number` in exponent notation with at least `places` decimal places.
fn scientific(number: &BigDecimal, places: usize) -> String {
    let digits = number.as_bigint_and_exponent().0.to_string();
    let (first, fraction) = digits.split_at(1);
    let mantissa = format!("{first}.{fraction:0<places$}");
    format!("{}e{:+03}", mantissa.trim_end_matches('.'), exponent(number))
}
