//! Moves each workspace's cursor to its branch or newest tag, and queues runs of the commit that the cursor names.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use automation::{Cursor, Followed, Pushed};
use futures::StreamExt as _;
use lifecycle::access::{Action, DAEMON};
use lifecycle::id::RunId;
use lifecycle::{Event, State};
use store::{Actor, Cause, PinnedCommit, Run, RunOptions, RunUpdate, Source, Tracked as _, Workspace};
use vcs::{Movement, Position, Refs, Tip};

use super::error::Error;
use super::triggers::{Diffs, Verdict};
use super::watched::{OnPush, Repository, Watch};
use crate::context::Context;
use crate::runs::queue::Asked;
use crate::{Refusal, RunRequest};

/// The source of runs of pushes and pull requests, as in Terraform Enterprise.
pub(super) const SOURCE: &str = "tfe-configuration-version";

/// How long a run that a user or a schedule asks for waits for the fetch that pins its commit.
const PIN_TIME_LIMIT: Duration = Duration::from_secs(20);

/// Runs that are queued side by side share their disk syncs.
pub(super) const QUEUED_AT_ONCE: usize = 16;

/// A cursor that is to move together with a new run.
struct Due<'r> {
    watch: &'r Watch,
    old: Cursor,
    new: Position,
    reason: String,
}

impl Repository {
    fn target(&self, watch: &Watch) -> String {
        format!(
            "{} {} {}",
            self.key,
            watch.reference,
            watch.tags.as_ref().map(ToString::to_string).unwrap_or_default()
        )
    }

    pub(super) fn pinned(
        &self,
        watch: &Watch,
        tip: Tip,
        cause: Cause,
        since: Option<&str>,
    ) -> Box<PinnedCommit> {
        let default_branch = self.live.refs().and_then(|refs| refs.default_branch.clone());
        Box::new(PinnedCommit {
            links: self.remote.link.as_ref().map(|link| link.pages(&tip.sha, since)),
            on_default_branch: default_branch.map(|default| {
                tip.name.branch() == Some(&default) && !matches!(cause, Cause::PullRequest(_))
            }),
            sha: tip.sha,
            reference: tip.name,
            repository: self.key.clone(),
            url: watch.url.clone(),
            cause,
        })
    }
}

/// Handles everything that was pushed since the cursors.
pub(super) async fn follow(context: &Context, repository: &Repository, refs: Arc<Refs>) -> Result<(), Error> {
    let _alone = repository.live.cursors.lock().await;
    repository.live.fetched.send_replace(Some((refs.clone(), context.now())));
    let refs = &*refs;
    let owners: Vec<String> = repository.watches.keys().map(ToString::to_string).collect();
    let mut cursors: HashMap<String, Cursor> =
        context.store.tracked_of(Some(&owners)).await?.into_iter().collect();
    let (mut diffs, mut due, mut writes) = (Diffs::new(repository), Vec::new(), Vec::new());
    for (owner, watch) in owners.iter().zip(repository.watches.values()) {
        let target = repository.target(watch);
        let stored = cursors.remove(owner).filter(|cursor| cursor.target == target);
        let mut cursor = match stored.clone() {
            Some(cursor) => cursor,
            None => first_cursor(context, watch, refs, target).await?,
        };
        match cursor.position.movement(refs, &watch.reference, watch.tags.as_ref()) {
            Movement::None(position) => cursor.position = position,
            Movement::Blocked(why) => cursor.decision = format!("no run: {why}"),
            Movement::Push(new) => match verdict(context, &mut diffs, watch, &cursor.position, &new).await? {
                Verdict::Affected(reason) => {
                    due.push(Due { watch, old: cursor, new, reason });
                    continue;
                }
                Verdict::Unaffected(why) => {
                    (cursor.position, cursor.decision) = (new, format!("no run: {why}"))
                }
            },
        }
        if stored.as_ref() != Some(&cursor) {
            writes.push(cursor.saved(owner));
        }
        tokio::task::coop::consume_budget().await;
    }
    let mut subjects = HashMap::new();
    for tip in due.iter().filter_map(|due| due.new.tip.as_ref()) {
        if !subjects.contains_key(&tip.sha) {
            subjects.insert(tip.sha.clone(), repository.live.mirror.subject(&tip.sha).await?);
        }
    }
    let queued: Vec<_> = due.into_iter().map(|due| queue_push(context, repository, due, &subjects)).collect();
    let results: Vec<_> = futures::stream::iter(queued).buffer_unordered(QUEUED_AT_ONCE).collect().await;
    context.store.track(writes).await?;
    Ok(results.into_iter().collect::<Result<(), _>>()?)
}

