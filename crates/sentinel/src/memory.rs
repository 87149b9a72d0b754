//! Per-thread accounting of live memory.

use std::cell::Cell;

thread_local! {
    /// The total size of this thread's live [`Counted`] guards. Data may be created on one thread and dropped on
    /// another, so only the difference between two readings is meaningful.
    static LIVE: Cell<usize> = const { Cell::new(0) };
}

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
