//! Helpers for patching attributes that several resources share.

use std::collections::BTreeMap;

use serde_json::Value;
use store::ExecutionMode;
use wire::Patch;

/// Stores attributes exactly as the client wrote them.
pub(super) fn store_verbatim<const N: usize>(
    notes: &mut BTreeMap<String, Value>,
    patches: [(&str, Patch<Value>); N],
) {
    for (name, patch) in patches {
        if let Some(value) = patch.apply(notes.remove(name)) {
            notes.insert(name.to_owned(), value);
        }
    }
}

/// Returns a patch that preserves a value's original spelling if it differs from the normalized form.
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
