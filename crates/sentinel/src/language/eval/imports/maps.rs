//! The `collection/maps` import. Paths are dot-separated keys, where a number indexes a list and `*` matches every
//! element.

use std::collections::BTreeMap;

use super::{Call, Functions};
use crate::data::Key;
use crate::error::Error;
use crate::value::ops::{self, MAX_NESTING, too_deep};
use crate::value::{Map, Value};

pub(super) const FUNCTIONS: Functions = &[
    (&["get"], get),
    (&["has"], has),
    (&["omit"], omit),
    (&["pick"], pick),
    (&["set"], set),
    (&["unset"], unset),
];

fn get(call: &mut Call<'_, '_>) -> Result<Value, Error> {
    let (object, path, default) = match &call.args[..] {
        [object, path] => (object, path, None),
        [object, path, default] => (object, path, Some(default.clone())),
        args => return Err(call.error(format!("takes 2 or 3 arguments, not {}", args.len()))),
    };
    let path = path_of(call, path)?;
    let found = get_at(call, object, &path, EmptySplat::EmptyList)?.filter(|value| !value.is_undefined());
    Ok(found.or(default).unwrap_or_else(|| call.missing()))
}

fn has(call: &mut Call<'_, '_>) -> Result<Value, Error> {
    let [object, path] = call.exactly()?;
    let path = path_of(call, &path)?;
    let found = get_at(call, &object, &path, EmptySplat::Missing)?;
    Ok(Value::Bool(found.is_some_and(|value| !value.is_undefined())))
}

fn set(call: &mut Call<'_, '_>) -> Result<Value, Error> {
    let [object, path, value] = call.exactly()?;
    let path = path_of(call, &path)?;
    map_of(call, &object)?;
    copied(call, set_at(call, Some(&object), &path, &value)?)
}

fn unset(call: &mut Call<'_, '_>) -> Result<Value, Error> {
    let [object, path] = call.exactly()?;
    let path = path_of(call, &path)?;
    map_of(call, &object)?;
    copied(call, unset_at(call, &object, &path)?)
}

fn omit(call: &mut Call<'_, '_>) -> Result<Value, Error> {
    let [object, paths] = call.exactly()?;
    map_of(call, &object)?;
    let mut object = object;
    for path in call.list(&paths)? {
        let path = path_of(call, &path)?;
        object = unset_at(call, &object, &path)?;
    }
    copied(call, object)
}

fn pick(call: &mut Call<'_, '_>) -> Result<Value, Error> {
    let [object, paths] = call.exactly()?;
    map_of(call, &object)?;
    let paths = call.list(&paths)?;
    let paths = paths.iter().map(|path| path_of(call, path)).collect::<Result<Vec<_>, _>>()?;
    let paths: Vec<&[String]> = paths.iter().map(Vec::as_slice).collect();
    let picked = pick_at(call, &object, &paths)?;
    copied(call, picked.unwrap_or_else(|| Value::Map(Map::owned(BTreeMap::new()))))
}

/// Deep-copies a result, so that modifying it does not affect the input.
fn copied(call: &Call<'_, '_>, value: Value) -> Result<Value, Error> {
    ops::duplicate(&value, &call.eval.meter)
}

fn path_of(call: &Call<'_, '_>, path: &Value) -> Result<Vec<String>, Error> {
    let text = call.text(path)?;
    if text.bytes().filter(|byte| *byte == b'.').count() >= MAX_NESTING as usize {
        return Err(too_deep());
    }
    call.eval.meter.check_memory(text.len())?;
    Ok(text.split('.').map(str::to_owned).collect())
}

fn map_of(call: &Call<'_, '_>, object: &Value) -> Result<Map, Error> {
    match object {
        Value::Map(map) => Ok(map.clone()),
        other => Err(call.type_error("a map", other)),
    }
}

/// Looks up a path segment as a string key, then as an integer key.
fn entry(call: &Call<'_, '_>, map: &Map, part: &str) -> Result<Option<(Key, Value)>, Error> {
    call.eval.meter.look_up(&Key::from(part))?;
    let keys = [Some(Key::from(part)), part.parse().ok().map(Key::Int)];
    Ok(keys.into_iter().flatten().find_map(|key| map.get(&key).map(|value| (key, value))))
}

