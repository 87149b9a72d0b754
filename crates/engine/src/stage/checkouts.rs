//! Decides which runs may hand a checkout on to each other.

use lifecycle::StageError;
use runner::checkouts::{Base, PoolName, pool_name};
use runner::run_files::read_json;
use store::{Run, Settings, Source, Workspace};

use crate::context::Context;
use crate::revisions;
use crate::state::terraform_workspace::is_from_source;
use crate::workspaces::settings::access;

/// A checkout is verified between runs. As a second barrier, code that nobody has merged never precedes code that is applied.
pub(super) fn pool(context: &Context, run: &Run, workspace: &Workspace, settings: &Settings) -> PoolName {
    let merge = run.options.commit.as_ref().and_then(|commit| commit.merge.as_ref());
    let trust = match () {
        () if merge.is_some_and(|merge| !merge.is_on_branch) => "fork",
        () if run.facts.plan_only && !run.facts.cause.is_assessment() => "proposed",
        () => "tracked",
    };
    let location = match &settings.source {
        Some(Source::Directory { path }) => path.display().to_string(),
        Some(Source::Git { url, .. }) => text::url::without_login(url),
        None => workspace.id.to_string(),
    };
    let name =
        pool_name(&[&workspace.organization.to_string(), &location, trust], &access(settings).environment);
    // A mirror already holds the same files unencrypted.
    let is_encrypted = context.store.blobs().keys().current().is_some()
        && context.repositories.refs_of(run.workspace).is_none();
    if is_encrypted { name.temporary() } else { name }
}

/// The shared files of a run that has its configuration, if that is large.
pub(crate) async fn base(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    settings: &Settings,
) -> Result<Option<Base>, StageError> {
    let revision = match run.configuration_version {
        // Unlike the stored list, this one has the private parts.
        _ if is_from_source(run) => read_json(&context.runner.run_dir(run.id).revision())?,
        Some(id) => match context.store.configuration_version(id).await?.digest() {
            Some(digest) => revisions::read(context.store.records(), digest).await?,
            None => None,
        },
        None => None,
    };
    Ok(revision.map(|revision| Base { pool: pool(context, run, workspace, settings), revision }))
}
