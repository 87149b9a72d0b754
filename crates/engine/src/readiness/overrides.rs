//! Which overrides still count. An override is consent, so it lapses with its person.

use std::collections::HashSet;

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::approvals::Approvals;
use lifecycle::id::RunId;
use lifecycle::{PolicyOutcome, State};
use store::{Run, Waived, Waiver, Workspace};

use crate::context::Context;

impl Context {
    /// Those of the runs for which an override of this requirement counts.
    pub(super) async fn waived(
        &self,
        runs: &[RunId],
        waiver: Waiver,
    ) -> Result<HashSet<RunId>, store::Error> {
        let all = self.store.waivers(waiver, runs).await?;
        Ok(all.iter().filter(|one| self.still_counts(one)).map(|one| one.run).collect())
    }

    pub(crate) async fn has_waiver(&self, run: RunId, waiver: Waiver) -> Result<bool, store::Error> {
        Ok(!self.waived(&[run], waiver).await?.is_empty())
    }

    fn still_counts(&self, waived: &Waived) -> bool {
        !self.authorizer().was_distrusted_since(&waived.by, waived.at)
    }

    /// Removes the overrides of users who could no longer give them. A suspension has removed its user's from the record.
    pub(super) fn without_lapsed_overrides(&self, approvals: &mut Approvals, workspace: &Workspace) {
        let authorizer = self.authorizer();
        let config = &authorizer.config;
        let may_apply = |by: &String| self.access(Principal::parse(by), workspace).allows(Action::Apply);
        let counts = |by: &String, teams: Option<&Vec<String>>| {
            may_apply(by) && teams.is_none_or(|teams| authorizer.is_in_any(by, teams))
        };
        approvals
            .overridden_rules
            .retain(|rule, by| counts(by, config.approvals.get(rule).map(|rule| &rule.override_teams)));
        approvals
            .overridden
            .retain(|freeze, by| counts(by, config.freezes.get(freeze).map(|freeze| &freeze.override_teams)));
        approvals.fetch_overridden_by.take_if(|by| !may_apply(by));
    }

    /// A user whose override has let a waiting plan pass its policies or another workspace, and no longer counts.
    pub(super) async fn lapsed_override(
        &self,
        run: &Run,
        workspace: &Workspace,
    ) -> Result<Option<String>, store::Error> {
        let authorizer = self.authorizer();
        let has_failed = run.policy.as_ref().is_some_and(|check| check.outcome == PolicyOutcome::SoftFailed);
        if has_failed && run.state != State::PolicyOverride {
            let journal = self.store.journal(run.id).await?;
            let entry = journal.iter().find(|entry| entry.from == Some(State::PolicyOverride));
            if let Some((by, at)) = entry.and_then(|entry| Some((entry.by.user()?, entry.at)))
                && (authorizer.was_distrusted_since(by, at)
                    || !self.access(Principal::parse(by), workspace).allows(Action::OverridePolicies))
            {
                return Ok(Some(by.to_owned()));
            }
        }
        if !authorizer.was_anyone_distrusted_since(run.created_at) {
            return Ok(None);
        }
        let mut all = self.store.waivers(Waiver::Order, &[run.id]).await?;
        let is_covered = all.iter().any(|one| self.still_counts(one));
        Ok(all.pop().filter(|_| !is_covered).map(|one| one.by))
    }
}
