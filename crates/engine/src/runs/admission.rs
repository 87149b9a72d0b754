//! Carries out a queue's readiness: ends the runs that can never continue, and finds those that may take a slot.

use lifecycle::approvals::Change;
use lifecycle::attention::{Attention, WaitingPlan};
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::queue::Entry;
use lifecycle::readiness::{Ending, Readiness};
use store::{Actor, RecordError, Run, RunUpdate};

use crate::context::Context;
use crate::readiness::examine::has_consent;

impl Context {
    /// Returns the runs of `queue` that may take a slot, and when it must be examined again.
    pub(crate) async fn admit(
        &self,
        workspace: WorkspaceId,
        queue: &[Entry],
    ) -> Result<(Vec<RunId>, Attention), store::Error> {
        if queue.is_empty() {
            return Ok((Vec::new(), Attention::Always));
        }
        let workspace = self.store.workspace(workspace).await?;
        let idle = queue.iter().filter(|entry| entry.state.execution().is_none()).map(|entry| entry.run);
        let runs = self.store.runs_with(&Vec::from_iter(idle)).await?;
        let readiness = self.readiness_of_queue(&workspace, queue, &runs).await?;
        // Newest first, so that none starts while the others are being ended.
        for (entry, ending) in
            queue.iter().zip(&readiness).rev().filter_map(|(entry, one)| Some((entry, one.ending.as_ref()?)))
        {
            // A push can change a discovered workspace's settings. Its own run is about to take this one's place.
            if matches!(ending, Ending::Changed(_)) && self.repositories.is_queueing(workspace.id) {
                continue;
            }
            if let Err(RecordError::Store(error)) = self.end(entry, ending).await {
                tracing::error!(run = %entry.run, %error, "can't end the run; trying again");
            }
        }
        let admitted = queue.iter().zip(&readiness).filter(|(_, readiness)| readiness.may_take_slot());
        let attention = queue.iter().zip(&readiness).map(|(entry, readiness)| {
            let run = runs.get(&entry.run).filter(|run| run.state == entry.state);
            run.map_or(Attention::Always, |run| attention(run, readiness))
        });
        Ok((admitted.map(|(entry, _)| entry.run).collect(), attention.max().unwrap_or(Attention::Always)))
    }

    /// A confirmation changes no state, so a plan may have got a new one meanwhile.
    async fn still_ends(&self, run: &Run, ending: &Ending) -> Result<bool, store::Error> {
        if !run.state.waits_for_person() || run.approvals().confirmations.is_empty() {
            return Ok(true);
        }
        let workspace = self.store.workspace(run.workspace).await?;
        Ok(self.readiness_of(run, &workspace).await?.ending.as_ref() == Some(ending))
    }

    /// Does nothing if the run has started or been confirmed meanwhile.
    async fn end(&self, entry: &Entry, ending: &Ending) -> Result<(), RecordError> {
        let run = self.store.run(entry.run).await?;
        if run.state == entry.state && self.still_ends(&run, ending).await? {
            let repeat = ending.cause_to_repeat().filter(|_| run.is_repeatable());
            // Whoever follows a queued apply must learn that it did not happen, unless another run takes its place.
            let is_replaced = repeat.is_some() || matches!(ending, Ending::Superseded(_));
            let error = (run.state.is_apply_queued() && !is_replaced)
                .then(|| format!("the plan was not applied: {ending}; plan again"));
            let why = error.clone().unwrap_or_else(|| match ending {
                Ending::Changed(_) if !is_replaced => {
                    format!("{ending}; use `signalbox run replan {}`", run.id)
                }
                Ending::Changed(_) => format!("{ending}, so it is planned again"),
                _ => ending.to_string(),
            });
            let update = RunUpdate {
                failure: error.map(Into::into),
                approvals: Vec::from_iter(repeat.map(Change::Repeat)),
                ..RunUpdate::default()
            };
            self.record_decision(&run, ending.event(), Actor::System, Some(why), update).await?;
        }
        Ok(())
    }
}

fn attention(run: &Run, readiness: &Readiness) -> Attention {
    let plan = WaitingPlan {
        has_consent: has_consent(run),
        has_inputs: !run.inputs().is_empty(),
        lacks_authors: run.approvals().authors.as_ref().is_some_and(|authors| authors.is_provisional),
    };
    Attention::of(run.state, run.entry().awaits_agent().is_some(), readiness, plan)
}
