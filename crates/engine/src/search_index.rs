//! Updates the search index from stored states and plans. Only a plan that destroys a real object waits for it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use inventory::{Applied, Components, Identity};
use lifecycle::State;
use lifecycle::id::WorkspaceId;
use store::{
    Digest, Inventory, InventorySources, PlanSummary, ReadStateError, Run, StateStorage, Visibility,
};

use crate::Engine;
use crate::context::Context;
use crate::logs::secrets;
use crate::run_data::stored_plan;
use crate::state::apply_log;

/// A statement can bind only so many values.
const WORKSPACES_PER_QUERY: usize = 1000;

impl Engine {
    /// Waits up to `time_limit` for an index update, and returns the workspaces that are still outdated.
    pub async fn update_search_index(
        &self,
        visible: &Visibility,
        time_limit: Duration,
    ) -> Result<Vec<WorkspaceId>, store::Error> {
        let mut outdated = self.context.store.outdated_inventories(visible).await?;
        if !outdated.is_empty() {
            let context = self.context.clone();
            // It continues after the time limit, so that even the largest state is indexed eventually.
            let updating = async_util::spawn(async move { update(&context).await });
            let _ = tokio::time::timeout(time_limit, updating).await;
            outdated = self.context.store.outdated_inventories(visible).await?;
        }
        Ok(outdated.into_iter().map(|sources| sources.workspace).collect())
    }
}

/// Reindexes all outdated workspaces. Any that fail stay outdated, which searches report.
pub(crate) async fn update(context: &Context) {
    let _turn = context.upkeep.indexing.lock().await;
    if let Err(error) = index_outdated(context, &Visibility::All).await {
        tracing::warn!(%error, "cannot update the search index");
    }
}

/// Like [`update`], but looks only at the workspaces that have been active since the last call.
///
/// # Errors
/// If a failure may pass.
pub(crate) async fn catch_up(context: &Context) -> Result<(), store::Error> {
    let mut mark = context.upkeep.indexing.lock().await;
    let (active, next) = context.store.active_since(*mark).await?;
    for batch in active.chunks(WORKSPACES_PER_QUERY) {
        index_outdated(context, &Visibility::Workspaces(batch.to_vec())).await?;
    }
    *mark = Some(next);
    Ok(())
}

async fn index_outdated(context: &Context, workspaces: &Visibility) -> Result<(), store::Error> {
    let mut result = Ok(());
    for sources in context.store.outdated_inventories(workspaces).await? {
        let Err(error) = Box::pin(index(context, sources)).await else { continue };
        tracing::warn!(%error, workspace = %sources.workspace, "cannot index the workspace for search");
        if let ReadStateError::Store(error) = error
            && error.is_transient()
        {
            result = Err(error);
        }
    }
    result
}

