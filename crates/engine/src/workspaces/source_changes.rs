//! Compares workspaces' settings with their baselines outside of a run.

use std::collections::HashMap;

use config::Config;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use lifecycle::baseline::{Basis, Hazard};
use store::{Origin, StateStorage, SyncReport, Workspace};

use super::fingerprints::{Selection, of_terraform_workspace};
use super::settings::without_values;
use crate::Engine;
use crate::context::Context;

/// Concurrent writes share disk syncs.
const COMPLETED_AT_ONCE: usize = 16;

/// Records the source of each workspace whose baseline lacks it. Earlier releases recorded none for pushes, so the first
/// change of such a source would go unnoticed.
pub(crate) async fn complete_baselines(context: &Context) -> Result<(), store::Error> {
    let workspaces = context.store.workspaces().await?;
    let baselines = context.store.baselines(&workspaces.iter().map(|one| one.id).collect::<Vec<_>>()).await?;
    let is_incomplete = |workspace: &&Workspace| {
        let baseline = baselines.get(&workspace.id).map(|standing| &standing.baseline);
        baseline
            .is_some_and(|baseline| baseline.state.has_resources && baseline.fingerprints.values.is_empty())
    };
    let work: Vec<_> =
        workspaces.iter().filter(is_incomplete).map(|one| complete_baseline(context, one)).collect();
    stream::iter(work).buffer_unordered(COMPLETED_AT_ONCE).try_collect().await
}

async fn complete_baseline(context: &Context, workspace: &Workspace) -> Result<(), store::Error> {
    // The config file may have changed together with the release.
    let settings = match workspace.origin {
        Origin::ConfigFile => context.last_settings(workspace).await,
        Origin::Api => context.store.workspace_settings(workspace.id).await,
    };
    match settings {
        Ok(Some(settings)) => {
            let fingerprints = Selection { settings: &settings, refs: None }.fingerprints();
            context.store.initialize_baseline(workspace.id, Basis { fingerprints, ..Basis::default() }).await
        }
        Ok(None) => Ok(()),
        Err(error) if error.is_transient() => Err(error),
        Err(error) => {
            tracing::warn!(%error, workspace = %workspace.name, "cannot read the last settings");
            Ok(())
        }
    }
}

impl Engine {
    /// Predicts which workspaces' next plans will need confirmation because of a reload, and why.
    pub async fn preview_confirmations(
        &self,
        new: &Config,
        synced: &SyncReport,
    ) -> Result<Vec<(String, String)>, store::Error> {
        let (context, running) = (&self.context, self.config());
        let mut stored = context.store.workspaces().await?;
        stored.retain(|workspace| workspace.organization == lifecycle::id::OrganizationId::CONFIG_FILE);
        // Of two workspaces with one name, the block belongs to the one that is not removed.
        stored.sort_by_key(|workspace| workspace.removed_at.is_none());
        let stored: HashMap<&str, &Workspace> = stored.iter().map(|one| (one.name.as_str(), one)).collect();
        let old_names: HashMap<_, _> = synced.renamed.iter().map(|(old, new)| (new, old)).collect();
        let mut predicted = Vec::new();
        for (name, block) in &new.workspaces {
            let old_name = old_names.get(name).copied().unwrap_or(name);
            let Some(workspace) = stored.get(old_name.as_str()) else { continue };
            let selects = |block: &config::WorkspaceConfig| {
                let settings = without_values(&running, block);
                (
                    Selection { settings: &settings, refs: None }.fingerprints(),
                    settings.command_options.terraform_workspace,
                )
            };
            if running.workspaces.get(old_name).map(selects) == Some(selects(block)) {
                continue;
            }
            let (settings, refs) = (without_values(new, block), context.watched.refs_of(workspace.id));
            let baseline = context.store.baseline(workspace.id).await?;
            let mut basis =
                Selection { settings: &settings, refs: refs.as_deref() }.basis(&baseline.fingerprints);
            if let (Some(StateStorage::Daemon), Some(name)) =
                (&workspace.state_storage, &settings.command_options.terraform_workspace)
            {
                let (digest, values) = of_terraform_workspace(name);
                basis.fingerprints.values.insert(digest.clone(), values);
                basis.fingerprints.location = Some(digest);
            }
            let changes = [Hazard::SourceChanged, Hazard::LocationChanged]
                .map(|hazard| baseline.changes(hazard, &basis))
                .concat();
            if !changes.is_empty() {
                predicted.push((name.clone(), changes.join("; ")));
            }
        }
        Ok(predicted)
    }
}
