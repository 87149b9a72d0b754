//! Everything about one run, from one read of it and of what it waits for.

use store::{Predecessor, Run};
use wire::{Moment, RunDetails, RunView, Succession, Successor, UnappliedCommits};

use super::{controls, origin, overrides, remedies};
use crate::document::commit::files_url;
use crate::document::run_event::TimelineEntry;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnRun, Plain};
use crate::reader::Reader;
use crate::routes::{policy_checks, runs};

/// How many later runs are searched for a successor.
const MAX_SEARCHED: u32 = 200;

pub(super) async fn show(on: OnRun, request: AuthorizedRequest) -> Result<Plain<RunView>> {
    let OnRun { reader, run, workspace, .. } = &on;
    let examined = reader.examine_one(run, workspace).await?;
    let readiness = &examined.readiness;
    let overrides = Box::pin(overrides::of(reader, run, workspace, readiness)).await?;
    let commits = match overrides.iter().any(|one| one.ships) {
        // The run must stay readable while its repository is not.
        true => runs::unapplied_commits(&on).await.unwrap_or_default(),
        false => UnappliedCommits::default(),
    };
    let timeline = reader.timeline(run.id).await?;
    let details = RunDetails {
        policy_check: policy_checks::of(&on, run).await?,
        task_results: reader.task_results(run).await?,
        checks: reader.api.engine().checks(&[run]).await?.concat(),
        files_url: files_url(run),
        approvals: run
            .state
            .has_waiting_plan()
            .then(|| controls::document(&reader.user, run, workspace, readiness)),
        origin: origin::of_runs(reader, &[run]).await?.remove(&run.id).unwrap_or_default(),
        remedies: remedies::of_run(reader, run, workspace).await?,
        successor: successor(reader, run, &timeline).await?,
        timeline: timeline.into_iter().map(moment).collect(),
        locked_at: workspace.lock.as_ref().map(|lock| lock.at),
        overrides,
        commits,
    };
    let run = reader.document_of_examined(run, workspace, examined, &request.include).await?;
    Ok(Plain(RunView { run, details }))
}

fn moment(TimelineEntry { event, actor, comment }: TimelineEntry) -> Moment {
    Moment {
        at: event.attributes.created_at,
        action: event.attributes.action.into_owned(),
        description: event.attributes.description,
        by: actor.map(|user| user.attributes.username),
        comment: comment.map(|comment| comment.attributes.body),
    }
}

async fn successor(reader: &Reader, run: &Run, timeline: &[TimelineEntry]) -> Result<Option<Successor>> {
    if !run.state.is_final() && !run.has_launched_apply() {
        return Ok(None);
    }
    let ended = timeline
        .iter()
        .rfind(|entry| entry.event.attributes.action == lifecycle::wire::run_status(run.state));
    let is_ended_by_daemon = run.was_dropped() && ended.is_some_and(|entry| entry.actor.is_none());
    let later = reader.api.store().runs_after(run, MAX_SEARCHED).await?;
    let named = later.iter().rev().find_map(|other| Some((other, succession(run, other)?)));
    // The daemon ends a run for a newer commit, whose run has no record of it.
    let next = later.iter().find(|other| is_ended_by_daemon && does_same_work(run, other));
    let found = named.or(next.map(|other| (other, Succession::Replaced)));
    Ok(found.map(|(other, kind)| Successor { run: other.id.to_string(), kind }))
}

fn succession(run: &Run, later: &Run) -> Option<Succession> {
    match later.options.follows.as_deref() {
        Some(Predecessor::Retried { run: earlier }) if *earlier == run.id => Some(Succession::Retried),
        Some(Predecessor::Replaced { run: earlier, .. }) if *earlier == run.id => Some(Succession::Replaced),
        _ => {
            let undoes = later.options.undoes.as_ref().is_some_and(|undone| undone.run == run.id);
            let how = if later.state.is_final() { Succession::Undone } else { Succession::Undoing };
            (undoes && !later.was_dropped() && !later.was_unsuccessful()).then_some(how)
        }
    }
}

fn does_same_work(run: &Run, later: &Run) -> bool {
    let pull_request = |run: &Run| Some(run.options.commit.as_ref()?.pull_request()?.number);
    let working_tree = |run: &Run| {
        run.options.commit.as_ref().filter(|commit| commit.is_working_tree()).map(|_| run.created_by.clone())
    };
    later.operation() == run.operation()
        && later.facts.cause.is_automatic() == run.facts.cause.is_automatic()
        && pull_request(later) == pull_request(run)
        && working_tree(later) == working_tree(run)
}
