//! Moves each workspace's cursor to its branch or current tag, and queues the runs of pushes.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use lifecycle::id::RunId;
use lifecycle::queue::is_applying;
use lifecycle::{Consent, RunCause, State};
use store::{Cause, Operation, PageRequest, Run, RunFilter, RunOptions, Tracked as _};
use vcs_types::{Movement, Position, Refs, Tip};
use watcher_rules::{Cursor, Impact, Push};

use crate::discover;
use crate::interruptions::{Obstacles, UNDISCOVERED};
use crate::order::{After, queue_in_order};
use crate::records::SOURCE;
use crate::trees::Trees;
use crate::triggers::{Diffs, MOVED};
use engine::Submission;
use engine::WatcherPort;
use engine::repositories::Error;
use engine::repositories::{OnPush, Repository, Watch};
use engine::{Refusal, RunRequest};

/// A push with more runs than this is recorded completely before any of them starts.
const WIDE_PUSH: usize = 100;

/// A cursor that is to move together with a new run.
struct Due<'r> {
    watch: &'r Watch,
    old: Cursor,
    new: Cursor,
}

/// Handles everything that was pushed since the cursors, and returns the workspaces for which it could not.
pub(crate) async fn follow(
    context: &WatcherPort,
    repository: &Repository,
    refs: Arc<Refs>,
) -> Result<Obstacles, Error> {
    let _guard = repository.live.cursors.lock().await;
    repository.live.fetched.send_replace(Some((refs.clone(), context.now())));
    let refs = &*refs;
    let (mut trees, registry) = (Trees::default(), context.repositories().registry().await?);
    let Some(repository) = registry.repositories.get(&repository.key) else { return Ok(Obstacles::new()) };
    Box::pin(discover::follow(context, repository, refs, &mut trees)).await?;
    let registry = context.repositories().registry().await?;
    let Some(repository) = registry.repositories.get(&repository.key) else { return Ok(Obstacles::new()) };
    let mut obstacles = undiscovered(repository);
    let owners: Vec<String> = repository.watches.keys().map(ToString::to_string).collect();
    let mut cursors: HashMap<String, Cursor> =
        context.store().tracked_of(Some(&owners)).await?.into_iter().collect();
    let mut observer =
        Observer { context, repository, diffs: Diffs::new(repository, trees), rewinds: HashMap::new() };
    let (mut due, mut writes) = (Vec::new(), Vec::new());
    for (owner, watch) in
        owners.iter().zip(repository.watches.values()).filter(|(_, watch)| !watch.is_proposed())
    {
        let stored = cursors.remove(owner);
        let old = observer.cursor(watch, stored.clone(), refs).await?;
        let run = RunId::generate();
        let mut new = match old.position.movement(refs, &watch.reference, watch.tags.as_ref()) {
            Movement::None(position) => old.stay(position),
            Movement::Blocked(why) => {
                obstacles.insert(watch.workspace, why.clone());
                old.refuse(&why)
            }
            Movement::Push(to) => old.advance(observer.push(watch, &old, to).await?, run),
            Movement::Fallback(to) => {
                let no_run = Some("the current tag is not a new one");
                old.advance(Push { no_run, ..observer.push(watch, &old, to).await? }, run)
            }
        };
        if new.directory.is_none() || new.position != old.position {
            new.directory = discovered_directory(watch).cloned();
        }
        if new.run == Some(run) {
            due.push(Due { watch, old, new });
        } else if stored.as_ref() != Some(&new) {
            writes.push(new.saved(owner));
        }
        tokio::task::coop::consume_budget().await;
    }
    context.store().track(writes).await?;
    let _wide = if due.len() > WIDE_PUSH { Some(repository.live.wide_push.write().await) } else { None };
    if !due.is_empty() {
        obstacles.extend(queue_all(context, repository, &due).await?);
    }
    Ok(obstacles)
}

/// The workspaces of the blocks whose last search failed.
fn undiscovered(repository: &Repository) -> Obstacles {
    let searched = repository.live.searched.borrow();
    let affected = repository.watches.values().filter(|watch| {
        let last = watch.discovery.as_ref().and_then(|discovery| searched.get(&discovery.label));
        last.is_some_and(|last| matches!(last.scan, Some(Err(_))))
    });
    affected.map(|watch| (watch.workspace, UNDISCOVERED.to_owned())).collect()
}

fn discovered_directory(watch: &Watch) -> Option<&String> {
    watch.discovery.as_ref().and(watch.root.as_ref()).map(|root| &root.directory)
}

/// Collects the facts that [`Cursor::advance`] decides on.
struct Observer<'a> {
    context: &'a WatcherPort,
    repository: &'a Repository,
    diffs: Diffs<'a>,
    /// For pairs of commits: whether a move from the first to the second goes back in history.
    rewinds: HashMap<(String, String), Option<bool>>,
}

