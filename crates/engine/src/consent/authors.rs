//! Finds the contributions that a run puts into effect. Whatever cannot be established counts as an unknown author.

use std::time::Duration;

use config::Source;
use git_mirror::LoggedCommit;
use lifecycle::State;
use lifecycle::access::DAEMON;
use lifecycle::approvals::{Authors, Contributions};
use lifecycle::id::ConfigurationVersionId;
use store::{PageRequest, Run, RunFilter, VariableEdit};

use super::contributors;
use crate::context::Context;
use crate::repositories::{Error, Repository, Watch};

const MAX_COMMITS: usize = 30;
/// How many triggers and replacements are followed back.
const MAX_CAUSES: usize = 50;
/// How many earlier runs are searched for triggers.
const MAX_EARLIER: u32 = 50;
const TIME_LIMIT: Duration = Duration::from_secs(60);

pub(super) const LOOKUP_FAILED: &str = "the lookup of its authors failed; see the daemon's log";
pub(super) const NO_CONFIGURATION: &str = "its configuration is not recorded";
pub(super) const OF_DIRECTORY: &str = "its code is a directory, which does not record who edits it";

/// A run's code.
#[derive(Clone, Copy)]
pub(super) struct Code<'a> {
    pub(super) configuration: Option<ConfigurationVersionId>,
    /// The revision that had succeeded last when the run was planned.
    pub(super) follows: Option<&'a str>,
}

impl<'a> Code<'a> {
    pub(super) fn of(run: &'a Run) -> Self {
        Self {
            configuration: run.configuration_version,
            follows: run.basis().and_then(|basis| basis.follows.as_deref()),
        }
    }
}

pub(super) async fn of(context: &Context, run: &Run, code: Code<'_>) -> Contributions {
    let mut found = Contributions::default();
    let lookup = Box::pin(add_all(context, run, code, &mut found));
    let result =
        tokio::time::timeout(TIME_LIMIT, lookup).await.unwrap_or(Err(Error::Other("timed out".to_owned())));
    if let Err(error) = result {
        tracing::warn!(%error, "cannot identify the authors, so the plan needs one more approval; trying again");
        found.all.insert(0, Authors::unknown(LOOKUP_FAILED));
        found.is_provisional = true;
    }
    // The newest contribution explains an unknown author.
    let mut seen = std::collections::BTreeSet::new();
    found.all.retain(|one| seen.insert((one.users.clone(), one.unknown.is_some())));
    found
}

/// A run inherits the contributions of the run that caused it, and of the triggers that its workspace has not applied.
async fn add_all(
    context: &Context,
    run: &Run,
    code: Code<'_>,
    found: &mut Contributions,
) -> Result<(), Error> {
    add_own(context, run, code, &mut found.all).await?;
    add_causes(context, run, found).await?;
    add_editors(context, run, &mut found.all).await?;
    add_dormant_values(context, run, &mut found.all).await?;
    let filter = RunFilter { workspace: Some(run.workspace), ..RunFilter::default() };
    let newest = context.store.newest_runs(&filter, PageRequest::first(MAX_EARLIER)).await?.items;
    let earlier = newest.iter().filter(|other| other.seq < run.seq && !other.facts.plan_only);
    let has_succeeded =
        |other: &Run| matches!(other.state, State::Applied | State::NoChanges) && !other.is_partial();
    for other in earlier.take_while(|other| !run.facts.destroy && !has_succeeded(other)) {
        if other.options.triggered_by.is_some_and(|by| by.workspace != run.workspace) {
            add_causes(context, other, found).await?;
        }
    }
    Ok(())
}

