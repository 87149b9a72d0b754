//! Records the events of runs.

use std::collections::BTreeSet;

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::consent::Decision;
use lifecycle::controls::Controls;
use lifecycle::{Event, Facts, Stage, State};
use runner::RunDir;
use store::{Intent, Launch, RecordError, Run, RunEvent, RunUpdate, RunWrite};

use crate::consent::auto_apply;
use crate::context::Context;
use crate::measure;
use crate::run_data::clean_up::clean_up;

impl Context {
    /// Returns the run's facts with auto-apply re-evaluated. Its creator needs apply permission both when queueing and
    /// now.
    pub(crate) async fn facts_now(&self, run: &Run) -> Result<Facts, store::Error> {
        Ok(run.facts.under(&self.auto_apply(run, run.plan.as_ref()).await?))
    }

    /// Records a run event, evaluating auto-apply consent first.
    pub(crate) async fn record(
        &self,
        run: &Run,
        event: Event,
        by: store::Actor,
        why: Option<String>,
        update: RunUpdate,
    ) -> Result<Run, RecordError> {
        if event == Event::Launch {
            return self.launch(run, why, None).await;
        }
        let decision = self.auto_apply(run, update.plan.as_ref().or(run.plan.as_ref())).await?;
        self.record_with(run, event, by, why, update, decision).await
    }

    /// Records a decision only if the run is still in the state for which it was authorized.
    pub(crate) async fn record_decision(
        &self,
        run: &Run,
        event: Event,
        by: store::Actor,
        why: Option<String>,
        update: RunUpdate,
    ) -> Result<Run, RecordError> {
        let happened = self.decided_event(run, event, by, why, update).await?;
        self.commit_event(run.state, Some(run.state), happened).await
    }

    /// Builds the event of a decision. Discarding a queued apply cancels it.
    pub(crate) async fn decided_event(
        &self,
        run: &Run,
        event: Event,
        by: store::Actor,
        why: Option<String>,
        update: RunUpdate,
    ) -> Result<RunEvent, store::Error> {
        let (event, update) = match event {
            Event::Discard if run.state.is_apply_queued() || self.must_not_be_discarded(run).await? => {
                (Event::Cancel, RunUpdate { force_cancel_from: Some(self.now()), ..update })
            }
            _ => (event, update),
        };
        let ends_run = matches!(event, Event::Discard | Event::Cancel | Event::ForceCancel { .. });
        let intent = match by.user().filter(|_| ends_run) {
            Some(user) => self.intent_of(user, run, update.intent).await?,
            None => update.intent,
        };
        let update = RunUpdate { intent, ..update };
        let auto_apply =
            if ends_run { Decision::OFF } else { self.auto_apply(run, run.plan.as_ref()).await? };
        self.checked_event(run, event, by, why, update, auto_apply).await
    }

    /// What a user's stop of the run means. Only those who may apply start a pause.
    pub(crate) async fn intent_of(
        &self,
        user: &str,
        run: &Run,
        intent: Intent,
    ) -> Result<Intent, store::Error> {
        let workspace = self.store.workspace(run.workspace).await?;
        let may_apply = self.access(Principal::parse(user), &workspace).allows(Action::Apply);
        Ok(if may_apply { intent } else { Intent::Displacement })
    }

    /// Like [`Self::record`], with the auto-apply decision supplied by the caller.
    pub(crate) async fn record_with(
        &self,
        run: &Run,
        event: Event,
        by: store::Actor,
        why: Option<String>,
        update: RunUpdate,
        auto_apply: Decision,
    ) -> Result<Run, RecordError> {
        if event == Event::Launch {
            return self.launch(run, why, Some(auto_apply)).await;
        }
        let plan = update.plan.as_ref().or(run.plan.as_ref());
        let why = why.or_else(|| auto_apply::note(&auto_apply, run, plan, event));
        let happened = self.checked_event(run, event, by, why, update, auto_apply).await?;
        self.commit_event(run.state, None, happened).await
    }

    /// Launches the run's queued stage. `decided` replaces the auto-apply decision.
    async fn launch(
        &self,
        run: &Run,
        why: Option<String>,
        decided: Option<Decision>,
    ) -> Result<Run, RecordError> {
        let write = |launch: Launch| {
            self.store.launch(Launch { auto_apply: decided.clone().unwrap_or(launch.auto_apply), ..launch })
        };
        let run = Box::pin(self.launch_with(run, why, write)).await?;
        report(&run, Event::Launch);
        Ok(run)
    }

    /// Builds the event, with what binds it if it passes the gate.
    async fn checked_event(
        &self,
        run: &Run,
        event: Event,
        by: store::Actor,
        why: Option<String>,
        update: RunUpdate,
        auto_apply: Decision,
    ) -> Result<RunEvent, store::Error> {
        let controls = match event {
            Event::Confirm => {
                // An approval counts only if it has shown each of the plan's warnings.
                let readiness = self.readiness_of(run, &self.store.workspace(run.workspace).await?).await?;
                Controls { hold: None, ..readiness.controls }
            }
            _ => Controls::default(),
        };
        let at = self.now();
        Ok(RunEvent { run: run.id, event, auto_apply, controls, by, why, at, update })
    }

    async fn commit_event(
        &self,
        seen: State,
        decided_in: Option<State>,
        happened: RunEvent,
    ) -> Result<Run, RecordError> {
        let (id, event) = (happened.run, happened.event);
        if seen == State::Pending {
            let write = RunWrite::Event { decided_in, happened: Box::new(happened) };
            return self.record_together(vec![write]).await?.pop().ok_or(RecordError::StateChanged(id));
        }
        let run = self.store.record_in(decided_in, happened).await?;
        report(&run, event);
        Ok(run)
    }

    /// Makes the writes in one transaction, and cleans up after the pending runs that they end, since those have no actor.
    /// Completes even if the caller is dropped. After a crash, startup cleans up instead.
    pub(crate) async fn record_together(&self, writes: Vec<RunWrite>) -> Result<Vec<Run>, RecordError> {
        let store = self.store.clone();
        let data_dir = self.data_dir.clone();
        let unclean = self.pending_cleanup.clone();
        let events = Vec::from_iter(writes.iter().map(RunWrite::event));
        let recording = async_util::spawn(store::with_current_audit(async move {
            let runs = store.record_together(writes).await?;
            for run in &runs {
                if run.state.is_final() && run.state.stage() == Stage::Pending {
                    clean_up(&unclean, RunDir::new(&data_dir, run.id), run.id, BTreeSet::new()).await;
                }
            }
            Ok(runs)
        }));
        let runs = recording.await.unwrap_or(Err(RecordError::Store(store::Error::Closed)))?;
        for (run, event) in runs.iter().zip(events).filter_map(|(run, event)| Some((run, event?))) {
            report(run, event);
        }
        Ok(runs)
    }
}

fn report(run: &Run, event: Event) {
    tracing::info!(run = %run.id, state = %run.state, "{}", event.name());
    measure::recorded(run.state);
}
