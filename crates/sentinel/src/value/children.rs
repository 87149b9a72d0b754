//! A view's cache of handles to its nested collections, indexed by position.

use std::collections::BTreeMap;

use super::Value;
use crate::error::Error;
use crate::limits::Meter;

/// The maximum number of handles stored in a `Vec`. Most views have only one or two members accessed.
const MAX_VEC_LEN: usize = 16;

pub(super) enum Children {
    /// Sorted by position.
    Few(Vec<(u32, Value)>),
    Many(BTreeMap<u32, Value>),
}

impl Children {
    pub(super) const fn new() -> Children {
        Children::Few(Vec::new())
    }

    pub(super) fn is_empty(&self) -> bool {
        match self {
            Children::Few(children) => children.is_empty(),
            Children::Many(children) => children.is_empty(),
        }
    }

    /// Returns the handle at a position, creating it if needed.
    pub(super) fn get_or_insert_with(&mut self, at: u32, make: impl FnOnce() -> Value) -> Value {
        match self {
            Children::Many(children) => children.entry(at).or_insert_with(make).clone(),
            Children::Few(children) => match children.binary_search_by_key(&at, |(at, _)| *at) {
                Ok(found) => children[found].1.clone(),
                Err(place) => {
                    let created = make();
                    if children.len() < MAX_VEC_LEN {
                        children.insert(place, (at, created.clone()));
                    } else {
                        let mut many: BTreeMap<u32, Value> = std::mem::take(children).into_iter().collect();
                        many.insert(at, created.clone());
                        *self = Children::Many(many);
                    }
                    created
                }
            },
        }
    }

    /// The handle at a position, if there is one.
    pub(super) fn get(&self, at: u32) -> Option<&Value> {
        match self {
            Children::Many(children) => children.get(&at),
            Children::Few(children) => {
                let found = children.binary_search_by_key(&at, |(at, _)| *at).ok()?;
                Some(&children[found].1)
            }
        }
    }

    /// Whether all nested collections are unmodified.
    pub(super) fn are_pristine(&self, meter: &Meter) -> Result<bool, Error> {
        match self {
            Children::Few(children) => all_pristine(children.iter().map(|(_, value)| value), meter),
            Children::Many(children) => all_pristine(children.values(), meter),
        }
    }

    /// Removes and returns all handles, keyed by position.
    pub(super) fn take(&mut self) -> BTreeMap<u32, Value> {
        match std::mem::replace(self, Children::new()) {
            Children::Few(children) => children.into_iter().collect(),
            Children::Many(children) => children,
        }
    }

    /// Removes and returns all handles.
    pub(super) fn drain(&mut self) -> Vec<Value> {
        match std::mem::replace(self, Children::new()) {
            Children::Few(children) => children.into_iter().map(|(_, value)| value).collect(),
            Children::Many(children) => children.into_values().collect(),
        }
    }
}

fn all_pristine<'v>(handles: impl Iterator<Item = &'v Value>, meter: &Meter) -> Result<bool, Error> {
    for value in handles {
        if !is_pristine(value, meter)? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn is_pristine(value: &Value, meter: &Meter) -> Result<bool, Error> {
    meter.step()?;
    meter.with_stack(|| match value {
        Value::List(list) => Ok(list.pristine(meter)?.is_some()),
        Value::Map(map) => Ok(map.pristine(meter)?.is_some()),
        _ => Ok(true),
    })
}