/// Adds those who have changed the workspace's variables, or its project's sets, since their values were last applied. A plan
/// without changes needs no approval, so it does not count.
pub(super) async fn add_editors(context: &Context, run: &Run, all: &mut Vec<Authors>) -> Result<(), Error> {
    let owners =
        [run.workspace.to_string(), context.store.workspace(run.workspace).await?.project.to_string()];
    let edits = context.store.tracked_of::<VariableEdit>(Some(&owners)).await?;
    if edits.is_empty() {
        return Ok(());
    }
    let filter = RunFilter {
        workspace: Some(run.workspace),
        states: Some(vec![State::Applied]),
        ..RunFilter::default()
    };
    let applied = context.store.newest_runs(&filter, PageRequest::first(MAX_EARLIER)).await?.items;
    let had_all = |other: &&Run| {
        !other.is_partial() && other.options.variable_names.is_empty() && other.options.state_edit.is_none()
    };
    let since = applied.iter().find(had_all).map(|other| other.created_at);
    let recent = edits.iter().filter(|(_, edit)| since.is_none_or(|since| edit.at >= since));
    all.extend(recent.map(|(_, edit)| Authors::user(&edit.by)));
    Ok(())
}

/// A team's value that was ignored has not been approved by the applies since, and its author is not recorded.
async fn add_dormant_values(context: &Context, run: &Run, all: &mut Vec<Authors>) -> Result<(), Error> {
    let values = if let Some(basis) = run.basis() {
        basis.team_values.clone()
    } else {
        let Some(settings) = context.settings.of_run(run).await? else { return Ok(()) };
        context.settings.team_values_of(run, &settings).await?
    };
    let shifts = context.store.baseline(run.workspace).await?.team_shifts(&values);
    let added = shifts.iter().find(|(_, shift)| shift.adds_value());
    all.extend(
        added.map(|(name, shift)| Authors::unknown(format!("the team's value for {}", shift.of(name)))),
    );
    Ok(())
}

async fn add_causes(context: &Context, run: &Run, found: &mut Contributions) -> Result<(), Error> {
    let mut next = run.options.triggered_by;
    for _ in 0..MAX_CAUSES {
        let Some(by) = next else { return Ok(()) };
        let Some(cause) = context.store.runs_with(&[by.run]).await?.remove(&by.run) else { break };
        if let Some(known) = cause.approvals().authors.as_ref().filter(|known| !known.is_provisional) {
            found.all.extend(known.all.iter().cloned());
            return Ok(());
        }
        add_own(context, &cause, Code::of(&cause), &mut found.all).await?;
        next = cause.options.triggered_by;
    }
    found.all.push(Authors::unknown("the run that caused it is not recorded"));
    Ok(())
}

async fn add_own(context: &Context, run: &Run, code: Code<'_>, all: &mut Vec<Authors>) -> Result<(), Error> {
    // An undo has code that the workspace has succeeded with, and a state edit applies none.
    if run.options.undoes.is_some() || run.options.state_edit.is_some() {
        all.extend((run.created_by != DAEMON).then(|| Authors::user(&run.created_by)));
        return Ok(());
    }
    let configuration =
        context.store.configuration_versions_with(code.configuration.as_slice()).await?.into_values().next();
    let uploader = configuration.as_ref().and_then(|version| version.created_by.as_ref());
    all.extend(
        uploader
            .into_iter()
            .chain([&run.created_by])
            .filter(|name| *name != DAEMON)
            .map(|name| Authors::user(name)),
    );
    all.extend(configuration.is_none().then(|| Authors::unknown(NO_CONFIGURATION)));
    if run.facts.destroy && add_deletion(context, run, all).await? {
        return Ok(());
    }
    let fetched =
        configuration.as_ref().and_then(|version| version.commit.as_ref()).map(|commit| commit.sha.as_str());
    let is_of_directory = configuration.is_some() && uploader.is_none() && fetched.is_none();
    if is_of_directory && run.options.commit.is_none() {
        all.push(Authors::unknown(OF_DIRECTORY));
        return Ok(());
    }
    match run.pinned_key().or(fetched).filter(|commit| uploader.is_none() && Some(*commit) != code.follows) {
        Some(commit) => add_commits(context, run, code.follows, commit, all).await,
        None => Ok(()),
    }
}

