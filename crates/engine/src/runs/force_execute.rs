//! Force-executes a pending run.

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::id::RunId;
use lifecycle::queue::{ForceExecuteError, is_applying, runs_to_preempt};
use lifecycle::{Event, step};
use store::{Actor, RecordError, RunUpdate};

use crate::runs::request::check_text;
use crate::{Engine, Refusal};

impl Engine {
    /// Moves a pending run to the front by discarding or canceling the runs ahead of it. Never stops an apply
    /// that has started.
    /// `comment` is recorded in their journals.
    ///
    /// # Errors
    /// [`Refusal`] if the run or permission is missing, something else blocks the run, or no earlier run can be stopped.
    /// Runs that were stopped before the error stay stopped.
    pub async fn force_execute(
        &self,
        caller: Principal<'_>,
        run: RunId,
        comment: Option<String>,
    ) -> Result<(), Refusal> {
        check_text("/comment", comment.as_deref().unwrap_or_default())?;
        let (run, workspace) = self.run_for(caller, run, Action::Apply).await?;
        let readiness = self.readiness(caller, &[(&run, &workspace)]).await?.pop().unwrap_or_default();
        if let Some(ending) = &readiness.ending {
            return Err(Refusal::Conflict(format!("the run is about to end: {ending}")));
        }
        if let Some(blocker) = readiness.blockers.iter().find(|blocker| blocker.outlasts_preemption()) {
            let remedy = blocker.remedy(&run.id.to_string(), &workspace.name);
            return Err(Refusal::Conflict(format!(
                "the run would not start, because it is waiting for {blocker}. {remedy}"
            )));
        }
        let queue = self.context.store.queue(workspace.id).await?;
        for other in runs_to_preempt(&queue, run.id).map_err(conflict)? {
            let why = match &comment {
                Some(comment) => format!("{} goes first: {comment}", run.id),
                None => format!("{} goes first", run.id),
            };
            self.preempt(caller, other, why).await?;
        }
        Ok(())
    }

    async fn preempt(&self, caller: Principal<'_>, run: RunId, why: String) -> Result<(), Refusal> {
        loop {
            let (current, workspace) = self.run_for(caller, run, Action::Read).await?;
            // Its apply was launched concurrently.
            if is_applying(current.state) {
                return Err(conflict(ForceExecuteError::Applying(run)));
            }
            let can_be_declined = step(current.state, current.facts, Event::Discard).is_ok();
            let event = if can_be_declined { Event::Discard } else { Event::Cancel };
            self.authorize_on(caller, &current, &workspace, Action::Cancel)?;
            let update = RunUpdate {
                force_cancel_from: Some(self.force_cancel_from()),
                is_displacement: true,
                ..RunUpdate::default()
            };
            let (by, why) = (Actor::User(caller.name()), Some(why.clone()));
            match self.context.record_decision(&current, event, by, why, update).await {
                // It has ended, or is about to.
                Ok(_) | Err(RecordError::Illegal(_)) => return Ok(()),
                Err(RecordError::StateChanged(_)) => {}
                Err(RecordError::Store(error)) => return Err(error.into()),
                Err(error) => return Err(Refusal::Conflict(error.to_string())),
            }
        }
    }
}

fn conflict(why: ForceExecuteError) -> Refusal {
    Refusal::Conflict(why.to_string())
}
