//! How a kind of object maps to a table.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::read::{Record, json};
use crate::Error;

/// The value of a column.
pub(super) enum Value {
    Text(Option<String>),
    Integer(Option<i64>),
    /// A foreign key to `objects`. It is null if the config file defines the object.
    Record(String),
}

impl Value {
    pub(super) fn text(value: impl ToString) -> Self {
        Self::Text(Some(value.to_string()))
    }
}

pub(super) type Columns = Vec<(&'static str, Value)>;

/// Where objects of a kind are stored. Each such table has the columns `seq`, `id`, `organization`, `parent`,
/// `created_at` and `updated_at`. Only `objects` has `kind` and `name`.
#[derive(Debug)]
pub struct Table<D> {
    pub(super) name: &'static str,
    /// The other columns, from an object's parent and data.
    pub(super) write: fn(&str, &D) -> Result<Columns, Error>,
    pub(super) read: fn(&Record<'_>) -> Result<D, Error>,
}

const OBJECTS: &str = "objects";

impl<D: Serialize + DeserializeOwned> Table<D> {
    /// The table that most kinds share, with their data as JSON.
    pub(crate) const OBJECTS: Self = Self {
        name: OBJECTS,
        write: |_, data| Ok(vec![("data", Value::text(json(data)?))]),
        read: |record| record.json("data"),
    };

    pub(super) fn is_shared(&self) -> bool {
        self.name == OBJECTS
    }
}
