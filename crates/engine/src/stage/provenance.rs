//! Finds out what a plan's code means for its workspace's [pause](lifecycle::pause).

use lifecycle::StageError;
use lifecycle::access::Action;
use lifecycle::revision::Provenance;
use store::{ConfigurationVersion, Run, Workspace};

use super::job::settings_of;
use crate::context::Context;
use crate::state::terraform_workspace::is_from_source;

/// How the run's code relates to the workspace's source. A pinned commit says that itself.
pub(super) async fn of(context: &Context, run: &Run) -> Result<Provenance, StageError> {
    let Some(id) = run.configuration_version.filter(|_| run.options.commit.is_none() && !is_from_source(run))
    else {
        return Ok(Provenance::Current);
    };
    let store = &context.store;
    let own = store.configuration_version(id).await?;
    let last_apply = store.baseline(run.workspace).await?.rollout.last_apply;
    let applied = match last_apply {
        Some(applied) => {
            store.runs_with(&[applied]).await?.remove(&applied).and_then(|run| run.configuration_version)
        }
        None => None,
    };
    let replaces =
        |other: &ConfigurationVersion| other.created_at > own.created_at && other.digest() != own.digest();
    if store.configuration_versions_with(applied.as_slice()).await?.values().any(replaces) {
        return Ok(Provenance::Older);
    }
    if settings_of(context, run)?.source.is_some() {
        // The source may have changed since the run that read it.
        return Ok(if own.created_by.is_some() { Provenance::Uploaded } else { Provenance::Other });
    }
    let is_replaced =
        store.current_configuration_version(run.workspace).await?.as_ref().is_some_and(replaces);
    Ok(if is_replaced { Provenance::Other } else { Provenance::Current })
}

/// Whether a user's run has an upload of a user who may apply, and no run of that upload has been decided on.
pub(super) async fn is_new_upload(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
) -> Result<bool, store::Error> {
    let id = run.configuration_version.filter(|_| !is_from_source(run));
    let Some(id) = id.filter(|_| !run.origin().is_automatic()) else { return Ok(false) };
    let uploader = context.store.configuration_version(id).await?.created_by;
    let may_apply =
        |user: &String| context.access(authz::Principal::parse(user), workspace).allows(Action::Apply);
    Ok(uploader.as_ref().is_some_and(may_apply)
        && context.store.configuration_verdicts(&[id]).await?.is_empty())
}
