//! Binds workspaces to their state locations.

use lifecycle::baseline::Baseline;
use lifecycle::id::WorkspaceId;

use super::{Records, Store};
use crate::Error;
use crate::db::query;
use crate::record::{BackendLocation, RecordedOutputs, StateBinding};
use crate::sql::blob_refs::{self, Holder};
use crate::sql::state_bindings as sql;

impl Records {
    /// Returns the workspace's state binding.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the workspace does not exist.
    pub async fn state_binding(&self, id: WorkspaceId) -> Result<StateBinding, Error> {
        sql::of(&mut self.reader().await?, id).await
    }

    /// The workspace other than `id` that owns the location with this fingerprint.
    pub async fn other_owner(
        &self,
        id: WorkspaceId,
        fingerprint: crate::Digest,
    ) -> Result<Option<WorkspaceId>, Error> {
        sql::other_owner(&mut self.reader().await?, id, fingerprint).await
    }

    /// The owner of each location.
    pub async fn backend_locations(&self) -> Result<Vec<(WorkspaceId, BackendLocation)>, Error> {
        sql::locations(&mut self.reader().await?).await
    }

    /// The owners of locations, other than `id`, whose state has this lineage or an unknown one. May return others too.
    pub async fn possible_holders(
        &self,
        id: WorkspaceId,
        lineage: &str,
    ) -> Result<Vec<(WorkspaceId, BackendLocation, Baseline)>, Error> {
        sql::possible_holders(&mut self.reader().await?, id, lineage).await
    }
}

impl Store {
    /// Makes the workspace the owner of a location. If another workspace owns it, returns that one and changes nothing.
    pub async fn claim_backend(
        &self,
        id: WorkspaceId,
        location: BackendLocation,
    ) -> Result<Option<WorkspaceId>, Error> {
        self.write_in(id, move |tx| {
            Box::pin(async move {
                let owner = sql::set_backend(tx.sql(), id, &location).await?;
                if owner.is_none() {
                    sql::forget_state(tx.sql(), id).await?;
                }
                Ok(owner)
            })
        })
        .await
    }

    /// Like [`Self::claim_backend`], for a more exact location of the same state. The recorded outputs remain.
    pub async fn refine_backend(
        &self,
        id: WorkspaceId,
        location: BackendLocation,
    ) -> Result<Option<WorkspaceId>, Error> {
        self.write_in(id, move |tx| Box::pin(async move { sql::set_backend(tx.sql(), id, &location).await }))
            .await
    }

    /// Records `terraform.workspace` for a state that the daemon stores, and releases any backend location.
    pub async fn set_terraform_workspace(&self, id: WorkspaceId, name: String) -> Result<(), Error> {
        self.write_in(id, move |tx| {
            Box::pin(async move {
                let update = "UPDATE workspaces SET terraform_workspace = $2, backend_fingerprint = NULL \
                    WHERE id = $1";
                query(update).bind(id.to_string()).bind(name).execute(tx.sql()).await?;
                Ok(())
            })
        })
        .await
    }

    /// Records the outputs of a state that the daemon cannot read.
    pub async fn set_outputs(&self, id: WorkspaceId, outputs: RecordedOutputs) -> Result<(), Error> {
        self.write_in(id, move |tx| {
            Box::pin(async move {
                query("UPDATE workspaces SET outputs = $2, outputs_state = $3 WHERE id = $1")
                    .bind(id.to_string())
                    .bind(outputs.blob.to_string())
                    .bind(outputs.state.map(|state| state.to_string()))
                    .execute(tx.sql())
                    .await?;
                blob_refs::refresh(tx.sql(), Holder::Workspace, id.to_string()).await
            })
        })
        .await
    }
}
