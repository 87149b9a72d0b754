//! `strings`.

use std::collections::HashSet;

use memchr::memmem;

use super::{Call, Functions};
use crate::data::{Str, show};
use crate::error::Error;
use crate::value::ops::nested;
use crate::value::{Value, display};

pub(super) const FUNCTIONS: Functions = &[
    (&["has_prefix"], |call| has(call, <[u8]>::starts_with)),
    (&["has_suffix"], |call| has(call, <[u8]>::ends_with)),
    (&["join"], |call| call.with(join)),
    (&["replace"], |call| call.if_defined(replace)),
    (&["split"], |call| call.with(split)),
    (&["to_lower"], |call| rewrite(call, str::to_lowercase)),
    (&["to_upper"], |call| rewrite(call, str::to_uppercase)),
    (&["trim"], |call| trim(call, |text, set| text.trim_matches(|c| set.contains(&c)))),
    (&["trim_left"], |call| trim(call, |text, set| text.trim_start_matches(|c| set.contains(&c)))),
    (&["trim_prefix"], |call| strip(call, |text, prefix| text.strip_prefix(prefix))),
    (&["trim_right"], |call| trim(call, |text, set| text.trim_end_matches(|c| set.contains(&c)))),
    (&["trim_space"], |call| rewrite(call, |text| text.trim().to_owned())),
    (&["trim_suffix"], |call| strip(call, |text, suffix| text.strip_suffix(suffix))),
];

fn rewrite(call: &mut Call<'_, '_>, rewritten: fn(&str) -> String) -> Result<Value, Error> {
    call.with(|call, [text]| {
        let text = call.text(&text)?;
        // Case conversion can make a string longer.
        call.eval.meter.check_memory(text.len() * 2)?;
        call.result(rewritten(&text))
    })
}

/// Extracts the string argument and the prefix or suffix argument.
fn text_and_affix(call: &Call<'_, '_>, [text, affix]: [Value; 2]) -> Result<(Str, Str), Error> {
    let (text, affix) = (call.string(&text)?, call.string(&affix)?);
    call.eval.meter.scan(affix.len().min(text.len()))?;
    Ok((text, affix))
}

fn has(call: &mut Call<'_, '_>, holds: fn(&[u8], &[u8]) -> bool) -> Result<Value, Error> {
    call.with(|call, args| {
        let (text, affix) = text_and_affix(call, args)?;
        Ok(Value::Bool(holds(text.as_bytes(), affix.as_bytes())))
    })
}

fn strip(
    call: &mut Call<'_, '_>,
    rest: impl for<'t> Fn(&'t [u8], &[u8]) -> Option<&'t [u8]>,
) -> Result<Value, Error> {
    call.with(|call, args| {
        let (text, affix) = text_and_affix(call, args)?;
        match rest(text.as_bytes(), affix.as_bytes()) {
            Some(rest) => call.result(rest),
            None => Ok(Value::Str(text)),
        }
    })
}

/// The second argument is a set of characters.
fn trim(
    call: &mut Call<'_, '_>,
    rest: for<'t> fn(&'t str, &HashSet<char>) -> &'t str,
) -> Result<Value, Error> {
    call.with(|call, [text, set]| {
        let (text, set) = (call.text(&text)?, call.text(&set)?);
        call.result(rest(&text, &set.chars().collect()))
    })
}

fn join(call: &mut Call<'_, '_>, [items, separator]: [Value; 2]) -> Result<Value, Error> {
    let separator = call.string(&separator)?;
    let mut parts = Vec::new();
    flatten(call, &items, &mut parts, 0)?;
    let length = parts.iter().map(|part| part.len() + separator.len()).sum();
    call.eval.meter.check_memory(length)?;
    let bytes: Vec<&[u8]> = parts.iter().map(Str::as_bytes).collect();
    call.result(bytes.join(separator.as_bytes()))
}

/// Flattens nested lists for `join`, converting scalars to strings.
fn flatten(call: &Call<'_, '_>, items: &Value, parts: &mut Vec<Str>, depth: u32) -> Result<(), Error> {
    for item in call.list(items)? {
        match item {
            Value::List(_) => {
                nested(&call.eval.meter, depth, || flatten(call, &item, parts, depth + 1))?;
            }
            Value::Str(text) => parts.push(text),
            Value::Int(_) | Value::Bool(_) => parts.push(display::show(&item).into()),
            Value::Float(f) => parts.push(show::show_float(f).into()),
            other => return Err(call.type_error("a list of strings, numbers and bools", &other)),
        }
    }
    Ok(())
}

fn split(call: &mut Call<'_, '_>, [text, separator]: [Value; 2]) -> Result<Value, Error> {
    if let Value::List(_) = text {
        return Ok(text);
    }
    let (text, separator) = (call.string(&text)?, call.string(&separator)?);
    let meter = &call.eval.meter;
    // Each part allocates a value and a string.
    let count = |parts: usize| {
        meter.items(parts, size_of::<Value>())?;
        meter.texts(parts, text.len())
    };
    if separator.is_empty() {
        meter.read(text.len())?;
        meter.check_memory(text.len())?;
        let text = text.to_text();
        count(text.chars().count())?;
        return Ok(Value::list(text.chars().map(|c| Value::str(c.to_string())).collect()));
    }
    meter.scan(2 * text.len())?;
    let (bytes, finder) = (text.as_bytes(), memmem::Finder::new(separator.as_bytes()));
    count(finder.find_iter(bytes).count() + 1)?;
    let ends = finder.find_iter(bytes).chain([bytes.len()]);
    let parts = ends.scan(0, |start, end| {
        let part = Value::str(&bytes[*start..end]);
        *start = end + separator.len();
        Some(part)
    });
    Ok(Value::list(parts.collect()))
}

/// Replaces all occurrences, or up to the count in the fourth argument.
fn replace(call: &mut Call<'_, '_>) -> Result<Value, Error> {
    let (text, old, new, count) = match &call.args[..] {
        [text, old, new] => (text, old, new, usize::MAX),
        [text, old, new, Value::Int(count)] => {
            (text, old, new, usize::try_from(*count).unwrap_or(usize::MAX))
        }
        [_, _, _, other] => return Err(call.type_error("an int as its fourth argument", other)),
        args => return Err(call.error(format!("takes 3 or 4 arguments, not {}", args.len()))),
    };
    let (text, old, new) = (call.text(text)?, call.text(old)?, call.text(new)?);
    let found = if old.is_empty() { text.chars().count() + 1 } else { text.matches(&*old).count() };
    let added = found.min(count).saturating_mul(new.len());
    call.eval.meter.read(added)?;
    call.eval.meter.check_memory(added.saturating_add(text.len()))?;
    call.result(text.replacen(&*old, &new, count))
}
