//! What a run's driver does while its plan waits: it keeps the plan's record current, and starts the apply once it may.

use lifecycle::approvals::{Approvals, Change, Contributions};
use lifecycle::consent::Decision;
use lifecycle::readiness::Readiness;
use lifecycle::reviews::Reading;
use lifecycle::unapplied_plan::UnappliedPlan;
use lifecycle::{Consent, Event, RunCause, State};
use store::{Actor, RecordError, Run, RunUpdate, RunWrite, Workspace};

use super::authors::{self, Code};
use super::auto_apply::wants_auto_apply;
use super::reviews;
use crate::context::Context;
use crate::readiness::controls::rules_of;

/// The result of [`Context::follow_consent`].
pub(crate) enum Followed {
    /// The run has changed, and must be read again.
    Changed,
    /// The run is as it was read. The decision says whether it is auto-applied now.
    Unchanged(Decision),
}

impl Context {
    /// Keeps the record of a waiting plan current, and starts its apply once its confirmations suffice. Loads the run's readiness
    /// at most once.
    pub(crate) async fn follow_consent(&self, run: &Run) -> Result<Followed, store::Error> {
        let approvals = run.approvals();
        let may_auto_apply = run.state == State::PolicyChecked && wants_auto_apply(run.facts);
        let is_confirmed = run.state.waits_for_person() && !approvals.confirmations.is_empty();
        let has_controls = !self.config().approvals.is_empty() || !self.current_freezes().is_empty();
        if !run.state.has_waiting_plan() || !(may_auto_apply || is_confirmed || has_controls) {
            return Ok(Followed::Unchanged(Decision::OFF));
        }
        let workspace = self.store.workspace(run.workspace).await?;
        let is_settled = (run.facts.consent == Consent::None || approvals.was_unapproved)
            && knows_authors(approvals)
            && !(lacks_reviews(run)
                && rules_of(&self.authorizer(), &workspace).any(|rule| rule.forge_reviews));
        let awaits_record = !is_settled && rules_of(&self.authorizer(), &workspace).next().is_some();
        if !(may_auto_apply || is_confirmed || run.state.is_apply_queued() || awaits_record) {
            return Ok(Followed::Unchanged(Decision::OFF));
        }
        let readiness = self.readiness_of(run, &workspace).await?;
        let plan = UnappliedPlan { state: run.state, facts: run.facts, approvals, readiness: &readiness };
        let mut changes = self.look_up(run, &workspace, &readiness).await?;
        if changes.is_empty() {
            changes = plan.unrecorded();
        }
        let written = if !changes.is_empty() {
            self.store.record_together(vec![RunWrite::of_record(run, changes, Vec::new())]).await.map(drop)
        } else if let Some(user) = plan.released_by() {
            let update =
                RunUpdate { approvals: vec![Change::Require(user.to_owned())], ..RunUpdate::default() };
            let is_carried = approvals.confirmations.iter().any(|one| one.by == user && one.is_carried);
            let why =
                is_carried.then(|| "the confirmation of an earlier, matching plan carries over".to_owned());
            self.record_decision(run, Event::Confirm, Actor::User(user.to_owned()), why, update)
                .await
                .map(drop)
        } else {
            return Ok(Followed::Unchanged(if may_auto_apply {
                readiness.auto_apply
            } else {
                Decision::OFF
            }));
        };
        match written {
            Ok(()) => Ok(Followed::Changed),
            Err(RecordError::Store(error)) => Err(error),
            // Whatever refused the write wakes the driver when it changes.
            Err(_) => Ok(Followed::Unchanged(Decision::OFF)),
        }
    }

    /// Asks again for the authors and the reviews, if a rule needs them and they are not known. Returns what is new.
    async fn look_up(
        &self,
        run: &Run,
        workspace: &Workspace,
        readiness: &Readiness,
    ) -> Result<Vec<Change>, store::Error> {
        let needs_authors = !readiness.controls.requirements.is_empty() && !knows_authors(run.approvals());
        let needs_reviews =
            readiness.controls.takes_reviews() && readiness.needs_approval() && lacks_reviews(run);
        let mut changes = Vec::new();
        if !(needs_authors || needs_reviews) || !self.is_lookup_due(run) {
            return Ok(changes);
        }
        if needs_authors {
            changes.extend(self.new_authors(run).await?.map(Change::Authors));
        }
        if let Some(plan) = run.plan.as_ref().filter(|_| needs_reviews) {
            let found = Box::pin(reviews::of(self, run, workspace, plan)).await?;
            changes.extend((found != plan.approvals.reviews).then_some(Change::Reviews(found)));
        }
        Ok(changes)
    }

    /// Returns the plan's authors if they differ from the recorded ones.
    async fn new_authors(&self, run: &Run) -> Result<Option<Contributions>, store::Error> {
        let approvals = run.approvals();
        // Earlier releases did not record the revision that a plan follows.
        let baseline = self.store.baseline(run.workspace).await?;
        let code = Code { follows: baseline.rollout.proven.as_deref(), ..Code::of(run) };
        let found = authors::of(self, run, code).await;
        let is_new = approvals.authors.as_ref().is_none_or(|known| !found.is_provisional && *known != found);
        Ok(is_new.then_some(found))
    }

    fn is_lookup_due(&self, run: &Run) -> bool {
        let has_failed = run.approvals().authors.as_ref().is_none_or(|known| known.is_provisional);
        self.author_lookups.begin(run.id, has_failed, &self.config(), self.now())
    }
}

fn knows_authors(approvals: &Approvals) -> bool {
    approvals.authors.as_ref().is_some_and(Contributions::is_complete)
}

/// Git can show a merge before the forge does, so a push without a pull request may still get one.
fn lacks_reviews(run: &Run) -> bool {
    run.origin() == RunCause::Push && run.approvals().reviews.reading != Reading::Complete
}
