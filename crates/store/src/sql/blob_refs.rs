//! The `blob_refs` table: the blobs that garbage collection keeps.
//!
//! Each statement that writes a column with a digest is followed by [`refresh`]. Foreign keys remove the references of
//! a deleted record.

use std::collections::{HashMap, HashSet};

use futures::TryStreamExt as _;

use super::read::Record;
pub(crate) use super::references::Holder;
use crate::db::{Bind as _, Db, Statement, query};
use crate::{Digest, Error};

/// Keeps an `INSERT` below the limit on bound parameters.
const ROWS_PER_INSERT: usize = 400;

/// Replaces the references of a record with those that it has now.
pub(crate) async fn refresh(db: &mut Db, holder: Holder, id: String) -> Result<(), Error> {
    let (table, column) = (holder.table(), holder.column());
    let select = format!("SELECT * FROM {table} WHERE id = $1");
    let row = Statement::new(select).bind(&id).fetch_optional(db).await?;
    let digests = Vec::from_iter(row.map(|row| holder.digests(&row)).unwrap_or_default());
    let delete = format!("DELETE FROM blob_refs WHERE {column} = $1");
    Statement::new(delete).bind(&id).execute(db).await?;
    for digests in digests.chunks(ROWS_PER_INSERT) {
        let mut insert = Statement::new(format!("INSERT INTO blob_refs (digest, {column}) "));
        insert.push_rows(
            digests.iter().map(|digest| [digest.to_string().into_value(), id.clone().into_value()]),
        );
        insert.execute(db).await?;
    }
    Ok(())
}

/// Every digest whose blob must be kept.
pub(crate) async fn all(db: &mut Db) -> Result<HashSet<Digest>, Error> {
    let mut digests = HashSet::new();
    let mut rows = query("SELECT 'blob_refs' AS id, digest FROM blob_refs").fetch(db);
    while let Some(row) = rows.try_next().await? {
        digests.insert(Record::new(&row)?.parse("digest")?);
    }
    Ok(digests)
}

/// The IDs of the records whose stored references differ from their content. Reads the whole table.
pub(crate) async fn outdated(db: &mut Db, holder: Holder) -> Result<Vec<String>, Error> {
    let (table, column) = (holder.table(), holder.column());
    let mut stored: HashMap<String, Vec<Option<Digest>>> = HashMap::new();
    let select = format!("SELECT {column}, digest FROM blob_refs WHERE {column} IS NOT NULL");
    let mut rows = Statement::new(select).fetch(db);
    while let Some(row) = rows.try_next().await? {
        let (id, digest): (String, &str) = (row.try_get(0)?, row.try_get(1)?);
        stored.entry(id).or_default().push(digest.parse().ok());
    }
    drop(rows);
    let mut outdated = Vec::new();
    let mut rows = Statement::new(format!("SELECT * FROM {table}")).fetch(db);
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
