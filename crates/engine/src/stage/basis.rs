//! Records what a plan was based on, for [`lifecycle::gate`].

use std::io::BufReader;
use std::path::Path;

use lifecycle::baseline::{Basis, Fingerprints};
use lifecycle::{Consent, StageError};
use runner::run_files::{blocking, open_optional};
use store::{PlanSummary, Run, StateMeta};

use super::job::settings_of;
use super::verify::identity;
use crate::context::Context;
use crate::state::binding::Target;
use crate::state::terraform_workspace::is_from_source;
use crate::workspaces::fingerprints;

/// Builds a plan's basis. `target` identifies the state that the plan read.
pub(super) async fn of_plan(
    context: &Context,
    run: &Run,
    plan: &PlanSummary,
    target: Option<Target>,
    has_resources: bool,
) -> Result<Basis, StageError> {
    let settings = settings_of(context, run)?;
    // An upload says nothing about the source that it replaces.
    let uses_source = settings.source.is_none() || is_from_source(run);
    let meta = match (&target, plan.state) {
        (Some(Target::Daemon(_)), None) => None,
        (Some(Target::Daemon(_)), Some(id)) => {
            context.store.state_versions_with(&[id]).await?.remove(&id).map(|state| state.meta)
        }
        _ => {
            let path = context.runner.run_dir(run.id).plan();
            blocking(move || state_in_plan(&path)).await?
        }
    };
    let basis = Basis {
        fingerprints: Fingerprints {
            source: uses_source.then(|| fingerprints::of_source(&settings)),
            var_files: Some(fingerprints::of_var_files(&settings)),
            location: target.map(|target| match target {
                Target::Daemon(terraform_workspace) => fingerprints::of(&terraform_workspace),
                Target::Backend(location) => location.fingerprint.to_string(),
            }),
        },
        state: identity(meta, has_resources),
        accepts_new_state: run.options.allow_new_state && run.facts.consent == Consent::Creator,
        hazard: None,
    };
    Ok(Basis { hazard: context.store.baseline(run.workspace).await?.hazard(Some(&basis)), ..basis })
}

/// A plan file is a zip archive that contains its prior state. `None` if there was no state, or OpenTofu encrypted the plan.
fn state_in_plan(path: &Path) -> Result<Option<StateMeta>, StageError> {
    Ok(open_optional(path)?.and_then(|file| {
        let mut archive = zip::ZipArchive::new(BufReader::new(file)).ok()?;
        StateMeta::read(archive.by_name("tfstate").ok()?, path).ok()
    }))
}
