//! A row of a result.

use std::sync::Arc;

use sqlx::sqlite::SqliteRow;
use sqlx::{Column as _, Error, Row as _};

use super::value::Value;

pub(crate) enum Row {
    Sqlite(SqliteRow),
    #[cfg_attr(
        not(feature = "postgres"),
        expect(dead_code, reason = "only PostgreSQL's rows are decoded in advance")
    )]
    Decoded {
        names: Arc<[String]>,
        values: Vec<Value>,
    },
}

/// A column's name or position.
pub(crate) trait Key {
    fn position(self, row: &Row) -> Result<usize, Error>;
}

impl Key for usize {
    fn position(self, _: &Row) -> Result<usize, Error> {
        Ok(self)
    }
}

impl Key for &str {
    fn position(self, row: &Row) -> Result<usize, Error> {
        match row {
            Row::Sqlite(row) => Ok(row.try_column(self)?.ordinal()),
            Row::Decoded { names, .. } => names
                .iter()
                .position(|name| name == self)
                .ok_or_else(|| Error::ColumnNotFound(self.to_owned())),
        }
    }
}

fn mismatch(reason: &str) -> Error {
    Error::Decode(reason.into())
}

impl Row {
    pub(crate) fn try_get<'r, T: Column<'r>>(&'r self, key: impl Key) -> Result<T, Error> {
        T::read(self, key.position(self)?)
    }

    pub(crate) fn names(&self) -> Vec<&str> {
        match self {
            Self::Sqlite(row) => row.columns().iter().map(|column| column.name()).collect(),
            Self::Decoded { names, .. } => names.iter().map(String::as_str).collect(),
        }
    }

    /// The value at a position, whatever its type.
    pub(crate) fn value(&self, position: usize) -> Result<Value, Error> {
        let text = self.try_get(position).map(Value::Text);
        text.or_else(|error| self.try_get(position).map(Value::Integer).map_err(|_| error))
    }

    /// The bytes of each text column, even if they are not UTF-8.
    pub(crate) fn raw_texts(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.names().len()).filter_map(move |position| match self {
            Self::Sqlite(row) => row.try_get(position).ok(),
            Self::Decoded { .. } => self.try_get(position).ok().map(str::as_bytes),
        })
    }
}

/// A type that can be decoded from a column.
pub(crate) trait Column<'r>: Sized {
    fn read(row: &'r Row, position: usize) -> Result<Self, Error>;
}

impl<'r> Column<'r> for Option<&'r str> {
    fn read(row: &'r Row, position: usize) -> Result<Self, Error> {
        match row {
            Row::Sqlite(row) => row.try_get(position),
            Row::Decoded { values, .. } => match values.get(position) {
                Some(Value::Text(text)) => Ok(text.as_deref()),
                Some(Value::Integer(None)) => Ok(None),
                _ => Err(mismatch("expected text")),
            },
        }
    }
}

impl Column<'_> for Option<i64> {
    fn read(row: &Row, position: usize) -> Result<Self, Error> {
        match row {
            Row::Sqlite(row) => row.try_get(position),
            Row::Decoded { values, .. } => match values.get(position) {
                Some(Value::Integer(number)) => Ok(*number),
                Some(Value::Text(None)) => Ok(None),
                _ => Err(mismatch("expected an integer")),
            },
        }
    }
}

/// Reads a type by converting another.
macro_rules! converted {
    ($($type:ty = |$value:ident: $from:ty| $convert:expr;)*) => {$(
        impl<'r> Column<'r> for $type {
            fn read(row: &'r Row, position: usize) -> Result<Self, Error> {
                let $value = <$from>::read(row, position)?;
                $convert
            }
        }
    )*};
}

// A null reads as empty or zero, as in SQLite. Upgraded rows may lack values.
converted! {
    &'r str = |text: Option<&str>| Ok(text.unwrap_or_default());
    String = |text: &str| Ok(text.to_owned());
    Option<String> = |text: Option<&str>| Ok(text.map(str::to_owned));
    i64 = |number: Option<i64>| Ok(number.unwrap_or_default());
    u32 = |number: i64| number.try_into().map_err(|_| mismatch("out of range"));
    bool = |number: i64| Ok(number != 0);
}

/// A type that can be decoded from a row's leading columns.
pub(crate) trait FromRow: Sized {
    fn from_row(row: &Row) -> Result<Self, Error>;
}

macro_rules! from_row {
    ($($type:ty = |$row:ident| $read:expr;)*) => {$(
        impl FromRow for $type {
            fn from_row($row: &Row) -> Result<Self, Error> {
                Ok($read)
            }
        }
    )*};
}

from_row! {
    i64 = |row| row.try_get(0)?;
    String = |row| row.try_get(0)?;
    Option<String> = |row| row.try_get(0)?;
    (String, i64) = |row| (row.try_get(0)?, row.try_get(1)?);
    (String, String) = |row| (row.try_get(0)?, row.try_get(1)?);
    (i64, String, String) = |row| (row.try_get(0)?, row.try_get(1)?, row.try_get(2)?);
    (String, String, String) = |row| (row.try_get(0)?, row.try_get(1)?, row.try_get(2)?);
}
