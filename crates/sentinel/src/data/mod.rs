//! Immutable values that can be shared between policies and threads.
//!
//! Plans, mocks, parameters and constant literals are data. Policies read data through copy-on-write handles, so the
//! cost of a read does not depend on the value's size.

mod key;
pub(crate) mod show;
mod str;

use std::fmt;
use std::ops::Deref;

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::ser::{Serialize, SerializeMap, SerializeSeq, Serializer};

use triomphe::ThinArc;

pub use key::Key;
pub use str::Str;
pub(crate) use str::{STRING_OVERHEAD, Spare};

use crate::memory::Counted;

/// An immutable value of the language.
#[derive(Clone)]
pub enum Data {
    /// `undefined`.
    Undefined,
    /// `null`.
    Null,
    /// A boolean.
    Bool(bool),
    /// A signed 64-bit integer.
    Int(i64),
    /// A 64-bit float.
    Float(f64),
    /// A string of bytes.
    Str(Str),
    /// A list.
    List(DataList),
    /// A map with unique, sorted keys.
    Map(DataMap),
}

/// The elements of a [`Data::List`].
#[derive(Clone)]
pub struct DataList(ThinArc<Counted, Data>);

impl From<Vec<Data>> for DataList {
    fn from(items: Vec<Data>) -> Self {
        let bytes = Counted::new(COLLECTION_OVERHEAD + items.len() * size_of::<Data>());
        DataList(ThinArc::from_header_and_iter(bytes, items.into_iter()))
    }
}

impl Deref for DataList {
    type Target = [Data];

    fn deref(&self) -> &[Data] {
        &self.0.slice
    }
}

/// The entries of a [`Data::Map`], with unique, sorted keys.
#[derive(Clone)]
pub struct DataMap(ThinArc<Counted, (Key, Data)>);

/// The memory overhead of an immutable list or map, in bytes.
const COLLECTION_OVERHEAD: usize = 24;

/// Up to this many entries, a scan is faster than a binary search, because it skips most keys by their length.
const MAX_SCANNED: usize = 16;

impl DataMap {
    /// Creates a map. For duplicate keys, the last entry wins.
    pub fn new(mut entries: Vec<(Key, Data)>) -> Self {
        if !entries.windows(2).all(|pair| pair[0].0 < pair[1].0) {
            entries.sort_by(|a, b| a.0.cmp(&b.0));
            let mut unique: Vec<(Key, Data)> = Vec::with_capacity(entries.len());
            for entry in entries {
                match unique.last_mut() {
                    Some(last) if last.0 == entry.0 => *last = entry,
                    _ => unique.push(entry),
                }
            }
            entries = unique;
        }
        let bytes = Counted::new(COLLECTION_OVERHEAD + entries.len() * size_of::<(Key, Data)>());
        DataMap(ThinArc::from_header_and_iter(bytes, entries.into_iter()))
    }

    /// The entries in order of their keys.
    pub fn entries(&self) -> &[(Key, Data)] {
        &self.0.slice
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.entries().len()
    }

    /// Whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.entries().is_empty()
    }

    pub(crate) fn position(&self, key: &Key) -> Option<usize> {
        self.entries().binary_search_by(|entry| entry.0.cmp(key)).ok()
    }

    pub(crate) fn position_of(&self, name: &[u8]) -> Option<usize> {
        if self.len() <= MAX_SCANNED {
            return self
                .entries()
                .iter()
                .position(|(key, _)| matches!(key, Key::Str(s) if s.as_bytes() == name));
        }
        self.entries()
            .binary_search_by(|entry| match &entry.0 {
                Key::Str(s) => s.as_bytes().cmp(name),
                _ => std::cmp::Ordering::Less,
            })
            .ok()
    }

    /// The value under a string key.
    pub fn get(&self, name: &str) -> Option<&Data> {
        self.position_of(name.as_bytes()).map(|at| &self.entries()[at].1)
    }
}

impl Data {
    /// Creates a list.
    pub fn list(items: impl IntoIterator<Item = Data>) -> Data {
        Data::List(items.into_iter().collect::<Vec<_>>().into())
    }

    /// Creates a map. For duplicate keys, the last entry wins.
    pub fn map<K: Into<Key>>(entries: impl IntoIterator<Item = (K, Data)>) -> Data {
        Data::Map(DataMap::new(entries.into_iter().map(|(k, v)| (k.into(), v)).collect()))
    }

    /// Looks up a string key. Returns `None` if the key is missing or this is not a map.
    pub fn get(&self, name: &str) -> Option<&Data> {
        match self {
            Data::Map(map) => map.get(name),
            _ => None,
        }
    }

    /// The text, when this is a string of UTF-8.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Data::Str(s) => s.as_str(),
            _ => None,
        }
    }

    /// Returns the elements of a list, or an empty slice for other types.
    pub fn items(&self) -> &[Data] {
        match self {
            Data::List(items) => items,
            _ => &[],
        }
    }

    /// Returns the entries of a map, or an empty slice for other types.
    pub fn entries(&self) -> &[(Key, Data)] {
        match self {
            Data::Map(map) => map.entries(),
            _ => &[],
        }
    }

    /// Whether this is `null`.
    pub fn is_null(&self) -> bool {
        matches!(self, Data::Null)
    }

    /// Compares like Sentinel's `==`, except that `undefined` equals itself, as test assertions require.
    pub fn same(&self, other: &Data) -> bool {
        match (self, other) {
            (Data::Undefined, Data::Undefined) | (Data::Null, Data::Null) => true,
            (Data::Bool(a), Data::Bool(b)) => a == b,
            (Data::Int(a), Data::Int(b)) => a == b,
            (Data::Float(a), Data::Float(b)) => a == b,
            (Data::Int(a), Data::Float(b)) | (Data::Float(b), Data::Int(a)) => *a as f64 == *b,
            (Data::Str(a), Data::Str(b)) => a == b,
            (Data::List(a), Data::List(b)) => {
                a.len() == b.len() && a.iter().zip(b.iter()).all(|(a, b)| a.same(b))
            }
            (Data::Map(a), Data::Map(b)) => {
                a.len() == b.len()
                    && a.entries().iter().zip(b.entries()).all(|((ka, va), (kb, vb))| ka == kb && va.same(vb))
            }
            _ => false,
        }
    }
}

