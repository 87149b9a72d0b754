//! A statement with its parameters.

use std::borrow::Cow;
use std::fmt::{Display, Write as _};
use std::ops::Range;

use futures::TryStreamExt as _;
use futures::stream::BoxStream;
use sqlx::{AssertSqlSafe, SqlSafeStr as _, SqlStr};

use super::connection::Db;
use super::row::{FromRow, Row};
use super::value::{Bind, Value};
use crate::Error;

/// Either has numbered placeholders that [`bind`](Self::bind) fills, or is built with [`push_bind`](Self::push_bind).
/// Users' text must only ever be bound.
pub(crate) struct Statement {
    /// For SQLite.
    text: Cow<'static, str>,
    values: Vec<Value>,
    /// The parts of `text` that differ for PostgreSQL, in order.
    replacements: Vec<(Range<usize>, Replacement)>,
}

enum Replacement {
    Parameter(usize),
    Text(String),
}

/// A statement with fixed text.
pub(crate) fn query(text: &'static str) -> Statement {
    Statement::new(text)
}

impl Statement {
    pub(crate) fn new(text: impl Into<Cow<'static, str>>) -> Self {
        Self { text: text.into(), values: Vec::new(), replacements: Vec::new() }
    }

    pub(crate) fn bind(mut self, value: impl Bind) -> Self {
        self.values.push(value.into_value());
        self
    }

    pub(crate) fn push(&mut self, sql: impl Display) -> &mut Self {
        // Writing to a string cannot fail.
        let _ = write!(self.text.to_mut(), "{sql}");
        self
    }

    pub(crate) fn push_bind(&mut self, value: impl Bind) -> &mut Self {
        self.push_value(value.into_value())
    }

    /// SQLite takes quadratic time for numbered placeholders.
    fn push_value(&mut self, value: Value) -> &mut Self {
        self.values.push(value);
        self.push_either("?", Replacement::Parameter(self.values.len()))
    }

    fn push_either(&mut self, sqlite: &str, postgres: Replacement) -> &mut Self {
        let start = self.text.len();
        self.text.to_mut().push_str(sqlite);
        self.replacements.push((start..self.text.len(), postgres));
        self
    }

    /// A `VALUES` clause with at least one row.
    pub(crate) fn push_rows(
        &mut self,
        rows: impl IntoIterator<Item: IntoIterator<Item = Value>>,
    ) -> &mut Self {
        for (index, row) in rows.into_iter().enumerate() {
            self.push(if index == 0 { "VALUES (" } else { ", (" });
            for (index, value) in row.into_iter().enumerate() {
                self.push(if index == 0 { "" } else { ", " });
                // A null that was read from SQLite has no known type.
                if value.is_null() {
                    self.push("NULL")
                } else {
                    self.push_value(value)
                };
            }
            self.push(")");
        }
        self
    }

    /// The text at `outer.inner` in a JSON column; null if it is absent or the column is damaged.
    pub(crate) fn push_json_text(
        &mut self,
        column: &'static str,
        outer: &'static str,
        inner: &'static str,
    ) -> &mut Self {
        self.push_either(
            &format!("CASE WHEN json_valid({column}) THEN {column} -> '{outer}' ->> '{inner}' END"),
            Replacement::Text(format!("json_text({column}, '{outer}', '{inner}')")),
        )
    }

    /// A whole number in the object at `path` of a JSON column, in which no other member has that name; null if it is absent or the
    /// column is damaged.
    pub(crate) fn push_json_count(
        &mut self,
        column: &'static str,
        path: &'static str,
        name: &'static str,
    ) -> &mut Self {
        self.push_either(
            &format!("CASE WHEN json_valid({column}) THEN {column} ->> '$.{path}.{name}' END"),
            Replacement::Text(format!(r#"CAST(substring({column} FROM '"{name}":([0-9]+)') AS NUMERIC)"#)),
        )
    }

    fn text_for(&self, db: &Db) -> SqlStr {
        if db.is_postgres() && !self.replacements.is_empty() {
            return AssertSqlSafe(self.for_postgres()).into_sql_str();
        }
        match &self.text {
            Cow::Borrowed(text) => SqlStr::from_static(text),
            Cow::Owned(text) => AssertSqlSafe(text.clone()).into_sql_str(),
        }
    }

    fn for_postgres(&self) -> String {
        let (mut text, mut done) = (String::new(), 0);
        for (range, replacement) in &self.replacements {
            text.push_str(&self.text[done..range.start]);
            match replacement {
                Replacement::Parameter(number) => text.push_str(&format!("${number}")),
                Replacement::Text(other) => text.push_str(other),
            }
            done = range.end;
        }
        text + &self.text[done..]
    }

    /// Returns the number of rows changed.
    pub(crate) async fn execute(&self, db: &mut Db) -> Result<u64, Error> {
        db.execute(self.text_for(db), &self.values).await
    }

    pub(crate) fn fetch<'d>(&self, db: &'d mut Db) -> BoxStream<'d, Result<Row, Error>> {
        db.fetch(self.text_for(db), &self.values)
    }

    pub(crate) async fn fetch_all(&self, db: &mut Db) -> Result<Vec<Row>, Error> {
        self.fetch(db).try_collect().await
    }

    pub(crate) async fn fetch_optional(&self, db: &mut Db) -> Result<Option<Row>, Error> {
        db.fetch_first(self.text_for(db), &self.values).await
    }

    pub(crate) async fn fetch_one(&self, db: &mut Db) -> Result<Row, Error> {
        Ok(self.fetch_optional(db).await?.ok_or(sqlx::Error::RowNotFound)?)
    }

    pub(crate) async fn all<T: FromRow>(&self, db: &mut Db) -> Result<Vec<T>, Error> {
        Ok(self.fetch_all(db).await?.iter().map(T::from_row).collect::<Result<_, _>>()?)
    }

    pub(crate) async fn optional<T: FromRow>(&self, db: &mut Db) -> Result<Option<T>, Error> {
        Ok(self.fetch_optional(db).await?.as_ref().map(T::from_row).transpose()?)
    }

    pub(crate) async fn one<T: FromRow>(&self, db: &mut Db) -> Result<T, Error> {
        Ok(T::from_row(&self.fetch_one(db).await?)?)
    }
}
