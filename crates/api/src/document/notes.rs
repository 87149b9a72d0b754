//! Reads the attributes that are stored exactly as the client wrote them.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde_json::Value;

pub(super) fn stored_attribute<T: DeserializeOwned>(
    notes: Option<&BTreeMap<String, Value>>,
    name: &str,
) -> Option<T> {
    T::deserialize(notes?.get(name)?).ok()
}
