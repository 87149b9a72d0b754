//! The `archive_parts` table: the blobs that a large configuration's list of parts names.

use super::read::Record;
use crate::db::{Bind as _, Db, Statement, query};
use crate::{Digest, Error};

/// Keeps an `INSERT` below the limit on bound parameters.
const ROWS_PER_INSERT: usize = 400;
const UNUSED: &str =
    "FROM archive_parts WHERE list IN (SELECT list FROM archive_parts EXCEPT SELECT digest FROM blob_refs)";

/// Whether this blob is a list of parts.
pub(crate) async fn is_list(db: &mut Db, list: Digest) -> Result<bool, Error> {
    let select = query("SELECT 1 FROM archive_parts WHERE list = $1 LIMIT 1").bind(list.to_string());
    Ok(select.fetch_optional(db).await?.is_some())
}

/// Does nothing for a known list. The parts must be distinct.
pub(crate) async fn put(db: &mut Db, list: Digest, parts: &[Digest]) -> Result<(), Error> {
    if parts.is_empty() || is_list(db, list).await? {
        return Ok(());
    }
    for parts in parts.chunks(ROWS_PER_INSERT) {
        let mut insert = Statement::new("INSERT INTO archive_parts (list, part) ");
        insert
            .push_rows(parts.iter().map(|part| [list, *part].map(|digest| digest.to_string().into_value())));
        insert.execute(db).await?;
    }
    Ok(())
}

/// The parts of all lists.
pub(crate) async fn all(db: &mut Db) -> Result<Vec<Digest>, Error> {
    let rows = query("SELECT DISTINCT 'archive_parts' AS id, part FROM archive_parts").fetch_all(db).await?;
    rows.iter().map(|row| Record::new(row)?.parse("part")).collect()
}

pub(crate) async fn has_unused(db: &mut Db) -> Result<bool, Error> {
    Ok(Statement::new(format!("SELECT 1 {UNUSED} LIMIT 1")).fetch_optional(db).await?.is_some())
}

/// Forgets the lists that no record refers to.
pub(crate) async fn delete_unused(db: &mut Db) -> Result<(), Error> {
    Statement::new(format!("DELETE {UNUSED}")).execute(db).await.map(drop)
}
