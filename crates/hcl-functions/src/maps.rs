//! Functions on maps.

use std::collections::BTreeMap;

use indexmap::IndexMap;

use super::call::{Call, Failure, Outcome, exactly, invalid, items, only, ordered, text};
use crate::node::{Entry, Node, Origin, Value};

fn sorted_entries(arguments: Vec<Node>) -> Outcome<Vec<Entry>> {
    let Value::Map(map) = only(arguments)?.value else { return Err(Failure::Misuse) };
    let mut entries = map.into_entries();
    entries.sort_by(|left, right| left.key.cmp(&right.key));
    Ok(entries)
}

pub(super) fn keys(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let key = |entry: Entry| Node::string(entry.key, entry.key_origin, &entry.key_span);
    Ok(call.plain(Value::List(sorted_entries(arguments)?.into_iter().map(key).collect())))
}

pub(super) fn values(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.list(sorted_entries(arguments)?.into_iter().map(|entry| entry.value).collect())
}

pub(super) fn lookup(call: &mut Call, map: &Node, mut rest: Vec<Node>) -> Outcome {
    let default = if rest.len() == 2 { rest.pop() } else { None };
    let Value::Map(map) = &map.value else { return Err(Failure::Misuse) };
    match map.find(&text(&only(rest)?)?) {
        Some(found) => call.spend(found.bytes()).map(|()| found.clone()),
        None => default.ok_or_else(|| invalid("the map has no such key, and there is no default")),
    }
}

pub(super) fn merge(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let mut merged: IndexMap<String, Entry> = IndexMap::new();
    for argument in arguments {
        match argument.value {
            Value::Null => {}
            Value::Map(map) => {
                merged.extend(map.into_entries().into_iter().map(|entry| (entry.key.clone(), entry)))
            }
            _ => return Err(Failure::Misuse),
        }
    }
    Ok(call.plain(Value::Map(merged.into_values().collect::<Vec<_>>().into())))
}

pub(super) fn zipmap(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [keys, values] = exactly(arguments)?;
    let (keys, values) = (items(keys)?, ordered(values)?);
    if keys.len() != values.len() {
        return Err(invalid("the lists have different lengths"));
    }
    let mut entries = BTreeMap::new();
    for (key, value) in keys.into_iter().zip(values) {
        let name = text(&key)?;
        entries.insert(name.clone(), call.entry(name, key.origin, value));
    }
    Ok(call.plain(Value::Map(entries.into_values().collect::<Vec<_>>().into())))
}

pub(super) fn transpose(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let mut groups: BTreeMap<String, (Origin, Vec<Node>)> = BTreeMap::new();
    for entry in sorted_entries(arguments)? {
        let key = Node::string(entry.key, entry.key_origin, &entry.key_span);
        for item in items(entry.value)? {
            call.spend(key.bytes())?;
            let (origin, keys) = groups.entry(text(&item)?).or_default();
            origin.add(&item.origin);
            keys.push(key.clone());
        }
    }
    let entry = |(key, (origin, keys))| call.entry(key, origin, call.plain(Value::List(keys)));
    Ok(call.plain(Value::Map(groups.into_iter().map(entry).collect::<Vec<_>>().into())))
}
