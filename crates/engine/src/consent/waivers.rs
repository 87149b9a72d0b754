//! Reads the overrides that outlast a plan, or precede it.

use lifecycle::{Stage, State};
use store::{Run, Waiver};
use watcher_rules::{PullRequest, Retried};

use crate::Engine;

/// Whether the failed soft-mandatory policies of a pull request's plan can be overridden.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PullRequestOverride {
    /// The policies can be overridden.
    Possible,
    /// The policies have been overridden.
    Done,
    /// The pull request is closed, or has a newer plan.
    Outdated,
}

impl Engine {
    /// Returns the override status, or `None` unless the run is a pull request's plan that failed soft-mandatory
    /// policies.
    pub async fn pull_request_override(
        &self,
        run: &Run,
    ) -> Result<Option<PullRequestOverride>, store::Error> {
        if run.state == State::PolicySoftFailed {
            self.waiver_status(run, Waiver::Policies).await
        } else {
            Ok(None)
        }
    }

    /// Whether the run is the current plan of a pull request, and has a failure that can be waived.
    pub async fn is_waivable(&self, run: &Run) -> Result<bool, store::Error> {
        Ok(run.state == State::PlanErrored(Stage::Plan)
            && self.waiver_status(run, Waiver::Failure).await? == Some(PullRequestOverride::Possible))
    }

    /// `None` unless the run plans a pull request.
    pub(super) async fn waiver_status(
        &self,
        run: &Run,
        waiver: Waiver,
    ) -> Result<Option<PullRequestOverride>, store::Error> {
        let commit = run.options.commit.as_ref();
        let Some((key, link)) = commit.and_then(|commit| Some((&commit.repository, commit.pull_request()?)))
        else {
            return Ok(None);
        };
        if self.context.has_waiver(run.id, waiver).await? {
            return Ok(Some(PullRequestOverride::Done));
        }
        let store = &self.context.store;
        let is_new_retry = store.tracked_named::<Retried>(key, &run.id.to_string()).await?.is_some();
        let record = store.tracked_named::<PullRequest>(key, &link.number.to_string()).await?;
        let current = record
            .filter(|record| record.closed.is_none())
            .and_then(|record| record.plans.get(&run.workspace)?.progress.run());
        Ok(Some(if is_new_retry || current == Some(run.id) {
            PullRequestOverride::Possible
        } else {
            PullRequestOverride::Outdated
        }))
    }
}
