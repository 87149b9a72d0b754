//! The blobs that list the secrets which a workspace's states may hold.

use lifecycle::id::{StateVersionId, WorkspaceId};

use super::{Records, Store};
use crate::consent_inputs::Lapses;
use crate::db::query;
use crate::sql::blob_refs::{self, Holder};
use crate::sql::read::Record;
use crate::{Digest, Error, StateVersion, sql};

impl Records {
    /// The blob with the secrets that a version had when it stopped being current, and whether those are all.
    pub async fn version_secrets(&self, id: StateVersionId) -> Result<(Option<Digest>, bool), Error> {
        let select = "SELECT id, CASE WHEN backing <> 'deleted' THEN secrets END AS secrets, has_unknown_secrets \
            FROM state_versions WHERE id = $1";
        let row = query(select).bind(id.to_string()).fetch_optional(&mut self.reader().await?).await?;
        let row = row.ok_or_else(|| Error::not_found(id))?;
        let record = Record::new(&row)?;
        Ok((record.parse_some("secrets")?, record.get::<i64>("has_unknown_secrets")? == 0))
    }

    /// The distinct blobs with the secrets of the workspace and of all of its versions.
    pub async fn all_state_secrets(&self, id: WorkspaceId) -> Result<Vec<Digest>, Error> {
        let select = "SELECT secrets AS id FROM state_versions WHERE workspace = $1 AND secrets IS NOT NULL AND backing <> 'deleted' \
            UNION SELECT state_secrets FROM workspaces WHERE id = $1 AND state_secrets IS NOT NULL";
        let rows = query(select).bind(id.to_string()).fetch_all(&mut self.reader().await?).await?;
        rows.iter().map(|row| Record::new(row)?.parse("id")).collect()
    }

    /// The earlier versions to which [`UpgradeStep::StateSecrets`](crate::UpgradeStep::StateSecrets) has given no secrets.
    pub async fn versions_without_secrets(&self, id: WorkspaceId) -> Result<Vec<StateVersion>, Error> {
        let select = "SELECT * FROM state_versions WHERE workspace = $1 AND secrets IS NULL \
            AND seq < (SELECT max(seq) FROM state_versions WHERE workspace = $1) ORDER BY seq";
        let rows = query(select).bind(id.to_string()).fetch_all(&mut self.reader().await?).await?;
        Ok(sql::readable(&rows, sql::states::read))
    }
}

impl Store {
    /// Sets [`StateBinding::secrets`](crate::StateBinding::secrets).
    pub async fn set_state_secrets(&self, id: WorkspaceId, blob: Option<Digest>) -> Result<(), Error> {
        self.write_in(id, move |tx| {
            Box::pin(async move {
                let update = query("UPDATE workspaces SET state_secrets = $2 WHERE id = $1");
                update.bind(id.to_string()).bind(blob.map(|blob| blob.to_string())).execute(tx.sql()).await?;
                blob_refs::refresh(tx.sql(), Holder::Workspace, id.to_string()).await
            })
        })
        .await
    }

    /// Records the secrets of versions that are no longer current, and whether those are all.
    pub async fn set_version_secrets(
        &self,
        all: Vec<(StateVersionId, Option<Digest>, bool)>,
    ) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                for (id, blob, are_all) in all {
                    sql::state_secrets::set(tx.sql(), id, blob).await?;
                    if are_all {
                        sql::state_secrets::end_doubt(tx.sql(), id).await?;
                    }
                }
                Ok(())
            })
        })
        .await
    }
}
