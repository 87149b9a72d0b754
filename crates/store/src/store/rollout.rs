//! Maintains a workspace's verdicts on commits, and the results that downstream workspaces wait for.

use std::collections::HashMap;

use lifecycle::id::{StateVersionId, WorkspaceId};
use lifecycle::rollout::{Rollout, Upstream};
use lifecycle::{Consent, Event, State};

use super::Records;
use crate::db::Db;
use crate::record::{Run, RunEvent};
use crate::{Error, sql};

impl Records {
    /// Returns what the downstream runs of these workspaces wait for. One snapshot covers all, because an apply in one
    /// triggers runs in another.
    pub async fn upstream(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<HashMap<WorkspaceId, Upstream>, Error> {
        let mut found = HashMap::new();
        let db = &mut self.snapshot().await?;
        let followed_up = sql::follow_up::cursor(db).await?;
        for batch in workspaces.chunks(500) {
            let rows = sql::baselines::rows(db, batch, None).await?;
            let applies: Vec<_> = rows.iter().filter_map(|row| row.baseline.rollout.last_apply).collect();
            let triggering = sql::journal::changed_after(db, &applies, followed_up).await?;
            for row in rows {
                let rollout = row.baseline.rollout;
                let awaits_triggers = rollout.last_apply.is_some_and(|run| triggering.contains(&run));
                found.insert(
                    row.id,
                    Upstream { name: row.name, unfinished: Vec::new(), rollout, awaits_triggers },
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

    /// Returns the current state version and the rollout of each workspace, omitting unknown IDs.
    pub async fn rollouts(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<HashMap<WorkspaceId, (Option<StateVersionId>, Rollout)>, Error> {
        let baselines = self.baselines(workspaces).await?.into_iter();
        Ok(baselines.map(|(id, (state, baseline))| (id, (state, baseline.rollout))).collect())
    }
}

/// The hash that verdicts on the run's code are recorded under; `None` if it is not known to come from git.
async fn verdict_key(db: &mut Db, run: &Run) -> Result<Option<String>, Error> {
    if let Some(key) = run.pinned_key() {
        return Ok(Some(key.to_owned()));
    }
    let Some(id) = run.configuration_version else { return Ok(None) };
    match sql::configurations::by_id(db, id).await {
        // Such a run cannot plan, but it must be able to end.
        Err(Error::NotFound(_) | Error::Damaged { .. }) => Ok(None),
        found => Ok(found?.commit.map(|commit| commit.sha)),
    }
}

/// `run` is the record after the event.
pub(super) async fn update(db: &mut Db, run: &Run, happened: &RunEvent) -> Result<(), Error> {
    let is_rejected =
        run.cancel.is_some() || (happened.event == Event::Discard && happened.by.user().is_some());
    if run.facts.plan_only || run.facts.destroy || !(is_rejected || run.state.is_final()) {
        return Ok(());
    }
    let before = sql::baselines::of(db, run.workspace).await?;
    let mut baseline = before.clone();
    if let Some(sha) = verdict_key(db, run).await?.filter(|_| !run.is_partial()) {
        let review = run.plan.as_ref().and_then(|plan| plan.reviewed.as_ref());
        let is_approved = review.is_some_and(|review| review.matches())
            || (run.facts.consent == Consent::Creator && run.facts.queued_with_apply_right);
        match run.state {
            _ if is_rejected => baseline.verdicts.reject(&sha),
            State::Applied | State::ApplyErrored => baseline.verdicts.accept(&sha),
            State::NoChanges => baseline.verdicts.record_no_changes(&sha, is_approved),
            _ => {}
        }
    }
    if let (State::Applied | State::NoChanges, Some(change)) = (run.state, run.options.change) {
        baseline.rollout.record_success_of(change);
    }
    match run.state {
        _ if run.options.commit.as_ref().is_some_and(|commit| commit.was_outdated) => {}
        State::Applied | State::NoChanges if run.is_partial() => {}
        State::Applied => baseline.rollout.record_success(run.seq),
        // A user who may only plan could hide the changes with variables or an upload.
        State::NoChanges if run.facts.queued_with_apply_right => baseline.rollout.record_success(run.seq),
        State::NoChanges => {}
        state if state.is_final() => baseline.rollout.record_failure(run.ordered()),
        _ => {}
    }
    if baseline == before { Ok(()) } else { sql::baselines::set(db, run.workspace, &baseline).await }
}
