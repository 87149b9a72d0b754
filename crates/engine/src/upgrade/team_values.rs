//! Up to format 7, no plan recorded the values of a project's sets, so a move before the next plan would lose them unnoticed.

use std::collections::HashSet;

use lifecycle::baseline::Basis;
use store::{Object, ObjectFilter, Origin, VariableSet};

use crate::context::Context;

/// Infers the record of each workspace that lacks one, if its project owns a set. Runs at every start.
pub(super) async fn infer_missing(context: &Context) -> Result<(), store::Error> {
    let store = &context.store;
    let sets: Vec<Object<VariableSet>> = store.all_matching(&ObjectFilter::default()).await?;
    let owners: HashSet<String> = sets.into_iter().map(|set| set.parent).collect();
    let mut workspaces = store.workspaces().await?;
    workspaces.retain(|one| one.origin == Origin::ConfigFile && owners.contains(&one.project.to_string()));
    if workspaces.is_empty() {
        return Ok(());
    }
    let baselines = store.baselines(&Vec::from_iter(workspaces.iter().map(|one| one.id))).await?;
    workspaces.retain(|one| {
        let baseline = baselines.get(&one.id).map(|standing| &standing.baseline);
        baseline.is_some_and(|baseline| baseline.state.has_resources && baseline.team_values.is_unknown())
    });
    for workspace in &workspaces {
        match context.settings.of(workspace).await {
            Ok(Some(settings)) => {
                let basis = Basis { team_values: settings.team_values, ..Basis::default() };
                store.initialize_baseline(workspace.id, basis).await?;
            }
            Ok(None) => {}
            Err(error) if error.is_transient() => return Err(error),
            Err(error) => {
                tracing::warn!(%error, workspace = %workspace.name, "cannot read the team's variables")
            }
        }
    }
    Ok(())
}
