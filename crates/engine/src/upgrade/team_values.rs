//! Step 10. Up to format 7, no plan recorded the values of a project's sets, so a move before the next plan would go unnoticed.

use futures::{StreamExt as _, TryStreamExt as _, stream};
use lifecycle::baseline::Basis;
use store::{Origin, Settings, Store, Workspace};

use crate::workspaces::team_values;
use crate::workspaces::team_variables::StoredVariables;

/// Concurrent writes share disk syncs.
const INFERRED_AT_ONCE: usize = 16;

/// Infers the record of each workspace that has resources, and lacks one.
pub(super) async fn infer_all(store: &Store) -> Result<(), store::Error> {
    let mut workspaces = store.workspaces().await?;
    let baselines = store.baselines(&Vec::from_iter(workspaces.iter().map(|one| one.id))).await?;
    workspaces.retain(|one| {
        let baseline = baselines.get(&one.id).map(|standing| &standing.baseline);
        one.origin == Origin::ConfigFile
            && baseline
                .is_some_and(|baseline| baseline.state.has_resources && baseline.team_values.is_unknown())
    });
    let work = Vec::from_iter(workspaces.iter().map(|one| infer(store, one)));
    stream::iter(work).buffer_unordered(INFERRED_AT_ONCE).try_collect().await
}

/// The config file may have changed together with the release, so none of its overrides counts.
async fn infer(store: &Store, workspace: &Workspace) -> Result<(), store::Error> {
    let sets = match store.variable_sets_of(workspace).await {
        Ok(sets) => sets,
        Err(error) if error.is_transient() => return Err(error),
        Err(error) => {
            tracing::warn!(%error, workspace = %workspace.name, "cannot read the team's variables");
            return Ok(());
        }
    };
    let stored = StoredVariables { own: Vec::new(), sets, ignored: Vec::new() };
    let team_values = team_values::of(workspace, &stored, &Settings::default());
    store.initialize_baseline(workspace.id, Basis { team_values, ..Basis::default() }).await
}
