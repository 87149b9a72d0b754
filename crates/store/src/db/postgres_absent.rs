//! Stands in for PostgreSQL in a build without it. These types have no values.

use futures::stream::BoxStream;
use sqlx::SqlStr;

use super::database_url::DatabaseUrl;
use super::row::Row;
use super::value::Value;
use crate::Error;

#[derive(Clone)]
pub(crate) enum Pool {}

pub(crate) enum Connection {}

/// The pools for the writer and for readers.
pub(crate) async fn connect(_url: &DatabaseUrl) -> Result<(Pool, Pool), Error> {
    Err(Error::Refused(
        "database_url: this build has no PostgreSQL support; use a package, or build with `--features postgres`".to_owned(),
    ))
}

impl Pool {
    pub(crate) const fn url(&self) -> &DatabaseUrl {
        match *self {}
    }

    pub(crate) async fn acquire(&self) -> Result<Connection, Error> {
        match *self {}
    }

    pub(crate) async fn snapshot(&self) -> Result<Connection, Error> {
        match *self {}
    }

    pub(crate) async fn migrate(&self) -> Result<(), Error> {
        match *self {}
    }

    pub(crate) async fn close(&self) {
        match *self {}
    }
}

impl Connection {
    pub(super) async fn run(&mut self, _: &'static str) -> Result<(), Error> {
        match *self {}
    }

    pub(super) async fn begin(&mut self) -> Result<(), Error> {
        match *self {}
    }

    pub(super) async fn commit(&mut self) -> Result<(), Error> {
        match *self {}
    }

    pub(super) async fn execute(&mut self, _: SqlStr, _: &[Value]) -> Result<u64, Error> {
        match *self {}
    }

    pub(super) fn fetch<'d>(&'d mut self, _: SqlStr, _: &[Value]) -> BoxStream<'d, Result<Row, Error>> {
        match *self {}
    }
}
