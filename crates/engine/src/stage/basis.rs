//! Records what a plan was based on, for [`lifecycle::gate`].

use std::io::BufReader;
use std::path::Path;

use lifecycle::baseline::{Basis, Fingerprints, Values};
use lifecycle::own_values::OwnValues;
use lifecycle::{Consent, StageError};
use runner::RunDir;
use runner::run_files::{blocking, open_optional};
use store::{PlanSummary, Run, StateMeta};

use super::job::settings_of;
use super::verify::identity;
use crate::context::Context;
use crate::state::binding::Target;
use crate::state::shared;
use crate::state::terraform_workspace::{is_from_source, reused_source};
use crate::workspaces::fingerprints::{self, Selection};

/// Builds a plan's basis. `target` identifies the state that the plan read.
pub(super) async fn of_plan(
    context: &Context,
    run: &Run,
    plan: &PlanSummary,
    target: Option<Target>,
    has_resources: bool,
    own_values: Option<OwnValues>,
) -> Result<Basis, StageError> {
    let settings = settings_of(context, run)?;
    let refs = context.repositories.refs_of(run.workspace);
    let selection = Selection { settings: &settings, refs: refs.as_deref() };
    let baseline = context.store.baseline(run.workspace).await?;
    let meta = match (&target, plan.state) {
        (Some(Target::Daemon(_)), None) => None,
        (Some(Target::Daemon(_)), Some(id)) => {
            context.store.state_versions_with(&[id]).await?.remove(&id).map(|state| state.meta)
        }
        _ => {
            let run_dir = context.runner.run_dir(run.id);
            blocking(move || prior_state(&run_dir)).await?
        }
    };
    let mut basis = Basis {
        state: identity(meta, has_resources),
        is_external: matches!(target, Some(Target::Backend(_))),
        accepts_new_state: run.options.allow_new_state && run.facts.consent == Consent::Creator,
        is_discovered: is_discovered(context, run).await?,
        team_values: Box::pin(context.settings.team_values_of(run, &settings)).await?,
        follows: baseline.rollout.proven.clone(),
        own_values,
        ..selection.basis(&baseline.fingerprints)
    };
    if settings.source.is_some() && !is_from_source(run) {
        describe_reused_configuration(context, run, &selection, &mut basis).await?;
    }
    // The baseline may lack the location's namespaces. Without this option, the binding refuses a move to another one.
    if let Some(Target::Backend(location)) = &target
        && !run.options.allow_new_state
    {
        basis.respelled.extend(location.less_exact().map(|digest| digest.to_string()));
    }
    if let Some(Target::Backend(location)) = &target
        && !run.facts.plan_only
    {
        let others = shared::with(&context.store, run.workspace, &baseline, &location.exact, &basis.state);
        basis.shared_with = Box::pin(others).await?;
    }
    if let Some((digest, values)) = target.map(location) {
        basis.fingerprints.values.insert(digest.clone(), values);
        basis.fingerprints.location = Some(digest);
    }
    Ok(Basis { hazard: baseline.hazard(Some(&basis)), ..basis })
}

async fn is_discovered(context: &Context, run: &Run) -> Result<bool, store::Error> {
    let config = context.config();
    if config.discover.is_empty() {
        return Ok(false);
    }
    let workspace = context.store.workspace(run.workspace).await?;
    Ok(config.block_of(&workspace.name).is_some_and(|block| block.discovery.is_some()))
}

fn location(target: Target) -> (String, Values) {
    match target {
        Target::Daemon(name) => fingerprints::of_terraform_workspace(&name),
        Target::Backend(location) => {
            let values = fingerprints::named([("the backend", format!("({})", location.exact.parts))]);
            (location.exact.fingerprint.to_string(), values)
        }
    }
}

/// Corrects the source fingerprint of a run that was given its configuration, such as a retry.
async fn describe_reused_configuration(
    context: &Context,
    run: &Run,
    selection: &Selection<'_>,
    basis: &mut Basis,
) -> Result<(), store::Error> {
    let store = &context.store;
    // An upload says nothing about the source that it replaces, and a removed workspace has none.
    let is_removed = store.workspace(run.workspace).await?.removed_at.is_some();
    let Some(version) = reused_source(store, run).await?.filter(|_| !is_removed) else {
        basis.fingerprints.source = None;
        return Ok(());
    };
    let id = version.sibling();
    let original = store.runs_with(&[id]).await?.remove(&id);
    let fetched_from = original.as_ref().and_then(|original| original.basis()?.fingerprints.source.as_ref());
    // Files of another source, planned with today's settings, match neither the old nor the new source.
    if let Some(fetched_from) = fetched_from.filter(|digest| !selection.means(digest)) {
        let Fingerprints { source, values, .. } = &mut basis.fingerprints;
        let mut described = source.as_ref().and_then(|own| values.remove(own)).unwrap_or_default();
        described.insert("the configuration".to_owned(), format!("that of {id}, from another source"));
        let mixed = fingerprints::of(&(fetched_from, &*source));
        values.insert(mixed.clone(), described);
        *source = Some(mixed);
        basis.respelled.clear();
    }
    Ok(())
}

/// The state that the plan has read; `None` if there was none.
fn prior_state(run_dir: &RunDir) -> Result<Option<StateMeta>, StageError> {
    let path = run_dir.prior_state();
    let pulled = open_optional(&path)?.and_then(|file| StateMeta::read(file, &path).ok());
    Ok(state_in_plan(&run_dir.plan())?.or(pulled))
}

/// A plan file is a zip archive that contains its prior state. `None` if there was no state, or OpenTofu encrypted the plan.
fn state_in_plan(path: &Path) -> Result<Option<StateMeta>, StageError> {
    Ok(open_optional(path)?.and_then(|file| {
        let mut archive = zip::ZipArchive::new(BufReader::new(file)).ok()?;
        StateMeta::read(archive.by_name("tfstate").ok()?, path).ok()
    }))
}