fn index(part: &str, length: usize) -> Option<usize> {
    part.parse().ok().filter(|at| *at < length)
}

/// The result of a splat over an empty collection.
#[derive(Clone, Copy, PartialEq)]
enum EmptySplat {
    /// An empty list.
    EmptyList,
    /// No match, because no element has the rest of the path.
    Missing,
}

fn get_at(
    call: &Call<'_, '_>,
    object: &Value,
    path: &[String],
    of_nothing: EmptySplat,
) -> Result<Option<Value>, Error> {
    call.eval.meter.step()?;
    let Some((part, rest)) = path.split_first() else { return Ok(Some(object.clone())) };
    call.eval.meter.read(part.len())?;
    call.eval.meter.with_stack(|| get_part(call, object, part, rest, of_nothing))
}

fn get_part(
    call: &Call<'_, '_>,
    object: &Value,
    part: &str,
    rest: &[String],
    of_nothing: EmptySplat,
) -> Result<Option<Value>, Error> {
    match object {
        Value::Map(map) => match entry(call, map, part)? {
            Some((_, value)) => get_at(call, &value, rest, of_nothing),
            None if part == "*" => {
                let values = call.entries(map)?.into_iter().map(|(_, value)| value).collect();
                get_each(call, values, rest, of_nothing)
            }
            None => Ok(None),
        },
        Value::List(list) if part == "*" => get_each(call, call.list(object)?, rest, of_nothing),
        Value::List(list) => match index(part, list.len()).and_then(|at| list.get(at)) {
            Some(value) => get_at(call, &value, rest, of_nothing),
            None => Ok(None),
        },
        _ => Ok(None),
    }
}

/// Resolves `rest` in each element, skipping misses. Returns `None` if no element matches, subject to `of_nothing` for
/// an empty collection.
fn get_each(
    call: &Call<'_, '_>,
    items: Vec<Value>,
    rest: &[String],
    of_nothing: EmptySplat,
) -> Result<Option<Value>, Error> {
    if items.is_empty() && of_nothing == EmptySplat::EmptyList {
        return Ok(Some(Value::list(Vec::new())));
    }
    let mut found = Vec::new();
    for item in items {
        if let Some(value) = get_at(call, &item, rest, of_nothing)? {
            found.push(value);
        }
    }
    let is_there = found.iter().any(|value| !value.is_undefined());
    Ok(is_there.then(|| Value::list(found)))
}

fn set_at(
    call: &Call<'_, '_>,
    object: Option<&Value>,
    path: &[String],
    value: &Value,
) -> Result<Value, Error> {
    call.eval.meter.step()?;
    let Some((part, rest)) = path.split_first() else { return Ok(value.clone()) };
    call.eval.meter.text(part.len())?;
    call.eval.meter.with_stack(|| set_part(call, object, part, rest, value))
}

fn set_part(
    call: &Call<'_, '_>,
    object: Option<&Value>,
    part: &str,
    rest: &[String],
    value: &Value,
) -> Result<Value, Error> {
    match object {
        Some(Value::List(list)) => {
            let mut items = call.list(&Value::List(list.clone()))?;
            if part == "*" {
                for item in &mut items {
                    *item = set_at(call, Some(item), rest, value)?;
                }
            } else {
                let Some(at) = index(part, items.len()) else {
                    let part = crate::data::show::excerpt_of(part);
                    return Err(call.error(format!("found no element `{part}` in a list to set")));
                };
                items[at] = set_at(call, Some(&items[at]), rest, value)?;
            }
            Ok(Value::list(items))
        }
        Some(Value::Map(map)) => {
            let mut entries = copy(call, map)?;
            if part == "*" && entry(call, map, part)?.is_none() {
                for item in entries.values_mut() {
                    *item = set_at(call, Some(item), rest, value)?;
                }
            } else {
                let found = entry(call, map, part)?;
                let key = found.as_ref().map_or_else(|| Key::from(part), |(key, _)| key.clone());
                let inner = set_at(call, found.as_ref().map(|(_, value)| value), rest, value)?;
                entries.insert(key, inner);
            }
            Ok(Value::Map(Map::owned(entries)))
        }
        // Replace a non-collection value on the path with a map.
        _ => {
            let inner = set_at(call, None, rest, value)?;
            Ok(Value::Map(Map::owned(BTreeMap::from([(Key::from(part), inner)]))))
        }
    }
}

