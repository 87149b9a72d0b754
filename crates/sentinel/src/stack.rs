//! On-demand stack growth. All recursive code checks here first, so deeply nested source or values cannot overflow the
//! stack on any thread.

/// The free stack required before recursing. Must cover all work between two checks, such as a builtin and its callback
/// in a debug build.
const RED_ZONE: usize = 512 << 10;

/// The size of each additional stack segment.
pub(crate) const SEGMENT: usize = 2 << 20;

/// The stack reserved for third-party parsers, which have bounded depth but unknown frame sizes.
const FOREIGN: usize = 1 << 20;

/// Whether recursing requires a new stack segment.
#[inline]
pub(crate) fn is_low() -> bool {
    stacker::remaining_stack().is_none_or(|left| left < RED_ZONE)
}

/// Runs a closure on a new stack segment.
pub(crate) fn grow<T>(run: impl FnOnce() -> T) -> T {
    stacker::grow(SEGMENT, run)
}

/// Runs a closure, growing the stack first if needed.
#[inline]
pub(crate) fn maybe_grow<T>(run: impl FnOnce() -> T) -> T {
    if is_low() { grow(run) } else { run() }
}

/// Runs third-party code that bounds its own recursion depth.
pub(crate) fn foreign<T>(run: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(FOREIGN, 2 * FOREIGN, run)
}
