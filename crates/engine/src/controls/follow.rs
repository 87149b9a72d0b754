//! What a run's driver does while its plan waits for approvals, or for the end of a freeze.

use std::sync::PoisonError;
use std::time::Duration;

use lifecycle::approvals::{Approvals, Change};
use lifecycle::readiness::{Blocker, Readiness};
use lifecycle::{Consent, Event};
use store::{Actor, RecordError, Run, RunUpdate, Workspace};

use super::authors::{self, Code};
use super::current::rules_of;
use crate::context::Context;
use crate::runs::pinning::FETCH_TIME_LIMIT;

const LOOKUP_INTERVAL: Duration = Duration::from_secs(10);

impl Context {
    /// Keeps the record of a waiting plan current, and starts its apply once its confirmations suffice. Returns whether the run
    /// has changed.
    pub(crate) async fn follow_confirmations(&self, run: &Run) -> Result<bool, store::Error> {
        let approvals = run.approvals();
        let has_controls = !self.config().approvals.is_empty() || !self.current_freezes().is_empty();
        let is_recorded = run.state.waits_for_person() && !approvals.confirmations.is_empty();
        if !run.state.has_waiting_plan() || !(has_controls || is_recorded || approvals.awaits_fetch) {
            return Ok(false);
        }
        let workspace = self.store.workspace(run.workspace).await?;
        let is_settled = run.facts.consent == Consent::None || approvals.was_unapproved;
        let is_bound = rules_of(&self.config(), &workspace).next().is_some();
        if !is_recorded
            && !run.state.is_apply_queued()
            && (!is_bound || is_settled && knows_authors(approvals))
        {
            return Ok(false);
        }
        let readiness = self.readiness_of(run, &workspace).await?;
        let changes = self.changes_of_record(run, &workspace, &readiness).await?;
        let starts = run.state.waits_for_person()
            && readiness.is_confirmed
            && readiness.blockers.is_empty()
            && readiness.ending.is_none();
        let changed = if approvals.after(&changes).is_some_and(|after| after != *approvals) {
            self.store.change_approvals(run, changes, Vec::new()).await
        } else if let Some(user) = readiness.confirmer.filter(|_| starts) {
            let update = RunUpdate { approvals: vec![Change::Require(user.clone())], ..RunUpdate::default() };
            let is_carried = approvals.confirmations.iter().any(|one| one.by == user && one.is_carried);
            let why =
                is_carried.then(|| "the confirmation of an earlier, matching plan carries over".to_owned());
            self.record_decision(run, Event::Confirm, Actor::User(user), why, update).await
        } else {
            return Ok(false);
        };
        match changed {
            Err(RecordError::Store(error)) => Err(error),
            changed => Ok(changed.is_ok()),
        }
    }

    async fn changes_of_record(
        &self,
        run: &Run,
        workspace: &Workspace,
        readiness: &Readiness,
    ) -> Result<Vec<Change>, store::Error> {
        let (approvals, rules) = (run.approvals(), &readiness.controls.requirements);
        if !rules.is_empty() && !knows_authors(approvals) && self.is_lookup_due(run) {
            // Earlier releases did not record the revision that a plan follows.
            let baseline = self.store.baseline(run.workspace).await?;
            let code = Code { follows: baseline.rollout.doubts.proven(), ..Code::of(run) };
            let found = authors::of(self, run, code).await;
            if !found.is_provisional || approvals.authors.is_none() {
                return Ok(vec![Change::Authors(found)]);
            }
        }
        let mut changes = vec![Change::Bind(rules.clone())];
        if readiness.needs_approval() && run.facts.consent != Consent::None {
            changes.push(Change::Unapproved);
        }
        if readiness.is_frozen() && (run.state.is_apply_queued() || !approvals.confirmations.is_empty()) {
            changes.push(Change::Frozen);
        }
        if readiness.blockers.contains(&Blocker::Fetch) {
            // A revert may be newer than the last poll. After a failure, the watcher retries by itself.
            let is_read = match self.followed_repository(workspace).await? {
                Some(live) => {
                    live.fetches.error().is_none() && live.fetches.complete(FETCH_TIME_LIMIT).await.is_ok()
                }
                None => true,
            };
            changes.extend(is_read.then_some(Change::Fetched));
        }
        Ok(changes)
    }

    fn is_lookup_due(&self, run: &Run) -> bool {
        let (mut lookups, now) =
            (self.author_lookups.lock().unwrap_or_else(PoisonError::into_inner), self.now());
        lookups.retain(|_, at| now.duration_since(*at).unsigned_abs() < LOOKUP_INTERVAL);
        let is_due = !lookups.contains_key(&run.id);
        lookups.entry(run.id).or_insert(now);
        is_due
    }
}

fn knows_authors(approvals: &Approvals) -> bool {
    approvals.authors.as_ref().is_some_and(|known| !known.is_provisional)
}
