//! Maintains a workspace's accepted commit, and the results that downstream workspaces wait for.

use std::collections::HashMap;

use lifecycle::branch::AppliedCode;
use lifecycle::id::WorkspaceId;
use lifecycle::revision::{Code, Provenance};
use lifecycle::rollout::Progress;
use lifecycle::{Consent, Event, State};

use super::Records;
use crate::db::Db;
use crate::record::{Intent, Run, RunEvent};
use crate::writer::Tx;
use crate::{Error, sql};

impl Records {
    /// Returns what the runs of other workspaces wait for in these. One snapshot covers all, because an apply in one
    /// triggers runs in another.
    pub async fn progress(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<HashMap<WorkspaceId, Progress>, Error> {
        let mut found = HashMap::new();
        if workspaces.is_empty() {
            return Ok(found);
        }
        let db = &mut self.snapshot().await?;
        let followed_up = sql::follow_up::cursor(db).await?;
        for batch in workspaces.chunks(500) {
            let rows = sql::baselines::rows(db, batch, None).await?;
            let applies: Vec<_> = rows.iter().filter_map(|row| row.baseline.rollout.last_apply).collect();
            let triggering = sql::journal::changed_after(db, &applies, followed_up).await?;
            for row in rows {
                let has_succeeded = row.baseline.has_accepted_plan || row.baseline.applied_code().is_some();
                let unproven_since = (!has_succeeded).then_some(row.created_at);
                let rollout = row.baseline.rollout;
                let awaits_triggers = rollout.last_apply.is_some_and(|run| triggering.contains(&run));
                found.insert(
                    row.id,
                    Progress {
                        name: row.name,
                        unfinished: Vec::new(),
                        rollout,
                        awaits_triggers,
                        unproven_since,
                    },
                );
            }
            for run in sql::runs::unfinished_in(db, batch).await? {
                if let Some(upstream) = found.get_mut(&run.workspace).filter(|_| !run.entry().bypasses_queue)
                {
                    upstream.unfinished.push(run.ordered());
                }
            }
        }
        Ok(found)
    }
}

/// `None` if the run's code is not known to come from git.
async fn code(db: &mut Db, run: &Run) -> Result<Option<Code>, Error> {
    let Some(id) = run.configuration_version.filter(|_| run.options.commit.is_none()) else {
        return Ok(run.code(None));
    };
    match sql::configurations::by_id(db, id).await {
        // Such a run cannot plan, but it must be able to end.
        Err(Error::NotFound(_) | Error::Damaged { .. }) => Ok(None),
        found => Ok(run.code(found?.commit.as_ref().map(|commit| commit.sha.as_str()))),
    }
}

/// `run` is the record after the event.
pub(super) async fn update(tx: &mut Tx, run: &Run, happened: &RunEvent) -> Result<(), Error> {
    let is_rejected =
        run.cancel.is_some() || (happened.event == Event::Discard && happened.by.user().is_some());
    if run.facts.plan_only || !(is_rejected || run.state.is_final()) {
        return Ok(());
    }
    let before = sql::baselines::of(tx.sql(), run.workspace).await?;
    let mut baseline = before.clone();
    let code = if run.facts.destroy || run.is_partial() { None } else { code(tx.sql(), run).await? };
    // A cancel that came too late starts a pause, but the infrastructure has this code now.
    let counts = !is_rejected || run.state == State::Applied;
    if let Some(code) = code.as_ref().filter(|_| counts && accepts_code(run)) {
        baseline.verdicts.accept(&code.revision);
    }
    if let (State::Applied | State::NoChanges, Some(change)) = (run.state, run.options.change) {
        baseline.rollout.record_success_of(change);
    }
    if is_whole_success(run) {
        let earlier = baseline.applied.as_ref().map_or(0, |applied| applied.seq);
        let seq = if is_of_current_source(run) { earlier.max(run.seq) } else { earlier };
        baseline.applied =
            Some(AppliedCode { revision: code.as_ref().map(|code| code.revision.clone()), seq });
    }
    if run.facts.destroy && run.state == State::Applied && !run.is_partial() {
        let seq = baseline.applied.as_ref().map_or(0, |applied| applied.seq);
        baseline.applied = Some(AppliedCode { revision: None, seq });
    }
    let rollout = &mut baseline.rollout;
    let is_stop = matches!(happened.event, Event::Discard | Event::Cancel) && happened.by.user().is_some();
    if is_stop && happened.update.intent != Intent::Displacement && run.facts.cause.is_automatic() {
        rollout.stopped = Some(run.id);
    }
    match run.state {
        // It holds the same undo upstream, and says nothing about the current code.
        state
            if run.ordered().is_undo()
                && state.is_final()
                && !matches!(state, State::Applied | State::NoChanges) =>
        {
            rollout.record_failure(run.ordered())
        }
        // A removed workspace is destroyed with the configuration that it applied last.
        _ if !run.facts.destroy && run.options.commit.as_ref().is_some_and(|commit| commit.was_outdated) => {}
        State::Applied | State::NoChanges if run.is_partial() => {}
        // A user who may only plan could hide the changes with variables or an upload.
        State::NoChanges if !run.facts.queued_with_apply_right => {}
        State::Applied | State::NoChanges => {
            rollout.record_success(run.ordered());
            if !run.facts.destroy && !rollout.has_failed_hook() {
                rollout.proven = code.map(|code| code.revision);
            }
        }
        state if state.is_final() => rollout.record_failure(run.ordered()),
        _ => {}
    }
    if baseline == before { Ok(()) } else { sql::baselines::set(tx.sql(), run.workspace, &baseline).await }
}

/// Whether the infrastructure now has the run's code. An empty plan of other code than the current one replaces nothing.
fn is_whole_success(run: &Run) -> bool {
    let is_settled =
        run.state == State::NoChanges && run.facts.queued_with_apply_right && is_of_current_source(run);
    (run.state == State::Applied || is_settled) && !run.facts.destroy && !run.is_partial()
}

fn is_of_current_source(run: &Run) -> bool {
    run.provenance() == Provenance::Current && run.stands_for_source()
}

/// A plan without changes alone accepts nothing, because the code may act once its inputs change.
fn accepts_code(run: &Run) -> bool {
    let review = run.plan.as_ref().and_then(|plan| plan.reviewed.as_ref());
    let is_approved = review.is_some_and(|review| review.matches())
        || (run.facts.consent == Consent::Creator && run.facts.queued_with_apply_right);
    matches!(run.state, State::Applied | State::ApplyErrored) || run.state == State::NoChanges && is_approved
}