fn copy(call: &Call<'_, '_>, map: &Map) -> Result<BTreeMap<Key, Value>, Error> {
    Ok(call.entries(map)?.into_iter().collect())
}

fn unset_at(call: &Call<'_, '_>, object: &Value, path: &[String]) -> Result<Value, Error> {
    call.eval.meter.step()?;
    let Some((part, rest)) = path.split_first() else { return Ok(object.clone()) };
    call.eval.meter.read(part.len())?;
    call.eval.meter.with_stack(|| unset_part(call, object, part, rest))
}

fn unset_part(call: &Call<'_, '_>, object: &Value, part: &str, rest: &[String]) -> Result<Value, Error> {
    match object {
        Value::Map(map) => {
            let mut entries = copy(call, map)?;
            let targets: Vec<Key> = match entry(call, map, part)? {
                Some((key, _)) => vec![key],
                None if part == "*" => entries.keys().cloned().collect(),
                None => return Ok(object.clone()),
            };
            for key in targets {
                match entries.get(&key) {
                    Some(value) if !rest.is_empty() => {
                        let inner = unset_at(call, value, rest)?;
                        entries.insert(key, inner);
                    }
                    _ => {
                        entries.remove(&key);
                    }
                }
            }
            Ok(Value::Map(Map::owned(entries)))
        }
        Value::List(list) => {
            let mut items = call.list(&Value::List(list.clone()))?;
            if part == "*" {
                if rest.is_empty() {
                    items.clear();
                }
                for item in &mut items {
                    *item = unset_at(call, item, rest)?;
                }
            } else if let Some(at) = index(part, items.len()) {
                if rest.is_empty() {
                    items.remove(at);
                } else {
                    items[at] = unset_at(call, &items[at], rest)?;
                }
            }
            Ok(Value::list(items))
        }
        other => Ok(other.clone()),
    }
}

/// Selects the values at `paths` with their enclosing structure, dropping unmatched list elements. Returns `None` if
/// nothing matches.
fn pick_at(call: &Call<'_, '_>, object: &Value, paths: &[&[String]]) -> Result<Option<Value>, Error> {
    call.eval.meter.step()?;
    if paths.iter().any(|path| path.is_empty()) {
        return Ok(Some(object.clone()));
    }
    // The tails of the paths whose first segment matches.
    let rests = |matches: &dyn Fn(&str) -> bool| -> Vec<&[String]> {
        paths.iter().filter(|path| matches(&path[0])).map(|path| &path[1..]).collect()
    };
    // Each element is compared with the first segment of every path.
    let compared: usize = paths.iter().map(|path| 1 + path[0].len() / 16).sum();
    let pick = |value: &Value, rest: &[&[String]]| call.eval.meter.with_stack(|| pick_at(call, value, rest));
    match object {
        Value::Map(map) => {
            let mut kept = BTreeMap::new();
            for (key, value) in copy(call, map)? {
                call.eval.meter.steps(compared)?;
                call.eval.meter.look_up(&key)?;
                let name = crate::data::show::show_key(&key);
                let rest = rests(&|part| part == name || part == "*");
                if !rest.is_empty()
                    && let Some(value) = pick(&value, &rest)?
                {
                    kept.insert(key, value);
                }
            }
            Ok((!kept.is_empty()).then(|| Value::Map(Map::owned(kept))))
        }
        Value::List(_) => {
            let mut kept = Vec::new();
            for (at, value) in call.list(object)?.into_iter().enumerate() {
                call.eval.meter.steps(compared)?;
                let rest = rests(&|part| part == "*" || part.parse() == Ok(at));
                if !rest.is_empty()
                    && let Some(value) = pick(&value, &rest)?
                {
                    kept.push(value);
                }
            }
            Ok((!kept.is_empty()).then(|| Value::list(kept)))
        }
        _ => Ok(None),
    }
}