impl fmt::Debug for Data {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&show::show_data(self))
    }
}

impl PartialEq for Data {
    fn eq(&self, other: &Self) -> bool {
        self.same(other)
    }
}

impl From<&str> for Data {
    fn from(text: &str) -> Self {
        Data::Str(text.into())
    }
}

impl From<String> for Data {
    fn from(text: String) -> Self {
        Data::Str(text.into())
    }
}

impl From<bool> for Data {
    fn from(value: bool) -> Self {
        Data::Bool(value)
    }
}

impl From<i64> for Data {
    fn from(value: i64) -> Self {
        Data::Int(value)
    }
}

impl From<f64> for Data {
    fn from(value: f64) -> Self {
        Data::Float(value)
    }
}

/// Converts JSON. Numbers without a fraction or exponent become integers if they fit; others become floats.
impl From<&serde_json::Value> for Data {
    fn from(json: &serde_json::Value) -> Self {
        use serde_json::Value as Json;
        match json {
            Json::Null => Data::Null,
            Json::Bool(b) => Data::Bool(*b),
            Json::Number(n) => match n.as_i64() {
                Some(i) => Data::Int(i),
                None => Data::Float(n.as_f64().unwrap_or(f64::INFINITY)),
            },
            Json::String(s) => s.as_str().into(),
            Json::Array(items) => Data::list(items.iter().map(Data::from)),
            Json::Object(members) => Data::map(members.iter().map(|(k, v)| (k.as_str(), Data::from(v)))),
        }
    }
}

impl Serialize for Data {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Data::Undefined | Data::Null => serializer.serialize_unit(),
            Data::Bool(b) => serializer.serialize_bool(*b),
            Data::Int(i) => serializer.serialize_i64(*i),
            Data::Float(f) => serializer.serialize_f64(*f),
            Data::Str(s) => serializer.serialize_str(&s.to_text()),
            Data::List(items) => {
                let mut seq = serializer.serialize_seq(Some(items.len()))?;
                for item in items.iter() {
                    seq.serialize_element(item)?;
                }
                seq.end()
            }
            Data::Map(map) => {
                let mut out = serializer.serialize_map(Some(map.len()))?;
                for (key, value) in map.entries() {
                    out.serialize_entry(&show::show_key(key), value)?;
                }
                out.end()
            }
        }
    }
}

/// Deserializes a key from a string.
impl<'de> Deserialize<'de> for Key {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct KeyVisitor;
        impl Visitor<'_> for KeyVisitor {
            type Value = Key;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a name")
            }
            fn visit_str<E>(self, v: &str) -> Result<Key, E> {
                Ok(Key::from(v))
            }
        }
        deserializer.deserialize_str(KeyVisitor)
    }
}

impl<'de> Deserialize<'de> for Data {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct DataVisitor;
        impl<'de> Visitor<'de> for DataVisitor {
            type Value = Data;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a JSON value")
            }
            fn visit_unit<E>(self) -> Result<Data, E> {
                Ok(Data::Null)
            }
            fn visit_none<E>(self) -> Result<Data, E> {
                Ok(Data::Null)
            }
            fn visit_bool<E>(self, v: bool) -> Result<Data, E> {
                Ok(Data::Bool(v))
            }
            fn visit_i64<E>(self, v: i64) -> Result<Data, E> {
                Ok(Data::Int(v))
            }
            fn visit_u64<E>(self, v: u64) -> Result<Data, E> {
                Ok(i64::try_from(v).map_or(Data::Float(v as f64), Data::Int))
            }
            fn visit_f64<E>(self, v: f64) -> Result<Data, E> {
                Ok(Data::Float(v))
            }
            fn visit_str<E>(self, v: &str) -> Result<Data, E> {
                Ok(Data::Str(Str::shared(v.as_bytes())))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Data, A::Error> {
                let mut items = Vec::new();
                while let Some(item) = seq.next_element::<Data>()? {
                    items.push(item);
                }
                Ok(Data::List(items.into()))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Data, A::Error> {
                let mut entries = Vec::new();
                while let Some(key) = access.next_key::<Key>()? {
                    entries.push((key, access.next_value()?));
                }
                Ok(Data::Map(DataMap::new(entries)))
            }
        }
        deserializer.deserialize_any(DataVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_in_small_and_large_maps() {
        for size in 0..=2 * MAX_SCANNED as i64 {
            let named = (0..size).map(|at| (Key::from(at.to_string().as_str()), Data::Int(at)));
            let map = Data::map(named.chain([(Key::Int(size), Data::Null)]));
            for at in 0..=size {
                assert_eq!(map.get(&at.to_string()), (at < size).then_some(&Data::Int(at)));
            }
        }
    }
}
