//! Updates the search index from stored states and plans. Only a plan that destroys a real object waits for it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use inventory::{Applied, Components};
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

/// Reindexes outdated workspaces, and returns them. Any that fail stay outdated, which searches report.
///
/// # Errors
/// If a failure may pass.
pub(crate) async fn update(context: &Context) -> Result<Vec<WorkspaceId>, store::Error> {
    let _guard = context.upkeep.indexing.lock().await;
    let outdated = context.store.outdated_inventories(&Visibility::All).await;
    let outdated = outdated.inspect_err(|error| tracing::warn!(%error, "cannot read the search index"))?;
    let mut result = Ok(outdated.iter().map(|sources| sources.workspace).collect());
    for sources in outdated {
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
                let resources = store.blobs().state_resources(state.digest).await?;
                resources.iter().for_each(|resource| components.add_state_provider(&resource.provider));
                let stored = resources.into_iter().filter(|resource| resource.mode != "ephemeral");
                let objects = stored_plan::read(store, state.digest, move |mut json| {
                    inventory::objects_in_state(&mut json, &scope)
                });
                (stored.map(|resource| resource.address).collect(), objects.await?)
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
    let version =
        plan.map(|plan| plan.terraform_version.clone()).or(state.map(|state| state.meta.terraform_version));
    // A unit's modules are relative to its source, which the plan does not name.
    let root = (!settings.command_options.terragrunt).then_some(settings.working_directory.as_str());
    let components =
        version.map(|version| format!("engine {engine} {version}")).into_iter().chain(components.lines(root));
    // The key in an address can be a secret.
    let mask = secrets::of_workspace(context, &workspace).await?;
    let lines = |lines: Vec<String>| String::from_iter(lines.iter().map(|line| text::escaped(line) + "\n"));
    let inventory = Inventory {
        components: secrets::masked(mask.as_ref(), lines(components.collect())).await?,
        resources: lines(match mask {
            Some(mask) => {
                async_util::blocking(move || {
                    addresses.into_iter().map(|one| mask.masked_address(one)).collect()
                })
                .await
            }
            None => Vec::from_iter(addresses),
        }),
    };
    Ok(store.set_inventory(sources, inventory, lines(Vec::from_iter(objects))).await?)
}

/// The addresses after the run, each with the key of its real object, according to one copy of its plan.
async fn resources_after(
    context: &Context,
    run: &Run,
    scope: String,
    copy: fn(&PlanSummary) -> Option<Digest>,
) -> Result<BTreeMap<String, Option<String>>, store::Error> {
    let Some(json) = run.plan.as_ref().and_then(copy) else { return Ok(BTreeMap::new()) };
    let applied = match run.state {
        State::Applied => Applied::Completely,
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
