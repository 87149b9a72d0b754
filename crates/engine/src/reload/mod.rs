//! Applies a changed config file, and predicts what it would change.

pub(crate) mod binding;
pub(crate) mod control_changes;
mod project_moves;
mod source_changes;

use std::collections::HashSet;
use std::sync::Arc;

use config::Config;

use crate::Engine;
use crate::context::Context;
use crate::workspaces::{derived, sync};

impl Engine {
    /// Applies a changed configuration: workspaces, teams and limits.
    ///
    /// Queued runs retain their binary, environment, source and variables. Permissions (and thus auto-apply), policy
    /// sets and the cancel grace period always follow the current configuration.
    pub fn reconfigure(&self, config: Arc<Config>) {
        derived::reconfigure(&self.context.settings, &config);
        prefetch_versions(&self.context);
    }

    /// Records a changed configuration in the audit log, syncs it to the store, and then [reconfigures](Self::reconfigure).
    ///
    /// # Errors
    /// The running configuration stays in effect.
    pub async fn reload(&self, config: Arc<Config>) -> Result<(), sync::ReloadError> {
        Box::pin(sync::reload(&self.context.settings, &config)).await?;
        prefetch_versions(&self.context);
        if let Err(error) = Box::pin(derived::prune(&self.context.settings)).await {
            tracing::warn!(%error, "cannot remove the records of deleted `discover` blocks; the next reload tries again");
        }
        Ok(())
    }

    /// Decides what [`Self::reload`] decides, and changes nothing.
    ///
    /// # Errors
    /// Returns the reasons for rejecting the configuration.
    pub async fn admit_reload(&self, config: &Arc<Config>) -> Result<sync::Admitted, Vec<String>> {
        sync::admit(&self.context.settings, config).await
    }

    /// Previews what storing an expanded configuration does to workspaces.
    ///
    /// # Errors
    /// Returns its conflicts with API-managed objects, or a store error.
    pub async fn preview_sync(&self, config: &Arc<Config>) -> Result<store::SyncReport, sync::SyncError> {
        sync::dry_run(&self.context.settings, config).await
    }
}

/// Caches the version of each configured Terraform binary in the background, so that runs and requests need not wait.
pub(crate) fn prefetch_versions(context: &Arc<Context>) {
    let context = context.clone();
    async_util::spawn(async move {
        let config = context.config();
        let own = config.workspaces.values().map(|workspace| config.engine_of(workspace));
        let all: HashSet<_> = own.chain([config.default_engine()]).collect();
        for settings in all {
            context.runner.programs().find(&settings, context.runner.host()).await;
        }
    });
}
