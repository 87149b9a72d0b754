//! Placeholders for sensitive values in mocks.

use std::collections::HashMap;

use crate::data::{Data, Key};
use crate::redact::{MASK, is_secret_key};

/// Assigns each masked key a number that is stable across the document.
#[derive(Default)]
pub(super) struct Placeholders {
    keys: HashMap<String, usize>,
}

impl Placeholders {
    /// Masks all scalars except null and undefined. Collections retain their structure so that policies can traverse
    /// them.
    pub(super) fn value(&mut self, value: &Data) -> Data {
        match value {
            Data::Null | Data::Undefined => value.clone(),
            Data::List(items) => Data::list(items.iter().map(|item| self.value(item))),
            Data::Map(map) => {
                Data::map(map.entries().iter().map(|(key, value)| (self.key(key), self.value(value))))
            }
            Data::Bool(_) | Data::Int(_) | Data::Float(_) | Data::Str(_) => MASK.into(),
        }
    }

    /// Masks only keys, for metadata that mirrors a sensitive value's structure.
    pub(super) fn keys(&mut self, data: &Data) -> Data {
        match data {
            Data::List(items) => Data::list(items.iter().map(|item| self.keys(item))),
            Data::Map(map) => {
                Data::map(map.entries().iter().map(|(key, value)| (self.key(key), self.keys(value))))
            }
            other => other.clone(),
        }
    }

    /// Replaces a potentially secret key with a numbered placeholder, so that keys remain distinct.
    fn key(&mut self, key: &Key) -> Key {
        let Some(text) = key.as_str().filter(|text| is_secret_key(text)) else { return key.clone() };
        let next = self.keys.len() + 1;
        let number = *self.keys.entry(text.to_owned()).or_insert(next);
        Key::from(format!("{} {number})", MASK.trim_end_matches(')')))
    }
}