async fn first_cursor(
    context: &Context,
    watch: &Watch,
    refs: &Refs,
    target: String,
) -> Result<Cursor, store::Error> {
    let position = match watch.push {
        OnPush::FromCreation if !has_runs(context, watch).await? => Position::default(),
        _ => Position::at(refs, &watch.reference, watch.tags.as_ref()),
    };
    Ok(Cursor {
        target,
        position,
        decision: "no run: nothing was pushed since the workspace started watching".to_owned(),
        run: None,
    })
}

async fn has_runs(context: &Context, watch: &Watch) -> Result<bool, store::Error> {
    Ok(!context.store.current_runs(&[watch.workspace]).await?.is_empty())
}

async fn verdict(
    context: &Context,
    diffs: &mut Diffs<'_>,
    watch: &Watch,
    old: &Position,
    new: &Position,
) -> Result<Verdict, Error> {
    let unaffected = |why: &str| Ok(Verdict::Unaffected(why.to_owned()));
    match (watch.push, &new.tip) {
        (OnPush::Never, _) | (_, None) => unaffected("runs on push are disabled"),
        (OnPush::AfterFirstRun, _) if !has_runs(context, watch).await? => {
            unaffected("queue-all-runs is false, and no run has been queued yet")
        }
        (_, Some(tip)) if watch.tags.is_some() => {
            Ok(Verdict::Affected(format!("the tag {} is new", tip.name.as_str())))
        }
        (_, Some(tip)) => {
            Ok(diffs.verdict(watch, old.tip.as_ref().map(|old| old.sha.as_str()), &tip.sha).await?)
        }
    }
}

async fn queue_push(
    context: &Context,
    repository: &Repository,
    due: Due<'_>,
    subjects: &HashMap<String, String>,
) -> Result<(), store::Error> {
    let Due { watch, old, new, reason } = due;
    let Some(tip) = new.tip.clone() else { return Ok(()) };
    let superseded = pending(context, old.run).await?;
    let previous = match superseded.as_ref().and_then(|run| run.options.commit.as_deref()) {
        Some(PinnedCommit { cause: Cause::Push { previous }, .. }) => previous.clone(),
        _ => old.position.tip.as_ref().map(|old| old.sha.clone()),
    };
    let id = RunId::generate();
    let cursor = Cursor {
        target: old.target.clone(),
        position: new,
        decision: format!("queued {id}: {reason}"),
        run: Some(id),
    };
    let mut progress = vec![cursor.saved(watch.workspace)];
    if repository.forge.is_some() {
        let pushed = Pushed {
            workspace: watch.workspace,
            name: watch.name.clone(),
            tip: tip.clone(),
            previous: previous.clone(),
            at: context.now(),
            followed: Followed::queued(id),
        };
        progress.push(pushed.saved(&repository.key));
    }
    let options = RunOptions {
        message: subjects.get(&tip.sha).map(|subject| one_line(subject)).unwrap_or_default(),
        commit: Some(repository.pinned(
            watch,
            tip,
            Cause::Push { previous: previous.clone() },
            previous.as_deref(),
        )),
        ..RunOptions::default()
    };
    let request = RunRequest { options, source: SOURCE.to_owned(), ..RunRequest::default() };
    let workspace = context.store.workspace(watch.workspace).await?;
    match context.queue(&workspace, Asked { progress, ..Asked::by_daemon(id) }, &request).await {
        Ok(_) => {}
        Err(Refusal::Failed(error)) if error.can_pass() => return Err(error),
        // The cursor stays, so the run is queued once the cause is fixed.
        Err(why) => {
            let refused = Cursor { decision: format!("no run: {why}"), ..old.clone() };
            if refused == old {
                return Ok(());
            }
            tracing::warn!(workspace = %watch.name, %why, "cannot queue the run of a push");
            return context.store.track(vec![refused.saved(watch.workspace)]).await;
        }
    }
    if let Some(run) = superseded {
        let why = Some(format!("superseded by {id}, which has a newer commit"));
        // If it has started meanwhile, it simply goes first.
        let _ = context.record_decision(&run, Event::Discard, Actor::System, why, RunUpdate::default()).await;
    }
    Ok(())
}