async fn index(context: &Context, sources: InventorySources) -> Result<(), ReadStateError> {
    let store = &context.store;
    let workspace = store.workspace(sources.workspace).await?;
    let runs = store.runs_with(&Vec::from_iter(sources.planned.into_iter().chain(sources.succeeded))).await?;
    let plan = sources.succeeded.and_then(|id| runs.get(&id)?.plan.as_ref());
    let mut components = Components::default();
    if let Some(plan) = plan {
        let file = store.blobs().open(plan.stored_file()).await?;
        let installed = async_util::spawn_blocking(move || Components::of_plan_file(file.reader())).await;
        components = match (installed.ok().flatten(), plan.shown_json()) {
            (None, Some(json)) => {
                stored_plan::read(&context.store, json, |mut json| Components::of_plan_json(&mut json))
                    .await?
            }
            (installed, _) => installed.unwrap_or_default(),
        };
    }
    let is_external = matches!(workspace.state_storage, Some(StateStorage::Backend(_)));
    let state =
        store.current_state(workspace.id).await?.filter(|state| !is_external && !state.meta.is_encrypted());
    let scope = workspace.organization.to_string();
    let (addresses, objects): (BTreeSet<String>, BTreeSet<String>) =
        match (&state, sources.planned.and_then(|id| runs.get(&id))) {
            (Some(state), _) => {
                let mut addresses = BTreeSet::new();
                let mut objects = BTreeSet::new();
                for (resource, identity) in store.blobs().state_instances::<Identity>(state.digest).await? {
                    components.add_state_provider(&resource.provider);
                    objects.extend(
                        identity.iter().flat_map(|one| one.keys(&scope, &resource.mode, &resource.kind)),
                    );
                    addresses.extend((resource.mode != "ephemeral").then_some(resource.address));
                    tokio::task::coop::consume_budget().await;
                }
                (addresses, objects)
            }
            (None, Some(run)) => {
                let mut resources =
                    resources_after(context, run, scope.clone(), PlanSummary::shown_json).await?;
                // Masks can hide an ID, and the plan of a repair has none.
                let is_repair = run.options.state_edit.is_some();
                let is_masked = run.plan.as_ref().is_some_and(|plan| plan.masked_plan_json.is_some());
                let addresses = resources.keys().cloned().collect();
                if let Some(full) = sources.succeeded.and_then(|id| runs.get(&id)).filter(|_| is_repair) {
                    let earlier = resources_after(context, full, scope, |plan| plan.plan_json).await?;
                    resources =
                        earlier.into_iter().filter(|(address, _)| resources.contains_key(address)).collect();
                } else if is_masked {
                    resources = resources_after(context, run, scope, |plan| plan.plan_json).await?;
                }
                (addresses, resources.into_values().flatten().collect())
            }
            (None, None) => Default::default(),
        };
    let settings = context.settings.of(&workspace).await?.unwrap_or_default();
    let engine = context.settings.engine_of(&settings);
    let version = plan
        .map(|plan| plan.facts.terraform_version.clone())
        .or(state.map(|state| state.meta.terraform_version));
    // A unit's modules are relative to its source, which the plan does not name.
    let root = (!settings.command_options.terragrunt).then_some(settings.working_directory.as_str());
    let components =
        version.map(|version| format!("engine {engine} {version}")).into_iter().chain(components.lines(root));
    // The key in an address can be a secret.
    let mask = secrets::mask_of(secrets::of_workspace(context, &workspace).await?).await;
    let lines = |lines: Vec<String>| String::from_iter(lines.iter().map(|line| text::escaped(line) + "\n"));
    let components = lines(components.collect());
    let inventory = async_util::blocking(move || match mask {
        Some(mask) => Inventory {
            components: mask.masked(components),
            resources: lines(addresses.into_iter().map(|one| mask.masked_address(one)).collect()),
        },
        None => Inventory { components, resources: lines(Vec::from_iter(addresses)) },
    })
    .await;
    Ok(store.set_inventory(sources, inventory, objects).await?)
}

/// The addresses after the run, each with the keys of its real object, according to one copy of its plan.
async fn resources_after(
    context: &Context,
    run: &Run,
    scope: String,
    copy: fn(&PlanSummary) -> Option<Digest>,
) -> Result<BTreeMap<String, Vec<String>>, store::Error> {
    let Some(json) = run.plan.as_ref().and_then(copy) else { return Ok(BTreeMap::new()) };
    let applied = match run.state {
        State::Applied => {
            let log = store::unless_lost(apply_log::of_run(context, run).await)?;
            Applied::Completely { created: log.unwrap_or_default().created() }
        }
        _ if run.has_launched_apply() => {
            let log = apply_log::of_run(context, run).await?;
            Applied::Partly { created: log.created(), destroyed: log.destroyed }
        }
        _ => Applied::Nothing,
    };
    stored_plan::read(&context.store, json, move |mut json| {
        inventory::resources_after(&mut json, &applied, &scope)
    })
    .await
}
