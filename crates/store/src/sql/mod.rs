//! SQL queries for records, shared by SQLite and PostgreSQL.

pub(crate) mod agents;
pub(crate) mod applies;
pub(crate) mod archive_parts;
pub(crate) mod audit;
pub(crate) mod audit_facts;
pub(crate) mod backing;
pub(crate) mod baselines;
pub(crate) mod blob_refs;
pub(crate) mod changes;
pub(crate) mod configurations;
pub(crate) mod copy;
pub(crate) mod declared;
pub(crate) mod follow_up;
pub(crate) mod identity;
pub(crate) mod imports;
pub(crate) mod integrity;
pub(crate) mod inventories;
pub(crate) mod jobs;
pub(crate) mod journal;
mod object_rows;
pub(crate) mod objects;
mod pattern;
pub(crate) mod pauses;
pub(crate) mod people;
pub(crate) mod plaintext;
pub(crate) mod read;
pub(crate) mod recovery;
pub(crate) mod references;
pub(crate) mod repair;
pub(crate) mod resource_changes;
pub(crate) mod retention;
pub(crate) mod run_files;
pub(crate) mod runs;
pub(crate) mod state_bindings;
pub(crate) mod state_secrets;
pub(crate) mod state_uploads;
pub(crate) mod states;
pub(crate) mod table;
pub(crate) mod tags;
mod team_access;
mod tokens;
pub(crate) mod tracked;
mod visibility;
pub(crate) mod waivers;
pub(crate) mod workspace_lists;
pub(crate) mod workspaces;

use std::collections::HashMap;
use std::fmt::Display;
use std::hash::Hash;
use std::str::FromStr;

use crate::Error;
use crate::db::{Row, Statement};

/// Decodes all rows, failing on the first damaged one.
fn all<T>(rows: &[Row], read: impl Fn(&Row) -> Result<T, Error>) -> Result<Vec<T>, Error> {
    rows.iter().map(read).collect()
}

/// Decodes rows for a list, logging and skipping damaged ones.
pub(crate) fn readable<T>(rows: &[Row], read: impl Fn(&Row) -> Result<T, Error>) -> Vec<T> {
    let told = |row| {
        let read = read(row);
        read.inspect_err(|error| tracing::error!(%error, "a record is left out of a list")).ok()
    };
    rows.iter().filter_map(told).collect()
}

/// Groups row IDs by `column`, preserving their order.
pub(crate) fn grouped<K, V>(rows: &[Row], column: &str) -> Result<HashMap<K, Vec<V>>, Error>
where
    K: FromStr<Err: Display> + Eq + Hash,
    V: FromStr<Err: Display>,
{
    let mut groups: HashMap<K, Vec<V>> = HashMap::new();
    for row in rows {
        let record = read::Record::new(row)?;
        groups.entry(record.parse(column)?).or_default().push(record.parse("id")?);
    }
    Ok(groups)
}

/// Appends `IN (…)`. An empty list matches nothing.
pub(crate) fn push_in(sql: &mut Statement, values: impl IntoIterator<Item: ToString>) {
    sql.push(" IN (");
    let mut any = false;
    for value in values {
        sql.push(if any { ", " } else { "" }).push_bind(value.to_string());
        any = true;
    }
    // PostgreSQL has no empty lists
    sql.push(if any { ")" } else { "NULL)" });
}