async fn pending(context: &Context, run: Option<RunId>) -> Result<Option<Run>, store::Error> {
    let Some(id) = run else { return Ok(None) };
    Ok(context.store.runs_with(&[id]).await?.remove(&id).filter(|run| run.state == State::Pending))
}

/// A title or a commit's subject as a run's message.
pub(super) fn one_line(text: &str) -> String {
    text::escaped(&text.chars().take(200).collect::<String>())
}

/// Queues a run that a user, a run trigger or a schedule asks for. In a watched workspace it is pinned to the current commit. If the
/// repository does not answer in time, the run fetches its ref when it starts.
pub(crate) async fn queue_current(
    context: &Context,
    workspace: &Workspace,
    mut asked: Asked<'_>,
    request: &RunRequest,
) -> Result<Run, Refusal> {
    let settings = context.settings_to_queue(workspace).await?;
    if request.configuration_version.is_some() || !matches!(settings.source, Some(Source::Git { .. })) {
        return context.queue_with(workspace, settings, asked, request).await;
    }
    let registry = context.registry().await?;
    let Some((repository, watch)) = registry.watch_of(workspace.id) else {
        return context.queue_with(workspace, settings, asked, request).await;
    };
    let fetched = repository.live.fetches.complete(PIN_TIME_LIMIT).await;
    if fetched.is_err() && watch.tags.is_none() {
        return context.queue_with(workspace, settings, asked, request).await;
    }
    let _alone = repository.live.cursors.lock().await;
    let cursor = context
        .store
        .tracked::<Cursor>(workspace.id)
        .await?
        .pop()
        .filter(|cursor| cursor.target == repository.target(watch));
    let mut request = request.clone();
    if let Some(tags) = &watch.tags {
        // Its branch may have commits that nobody has released.
        let missing = || {
            Refusal::Conflict(
                fetched.err().unwrap_or_else(|| format!("the repository has no tag that matches {tags}")),
            )
        };
        let tip = cursor.and_then(|cursor| cursor.position.tip).ok_or_else(missing)?;
        request.options.commit = Some(repository.pinned(watch, tip, Cause::Request, None));
    } else if let Some((refs, cursor)) = repository.live.refs().zip(cursor) {
        let tip = refs.resolve(&watch.reference);
        if let Movement::Blocked(why) = cursor.position.movement(&refs, &watch.reference, None) {
            if asked.by == DAEMON {
                return Err(Refusal::Conflict(why));
            }
            if tip.is_some() && !request.plan_only && asked.rights.allows(Action::Apply) {
                let position = Position::at(&refs, &watch.reference, None);
                let decision = format!("{} accepted the new branch with {}", asked.by, asked.id);
                asked.progress.push(Cursor { position, decision, ..cursor }.saved(workspace.id));
            }
        }
        request.options.commit = tip.map(|tip| repository.pinned(watch, tip, Cause::Request, None));
    }
    context.queue_with(workspace, settings, asked, &request).await
}
