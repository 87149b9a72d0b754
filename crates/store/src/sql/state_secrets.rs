//! The secrets of state versions that are no longer current. Those of the current one are its workspace's.

use lifecycle::id::{StateVersionId, WorkspaceId};

use super::blob_refs::{self, Holder};
use super::read::Record;
use crate::db::{Db, query};
use crate::{Digest, Error};

/// Gives the current version the secrets of its workspace, which will forget those that the next version lacks.
pub(crate) async fn keep_with_current(db: &mut Db, workspace: WorkspaceId) -> Result<(), Error> {
    let select = "SELECT s.id, w.state_secrets FROM state_versions s JOIN workspaces w ON w.id = s.workspace \
        WHERE s.workspace = $1 ORDER BY s.seq DESC LIMIT 1";
    let Some(row) = query(select).bind(workspace.to_string()).fetch_optional(db).await? else {
        return Ok(());
    };
    let record = Record::new(&row)?;
    match record.parse_some("state_secrets")? {
        Some(blob) => set(db, record.parse("id")?, Some(blob)).await,
        None => Ok(()),
    }
}

pub(crate) async fn set(db: &mut Db, id: StateVersionId, blob: Option<Digest>) -> Result<(), Error> {
    let update = query("UPDATE state_versions SET secrets = $2 WHERE id = $1");
    update.bind(id.to_string()).bind(blob.map(|blob| blob.to_string())).execute(db).await?;
    blob_refs::refresh(db, Holder::StateVersion, id.to_string()).await
}

/// Records that [`set`] has given a version all of its secrets.
pub(crate) async fn end_doubt(db: &mut Db, id: StateVersionId) -> Result<(), Error> {
    let update = query("UPDATE state_versions SET has_unknown_secrets = 0 WHERE id = $1");
    update.bind(id.to_string()).execute(db).await?;
    Ok(())
}

/// The copy of a version with unknown secrets has them too.
pub(crate) async fn copy_doubt(db: &mut Db, from: StateVersionId, to: StateVersionId) -> Result<(), Error> {
    let update = "UPDATE state_versions SET has_unknown_secrets = \
        (SELECT earlier.has_unknown_secrets FROM state_versions earlier WHERE earlier.id = $1) WHERE id = $2";
    query(update).bind(from.to_string()).bind(to.to_string()).execute(db).await?;
    Ok(())
}