impl Observer<'_> {
    /// The stored cursor if it follows the same ref of the same history, however the repository is reached. Otherwise a new one.
    async fn cursor(&self, watch: &Watch, stored: Option<Cursor>, refs: &Refs) -> Result<Cursor, Error> {
        let target = self.repository.target(watch);
        let reference = refs.resolve(&watch.reference).map(|tip| tip.name);
        // The push that added a discovered root gets its first run.
        let before = watch
            .discovery
            .as_ref()
            .and_then(|discovery| discovery.before.clone())
            .filter(|_| stored.is_none());
        if let Some(mut cursor) = stored.filter(|stored| stored.follows(&target, reference.as_ref())) {
            let is_same = match &cursor.position.tip {
                _ if cursor.target == target || cursor.url == watch.url => true,
                Some(tip) => self.repository.live.mirror.has_commit(&tip.sha).await?,
                None => false,
            };
            if is_same {
                (cursor.target, cursor.url) = (target, watch.url.clone());
                return Ok(cursor);
            }
        }
        let position = match watch.push {
            OnPush::Always if before.is_some() => Position::after(before),
            OnPush::FromCreation if !self.has_runs(watch).await? => Position::default(),
            _ => Position::at(refs, &watch.reference, watch.tags.as_ref()),
        };
        Ok(Cursor::new(target, watch.url.clone(), position))
    }

    async fn has_runs(&self, watch: &Watch) -> Result<bool, store::Error> {
        Ok(!self.context.store().current_runs(&[watch.workspace]).await?.is_empty())
    }

    async fn push(&mut self, watch: &Watch, old: &Cursor, to: Position) -> Result<Push, Error> {
        let impact = match &to.tip {
            Some(tip) if watch.tags.is_some() => {
                Impact::Affected(format!("the tag {} is new", tip.name.as_str()))
            }
            // Its new directory may have existed before, so that no file in it has changed.
            Some(_)
                if old
                    .directory
                    .as_ref()
                    .zip(discovered_directory(watch))
                    .is_some_and(|(old, new)| old != new) =>
            {
                Impact::Affected(MOVED.to_owned())
            }
            Some(tip) => {
                self.diffs
                    .impact(watch, old.position.tip.as_ref().map(|old| old.sha.as_str()), &tip.sha)
                    .await?
            }
            None => Impact::Unaffected("no tag matches".to_owned()),
        };
        let mut push = Push { to, impact, replaces: None, no_run: None, supersedes: false };
        let (Some(tip), Impact::Affected(_)) = (&push.to.tip, &push.impact) else { return Ok(push) };
        push.replaces = self.replaced(watch, old, tip).await?;
        push.no_run = match watch.push {
            OnPush::Never => Some("runs on push are disabled"),
            OnPush::AfterFirstRun if !self.has_runs(watch).await? => {
                Some("queue-all-runs is false, and no run has been queued yet")
            }
            _ if self.diffs.excludes(watch, &tip.sha, "apply").await? => Some("its `exclude` block is true"),
            _ => None,
        };
        let earlier = self.context.store().runs_with(old.run.as_slice()).await?;
        push.supersedes = earlier.values().any(|run| will_be_superseded(run, watch));
        Ok(push)
    }

    /// The newer code that `tip` replaces. What an earlier rollback replaced counts until that rollback is accepted.
    async fn replaced(&mut self, watch: &Watch, old: &Cursor, tip: &Tip) -> Result<Option<Tip>, Error> {
        let mut earlier = old.replaced.as_ref();
        if earlier.is_some()
            && old.position.tip.is_some()
            && let Some(revision) = old.revision()
            && self.context.store().baseline(watch.workspace).await?.verdicts.is_accepted(&revision.sha)
        {
            earlier = None;
        }
        for newer in earlier.into_iter().chain(&old.position.tip) {
            let rewinds = newer.sha != tip.sha
                && match self.rewinds(&newer.sha, &tip.sha).await? {
                    Some(rewinds) => rewinds,
                    None => self.was_current(watch, old, &tip.sha).await?,
                };
            if rewinds || vcs_types::is_lower_version(tip.name.as_str(), newer.name.as_str()) {
                return Ok(Some(newer.clone()));
            }
        }
        Ok(None)
    }

    /// Whether the workspace is known to have been at this commit before.
    async fn was_current(&self, watch: &Watch, cursor: &Cursor, sha: &str) -> Result<bool, store::Error> {
        let filter = RunFilter {
            workspace: Some(watch.workspace),
            commit: Some(sha.to_owned()),
            operations: Some(vec![Operation::PlanAndApply]),
            ..RunFilter::default()
        };
        Ok(cursor.revision().is_some_and(|revision| revision.previous.as_deref() == Some(sha))
            || !self.context.store().newest_runs(&filter, PageRequest::first(1)).await?.items.is_empty())
    }

    /// `None` if the mirror has lost `from`.
    async fn rewinds(&mut self, from: &str, to: &str) -> Result<Option<bool>, git_mirror::Error> {
        let (mirror, pair) = (&self.repository.live.mirror, (from.to_owned(), to.to_owned()));
        if let Some(known) = self.rewinds.get(&pair) {
            return Ok(*known);
        }
        let rewinds =
            if mirror.has_commit(from).await? { Some(mirror.distance(from, to).await? == 0) } else { None };
        self.rewinds.insert(pair, rewinds);
        Ok(rewinds)
    }
}

