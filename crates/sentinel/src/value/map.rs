//! Shared mutable maps, ordered by key, which can be copy-on-write views of immutable data.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use super::cell::{HANDLE_OVERHEAD, drop_all};
use super::children::Children;
use super::{Peeked, Value};
use crate::data::{Data, DataMap, Key};
use crate::error::Error;
use crate::limits::Meter;
use crate::memory::Counted;

/// Selects the methods of a map returned by a standard import, as in `time.now.add(…)`. Per the specification, the map
/// itself holds the receiver's data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Receiver {
    Timespace,
    Decimal,
    Version,
    HttpClient,
    HttpRequest,
    /// Another Terraform import's data, nested in the legacy `tfplan` import.
    Namespaces,
}

/// The accounted size of a map entry. B-tree nodes are two thirds full on average.
pub(crate) const ENTRY_SIZE: usize = size_of::<(Key, Value)>() * 3 / 2;

/// A handle to a map. Clones see each other's writes.
#[derive(Clone)]
pub(crate) struct Map(Rc<MapCell>);

pub(crate) struct MapCell {
    repr: RefCell<Repr>,
    receiver: Option<Receiver>,
    /// Whether the map is registered for cycle cleanup.
    tracked: Cell<bool>,
    counted: Cell<Counted>,
}

enum Repr {
    /// A view. `children` holds the handles given out for nested collections, by position.
    Frozen {
        base: DataMap,
        children: Children,
    },
    Owned(BTreeMap<Key, Value>),
}

impl Drop for MapCell {
    fn drop(&mut self) {
        match self.repr.get_mut() {
            Repr::Frozen { children, .. } if children.is_empty() => {}
            Repr::Frozen { children, .. } => drop_all(children.drain().into_iter()),
            Repr::Owned(entries) if entries.values().any(Value::is_shared) => {
                drop_all(std::mem::take(entries).into_values());
            }
            Repr::Owned(_) => {}
        }
    }
}

fn child(base: &DataMap, children: &mut Children, at: usize) -> Value {
    match &base.entries()[at].1 {
        data @ (Data::List(_) | Data::Map(_)) => {
            children.get_or_insert_with(at as u32, || Value::from_data(data))
        }
        scalar => Value::from_data(scalar),
    }
}

impl Map {
    fn new(repr: Repr, receiver: Option<Receiver>) -> Map {
        let own = match &repr {
            Repr::Frozen { .. } => 0,
            Repr::Owned(entries) => entries.len(),
        };
        Map(Rc::new(MapCell {
            repr: RefCell::new(repr),
            receiver,
            tracked: Cell::new(false),
            counted: Cell::new(Counted::new(HANDLE_OVERHEAD + own * ENTRY_SIZE)),
        }))
    }

    pub(crate) fn frozen(base: DataMap) -> Map {
        Map::new(Repr::Frozen { base, children: Children::new() }, None)
    }

    pub(crate) fn object(base: DataMap, receiver: Receiver) -> Map {
        Map::new(Repr::Frozen { base, children: Children::new() }, Some(receiver))
    }

    pub(crate) fn owned(entries: BTreeMap<Key, Value>) -> Map {
        Map::new(Repr::Owned(entries), None)
    }

    /// A new map with these entries and the methods of this one.
    pub(crate) fn owned_like(&self, entries: BTreeMap<Key, Value>) -> Map {
        Map::new(Repr::Owned(entries), self.0.receiver)
    }

    pub(crate) fn frozen_like(&self, base: DataMap) -> Map {
        Map::new(Repr::Frozen { base, children: Children::new() }, self.0.receiver)
    }

    pub(crate) fn receiver(&self) -> Option<Receiver> {
        self.0.receiver
    }

    pub(crate) fn len(&self) -> usize {
        match &*self.0.repr.borrow() {
            Repr::Frozen { base, .. } => base.len(),
            Repr::Owned(entries) => entries.len(),
        }
    }

    pub(crate) fn get(&self, key: &Key) -> Option<Value> {
        match &mut *self.0.repr.borrow_mut() {
            Repr::Owned(entries) => entries.get(key).cloned(),
            Repr::Frozen { base, children } => base.position(key).map(|at| child(base, children, at)),
        }
    }

    pub(crate) fn get_name(&self, name: &[u8]) -> Option<Value> {
        match &mut *self.0.repr.borrow_mut() {
            Repr::Owned(entries) => entries.get(&Key::Str(name.into())).cloned(),
            Repr::Frozen { base, children } => base.position_of(name).map(|at| child(base, children, at)),
        }
    }

    pub(crate) fn has(&self, key: &Key) -> bool {
        match &*self.0.repr.borrow() {
            Repr::Owned(entries) => entries.contains_key(key),
            Repr::Frozen { base, .. } => base.position(key).is_some(),
        }
    }

