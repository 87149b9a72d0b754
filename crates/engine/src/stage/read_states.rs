//! Finds the secrets in the outputs that a plan has read from other workspaces. Terraform does not mark them.

use std::collections::BTreeMap;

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

const fn is_external(workspace: &Workspace) -> bool {
    matches!(workspace.state_storage, Some(StateStorage::Backend(_)))
}

/// Adds those of the upstream workspaces with external backends to the run's secrets, so that a followed log hides them. Their
/// locations can also be spelled in many ways, and a failed plan does not tell what its child modules have read. Idempotent.
pub(crate) async fn mask_upstream_outputs(context: &Context, run: &Run) -> Result<(), StageError> {
    let registry = context.repositories.registry().await?;
    let parents = registry.dependencies.parents(run.workspace);
    if parents.is_empty() {
        return Ok(());
    }
    let run_dir = context.runner.run_dir(run.id);
    for parent in context.store.workspaces_with(parents).await?.values() {
        if is_external(parent) && !secret_files::has_outputs(&run_dir, parent.id) {
            run_secrets::add_outputs(context, run.id, parent.id, secrets_of(context, parent.id, &[]).await?)
                .await?;
        }
    }
    Ok(())
}

/// Adds them to the run's secrets, also if the plan has failed. Idempotent.
pub(crate) async fn mask_outputs(context: &Context, run: &Run) -> Result<(), StageError> {
    mask_upstream_outputs(context, run).await?;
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
    // The API has added those whose state it has served.
    let stored = context.store.workspaces_with(&Vec::from_iter(sources.keys().copied())).await?;
    sources.retain(|source, _| {
        stored.get(source).is_some_and(is_external) || !secret_files::has_outputs(&run_dir, *source)
    });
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
    let mut named = BTreeMap::<_, Vec<_>>::new();
    for state in read {
        if let Some((_, name)) = state.workspace.as_ref().filter(|(organization, _)| is_here(organization)) {
            named.entry(name).or_default().push(&state.outputs);
        }
    }
    for (name, outputs) in named {
        // Another host can have a workspace of the same name.
        let source = store.workspace_named(workspace.organization, name).await?;
        let source = source.filter(|source| context.access(reader, source).allows(Action::ReadState));
        found.extend(source.map(|source| (source.id, outputs)));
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

/// The outputs may have changed since, so the values that were `read` count too.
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
