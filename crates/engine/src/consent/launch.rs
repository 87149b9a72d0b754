//! The one way to launch a queued stage. An apply first fetches its repositories and reviews, and then has its consent checked.

use futures::future::join_all;
use lifecycle::consent::Decision;
use lifecycle::readiness::{Blocker, Readiness};
use lifecycle::{State, Work};
use runner::RunDir;
use store::{Launch, RecordError, Run};

use super::auto_apply::wants_auto_apply;
use crate::context::Context;
use crate::run_data::snapshot;

impl Context {
    /// Launches the run's queued stage with `write`, which is called again whenever the store finds its check outdated.
    pub(crate) async fn launch_with<T, F: Future<Output = Result<T, RecordError>>>(
        &self,
        run: &Run,
        why: Option<String>,
        write: impl Fn(Launch) -> F,
    ) -> Result<T, RecordError> {
        let is_fetched = self.fetch_before_launch(run).await?;
        let reviewed = if is_fetched { Box::pin(self.settle_reviews(run)).await? } else { None };
        let run = reviewed.as_ref().unwrap_or(run);
        self.detect_engine_again(run).await;
        loop {
            let mut launch = Box::pin(self.check_launch(run, why.clone())).await?;
            if !is_fetched {
                launch.controls.hold = Some(Blocker::Fetch.to_string());
            }
            match write(launch).await {
                Err(RecordError::Outdated(_)) => {}
                written => return written,
            }
        }
    }

    /// Looks for pushes since the last poll, such as a revert. Returns `false` if the apply must wait for that.
    async fn fetch_before_launch(&self, run: &Run) -> Result<bool, store::Error> {
        if run.state != State::Applying(Work::Queued) || run.approvals().fetch_overridden_by.is_some() {
            return Ok(true);
        }
        let workspace = self.store.workspace(run.workspace).await?;
        let repositories = self.repositories_of_run(run, &workspace).await?;
        let fetched = join_all(repositories.iter().map(|live| live.fetches.complete_for(run.id))).await;
        Ok(!fetched.contains(&false))
    }

    /// Lets the check notice an engine that was switched while the plan waited. A plan that is applied at once is spared the cost.
    async fn detect_engine_again(&self, run: &Run) {
        let has_waited = run.confirmed_by.is_some() || run.plan_age(self.now()).as_secs() > 0;
        if run.state == State::Applying(Work::Queued)
            && has_waited
            && !run.facts.on_agent
            && let Ok(Some(settings)) =
                snapshot::read(self.store.blobs(), &RunDir::new(&self.data_dir, run.id))
        {
            self.runner.programs().detect_again(&settings.engine, self.runner.host()).await;
        }
    }

    async fn check_launch(&self, run: &Run, why: Option<String>) -> Result<Launch, store::Error> {
        let checked_at = self.store.consent_inputs().revision();
        if run.state == State::Applying(Work::Queued) {
            Box::pin(self.spread_pauses_around(run.workspace)).await?;
        }
        let Readiness { auto_apply, controls, .. } = match &run.plan {
            Some(plan) => {
                let workspace = self.store.workspace(run.workspace).await?;
                self.readiness_with(run, &workspace, plan, None).await?
            }
            None => Readiness::default(),
        };
        let auto_apply = if wants_auto_apply(run.facts) { auto_apply } else { Decision::OFF };
        Ok(Launch { run: run.id, checked_at, auto_apply, controls, why, at: self.now() })
    }
}