    pub(crate) fn keys(&self, meter: &Meter) -> Result<Vec<Value>, Error> {
        meter.steps(self.len())?;
        meter.check_memory(self.len().saturating_mul(size_of::<Value>()))?;
        Ok(match &*self.0.repr.borrow() {
            Repr::Owned(entries) => entries.keys().map(Value::from_key).collect(),
            Repr::Frozen { base, .. } => base.entries().iter().map(|(k, _)| Value::from_key(k)).collect(),
        })
    }

    /// Copies the current entries in key order. The caller must account for any memory that it retains.
    pub(crate) fn snapshot(&self, meter: &Meter) -> Result<Vec<(Key, Value)>, Error> {
        meter.steps(self.len())?;
        meter.check_memory(self.len().saturating_mul(size_of::<(Key, Value)>()))?;
        Ok(match &mut *self.0.repr.borrow_mut() {
            Repr::Owned(entries) => entries.iter().map(|(k, v)| (k.clone(), v.clone())).collect(),
            Repr::Frozen { base, children } => base
                .entries()
                .iter()
                .enumerate()
                .map(|(at, (key, _))| (key.clone(), child(base, children, at)))
                .collect(),
        })
    }

    /// Returns up to `max` entries without creating handles.
    pub(crate) fn peek(&self, max: usize) -> Vec<(Key, Peeked)> {
        match &*self.0.repr.borrow() {
            Repr::Owned(entries) => {
                entries.iter().take(max).map(|(k, v)| (k.clone(), Peeked::Value(v.clone()))).collect()
            }
            Repr::Frozen { base, children } => {
                let seen =
                    |(at, (key, data)): (usize, &(Key, Data))| (key.clone(), Peeked::of(children, at, data));
                base.entries().iter().take(max).enumerate().map(seen).collect()
            }
        }
    }

    /// Returns the underlying data if the map and its children are unmodified.
    pub(crate) fn pristine(&self, meter: &Meter) -> Result<Option<DataMap>, Error> {
        Ok(match &*self.0.repr.borrow() {
            Repr::Frozen { base, children } if children.are_pristine(meter)? => Some(base.clone()),
            _ => None,
        })
    }

    /// Charges the meter for the copy that a view's first write causes.
    fn thaw(&self, meter: &Meter) -> Result<(), Error> {
        match &*self.0.repr.borrow() {
            Repr::Frozen { base, .. } => meter.items(base.len(), ENTRY_SIZE),
            Repr::Owned(_) => Ok(()),
        }
    }

    fn with_owned<T>(&self, write: impl FnOnce(&mut BTreeMap<Key, Value>) -> T) -> T {
        let repr = &mut *self.0.repr.borrow_mut();
        if let Repr::Frozen { base, children } = repr {
            let mut children = children.take();
            let entries = base
                .entries()
                .iter()
                .enumerate()
                .map(|(at, (key, data))| {
                    let value = children.remove(&(at as u32)).unwrap_or_else(|| Value::from_data(data));
                    (key.clone(), value)
                })
                .collect();
            *repr = Repr::Owned(entries);
        }
        match repr {
            Repr::Owned(entries) => {
                let written = write(entries);
                self.0.counted.set(Counted::new(HANDLE_OVERHEAD + entries.len() * ENTRY_SIZE));
                written
            }
            Repr::Frozen { .. } => unreachable!("made owned above"),
        }
    }

    pub(crate) fn set(&self, key: Key, value: Value, meter: &Meter) -> Result<(), Error> {
        self.thaw(meter)?;
        meter.check_memory(ENTRY_SIZE)?;
        let old = self.with_owned(|entries| entries.insert(key, value));
        drop(old);
        Ok(())
    }

    pub(crate) fn remove(&self, key: &Key, meter: &Meter) -> Result<(), Error> {
        if self.has(key) {
            self.thaw(meter)?;
            let old = self.with_owned(|entries| entries.remove(key));
            drop(old);
        }
        Ok(())
    }

    /// Marks the map as registered for cycle cleanup. Returns `true` the first time.
    pub(crate) fn mark_tracked(&self) -> bool {
        !self.0.tracked.replace(true)
    }

    pub(crate) fn downgrade(&self) -> Weak<MapCell> {
        Rc::downgrade(&self.0)
    }
}

impl MapCell {
    /// Empties the map, to break the cycles it is part of.
    pub(crate) fn clear(&self) {
        let old = std::mem::replace(&mut *self.repr.borrow_mut(), Repr::Owned(BTreeMap::new()));
        self.counted.set(Counted::new(HANDLE_OVERHEAD));
        match old {
            Repr::Frozen { mut children, .. } => drop_all(children.drain().into_iter()),
            Repr::Owned(entries) => drop_all(entries.into_values()),
        }
    }
}
