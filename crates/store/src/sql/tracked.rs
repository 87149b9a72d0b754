//! Progress records.

use super::push_in;
use super::read::Record;
use crate::Error;
use crate::db::{Bind as _, Db, Row, Statement, query};
use crate::record::{Tracked, TrackedWrite};

/// Well below SQLite's limit of bound values.
const PER_STATEMENT: usize = 500;

/// The owners and JSON of one kind of record: of all owners, or of these.
pub(crate) async fn read(
    db: &mut Db,
    kind: &'static str,
    owners: Option<&[String]>,
) -> Result<Vec<(String, String)>, Error> {
    let batches: Vec<Option<&[String]>> =
        owners.map_or(vec![None], |owners| owners.chunks(PER_STATEMENT).map(Some).collect());
    let mut found = Vec::new();
    for batch in batches {
        let mut select = Statement::new("SELECT owner AS id, data FROM tracked WHERE kind = ");
        select.push_bind(kind);
        if let Some(owners) = batch {
            push_in(select.push(" AND owner"), owners);
        }
        let read = |row: &Row| {
            let record = Record::new(row)?;
            Ok((record.get("id")?, record.get("data")?))
        };
        found.extend(super::all(&select.fetch_all(db).await?, read)?);
    }
    Ok(found)
}

/// No two of the writes may be for the same record.
pub(crate) async fn write(db: &mut Db, writes: &[TrackedWrite]) -> Result<(), Error> {
    let (saved, removed): (Vec<_>, Vec<_>) = writes.iter().partition(|write| write.data.is_some());
    for batch in saved.chunks(PER_STATEMENT) {
        let mut insert = Statement::new("INSERT INTO tracked (kind, owner, name, data) ");
        insert.push_rows(batch.iter().map(|TrackedWrite { kind, owner, name, data, .. }| {
            [kind.into_value(), owner.into_value(), name.into_value(), data.into_value()]
        }));
        insert.push(" ON CONFLICT (kind, owner, name) DO UPDATE SET data = excluded.data");
        insert.execute(db).await?;
    }
    for TrackedWrite { kind, owner, name, .. } in removed {
        let delete = query("DELETE FROM tracked WHERE kind = $1 AND owner = $2 AND name = $3");
        delete.bind(kind).bind(owner).bind(name).execute(db).await?;
    }
    Ok(())
}

pub(crate) async fn remove_all(db: &mut Db, kind: &str, owner: &str) -> Result<(), Error> {
    query("DELETE FROM tracked WHERE kind = $1 AND owner = $2").bind(kind).bind(owner).execute(db).await?;
    Ok(())
}

pub(crate) async fn named(db: &mut Db, kind: &str, owner: &str, name: &str) -> Result<Option<String>, Error> {
    let select = query("SELECT data FROM tracked WHERE kind = $1 AND owner = $2 AND name = $3");
    select.bind(kind).bind(owner).bind(name).optional(db).await
}

/// Logs a damaged record, and skips it.
pub(crate) fn decode<T: Tracked>(owner: &str, data: &str) -> Option<T> {
    serde_json::from_str(data)
        .inspect_err(|error| tracing::error!(%error, owner, kind = T::KIND, "a record is damaged"))
        .ok()
}
