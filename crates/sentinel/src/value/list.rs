//! Shared mutable lists, which can be copy-on-write views of immutable data.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};

use super::cell::{HANDLE_OVERHEAD, drop_all};
use super::children::Children;
use super::{Peeked, Value};
use crate::data::{Data, DataList};
use crate::error::Error;
use crate::limits::Meter;
use crate::memory::Counted;

/// A handle to a list. Clones see each other's writes.
#[derive(Clone)]
pub(crate) struct List(Rc<ListCell>);

pub(crate) struct ListCell {
    repr: RefCell<Repr>,
    /// Whether the list is registered for cycle cleanup.
    tracked: Cell<bool>,
    counted: Cell<Counted>,
}

enum Repr {
    /// A view. `children` holds the handles given out for nested collections, so that two reads of
    /// one element are the same collection.
    Frozen {
        base: DataList,
        children: Children,
    },
    Owned(Vec<Value>),
}

impl Drop for ListCell {
    fn drop(&mut self) {
        match self.repr.get_mut() {
            Repr::Frozen { children, .. } if children.is_empty() => {}
            Repr::Frozen { children, .. } => drop_all(children.drain().into_iter()),
            Repr::Owned(items) if items.iter().any(Value::is_shared) => {
                drop_all(std::mem::take(items).into_iter());
            }
            Repr::Owned(_) => {}
        }
    }
}

impl List {
    fn new(repr: Repr, room: usize) -> List {
        List(Rc::new(ListCell {
            repr: RefCell::new(repr),
            tracked: Cell::new(false),
            counted: Cell::new(Counted::new(bytes(room))),
        }))
    }

    pub(crate) fn frozen(base: DataList) -> List {
        List::new(Repr::Frozen { base, children: Children::new() }, 0)
    }

    pub(crate) fn owned(items: Vec<Value>) -> List {
        let room = items.capacity();
        List::new(Repr::Owned(items), room)
    }

    /// The reference count, including this handle.
    pub(crate) fn ref_count(&self) -> usize {
        Rc::strong_count(&self.0)
    }

    /// Whether both handles point to the same list.
    pub(crate) fn is_same(&self, other: &List) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }

    pub(crate) fn len(&self) -> usize {
        match &*self.0.repr.borrow() {
            Repr::Frozen { base, .. } => base.len(),
            Repr::Owned(items) => items.len(),
        }
    }

    pub(crate) fn get(&self, index: usize) -> Option<Value> {
        match &mut *self.0.repr.borrow_mut() {
            Repr::Owned(items) => items.get(index).cloned(),
            Repr::Frozen { base, children } => {
                let data = base.get(index)?;
                match data {
                    Data::List(_) | Data::Map(_) => {
                        Some(children.get_or_insert_with(index as u32, || Value::from_data(data)))
                    }
                    scalar => Some(Value::from_data(scalar)),
                }
            }
        }
    }

    /// Copies the current elements. The caller must account for any memory that it retains.
    pub(crate) fn snapshot(&self, meter: &Meter) -> Result<Vec<Value>, Error> {
        meter.steps(self.len())?;
        meter.check_memory(self.len().saturating_mul(size_of::<Value>()))?;
        if let Repr::Owned(items) = &*self.0.repr.borrow() {
            return Ok(items.clone());
        }
        Ok((0..self.len()).filter_map(|index| self.get(index)).collect())
    }

    /// Returns up to `max` elements without creating handles.
    pub(crate) fn peek(&self, max: usize) -> Vec<Peeked> {
        match &*self.0.repr.borrow() {
            Repr::Owned(items) => items.iter().take(max).cloned().map(Peeked::Value).collect(),
            Repr::Frozen { base, children } => {
                let seen = |(at, data)| Peeked::of(children, at, data);
                base.iter().take(max).enumerate().map(seen).collect()
            }
        }
    }

    /// Returns the underlying data if the list and its children are unmodified.
    pub(crate) fn pristine(&self, meter: &Meter) -> Result<Option<DataList>, Error> {
        Ok(match &*self.0.repr.borrow() {
            Repr::Frozen { base, children } if children.are_pristine(meter)? => Some(base.clone()),
            _ => None,
        })
    }

    /// Charges the meter for the copy that a view's first write causes.
    fn thaw(&self, meter: &Meter) -> Result<(), Error> {
        match &*self.0.repr.borrow() {
            Repr::Frozen { base, .. } => meter.items(base.len(), size_of::<Value>()),
            Repr::Owned(_) => Ok(()),
        }
    }

    fn with_owned<T>(&self, write: impl FnOnce(&mut Vec<Value>) -> T) -> T {
        let repr = &mut *self.0.repr.borrow_mut();
        if let Repr::Frozen { base, children } = repr {
            let mut children = children.take();
            let items = base
                .iter()
                .enumerate()
                .map(|(at, data)| children.remove(&(at as u32)).unwrap_or_else(|| Value::from_data(data)))
                .collect();
            *repr = Repr::Owned(items);
        }
        match repr {
            Repr::Owned(items) => {
                let written = write(items);
                self.0.counted.set(Counted::new(bytes(items.capacity())));
                written
            }
            Repr::Frozen { .. } => unreachable!("made owned above"),
        }
    }

    pub(crate) fn push(&self, value: Value, meter: &Meter) -> Result<(), Error> {
        self.reserve(1, meter)?;
        self.with_owned(|items| items.push(value));
        Ok(())
    }

    /// Appends the elements of another list.
    pub(crate) fn extend(&self, other: &List, meter: &Meter) -> Result<(), Error> {
        let more = other.snapshot(meter)?;
        self.reserve(more.len(), meter)?;
        self.with_owned(|items| items.extend(more));
        Ok(())
    }

    /// Charges the meter for appending `more` elements.
    fn reserve(&self, more: usize, meter: &Meter) -> Result<(), Error> {
        self.thaw(meter)?;
        match &*self.0.repr.borrow() {
            Repr::Owned(items) if items.len() + more > items.capacity() => {
                // The capacity doubles.
                meter.check_memory((items.capacity() + more).saturating_mul(size_of::<Value>()))
            }
            _ => meter.check_memory(more.saturating_mul(size_of::<Value>())),
        }
    }

    /// Replaces an element; false when there is none at this index.
    pub(crate) fn set(&self, index: usize, value: Value, meter: &Meter) -> Result<bool, Error> {
        self.thaw(meter)?;
        let old = self.with_owned(|items| items.get_mut(index).map(|slot| std::mem::replace(slot, value)));
        Ok(old.is_some())
    }

    /// Marks the list as registered for cycle cleanup. Returns `true` the first time.
    pub(crate) fn mark_tracked(&self) -> bool {
        !self.0.tracked.replace(true)
    }

    pub(crate) fn downgrade(&self) -> Weak<ListCell> {
        Rc::downgrade(&self.0)
    }
}

impl ListCell {
    /// Empties the list, to break the cycles it is part of.
    pub(crate) fn clear(&self) {
        let old = std::mem::replace(&mut *self.repr.borrow_mut(), Repr::Owned(Vec::new()));
        self.counted.set(Counted::new(HANDLE_OVERHEAD));
        match old {
            Repr::Frozen { mut children, .. } => drop_all(children.drain().into_iter()),
            Repr::Owned(items) => drop_all(items.into_iter()),
        }
    }
}

/// The accounted size in bytes of a list with capacity `room`.
fn bytes(room: usize) -> usize {
    HANDLE_OVERHEAD + room * size_of::<Value>()
}
