//! The `state_uploads` table.

use jiff::Timestamp;
use lifecycle::id::StateVersionId;

use super::blob_refs::{self, Holder};
use super::read::{Record, exists, time};
use crate::Error;
use crate::db::{Db, Row, query};
use crate::record::StateUpload;

pub(super) fn read(row: &Row) -> Result<StateUpload, Error> {
    let record = Record::new(row)?;
    Ok(StateUpload {
        id: record.parse("id")?,
        workspace: record.parse("workspace")?,
        serial: record.get::<Option<i64>>("serial")?.map(i64::cast_unsigned),
        lineage: record.get("lineage")?,
        md5: record.get("md5")?,
        force: record.get("force")?,
        json: record.parse_some("json")?,
        created_at: record.parse("created_at")?,
        created_by: record.get("created_by")?,
    })
}

pub(crate) async fn by_id(db: &mut Db, id: StateVersionId) -> Result<StateUpload, Error> {
    let row =
        query("SELECT * FROM state_uploads WHERE id = $1").bind(id.to_string()).fetch_optional(db).await?;
    read(&row.ok_or_else(|| Error::not_found(id))?)
}

pub(crate) async fn insert(db: &mut Db, new: &StateUpload) -> Result<(), Error> {
    query(
        "INSERT INTO state_uploads (id, workspace, serial, lineage, md5, force, json, created_at, created_by) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
    )
    .bind(new.id.to_string())
    .bind(new.workspace.to_string())
    .bind(new.serial.map(u64::cast_signed))
    .bind(&new.lineage)
    .bind(&new.md5)
    .bind(new.force)
    .bind(new.json.map(|digest| digest.to_string()))
    .bind(time(new.created_at))
    .bind(&new.created_by)
    .execute(db)
    .await
    .map_err(|error| exists(error, new.id))?;
    blob_refs::refresh(db, Holder::StateUpload, new.id.to_string()).await
}

pub(crate) async fn remove(db: &mut Db, id: StateVersionId) -> Result<(), Error> {
    query("DELETE FROM state_uploads WHERE id = $1").bind(id.to_string()).execute(db).await?;
    Ok(())
}

/// Deletes abandoned uploads created before `moment`.
pub(crate) async fn remove_before(db: &mut Db, moment: Timestamp) -> Result<(), Error> {
    query("DELETE FROM state_uploads WHERE created_at < $1").bind(time(moment)).execute(db).await?;
    Ok(())
}
