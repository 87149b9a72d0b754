//! Pins a requested run to a commit, and applies that commit's trust restrictions.

use std::time::Duration;

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::id::{ConfigurationVersionId, RunId};
use lifecycle::revision::Arrival;
use lifecycle::rollout::Rollout;
use lifecycle::{PlanOptions, Refresh};
use store::{Cause, PinnedCommit, PullRequestLink, Run, Settings, Source, Tracked as _, Workspace};
use tokio::sync::MutexGuard;
use vcs_types::{Movement, Position};
use watcher_rules::discovery::Proposal;
use watcher_rules::{Cursor, Provenance, PullRequest, Retried};

use crate::context::Context;
use crate::repositories::{Registry, Repository, Watch};
use crate::runs::causing_push;
use crate::runs::create::Prepared;
use crate::runs::queue::Submission;
use crate::runs::untrusted::restrict_for_pull_request;
use crate::{Refusal, RunRequest};

/// How long a run waits for a fetch of its repository.
pub(crate) const FETCH_TIME_LIMIT: Duration = Duration::from_secs(20);

/// A run that is about to be queued.
struct Draft<'a> {
    context: &'a Context,
    workspace: &'a Workspace,
    watched: Option<(&'a Repository, &'a Watch)>,
    settings: Settings,
    asked: Submission<'a>,
    request: RunRequest,
}

/// Queues a run for a user, run trigger or schedule. In a watched workspace, the run is pinned to the current commit.
/// If that fetch times out, the run fetches its ref when it starts.
pub(crate) async fn queue_current(
    context: &Context,
    workspace: &Workspace,
    submission: Submission<'_>,
    request: &RunRequest,
) -> Result<Run, Refusal> {
    let registry = context.repositories.registry().await?;
    let (prepared, _guard) =
        Box::pin(prepare_current(context, &registry, workspace, submission, request)).await?;
    Box::pin(context.create(prepared)).await
}

/// Does all of [`queue_current`] but store the run. While the guard lasts, no push gets a run ahead of it.
pub(super) async fn prepare_current<'r>(
    context: &Context,
    registry: &'r Registry,
    workspace: &Workspace,
    submission: Submission<'_>,
    request: &RunRequest,
) -> Result<(Prepared, Option<MutexGuard<'r, ()>>), Refusal> {
    let settings = context.settings.for_new_run(workspace).await?;
    let watched =
        registry.watch_of(workspace.id).filter(|_| matches!(settings.source, Some(Source::Git { .. })));
    let mut draft = Box::new(Draft {
        context,
        workspace,
        watched,
        settings,
        asked: submission,
        request: request.clone(),
    });
    let mut guard = None;
    let origin = draft.earlier_commit().await?;
    if request.configuration_version.is_some() || origin.is_some() {
        if let Some((repository, _)) = watched {
            guard = Some(repository.live.cursors.lock().await);
        }
        if let Some((commit, original)) = origin {
            draft.inherit(commit, original).await?;
        }
    } else if let Some((repository, watch)) = watched {
        let command = request.options.change.filter(|_| draft.asked.by != Principal::DAEMON);
        let fetched = repository.live.fetch_for(command, FETCH_TIME_LIMIT).await;
        if fetched.is_ok() || watch.tags.is_some() {
            guard = Some(repository.live.cursors.lock().await);
            draft.pin(repository, watch, fetched.err()).await?;
        }
    }
    let original = request.retries.or(request.configuration_version.map(ConfigurationVersionId::sibling));
    if let Some(original) = original {
        draft.join_change(original).await?;
    }
    if let Some(undone) = &request.options.undoes {
        let (variables, command_line) =
            context.variables_to_restore(undone.restores).await?.map_err(Refusal::Conflict)?;
        (draft.request.options.variables, draft.request.options.command_line_variables) =
            (variables, command_line);
    }
    let report = Box::pin(causing_push::report(context, workspace, draft.asked.id, &draft.request.options));
    draft.asked.progress.extend(report.await?);
    draft.report_as_repeat().await?;
    Ok((context.prepare(workspace, draft.settings, draft.asked, &draft.request).await?, guard))
}

