//! Encodes and decodes column values.

use std::fmt::Display;
use std::str::FromStr;

use jiff::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::db::{Column, Row};
use crate::{DatabaseFailure, Error};

/// A row whose decoding errors include the record's ID.
pub(crate) struct Record<'r> {
    row: &'r Row,
    id: String,
}

impl<'r> Record<'r> {
    /// Every table has its identifier in the column `id`.
    pub(crate) fn new(row: &'r Row) -> Result<Self, Error> {
        Ok(Self { row, id: row.try_get("id")? })
    }

    /// Reads a string, integer or boolean.
    pub(crate) fn get<T: Column<'r>>(&self, column: &str) -> Result<T, Error> {
        self.row.try_get(column).map_err(|error| self.damaged(column, error))
    }

    /// Reads a non-negative integer.
    pub(crate) fn count<T: TryFrom<i64, Error: Display>>(&self, column: &str) -> Result<T, Error> {
        self.get::<i64>(column)?.try_into().map_err(|error| self.damaged(column, error))
    }

    /// Parses a text column.
    pub(crate) fn parse<T: FromStr<Err: Display>>(&self, column: &str) -> Result<T, Error> {
        self.get::<&str>(column)?.parse().map_err(|error| self.damaged(column, error))
    }

    /// Parses a nullable text column.
    pub(crate) fn parse_some<T: FromStr<Err: Display>>(&self, column: &str) -> Result<Option<T>, Error> {
        let text = self.get::<Option<&str>>(column)?;
        text.map(str::parse).transpose().map_err(|error| self.damaged(column, error))
    }

    /// Deserializes a JSON column.
    pub(crate) fn json<T: DeserializeOwned>(&self, column: &str) -> Result<T, Error> {
        serde_json::from_str(self.get(column)?).map_err(|error| self.damaged(column, error))
    }

    /// Deserializes a nullable JSON column.
    pub(crate) fn json_some<T: DeserializeOwned>(&self, column: &str) -> Result<Option<T>, Error> {
        let text = self.get::<Option<&str>>(column)?;
        text.map(serde_json::from_str).transpose().map_err(|error| self.damaged(column, error))
    }

    pub(crate) fn damaged(&self, column: &str, reason: impl Display) -> Error {
        Error::damaged(&self.id, format!("{column}: {reason}"))
    }
}

/// Formats a timestamp as fixed-width UTC, so that it sorts chronologically.
pub(crate) fn time(at: Timestamp) -> String {
    format!("{at:.9}")
}

/// Serializes a value for a JSON column.
pub(crate) fn json(value: &impl Serialize) -> Result<String, Error> {
    serde_json::to_string(value).map_err(|error| Error::damaged("a new record", error))
}

/// Converts a size to a database integer.
pub(crate) fn integer(value: u64) -> Result<i64, Error> {
    value.try_into().map_err(|_| Error::Refused(format!("{value} is too large a number")))
}

/// Maps a unique constraint violation to [`Error::Exists`].
pub(crate) fn exists(error: Error, id: impl Display) -> Error {
    match error {
        Error::Database { kind: DatabaseFailure::Duplicate, .. } => Error::Exists(id.to_string()),
        other => other,
    }
}