/// Whether a new push is expected to end the run of the last one, so that its own run covers the commits of both.
fn will_be_superseded(run: &Run, watch: &Watch) -> bool {
    let has_consent = match run.state {
        state if state.is_final() || is_applying(state) => return false,
        state if state.waits_for_person() => !run.approvals().confirmations.is_empty(),
        state => state.is_apply_queued() || run.facts.consent != Consent::None,
    };
    has_consent || run.state == State::Pending || watch.supersede
}

/// Returns the workspaces whose runs were refused.
async fn queue_all(
    context: &WatcherPort,
    repository: &Repository,
    due: &[Due<'_>],
) -> Result<Obstacles, Error> {
    let mut subjects = HashMap::new();
    for due in due {
        if let Some(tip) = due.new.position.tip.as_ref().filter(|tip| !subjects.contains_key(&tip.sha)) {
            subjects.insert(tip.sha.clone(), repository.live.mirror.subject(&tip.sha).await?);
        }
    }
    let (registry, subjects) = (context.repositories().registry().await?, &subjects);
    let due = Vec::from_iter(due.iter().map(|due| (due.watch.workspace, After::Upstream, due)));
    let refused = &Mutex::new(Obstacles::new());
    queue_in_order(&registry.dependencies, due, |due, is_blocked| {
        Box::pin(async move {
            let why = match queue_push(context, repository, due, subjects, is_blocked).await {
                Ok(()) => return Ok::<_, Error>(true),
                Err(Refusal::Failed(error)) if error.is_transient() => return Err(error.into()),
                Err(why) => why.to_string(),
            };
            // The cursor stays, so the run is queued once the cause is fixed.
            let Due { watch, old, new } = due;
            let tip = new.position.tip.clone();
            let mut stays = old.refuse(&why);
            stays.refused = tip.as_ref().map(|tip| tip.sha.clone());
            if stays != *old {
                tracing::warn!(workspace = %watch.name, why, "cannot queue the run of a push");
                let mut writes = vec![stays.saved(watch.workspace)];
                writes.extend(tip.and_then(|tip| repository.report_refusal(watch, tip, context.now())));
                context.store().track(writes).await?;
                repository.live.report.notify_one();
            }
            let reason = format!("the run of a push cannot be queued: {why}");
            refused.lock().unwrap_or_else(PoisonError::into_inner).insert(watch.workspace, reason);
            Ok(false)
        })
    })
    .await?;
    Ok(std::mem::take(&mut refused.lock().unwrap_or_else(PoisonError::into_inner)))
}

async fn queue_push(
    context: &WatcherPort,
    repository: &Repository,
    Due { watch, old, new }: &Due<'_>,
    subjects: &HashMap<String, String>,
    is_blocked: bool,
) -> Result<(), Refusal> {
    let (Some(tip), Some(id), Some(revision)) = (new.position.tip.clone(), new.run, new.revision()) else {
        return Ok(());
    };
    if is_blocked {
        return Err(Refusal::Conflict("the run of an upstream workspace could not be queued".to_owned()));
    }
    let message = subjects.get(&tip.sha).map(|subject| one_line(subject)).unwrap_or_default();
    let cause = Cause::Push { previous: revision.previous.clone() };
    let mut commit = repository.pinned(watch, tip, cause, revision.previous.as_deref());
    commit.revision = Some(revision);
    let mut progress = vec![new.saved(watch.workspace)];
    progress.extend(repository.report(watch, &commit, id, context.now()));
    let change = Some(store::change_id(&["push", &commit.url, commit.reference.as_str(), &commit.sha]));
    let options = RunOptions { message, commit: Some(commit), change, ..RunOptions::default() };
    let request = RunRequest { options, source: SOURCE.to_owned(), ..RunRequest::default() };
    let workspace = context.store().workspace(watch.workspace).await?;
    let settings = context.settings().for_new_run(&workspace).await?;
    context
        .queue_with(
            &workspace,
            settings,
            Submission { progress, ..Submission::by_daemon(id, RunCause::Push) },
            &request,
        )
        .await?;
    if old.run.is_some()
        && let Ok(entries) = context.store().queue(workspace.id).await
        && entries.len() > 1
    {
        // This discards the superseded runs. The workspace's actor repeats it, so a failure only delays it.
        let _ = context.prune(workspace.id, &entries).await;
    }
    Ok(())
}

/// A title or a commit's subject as a run's message.
pub(crate) fn one_line(text: &str) -> String {
    text::escaped(&text.chars().take(200).collect::<String>())
}
