//! Step 4. Up to format 4, a push recorded no source, so the first change of that source would go unnoticed.

use futures::{StreamExt as _, TryStreamExt as _, stream};
use lifecycle::baseline::Basis;
use store::{Origin, Workspace};

use crate::context::Context;
use crate::workspaces::fingerprints::Selection;

/// Concurrent writes share disk syncs.
const COMPLETED_AT_ONCE: usize = 16;

/// Records the source of each workspace whose baseline lacks it.
pub(super) async fn complete_all(context: &Context) -> Result<(), store::Error> {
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
        Origin::ConfigFile => context.settings.of_last_run(workspace).await,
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
