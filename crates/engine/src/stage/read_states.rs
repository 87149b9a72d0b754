//! Finds the secrets in the outputs that a plan has read from other workspaces. Terraform does not mark them.

use std::collections::{BTreeMap, BTreeSet};

use async_util::blocking;
use authz::Principal;
use lifecycle::StageError;
use lifecycle::access::Action;
use lifecycle::id::WorkspaceId;
use review::{Json, RemoteState};
use runner::run_files::read_bytes;
use runner::secret_files;
use serde_json::Value;
use store::{Run, StateStorage, Workspace};

use super::verify::PlanContext;
use crate::context::Context;
use crate::logs::{run_secrets, secrets};
use crate::run_data::tokens;
use crate::state::location::Location;

/// Adds them to the run's secrets, also if the plan has failed. Idempotent.
pub(crate) async fn mask_outputs(context: &Context, run: &Run) -> Result<(), StageError> {
    let run_dir = context.runner.run_dir(run.id);
    let json = match run.plan.as_ref().and_then(|plan| plan.plan_json) {
        Some(stored) => Some(context.store.blobs().read(stored).await?),
        None => {
            let path = run_dir.plan_json();
            blocking(move || read_bytes(&path)).await?
        }
    };
    let read = blocking(move || RemoteState::all_in(&json?)).await;
    let declared = secret_files::states_read(&run_dir);
    if declared.is_empty() && read.as_ref().is_some_and(Vec::is_empty) {
        return Ok(());
    }
    let workspace = context.store.workspace(run.workspace).await?;
    let environment = PlanContext::of(context, run).map(|plan| plan.environment).unwrap_or_default();
    let mut sources =
        owners(context, run, &workspace, read.as_deref().unwrap_or_default(), &declared, &environment)
            .await?;
    // A location can be spelled in many ways, and a failed plan does not tell what its child modules have read.
    let registry = context.repositories.registry().await?;
    for parent in context.store.workspaces_with(registry.dependencies.parents(run.workspace)).await?.values()
    {
        if matches!(parent.state_storage, Some(StateStorage::Backend(_))) {
            sources.entry(parent.id).or_default();
        }
    }
    // The API has added those whose state it has served.
    sources.retain(|source, _| !secret_files::has_outputs(&run_dir, *source));
    for (source, outputs) in sources {
        run_secrets::add_outputs(context, run.id, source, secrets_of(context, source, &outputs).await?)
            .await?;
    }
    Ok(())
}

/// The secrets in the outputs that a finished plan has read.
pub(crate) async fn of_plan(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    read: &[RemoteState],
) -> Result<Vec<String>, store::Error> {
    let mut texts = Vec::new();
    for (source, outputs) in owners(context, run, workspace, read, &[], &BTreeMap::new()).await? {
        texts.extend(secrets_of(context, source, &outputs).await?);
    }
    Ok(texts)
}

/// The workspaces that own these states, each with the outputs that were read from it. `declared` has the arguments of further reads.
async fn owners<'r>(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    read: &'r [RemoteState],
    declared: &[Value],
    environment: &BTreeMap<String, String>,
) -> Result<BTreeMap<WorkspaceId, Vec<&'r Json>>, store::Error> {
    let store = &context.store;
    let reader = Principal::Run(tokens::acting(run, workspace));
    let mut found = BTreeMap::<_, Vec<_>>::new();
    let organization = context.authorizer().organization_name(workspace.organization).to_owned();
    let is_here =
        |named: &Option<String>| named.as_ref().is_none_or(|name| name.eq_ignore_ascii_case(&organization));
    let named = read.iter().filter_map(|state| state.workspace.as_ref()).filter(|(named, _)| is_here(named));
    for name in BTreeSet::from_iter(named.map(|(_, name)| name)) {
        // Another host can have a workspace of the same name.
        let source = store.workspace_named(workspace.organization, name).await?;
        let source = source.filter(|source| context.access(reader, source).allows(Action::ReadState));
        found.extend(source.map(|source| (source.id, Vec::new())));
    }
    let of_plan = read.iter().filter_map(|state| Some((state.location.as_ref()?, Some(&state.outputs))));
    let located = of_plan.chain(declared.iter().map(|arguments| (arguments, None)));
    let located = Vec::from_iter(
        located
            .filter_map(|(arguments, outputs)| Some((Location::of_read(arguments, environment)?, outputs))),
    );
    if !located.is_empty() {
        for (owner, bound) in store.backend_locations().await? {
            for (_, outputs) in located.iter().filter(|(location, _)| location.may_be(&bound)) {
                found.entry(owner).or_default().extend(*outputs);
            }
        }
    }
    Ok(found)
}

/// An external state may have changed since its workspace recorded the outputs, so the values that were `read` count too.
async fn secrets_of(
    context: &Context,
    source: WorkspaceId,
    read: &[&Json],
) -> Result<Vec<String>, store::Error> {
    let secrets::OutputSecrets { names, mut texts } = secrets::of_outputs(context, source, None).await?;
    for outputs in read {
        names.iter().for_each(|name| mask::leaves(&outputs.member(name).to_plain(), &mut texts));
    }
    Ok(texts)
}
