//! State rollback.

use authz::Principal;
use lifecycle::Backing;
use lifecycle::access::Action;
use lifecycle::id::{StateVersionId, WorkspaceId};
use store::StateVersion;

use super::refused;
use crate::{Engine, Refusal, StatePush};

impl Engine {
    /// Makes a copy of an earlier state current, with the next serial. Intermediate versions and resources are
    /// unchanged.
    ///
    /// # Errors
    /// Fails like [`push_state`](Self::push_state), and if the version is current, deleted or in another workspace.
    pub async fn roll_back_state(
        &self,
        caller: Principal<'_>,
        workspace: WorkspaceId,
        to: StateVersionId,
    ) -> Result<StateVersion, Refusal> {
        self.workspace_for(caller, workspace, Action::WriteState).await?;
        let store = &self.context.store;
        let earlier = match store.state_version(to).await {
            Ok(version) if version.workspace == workspace => version,
            Ok(_) | Err(store::Error::NotFound(_)) => return Err(Refusal::not_found(to.described())),
            Err(error) => return Err(error.into()),
        };
        if earlier.backing != Backing::Available {
            return Err(Refusal::Conflict("this state was deleted: restore it first".to_owned()));
        }
        let current = store.current_state(workspace).await?;
        if current.as_ref().is_some_and(|current| current.id == to) {
            return Err(Refusal::Conflict("this state is the current one".to_owned()));
        }
        let serial = current.map_or(earlier.meta.serial, |current| current.meta.serial) + 1;
        let state = store.blobs().open_verified(earlier.digest).await?;
        // Force, because the lineage may have changed since.
        let push = StatePush { state, serial: Some(serial), lineage: None, force: true };
        let (new, consent) = self.prepare_push(caller, workspace, push).await?;
        store.roll_back_state(new, to, consent).await.map_err(refused)
    }
}
