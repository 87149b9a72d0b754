//! The `blob_refs` table: the blobs that garbage collection keeps.
//!
//! Each statement that writes a column with a digest is followed by [`refresh`]. Foreign keys remove the references of
//! a deleted record.

use std::collections::{HashMap, HashSet};

use futures::TryStreamExt as _;
use sqlx::{AssertSqlSafe, QueryBuilder, Sqlite, SqliteConnection};

use super::read::Record;
pub(crate) use super::references::Holder;
use crate::{Digest, Error};

/// Keeps an `INSERT` below the limit on bound parameters.
const ROWS_PER_INSERT: usize = 400;

/// Replaces the references of a record with those that it has now.
pub(crate) async fn refresh(
    db: &mut SqliteConnection,
    holder: Holder,
    id: impl ToString,
) -> Result<(), Error> {
    let (table, column, id) = (holder.table(), holder.column(), id.to_string());
    let select = AssertSqlSafe(format!("SELECT * FROM {table} WHERE id = $1"));
    let row = sqlx::query(select).bind(&id).fetch_optional(&mut *db).await?;
    let digests = Vec::from_iter(row.map(|row| holder.digests(&row)).unwrap_or_default());
    let delete = AssertSqlSafe(format!("DELETE FROM blob_refs WHERE {column} = $1"));
    sqlx::query(delete).bind(&id).execute(&mut *db).await?;
    for digests in digests.chunks(ROWS_PER_INSERT) {
        let mut insert = QueryBuilder::<Sqlite>::new(format!("INSERT INTO blob_refs (digest, {column}) "));
        insert.push_values(digests, |mut row, digest| {
            row.push_bind(digest.to_string()).push_bind(&id);
        });
        insert.build().execute(&mut *db).await?;
    }
    Ok(())
}

/// Every digest whose blob must be kept.
pub(crate) async fn all(db: &mut SqliteConnection) -> Result<HashSet<Digest>, Error> {
    let mut digests = HashSet::new();
    let mut rows = sqlx::query("SELECT 'blob_refs' AS id, digest FROM blob_refs").fetch(db);
    while let Some(row) = rows.try_next().await? {
        digests.insert(Record::new(&row)?.parse("digest")?);
    }
    Ok(digests)
}

/// The IDs of the records whose stored references differ from their content. Reads the whole table.
pub(crate) async fn outdated(db: &mut SqliteConnection, holder: Holder) -> Result<Vec<String>, Error> {
    let (table, column) = (holder.table(), holder.column());
    let mut stored: HashMap<String, Vec<Option<Digest>>> = HashMap::new();
    let select = AssertSqlSafe(format!("SELECT {column}, digest FROM blob_refs WHERE {column} IS NOT NULL"));
    let mut rows = sqlx::query_as::<_, (String, String)>(select).fetch(&mut *db);
    while let Some((id, digest)) = rows.try_next().await? {
        stored.entry(id).or_default().push(digest.parse().ok());
    }
    drop(rows);
    let mut outdated = Vec::new();
    let mut rows = sqlx::query(AssertSqlSafe(format!("SELECT * FROM {table}"))).fetch(db);
    while let Some(row) = rows.try_next().await? {
        let id: String = Record::new(&row)?.get("id")?;
        let digests: Option<HashSet<Digest>> = stored.remove(&id).into_iter().flatten().collect();
        if digests != Some(holder.digests(&row)) {
            outdated.push(id);
        }
    }
    outdated.extend(stored.into_keys());
    Ok(outdated)
}
