//! Applies the kinds of attributes that several resources have.

use std::collections::BTreeMap;

use serde_json::Value;
use store::ExecutionMode;
use wire::Patch;

/// Stores attributes exactly as the client wrote them.
pub(super) fn note<const N: usize>(notes: &mut BTreeMap<String, Value>, patches: [(&str, Patch<Value>); N]) {
    for (name, patch) in patches {
        if let Some(value) = patch.apply(notes.remove(name)) {
            notes.insert(name.to_owned(), value);
        }
    }
}

/// The note for a text that is stored normalized: its original spelling, if that differs.
pub(super) fn spelling(written: Patch<String>, normalized: &str) -> Patch<Value> {
    match written {
        Patch::Set(text) if text == normalized => Patch::Clear,
        other => other.map(Value::from),
    }
}

/// Applies a flag of `setting-overwrites`: false inherits the mode, and true stops inheriting it.
pub(super) fn overwrite(mode: &mut Option<ExecutionMode>, is_own: Option<bool>, inherited: ExecutionMode) {
    if let Some(is_own) = is_own {
        *mode = is_own.then(|| mode.unwrap_or(inherited));
    }
}
