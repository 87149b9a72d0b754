//! Records what a plan imports, and finds who else claims what it destroys. See [`lifecycle::claims`].

use std::collections::BTreeMap;

use inventory::{Destroyed, File, Handover, PlannedObjects};
use lifecycle::claims::{Destruction, Ground, Import};
use lifecycle::id::{ConfigurationVersionId, WorkspaceId};
use store::{PlanSummary, Run, Workspace};

use crate::context::Context;
use crate::repositories::{Error, Repository, Watch};
use crate::run_data::stored_plan;
use crate::search_index;

/// The code of a plan.
#[derive(Clone, Copy)]
pub(super) struct Code<'a> {
    pub(super) configuration: Option<ConfigurationVersionId>,
    /// The revision that had succeeded last.
    pub(super) follows: Option<&'a str>,
}

/// Does nothing for a plan that neither imports nor destroys.
pub(super) async fn of(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    plan: &PlanSummary,
    code: Code<'_>,
) -> Result<Destruction, store::Error> {
    let mut destruction = Destruction::default();
    let Some(json) = plan.plan_json.filter(|_| plan.destructions + plan.imports > 0) else {
        return Ok(destruction);
    };
    let store = &context.store;
    let scope = workspace.organization.to_string();
    let PlannedObjects { destroyed, imported } =
        stored_plan::read(store, json, move |mut json| PlannedObjects::read(&mut json, &scope)).await?;
    if !imported.is_empty() {
        let import =
            Import { workspace: run.workspace, at: context.now(), is_unfinished: true, objects: imported };
        store.record_import(run.id, import).await?;
    }
    if destroyed.is_empty() {
        return Ok(destruction);
    }
    let mask = context.outbound_mask(run).await?;
    destruction.objects = destroyed.iter().map(|one| (one.key.clone(), one.address.clone())).collect();
    destruction.objects.values_mut().for_each(|address| mask.address(address));

    // The code, the plans and the states are read in the order in which an import passes them, so that none slips through.
    let of_code = match Box::pin(of_code(context, run, code, &destroyed)).await {
        Ok(found) => found,
        Err(Error::Store(error)) => return Err(error),
        Err(error) => {
            tracing::warn!(%error, run = %run.id, "cannot search the repository for imports");
            vec![(Ground::Unchecked, None, destruction.objects.keys().cloned().collect())]
        }
    };
    let imports = store.imports(None).await?;
    Box::pin(search_index::update(context)).await?;
    let mut each = |other, keys: &str| {
        destruction.add_state(run.workspace, other, keys.lines(), inventory::is_unique, &imports);
    };
    store.scan_objects(&mut each).await?;
    destruction.add_imports(run.workspace, run.created_at, &imports);
    for (ground, other, keys) in of_code {
        destruction.claim(ground, other, keys.iter().map(String::as_str));
    }
    Ok(destruction)
}

/// Who claims the objects with these keys, and why.
type Found = (Ground, Option<WorkspaceId>, Vec<String>);

/// The claims of the edits since the workspace's last success. Waiting for the other roots' plans instead would delay every
/// destroy, and never end if they depend on this workspace.
async fn of_code(
    context: &Context,
    run: &Run,
    code: Code<'_>,
    destroyed: &[Destroyed],
) -> Result<Vec<Found>, Error> {
    let registry = context.repositories.registry().await?;
    let retired =
        || registry.repositories.values().find_map(|one| Some((one, one.retired.get(&run.workspace)?)));
    let Some((repository, own)) = registry.watch_of(run.workspace).or_else(retired) else {
        return Ok(Vec::new());
    };
    let pinned = run.options.deleted_in.as_ref().or(run.options.commit.as_ref().map(|commit| &commit.sha));
    let commit = match (pinned, code.configuration) {
        (None, Some(id)) => context.store.configuration_version(id).await?.commit.map(|commit| commit.sha),
        _ => pinned.cloned(),
    };
    let previous = run.revision().and_then(|revision| revision.previous.as_deref());
    let earlier = Vec::from_iter(code.follows.into_iter().chain(previous).map(str::to_owned));
    let Some(commit) = commit.filter(|commit| earlier.first().is_some_and(|first| first != commit)) else {
        return Ok(Vec::new());
    };
    let mirror = &repository.live.mirror;
    // The mirror may lack a commit that a force push has dropped.
    let from = mirror.known_commits(&earlier).await?.into_iter().next();
    let from = from.ok_or_else(|| Error::Other("the last applied commit is gone".to_owned()))?;
    let edited = mirror.edited_configuration(&from, &commit).await?;
    let [old, new] =
        edited.each_ref().map(|files| Vec::from_iter(files.iter().map(|(path, text)| File { path, text })));
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for handover in inventory::handovers(directory(own), &old, &new, destroyed) {
        groups.entry((!handover.is_import, handover.directory)).or_default().push(handover);
    }
    let mut found = Vec::new();
    for ((is_move, target), handovers) in groups {
        let ground = if is_move { Ground::MovedBlock } else { Ground::ImportBlock };
        let others = repository.watches.values().filter(|watch| directory(watch) == target);
        let others = Vec::from_iter(others.map(|watch| watch.workspace));
        // Only a root can import, so the directory is one that is yet to be discovered or added.
        if others.is_empty() && !is_move {
            found.push((ground, None, handovers.iter().map(|one| one.key.to_owned()).collect()));
        }
        let standings = context.store.baselines(&others).await?;
        for other in others {
            let applied =
                standings.get(&other).and_then(|standing| standing.baseline.rollout.doubts.proven());
            // After an import, the state tells. After a move without one, the other workspace has created an empty copy.
            let applied = applied.filter(|_| !is_move);
            found.push((ground, Some(other), unapplied(repository, applied, &commit, &handovers).await?));
        }
    }
    Ok(found)
}

/// The keys of the handovers whose files have changed since the commit that the other workspace has `applied`.
async fn unapplied(
    repository: &Repository,
    applied: Option<&str>,
    commit: &str,
    handovers: &[Handover<'_>],
) -> Result<Vec<String>, Error> {
    let mirror = &repository.live.mirror;
    let changed = match mirror.known_commits(&Vec::from_iter(applied.map(str::to_owned))).await?.first() {
        Some(applied) => Some(mirror.changed_paths(applied, commit).await?),
        None => None,
    };
    let open = handovers.iter().filter(|one| changed.as_ref().is_none_or(|paths| paths.contains(one.path)));
    Ok(open.map(|one| one.key.to_owned()).collect())
}

fn directory(watch: &Watch) -> &str {
    let directory =
        watch.root.as_ref().map_or("", |root| root.directory.trim_start_matches("./").trim_matches('/'));
    if directory == "." { "" } else { directory }
}
