//! Names those whose work a plan puts into effect, for its record. It asks no forge, so no rule may rely on it.

use git_mirror::{MAX_LOGGED, Work, WorkKind};
use lifecycle::State;
use lifecycle::approvals::Authors;
use lifecycle::baseline::Basis;
use lifecycle::id::ConfigurationVersionId;
use store::{Commit, PageRequest, Run, RunFilter};

use super::authors::{LOOKUP_FAILED, NO_CONFIGURATION, OF_DIRECTORY, add_editors, applied_root};
use crate::context::Context;
use crate::repositories::Error;

/// How many applies are searched for a complete one.
const MAX_SEARCHED: u32 = 5;

/// `None` unless the plan is that of an ordinary apply.
pub(super) async fn of(
    context: &Context,
    run: &Run,
    configuration: Option<ConfigurationVersionId>,
    basis: &Basis,
) -> Option<Authors> {
    let options = &run.options;
    if run.facts.destroy
        || options.plan.refresh_only
        || options.undoes.is_some()
        || options.state_edit.is_some()
    {
        return None;
    }
    let mut all = Vec::new();
    if let Err(error) = add_all(context, run, configuration, basis, &mut all).await {
        tracing::warn!(%error, "cannot name all authors of the plan");
        all.insert(0, Authors::unknown(LOOKUP_FAILED));
    }
    let unknown = all.iter().find_map(|one| one.unknown.clone());
    Some(Authors { users: all.into_iter().flat_map(|one| one.users).collect(), unknown })
}

async fn add_all(
    context: &Context,
    run: &Run,
    configuration: Option<ConfigurationVersionId>,
    basis: &Basis,
    all: &mut Vec<Authors>,
) -> Result<(), Error> {
    let filter = RunFilter {
        workspace: Some(run.workspace),
        states: Some(vec![State::Applied, State::NoChanges]),
        ..RunFilter::default()
    };
    let succeeded = context.store.newest_runs(&filter, PageRequest::first(MAX_SEARCHED)).await?.items;
    let last = succeeded.iter().find(|other| other.is_complete()).filter(|other| !other.facts.destroy);
    add_editors(context, run, all).await?;
    all.extend((!run.options.variable_names.is_empty()).then(|| Authors::user(&run.created_by)));
    let inputs = last.and_then(|other| other.basis()?.inputs.as_ref()).zip(basis.inputs.as_ref());
    let has_unexplained_inputs = all.is_empty() && inputs.is_some_and(|(old, new)| old != new);

    let version =
        context.store.configuration_versions_with(configuration.as_slice()).await?.into_values().next();
    match version {
        None => all.push(Authors::unknown(NO_CONFIGURATION)),
        Some(version) => match &version.created_by {
            Some(_) if last.is_some_and(|other| other.configuration_version == configuration) => {}
            Some(uploader) => all.push(Authors::user(uploader)),
            None => add_commits(context, run, version.commit.as_ref(), basis, all).await?,
        },
    }
    if run.options.triggered_by.is_some_and(|by| by.workspace != run.workspace) {
        all.push(Authors::unknown("an apply in another workspace started it"));
    } else if has_unexplained_inputs {
        all.push(Authors::unknown("its variables or settings have changed; see the audit log"));
    }
    Ok(())
}

/// Adds the authors of the commits that the infrastructure lacks.
async fn add_commits(
    context: &Context,
    run: &Run,
    fetched: Option<&Commit>,
    basis: &Basis,
    all: &mut Vec<Authors>,
) -> Result<(), Error> {
    let Some(code) = run.code(fetched.map(|commit| commit.sha.as_str())) else {
        all.push(Authors::unknown(OF_DIRECTORY));
        return Ok(());
    };
    // Unlike the revision that succeeded last, this one goes back with an undo.
    let applied = context.store.baseline(run.workspace).await?.applied;
    let since = applied.map_or_else(|| basis.follows.clone(), |applied| applied.revision);
    if since.as_ref().is_some_and(|since| [&code.revision, &code.commit].contains(&since)) {
        return Ok(());
    }
    if since.is_none() && basis.state.has_resources {
        all.push(Authors::unknown("it is not known which commits were applied before"));
        return Ok(());
    }
    let registry = context.repositories.registry().await?;
    let Some((repository, watch)) = registry.watch_of(run.workspace) else {
        all.extend(fetched.and_then(|commit| commit.author.as_deref()).map(Authors::user));
        all.push(Authors::unknown("its repository is not watched, so only the newest commit is known"));
        return Ok(());
    };
    let mut work = repository.live.mirror.work_between(since.as_deref(), &code.commit).await?;
    if work.len() == MAX_LOGGED {
        all.push(Authors::unknown(format!("only the newest {MAX_LOGGED} commits were read")));
    }
    repository
        .retain_affecting(&mut work, |one| &one.paths, applied_root(watch).as_ref(), &code.commit)
        .await?;
    all.extend(work.into_iter().map(authors_of));
    Ok(())
}

fn authors_of(work: Work) -> Authors {
    match work.kind {
        WorkKind::Added => Authors { users: work.authors.into_iter().collect(), unknown: None },
        WorkKind::Merged => Authors::unknown("a merge has combined changes to one of its files"),
        WorkKind::Removed => Authors::unknown("its code lacks a commit that was applied before"),
    }
}