/// Covers all commits since the last successful run, including those of discarded runs.
async fn add_commits(
    context: &Context,
    run: &Run,
    since: Option<&str>,
    commit: &str,
    all: &mut Vec<Authors>,
) -> Result<(), Error> {
    let registry = context.repositories.registry().await?;
    let Some((repository, watch)) =
        registry.watch_of(run.workspace).filter(|(repository, _)| repository.forge.is_some())
    else {
        all.push(Authors::unknown(contributors::NO_FORGE));
        return Ok(());
    };
    let root = applied_root(watch);
    let (mut commits, is_cut_off) = repository.commits_affecting(root.as_ref(), since, commit).await?;
    // The modules that a new root calls were there before it.
    if let Some(root) = root.filter(|_| since.is_none())
        && let Some(first) = commits.iter().rposition(|one| changes(one, &root.directory))
    {
        commits.truncate(first + 1);
    }
    // A force push can remove code without leaving a commit.
    let is_rewritten = match since {
        Some(since) => repository.live.mirror.merge_base(since, commit).await.as_deref() != Some(since),
        None => commits.is_empty(),
    };
    all.extend(
        is_rewritten.then(|| Authors::unknown("the branch was rewritten since the last successful run")),
    );
    add_authors(context, repository, &commits, is_cut_off, all).await
}

/// An excluded path starts no run, but its changes are applied all the same.
pub(super) fn applied_root(watch: &Watch) -> Option<change_impact::Root> {
    let root = watch.root.clone()?;
    Some(change_impact::Root { patterns: root.patterns.without_exclusions(), ..root })
}

/// Adds the commits that deleted the run's root. Returns `false` unless it was deleted.
async fn add_deletion(context: &Context, run: &Run, all: &mut Vec<Authors>) -> Result<bool, Error> {
    let config = context.config();
    let registry = context.repositories.registry().await?;
    let workspace = context.store.workspace(run.workspace).await?;
    let Some(block) = config.retired.get(&workspace.name) else { return Ok(false) };
    let Some(Source::Git(git)) = &block.source else { return Ok(false) };
    let repository = registry.repository_of(&config, git);
    let before = block.discovery.as_ref().and_then(|discovery| discovery.before.as_ref());
    let Some((repository, before)) = repository.zip(before) else {
        all.push(Authors::unknown("the commit that deleted its root is not recorded"));
        return Ok(true);
    };
    let refs = repository
        .live
        .refs()
        .ok_or_else(|| Error::Other("the repository has not been fetched".to_owned()))?;
    let tags = block.vcs.as_ref().and_then(|vcs| vcs.tags.as_ref());
    let mut commits = match vcs_types::Position::at(&refs, &git.reference, tags).tip {
        Some(tip) => repository.live.mirror.log(Some(&before.sha), &tip.sha).await?,
        None => Vec::new(),
    };
    let is_cut_off = commits.len() == git_mirror::MAX_LOGGED;
    commits.retain(|one| changes(one, &block.working_directory));
    all.extend(commits.is_empty().then(|| Authors::unknown("no commit of the branch deleted its root")));
    add_authors(context, repository, &commits, is_cut_off, all).await.map(|()| true)
}

fn changes(commit: &LoggedCommit, directory: &str) -> bool {
    commit.paths.iter().any(|path| std::path::Path::new(path).starts_with(directory))
}

async fn add_authors(
    context: &Context,
    repository: &Repository,
    commits: &[LoggedCommit],
    is_cut_off: bool,
    all: &mut Vec<Authors>,
) -> Result<(), Error> {
    all.extend(
        (is_cut_off || commits.len() > MAX_COMMITS)
            .then(|| Authors::unknown(format!("it has over {MAX_COMMITS} new commits"))),
    );
    let hashes = Vec::from_iter(commits.iter().take(MAX_COMMITS).map(|one| one.sha.as_str()));
    contributors::add(context, repository, &hashes, all).await
}
