//! Memory accounting and non-recursive dropping of values. A policy can nest a list as deeply as its step limit allows,
//! so a recursive drop could overflow the stack.

use std::cell::{Cell, RefCell};

use super::Value;

thread_local! {
    /// The total size of this thread's live [`Counted`] guards. Data may be created on one thread and dropped on
    /// another, so only the difference between two readings is meaningful.
    static LIVE: Cell<usize> = const { Cell::new(0) };
}

/// The memory overhead of a list or map: its cell, plus its entry in the parent's handle cache.
pub(crate) const HANDLE: usize = 128;

/// Returns this thread's live byte count.
#[inline]
pub(crate) fn live() -> usize {
    LIVE.try_with(Cell::get).unwrap_or(0)
}

/// A guard that adds an allocation's size to the live byte count until it is dropped.
#[derive(Default)]
pub(crate) struct Counted(usize);

impl Counted {
    #[inline]
    pub(crate) fn new(bytes: usize) -> Counted {
        let _ = LIVE.try_with(|live| live.set(live.get().wrapping_add(bytes)));
        Counted(bytes)
    }

    /// Increases the accounted size by `bytes`.
    pub(crate) fn grow(&mut self, bytes: usize) {
        let whole = self.0 + bytes;
        *self = Counted::new(whole);
    }
}

impl Drop for Counted {
    #[inline]
    fn drop(&mut self) {
        let _ = LIVE.try_with(|live| live.set(live.get().wrapping_sub(self.0)));
    }
}

thread_local! {
    /// Values queued for dropping. `Some` while a drop is in progress on this thread.
    static PENDING: RefCell<Option<Vec<Value>>> = const { RefCell::new(None) };
}

/// Drops values; nested drops that this causes are queued instead of recursing.
pub(crate) fn drop_all(values: impl Iterator<Item = Value>) {
    let nested = PENDING.try_with(|pending| {
        let mut pending = pending.borrow_mut();
        match pending.as_mut() {
            Some(queue) => {
                queue.extend(values);
                true
            }
            None => {
                *pending = Some(values.collect());
                false
            }
        }
    });
    if nested != Ok(false) {
        return;
    }
    loop {
        let next = PENDING.with(|pending| pending.borrow_mut().as_mut().and_then(Vec::pop));
        match next {
            Some(value) => drop(value),
            None => break,
        }
    }
    PENDING.with(|pending| *pending.borrow_mut() = None);
}
