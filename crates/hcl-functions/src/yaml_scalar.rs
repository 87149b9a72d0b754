//! The types of unquoted YAML scalars. Terraform combines the numbers of YAML 1.2 with the booleans and dates of 1.1.

use jiff::fmt::strtime;

use super::call::{Outcome, invalid};
use super::decimal::{self, inexact};
use crate::node::Value;

pub(super) fn resolve(text: &str) -> Outcome<Value> {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Ok(Value::Null),
        "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" | "true" | "True" | "TRUE" => {
            Ok(Value::Bool(true))
        }
        "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" | "false" | "False" | "FALSE" => {
            Ok(Value::Bool(false))
        }
        ".nan" | ".NaN" | ".NAN" => Err(invalid("NaN is not supported")),
        _ if matches!(text.strip_prefix(['+', '-']).unwrap_or(text), ".inf" | ".Inf" | ".INF") => {
            Err(inexact())
        }
        _ => decimal::parse(text)
            .or_else(|| integer(text.strip_prefix("0x")?, 16))
            .or_else(|| integer(text.strip_prefix("0o")?, 8))
            .unwrap_or_else(|| Ok(Value::String(timestamp(text).unwrap_or_else(|| text.to_owned())))),
    }
}

fn integer(digits: &str, base: u32) -> Option<Outcome<Value>> {
    let value = || Ok(Value::Number(u64::from_str_radix(digits, base).map_err(|_| inexact())?.into()));
    (!digits.is_empty() && digits.chars().all(|digit| digit.is_digit(base))).then(value)
}

/// A date or a time in RFC 3339, without fractions of a second.
fn timestamp(text: &str) -> Option<String> {
    if text.find('-') != Some(4) || !text.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    let text = text.replace('t', "T").replace('Z', "+00:00");
    let formats = ["%Y-%m-%d", "%Y-%m-%d %H:%M:%S%.f", "%Y-%m-%dT%H:%M:%S%.f%:z"];
    let time = formats.into_iter().find_map(|format| strtime::parse(format, &text).ok())?;
    let zone = match time.offset() {
        Some(offset) if !offset.is_zero() => time.to_string("%:z").ok()?,
        _ => "Z".to_owned(),
    };
    Some(format!("{:.0}{zone}", time.to_datetime().ok()?))
}