impl Draft<'_> {
    async fn cursor(&self) -> Result<Option<Cursor>, store::Error> {
        let Some((repository, watch)) = self.watched else { return Ok(None) };
        let stored = self.context.store.tracked::<Cursor>(self.workspace.id).await?.pop();
        Ok(stored.filter(|cursor| cursor.target == repository.target(watch)))
    }

    async fn pin(
        &mut self,
        repository: &Repository,
        watch: &Watch,
        fetch_error: Option<String>,
    ) -> Result<(), Refusal> {
        let mut cursor = self.cursor().await?;
        let tip = if let Some(tags) = &watch.tags {
            // Its branch may have commits that are not released.
            let missing = || {
                Refusal::Conflict(
                    fetch_error.unwrap_or_else(|| format!("the repository has no tag that matches {tags}")),
                )
            };
            cursor.as_ref().and_then(|cursor| cursor.position.tip.clone()).ok_or_else(missing)?
        } else {
            let Some((refs, cursor)) = repository.live.refs().zip(cursor.as_mut()) else { return Ok(()) };
            let (asked, now) = (&mut self.asked, Position::at(&refs, &watch.reference, None));
            if let Movement::Blocked(why) = cursor.position.movement(&refs, &watch.reference, None) {
                if asked.by == Principal::DAEMON {
                    return Err(Refusal::Conflict(why));
                }
                if now.tip.is_some() && !self.request.plan_only && asked.permissions.allows(Action::Apply) {
                    *cursor = Cursor::new(cursor.target.clone(), watch.url.clone(), now.clone());
                    cursor.decision = format!("{} accepted the new branch with {}", asked.by, asked.id);
                    asked.progress.push(cursor.saved(self.workspace.id));
                    // The next fetch ends the workspace's interruption.
                    repository.live.fetches.request();
                }
            }
            let Some(tip) = now.tip else { return Ok(()) };
            tip
        };
        let revision = cursor
            .filter(|cursor| cursor.position.tip.as_ref() == Some(&tip))
            .and_then(|cursor| cursor.revision());
        self.request.options.commit.insert(repository.pinned(watch, tip, Cause::Request, None)).revision =
            revision;
        Ok(())
    }

    /// The commit of the run's configuration, or else of the run that it retries, and the run that was pinned to it.
    async fn earlier_commit(&self) -> Result<Option<(Box<PinnedCommit>, RunId)>, store::Error> {
        let store = &self.context.store;
        Ok(match (self.request.configuration_version, self.request.retries) {
            (Some(id), _) => {
                let commit = store.configuration_version(id).await?.commit;
                commit.and_then(|commit| commit.pinned).map(|commit| (commit, id.sibling()))
            }
            (None, Some(id)) => {
                let is_same_repository = |commit: &PinnedCommit| {
                    self.watched.is_some_and(|(repository, _)| repository.key == commit.repository)
                };
                store
                    .run(id)
                    .await?
                    .options
                    .commit
                    .filter(|commit| is_same_repository(commit))
                    .map(|commit| (commit, id))
            }
            (None, None) => None,
        })
    }

    /// A run of earlier code, such as a retry, has that code's origin.
    async fn inherit(&mut self, mut commit: Box<PinnedCommit>, original: RunId) -> Result<(), Refusal> {
        if let Some(link) = commit.pull_request() {
            self.retry_pull_request(&commit, link, original).await?;
        } else if commit.is_unmerged() {
            self.retry_working_tree(&commit)?;
        } else {
            let current = self.cursor().await?.and_then(|cursor| cursor.revision());
            let own = commit.revision.as_ref().map_or(&commit.sha, |revision| &revision.sha);
            commit.was_outdated = current.as_ref().is_some_and(|current| current.sha != *own);
            if !commit.was_outdated {
                commit.revision = current.or(commit.revision);
            }
            commit.cause = Cause::Request;
        }
        self.request.options.commit = Some(commit);
        Ok(())
    }

    /// Adds a retry to the original run's change, unless their options differ.
    async fn join_change(&mut self, original: RunId) -> Result<(), store::Error> {
        let Some(original) = self.context.store.runs_with(&[original]).await?.remove(&original) else {
            return Ok(());
        };
        let RunRequest { options, destroy, plan_only, save_plan, terraform_version, .. } = &mut self.request;
        let Run { facts, options: old, .. } = original;
        let is_same = (*destroy, *plan_only, *save_plan) == (facts.destroy, facts.plan_only, facts.save_plan)
            && options.plan
                == PlanOptions { replace_addrs: options.plan.replace_addrs.clone(), ..old.plan.clone() }
            && options.plan.replace_addrs.iter().all(|address| old.plan.replace_addrs.contains(address))
            && options.exclude_addrs == old.exclude_addrs
            && (options.variables.is_empty() && old.variable_names.is_empty() && terraform_version.is_none()
                || original.created_by == self.asked.by.name());
        if is_same {
            options.change = options.change.or(old.change);
        }
        Ok(())
    }

    async fn retry_pull_request(
        &mut self,
        commit: &PinnedCommit,
        link: &PullRequestLink,
        original: RunId,
    ) -> Result<(), Refusal> {
        let (name, number) = (&self.workspace.name, link.number);
        let refuse = |why: &str| {
            Refusal::Conflict(format!("this configuration comes from pull request {number}, {why}"))
        };
        let config = self.watched.and_then(|(_, watch)| watch.pull_requests.as_ref());
        let config = config.ok_or_else(|| refuse("and the workspace no longer plans pull requests"))?;
        if !self.request.plan_only {
            return Err(refuse("so it can only be planned"));
        }
        let merge = commit.merge.as_ref().filter(|merge| {
            Provenance::of(commit).is_some_and(|origin| origin.hold(config, merge.is_approved).is_none())
        });
        let merge = merge.ok_or_else(|| {
            refuse(&format!("and is not known to be trusted; use `signalbox vcs plan {name} {number}`"))
        })?;
        let record =
            self.context.store.tracked_named::<PullRequest>(&commit.repository, &number.to_string()).await?;
        let refresh = record
            .as_ref()
            .map_or(config.refresh, |record| record.refresh(self.workspace.id, config.refresh));
        let proposal = record.and_then(|mut record| record.roots.workspaces.remove(name));
        if proposal.is_some() {
            self.settings =
                Box::pin(self.context.settings.for_pull_request(self.workspace, proposal.as_ref())).await?;
        }
        restrict_for_pull_request(&mut self.settings, config);
        let plan =
            self.context.store.runs_with(&[original]).await?.remove(&original).and_then(|run| run.plan);
        let has_same_engine = self.request.terraform_version.as_ref().is_none_or(|version| {
            plan.is_some_and(|plan| version.to_string() == plan.facts.terraform_version)
        });
        if self.is_plain(refresh) && has_same_engine && proposal != Some(Proposal::Deleted) {
            let retried = Retried {
                run: self.asked.id,
                workspace: self.workspace.id,
                number,
                commit: merge.commit.clone(),
            };
            self.asked.progress.push(retried.saved(&commit.repository));
        }
        Ok(())
    }

    fn retry_working_tree(&mut self, commit: &PinnedCommit) -> Result<(), Refusal> {
        let refuse =
            |why: &str| Refusal::Conflict(format!("this configuration comes from a working tree, {why}"));
        if !self.request.plan_only {
            return Err(refuse("so it can only be planned"));
        }
        let watched = self.watched.filter(|(repository, _)| repository.key == commit.repository);
        let (_, watch) =
            watched.ok_or_else(|| refuse("and the workspace no longer follows its repository"))?;
        restrict_for_pull_request(&mut self.settings, &watch.rules_for_unmerged());
        Ok(())
    }

    /// Whether the run has default plan options, and at least this refresh. Only such runs may update push and pull request statuses.
    fn is_plain(&self, least: Refresh) -> bool {
        let RunRequest { options, destroy, .. } = &self.request;
        !destroy
            && options.plan
                == PlanOptions { refresh: options.plan.refresh.max(least), ..PlanOptions::default() }
            && options.exclude_addrs.is_empty()
            && options.variables.is_empty()
    }

    /// Reports the run under the commit status of an unapplied push.
    async fn report_as_repeat(&mut self) -> Result<(), store::Error> {
        let (Some((repository, watch)), Some(commit)) = (self.watched, &self.request.options.commit) else {
            return Ok(());
        };
        let is_pushed = commit.revision.as_ref().is_some_and(|revision| revision.arrival != Arrival::Initial);
        if !is_pushed || commit.was_outdated || self.request.plan_only || !self.is_plain(Refresh::Full) {
            return Ok(());
        }
        let (store, id) = (&self.context.store, self.workspace.id);
        let of_push = self.cursor().await?.and_then(|cursor| cursor.run);
        // Only an apply repeats a failed hook.
        let is_unfinished = |rollout: Rollout| {
            rollout.has_failed_push() || rollout.has_failed_hook() && self.request.allow_empty_apply
        };
        if store.queue(id).await?.iter().any(|entry| Some(entry.run) == of_push)
            || is_unfinished(store.baseline(id).await?.rollout)
        {
            self.asked.progress.extend(repository.report(watch, commit, self.asked.id, self.context.now()));
        }
        Ok(())
    }
}
