//! Non-recursive dropping of values. A policy can nest a list as deeply as its step limit allows, so a recursive drop
//! could overflow the stack.

use std::cell::RefCell;

use super::Value;

/// The memory overhead of a list or map: its cell, plus its entry in the parent's handle cache.
pub(crate) const HANDLE_OVERHEAD: usize = 128;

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
