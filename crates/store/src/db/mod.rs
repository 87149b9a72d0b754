//! One interface to SQLite and PostgreSQL.
//!
//! Both schemas use only text and 64-bit integer columns, with flags stored as 0 and 1, and compare text by bytes. The
//! statements in [`crate::sql`] therefore run unchanged on both. `sqlx::Any` cannot bind booleans to such columns.

mod connection;
mod database_url;
mod format1;
pub(crate) mod migrations;
#[cfg_attr(not(feature = "postgres"), path = "postgres_absent.rs")]
pub(crate) mod postgres;
mod row;
pub(crate) mod sqlite;
mod statement;
mod value;

pub(crate) use connection::{Db, Readers};
pub use database_url::DatabaseUrl;
pub(crate) use row::{Column, Row};
pub(crate) use statement::{Statement, query};
pub(crate) use value::{Bind, Value};
