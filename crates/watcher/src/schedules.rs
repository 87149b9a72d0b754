//! Queues scheduled runs, and requests drift checks, when they are due.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use config::ScheduledRun;
use config::schedule::{Due, Schedule};
use jiff::Timestamp;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::{PlanOptions, RunCause};
use store::{Digest, RunOptions, Tracked as _};

use crate::drift;
use crate::order::{After, queue_in_order};
use crate::records::{CheckRequested, Fired};
use engine::Submission;
use engine::WatcherPort;
use engine::repositories::Registry;
use engine::{Refusal, RunRequest};

/// One schedule of a workspace.
struct Job<'r> {
    workspace: WorkspaceId,
    /// Empty for drift detection.
    name: &'r str,
    schedule: &'r Schedule,
    /// `None` for drift detection.
    run: Option<ScheduledRun>,
}

pub(crate) async fn schedule_loop(context: WatcherPort) {
    let (mut seen, mut next) = (Arc::default(), Timestamp::MIN);
    loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let registry = context.repositories().latest();
        if registry.timetables.is_empty() {
            continue;
        }
        let tick = async {
            if !Arc::ptr_eq(&seen, &registry) || context.now() >= next {
                next = fire_due(&context, &registry).await?;
                seen = registry.clone();
            }
            drift::start_requested(&context, &registry).await
        };
        if let Err(error) = tick.await {
            tracing::error!(%error, "cannot start scheduled runs; retrying");
        }
    }
}

/// Fires the due schedules, and returns when the next one is due.
async fn fire_due(context: &WatcherPort, registry: &Registry) -> Result<Timestamp, store::Error> {
    let stored = context.store().tracked_of::<Fired>(None).await?;
    let mut records: HashMap<_, _> =
        stored.into_iter().map(|(owner, fired)| ((owner, fired.name.clone()), fired)).collect();
    let waiting: HashMap<_, _> =
        context.store().tracked_of::<CheckRequested>(None).await?.into_iter().collect();
    let jobs: Vec<_> = registry
        .timetables
        .iter()
        .flat_map(|(&workspace, timetable)| {
            let runs = timetable.schedules.iter().map(move |one| Job {
                workspace,
                name: &one.name,
                schedule: &one.schedule,
                run: Some(one.run),
            });
            runs.chain(timetable.drift.iter().map(move |drift| Job {
                workspace,
                name: "",
                schedule: &drift.schedule,
                run: None,
            }))
        })
        .collect();
    let (now, mut next, mut writes, mut runs) = (context.now(), Timestamp::MAX, Vec::new(), Vec::new());
    for job in jobs {
        let owner = job.workspace.to_string();
        let [first, second, ..] = *Digest::of(owner.as_bytes()).as_bytes();
        let stored = records.remove(&(owner.clone(), job.name.to_owned()));
        let fired = Fired {
            name: job.name.to_owned(),
            schedule: job.schedule.to_string(),
            at: now,
            run: stored.as_ref().and_then(|stored| stored.run),
            // A delay could start a workspace before the one that it waits for.
            is_punctual: job.run.is_some() && registry.dependencies.contains(job.workspace)
                || stored.as_ref().is_some_and(|stored| stored.is_punctual),
        };
        let seed = if fired.is_punctual { 0 } else { u16::from_le_bytes([first, second]) };
        // A record from the future was written while the clock was wrong.
        let last = stored.filter(|stored| {
            stored.schedule == fired.schedule && stored.at.duration_since(now).as_hours() < 24
        });
        match (last.map(|last| job.schedule.due(last.at, now, seed)), job.run) {
            (Some(Due::Later(at)), _) => {
                next = next.min(at);
                continue;
            }
            // The earlier request keeps its place in the queue.
            (_, None) if waiting.contains_key(&owner) => {
                drift::postpone(context, job.workspace, "other runs or checks are ahead of it").await?;
                writes.push(fired.saved(&owner));
            }
            (_, None) => writes
                .extend([fired.saved(&owner), CheckRequested { at: now, is_by_user: false }.saved(&owner)]),
            (None, Some(_)) | (Some(Due::Missed), Some(ScheduledRun::Destroy)) => {
                writes.push(fired.saved(&owner))
            }
            (Some(Due::Now | Due::Missed), Some(run)) => runs.push((job.workspace, run, fired)),
        }
        next = now;
    }
    writes.extend(
        records.iter().filter(|_| !registry.incomplete).map(|((owner, _), removed)| removed.removed(owner)),
    );
    context.store().track(writes).await?;
    let runs = runs.iter().map(|(id, kind, fired)| {
        let after = match kind {
            ScheduledRun::PlanOnly => After::Nothing,
            ScheduledRun::Destroy => After::Downstream,
            _ => After::Upstream,
        };
        (*id, after, (*id, *kind, fired))
    });
    queue_in_order(&registry.dependencies, runs.collect(), |(id, kind, fired), is_blocked| {
        Box::pin(queue(context, id, kind, fired, is_blocked))
    })
    .await?;
    Ok(next)
}

/// Queues a schedule's run, unless its previous one has not ended. Returns whether either is in the queue.
async fn queue(
    context: &WatcherPort,
    id: WorkspaceId,
    kind: ScheduledRun,
    fired: &Fired,
    is_blocked: bool,
) -> Result<bool, store::Error> {
    let workspace = context.store().workspace(id).await?;
    let request = RunRequest {
        options: RunOptions {
            message: format!("Scheduled by {}", fired.name),
            plan: PlanOptions { refresh_only: kind == ScheduledRun::RefreshOnly, ..PlanOptions::default() },
            ..RunOptions::default()
        },
        source: store::SCHEDULE.to_owned(),
        plan_only: kind == ScheduledRun::PlanOnly,
        destroy: kind == ScheduledRun::Destroy,
        ..RunRequest::default()
    };
    let has_run = context.store().queue(id).await?.iter().any(|entry| Some(entry.run) == fired.run);
    let why = if has_run {
        "its previous run has not ended".to_owned()
    } else if is_blocked {
        "the scheduled run of a workspace that comes first could not be queued".to_owned()
    } else {
        let run = RunId::generate();
        let progress = vec![Fired { run: Some(run), ..fired.clone() }.saved(id)];
        match context
            .queue_current(
                &workspace,
                Submission { progress, ..Submission::by_daemon(run, RunCause::Schedule) },
                &request,
            )
            .await
        {
            Ok(_) => return Ok(true),
            Err(Refusal::Failed(error)) if error.is_transient() => return Err(error),
            Err(why) => why.to_string(),
        }
    };
    tracing::warn!(workspace = %workspace.name, schedule = fired.name, why, "skipped a scheduled run");
    context.store().track(vec![fired.saved(id)]).await.map(|()| has_run)
}
