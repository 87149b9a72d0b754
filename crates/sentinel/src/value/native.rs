//! Native functions as values. They refer to the standard imports by index, so values do not depend on the evaluator.

use std::rc::Rc;
use std::sync::Arc;

use super::{Map, Receiver, Value};
use crate::data::Str;
use crate::host::Import;
use crate::memory::Counted;

/// The accounted size of a native function value.
pub(crate) const NATIVE: usize = 64;

/// A native function as a first-class value.
pub(crate) struct Native {
    pub(crate) function: NativeFn,
    _counted: Counted,
}

impl From<NativeFn> for Value {
    fn from(function: NativeFn) -> Value {
        Value::Native(Rc::new(Native { function, _counted: Counted::new(NATIVE) }))
    }
}

/// A function implemented in Rust.
pub(crate) enum NativeFn {
    /// A function of a standard import. `import` is an index into `Std::ALL`.
    Std { import: usize, name: Str },
    /// A method of an object of a standard import. `method` is an index into the receiver's method table.
    Method { receiver: Receiver, map: Map, name: Str, method: usize },
    /// A function of a host-provided import.
    Host { import: Arc<dyn Import>, name: String },
}
