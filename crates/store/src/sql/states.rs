//! The `state_versions` table.

use lifecycle::id::{StateVersionId, WorkspaceId};

use super::blob_refs::{self, Holder};
use super::read::{Record, exists, integer, time};
use super::{all, push_in, readable};
use crate::db::{Db, Row, Statement, query};
use crate::record::{NewStateVersion, Page, PageRequest, StateVersion};
use crate::{Digest, Error, StateMeta};

pub(crate) fn read(row: &Row) -> Result<StateVersion, Error> {
    let record = Record::new(row)?;
    Ok(StateVersion {
        id: record.parse("id")?,
        workspace: record.parse("workspace")?,
        run: record.parse_some("run")?,
        meta: StateMeta {
            serial: record.get::<i64>("serial")?.cast_unsigned(),
            lineage: record.get("lineage")?,
            terraform_version: record.get("terraform_version")?,
        },
        digest: record.parse("digest")?,
        size: record.count("size")?,
        created_at: record.parse("created_at")?,
        created_by: record.get("created_by")?,
        json: record.parse_some("json")?,
        backing: record.parse("backing")?,
    })
}

pub(crate) async fn by_id(db: &mut Db, id: StateVersionId) -> Result<StateVersion, Error> {
    let row =
        query("SELECT * FROM state_versions WHERE id = $1").bind(id.to_string()).fetch_optional(db).await?;
    read(&row.ok_or_else(|| Error::not_found(id))?)
}

pub(crate) async fn current(db: &mut Db, workspace: WorkspaceId) -> Result<Option<StateVersion>, Error> {
    let row = query("SELECT * FROM state_versions WHERE workspace = $1 ORDER BY seq DESC LIMIT 1")
        .bind(workspace.to_string())
        .fetch_optional(db)
        .await?;
    row.as_ref().map(read).transpose()
}

pub(crate) async fn with_content(
    db: &mut Db,
    workspace: WorkspaceId,
    content: Digest,
) -> Result<Option<StateVersion>, Error> {
    let row =
        query("SELECT * FROM state_versions WHERE workspace = $1 AND digest = $2 ORDER BY seq DESC LIMIT 1")
            .bind(workspace.to_string())
            .bind(content.to_string())
            .fetch_optional(db)
            .await?;
    row.as_ref().map(read).transpose()
}

pub(crate) async fn page(
    db: &mut Db,
    workspace: WorkspaceId,
    page: PageRequest,
) -> Result<Page<StateVersion>, Error> {
    let workspace = workspace.to_string();
    let total: i64 =
        query("SELECT count(*) FROM state_versions WHERE workspace = $1").bind(&workspace).one(db).await?;
    let rows =
        query("SELECT * FROM state_versions WHERE workspace = $1 ORDER BY seq DESC LIMIT $2 OFFSET $3")
            .bind(&workspace)
            .bind(page.limit())
            .bind(page.offset())
            .fetch_all(db)
            .await?;
    Ok(Page { items: readable(&rows, read), total: total.unsigned_abs() })
}

/// Returns the state versions with these IDs, in no particular order.
pub(crate) async fn by_ids(db: &mut Db, ids: &[StateVersionId]) -> Result<Vec<StateVersion>, Error> {
    let mut select = Statement::new("SELECT * FROM state_versions WHERE id");
    push_in(&mut select, ids);
    all(&select.fetch_all(db).await?, read)
}

pub(crate) async fn insert(db: &mut Db, new: &NewStateVersion) -> Result<(), Error> {
    super::state_secrets::keep_with_current(db, new.workspace).await?;
    query(
        "INSERT INTO state_versions \
         (id, workspace, run, serial, lineage, terraform_version, digest, size, created_at, created_by, json) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)",
    )
    .bind(new.id.to_string())
    .bind(new.workspace.to_string())
    .bind(new.run.map(|run| run.to_string()))
    .bind(new.meta.serial.cast_signed())
    .bind(&new.meta.lineage)
    .bind(&new.meta.terraform_version)
    .bind(new.digest.to_string())
    .bind(integer(new.size)?)
    .bind(time(new.created_at))
    .bind(&new.created_by)
    .bind(new.json.map(|digest| digest.to_string()))
    .execute(db)
    .await
    .map_err(|error| exists(error, new.id))?;
    blob_refs::refresh(db, Holder::StateVersion, new.id.to_string()).await
}
