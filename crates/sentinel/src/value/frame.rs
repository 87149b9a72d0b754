//! Runtime frames, closures and rules.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;

use super::Value;
use super::cell::drop_all;
use crate::language::compile::ir::{Func, Rule, Slot};
use crate::memory::Counted;

/// The variables of one activation of a scope.
pub(crate) struct Frame {
    slots: RefCell<Vec<Option<Value>>>,
    parent: Option<Rc<Frame>>,
    /// Whether a closure or rule captured this frame, which may create a cycle.
    pub(crate) captured: Cell<bool>,
    _counted: Counted,
}

impl Frame {
    pub(crate) fn new(size: usize, parent: Option<Rc<Frame>>) -> Frame {
        Frame {
            slots: RefCell::new(vec![None; size]),
            parent,
            captured: Cell::new(false),
            _counted: Counted::new(Frame::bytes(size)),
        }
    }

    /// The accounted size in bytes of a frame with `size` slots.
    pub(crate) fn bytes(size: usize) -> usize {
        64 + size * size_of::<Option<Value>>()
    }

    fn out(&self, count: u16) -> &Frame {
        let mut frame = self;
        for _ in 0..count {
            match &frame.parent {
                Some(parent) => frame = parent,
                None => break,
            }
        }
        frame
    }

    pub(crate) fn get(&self, slot: Slot) -> Option<Value> {
        self.out(slot.out).slots.borrow().get(slot.at as usize).and_then(Clone::clone)
    }

    /// Whether one of these slots is set.
    pub(crate) fn has(&self, slots: &[Slot]) -> bool {
        slots.iter().any(|slot| {
            let frame = self.out(slot.out);
            frame.slots.borrow().get(slot.at as usize).is_some_and(Option::is_some)
        })
    }

    /// Assigns to the innermost set slot. If none is set, creates the variable in the current scope.
    pub(crate) fn assign(&self, slots: &[Slot], value: Value) {
        let set = |slot: &&Slot| self.has(std::slice::from_ref(*slot));
        let found = match slots {
            [only] => Some(only),
            _ => slots.iter().find(set).or(slots.first()),
        };
        if let Some(slot) = found {
            self.out(slot.out).put(slot.at, value);
        }
    }

    /// Moves a string or list out of the innermost set slot, to be modified and restored with [`Frame::set`]. Other
    /// values are cloned.
    pub(crate) fn take(&self, slots: &[Slot]) -> Option<(Slot, Value)> {
        slots.iter().find_map(|slot| {
            let frame = self.out(slot.out);
            let mut known = frame.slots.borrow_mut();
            let place = known.get_mut(slot.at as usize)?;
            let value = match place {
                Some(Value::Str(_) | Value::List(_)) => place.take(),
                other => other.clone(),
            };
            value.map(|value| (*slot, value))
        })
    }

    /// Whether the innermost set slot holds this string or list, compared by identity.
    pub(crate) fn holds(&self, slots: &[Slot], value: &Value) -> bool {
        match (slots.iter().find_map(|slot| self.get(*slot)), value) {
            (Some(Value::Str(held)), Value::Str(value)) => held.is_same(value),
            (Some(Value::List(held)), Value::List(value)) => held.is_same(value),
            _ => false,
        }
    }

    pub(crate) fn set(&self, slot: Slot, value: Value) {
        self.out(slot.out).put(slot.at, value);
    }

    pub(crate) fn put(&self, at: u16, value: Value) {
        // Drop the old value after the borrow ends, because its destructor may drop other values.
        let old = self.slots.borrow_mut().get_mut(at as usize).map(|slot| slot.replace(value));
        drop(old);
    }

    /// Clears all variables to break reference cycles.
    pub(crate) fn clear(&self) {
        let size = self.slots.borrow().len();
        let old = self.slots.replace(vec![None; size]);
        drop(old);
    }

    /// Clears all variables without reallocating.
    pub(crate) fn reset(&self) {
        let size = self.slots.borrow().len();
        for at in 0..size {
            let old = self.slots.borrow_mut()[at].take();
            drop(old);
        }
    }
}

impl Drop for Frame {
    fn drop(&mut self) {
        // Drop iteratively, because chains of frames and closures can be arbitrarily long.
        let slots = std::mem::take(self.slots.get_mut());
        if slots.iter().flatten().any(Value::is_shared) {
            drop_all(slots.into_iter().flatten());
        }
    }
}

/// A function value.
pub(crate) struct Closure {
    pub(crate) func: Arc<Func>,
    pub(crate) frame: Rc<Frame>,
    pub(crate) unit: u32,
    pub(crate) _counted: Counted,
}

impl Closure {
    /// The number of parameters.
    pub(crate) fn arity(&self) -> usize {
        self.func.params
    }
}

/// A lazily evaluated, memoized rule.
pub(crate) struct RuleCell {
    pub(crate) rule: Arc<Rule>,
    pub(crate) frame: Rc<Frame>,
    pub(crate) unit: u32,
    pub(crate) state: RefCell<RuleState>,
    pub(crate) _counted: Counted,
}

pub(crate) enum RuleState {
    Pending,
    Running,
    Done(Value),
}
