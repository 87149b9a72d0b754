//! Records what a plan was based on, for [`lifecycle::gate`].

use std::io::BufReader;
use std::path::Path;

use lifecycle::baseline::{Basis, Fingerprints};
use lifecycle::{Consent, StageError};
use runner::run_files::{blocking, open_own};
use serde::Serialize;
use store::{Digest, PlanSummary, Run, Source, StateMeta};

use super::job::settings_of;
use super::verify::identity;
use crate::context::Context;
use crate::state::binding::Target;
use crate::state::terraform_workspace::is_from_source;

/// `target` is the state that the plan read.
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
    let source = settings.source.map(|source| match source {
        // A rotated token is no change.
        Source::Git { url, reference } if url.starts_with("http") => {
            Source::Git { url: source::without_credentials(&url), reference }
        }
        other => other,
    });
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
            source: uses_source.then(|| fingerprint(&(source, &settings.working_directory))),
            var_files: Some(fingerprint(&settings.command_options.var_files)),
            location: target.map(|target| match target {
                Target::Daemon(terraform_workspace) => fingerprint(&terraform_workspace),
                Target::Backend(location) => location.fingerprint.to_string(),
            }),
        },
        state: identity(meta, has_resources),
        accepts_new_state: run.options.allow_new_state && run.facts.consent == Consent::Creator,
        hazard: None,
    };
    Ok(Basis { hazard: context.store.baseline(run.workspace).await?.hazard(Some(&basis)), ..basis })
}

/// Fingerprints are stored, so a change to this function or its input makes every workspace look changed.
fn fingerprint(value: &impl Serialize) -> String {
    Digest::of(&serde_json::to_vec(value).unwrap_or_default()).to_string()
}

/// A plan file is a zip archive that contains its prior state. `None` if there was no state, or OpenTofu encrypted the plan.
fn state_in_plan(path: &Path) -> Result<Option<StateMeta>, StageError> {
    Ok(open_own(path)?.and_then(|file| {
        let mut archive = zip::ZipArchive::new(BufReader::new(file)).ok()?;
        StateMeta::read(archive.by_name("tfstate").ok()?, path).ok()
    }))
}
