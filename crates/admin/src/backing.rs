//! Deletes and restores the backing data of configuration and state versions, for example after a secret leak.

use authz::Principal;
use engine::Refusal;
use lifecycle::BackingChange;
use lifecycle::access::Action;
use store::{BackingError, ConfigurationVersion, StateVersion};

use crate::Admin;

impl Admin {
    /// Deletes or restores a configuration version's backing data.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, or a run needs the data.
    pub async fn change_configuration_backing(
        &self,
        caller: Principal<'_>,
        version: &ConfigurationVersion,
        change: BackingChange,
    ) -> Result<(), Refusal> {
        self.engine.workspace_for(caller, version.workspace, Action::Manage).await?;
        self.store().change_configuration_backing(version.id, change).await.map_err(refused)?;
        Ok(())
    }

    /// Deletes or restores a state version's backing data.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, or the version is current.
    pub async fn change_state_backing(
        &self,
        caller: Principal<'_>,
        version: &StateVersion,
        change: BackingChange,
    ) -> Result<(), Refusal> {
        self.engine.workspace_for(caller, version.workspace, Action::Manage).await?;
        self.store().change_state_backing(version.id, change).await.map_err(refused)?;
        Ok(())
    }
}

fn refused(error: BackingError) -> Refusal {
    match error {
        BackingError::Refused(why) => Refusal::Conflict(why.to_string()),
        BackingError::Store(error) => error.into(),
    }
}
