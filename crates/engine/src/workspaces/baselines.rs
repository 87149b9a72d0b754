//! Completes the baselines that earlier releases recorded.

use futures::{StreamExt as _, TryStreamExt as _, stream};
use lifecycle::baseline::Basis;
use store::{Origin, Workspace};

use super::fingerprints::Selection;
use super::running::WorkspaceSettings;

/// Concurrent writes share disk syncs.
const COMPLETED_AT_ONCE: usize = 16;

/// Records the source of each workspace whose baseline lacks it. Earlier releases recorded none for pushes, so the first
/// change of such a source would go unnoticed.
pub(crate) async fn complete_baselines(all_settings: &WorkspaceSettings) -> Result<(), store::Error> {
    let workspaces = all_settings.store.workspaces().await?;
    let baselines =
        all_settings.store.baselines(&workspaces.iter().map(|one| one.id).collect::<Vec<_>>()).await?;
    let is_incomplete = |workspace: &&Workspace| {
        let baseline = baselines.get(&workspace.id).map(|standing| &standing.baseline);
        baseline
            .is_some_and(|baseline| baseline.state.has_resources && baseline.fingerprints.values.is_empty())
    };
    let work: Vec<_> =
        workspaces.iter().filter(is_incomplete).map(|one| complete_baseline(all_settings, one)).collect();
    stream::iter(work).buffer_unordered(COMPLETED_AT_ONCE).try_collect().await
}

async fn complete_baseline(
    all_settings: &WorkspaceSettings,
    workspace: &Workspace,
) -> Result<(), store::Error> {
    // The config file may have changed together with the release.
    let settings = match workspace.origin {
        Origin::ConfigFile => all_settings.of_last_run(workspace).await,
        Origin::Api => all_settings.store.workspace_settings(workspace.id).await,
    };
    match settings {
        Ok(Some(settings)) => {
            let fingerprints = Selection { settings: &settings, refs: None }.fingerprints();
            all_settings
                .store
                .initialize_baseline(workspace.id, Basis { fingerprints, ..Basis::default() })
                .await
        }
        Ok(None) => Ok(()),
        Err(error) if error.is_transient() => Err(error),
        Err(error) => {
            tracing::warn!(%error, workspace = %workspace.name, "cannot read the last settings");
            Ok(())
        }
    }
}
