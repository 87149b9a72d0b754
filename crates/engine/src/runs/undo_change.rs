//! Records an undo whole: its pauses, its runs, and the end of the runs that the change still has.

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::id::{ChangeId, RunId};
use lifecycle::queue::is_applying;
use lifecycle::{Event, wire};
use store::{AuditEvent, Intent, RecordError, Run, RunUpdate, RunWrite};

use crate::{Engine, Refusal};

/// What an undo does in one workspace.
#[derive(Debug, Default)]
pub struct UndoPart {
    /// The run to take back, if there is earlier code to restore.
    pub undoes: Option<RunId>,
    /// The change's runs that may still be applied, by themselves or by a later run.
    pub stops: Vec<RunId>,
}

/// The result of an [`UndoPart`].
#[derive(Debug, Default)]
pub struct UndoResult {
    /// The new run, or why there is none. `None` unless the part restores code.
    pub queued: Option<Result<RunId, Refusal>>,
    /// Why a run could not be stopped.
    pub unstopped: Option<Refusal>,
}

/// Returns the entry of the audit log for a run that is undone, or that is stopped with this event.
pub type UndoAudit<'a> = &'a (dyn Fn(RunId, Option<Event>) -> AuditEvent + Sync);

impl Engine {
    /// Queues the runs of an undo as `change`, and stops the undone change, in one transaction. Downstream workspaces must come first.
    ///
    /// # Errors
    /// [`Refusal`] if nothing could be stored.
    pub async fn undo(
        &self,
        caller: Principal<'_>,
        change: ChangeId,
        parts: &[UndoPart],
        audit: UndoAudit<'_>,
    ) -> Result<Vec<UndoResult>, Refusal> {
        let stopped = Vec::from_iter(parts.iter().flat_map(|part| &part.stops).copied());
        let _withheld = self.withhold(caller, &stopped).await?;
        let mut results = Vec::new();
        let mut prepared = Vec::new();
        for part in parts {
            let mut result = UndoResult::default();
            if let Some(run) = part.undoes {
                result.queued = Some(match Box::pin(self.prepare_undo(caller, run, change)).await {
                    Err(failure @ Refusal::Failed(_)) => return Err(failure),
                    Err(refusal) => Err(refusal),
                    Ok(one) => {
                        let id = one.new.id;
                        prepared.push((one, run));
                        Ok(id)
                    }
                });
            }
            results.push(result);
        }
        let runs = Vec::from_iter(prepared.iter().map(|(one, _)| one));
        loop {
            let mut writes = Vec::new();
            for (part, result) in parts.iter().zip(&mut results) {
                for run in &part.stops {
                    match Box::pin(self.stop_for_undo(caller, *run, change)).await {
                        Ok(write) => {
                            let event = audit(*run, Some(write.event().unwrap_or(Event::Discard)));
                            writes.push(RunWrite::Audited(Box::new(event), Box::new(write)));
                        }
                        Err(failure @ Refusal::Failed(_)) => return Err(failure),
                        Err(refusal) => result.unstopped = Some(refusal),
                    }
                }
            }
            writes.extend(prepared.iter().map(|(one, undone)| one.write(audit(*undone, None))));
            match self.context.create_together(&runs, writes).await {
                // A plan has ended meanwhile.
                Err(RecordError::StateChanged(_)) => {}
                written => return written.map(|_| results).map_err(Refusal::of_record),
            }
        }
    }

    /// An apply that has started is left to finish.
    async fn stop_for_undo(
        &self,
        caller: Principal<'_>,
        run: RunId,
        change: ChangeId,
    ) -> Result<RunWrite, Refusal> {
        let (run, workspace) = self.run_for(caller, run, Action::Read).await?;
        let event = stopping_event(&run);
        self.authorize_on(caller, &run, &workspace, event.and_then(Action::of).unwrap_or(Action::Discard))?;
        let intent = self.context.intent_of(&caller.name(), &run, Intent::Undo(change)).await?;
        let Some(event) = event else {
            return Ok(RunWrite::Refusal { run: run.id, intent, by: caller.name(), at: self.now() });
        };
        let force_cancel_from = (event == Event::Cancel).then(|| self.force_cancel_from());
        let update = RunUpdate { intent, force_cancel_from, ..RunUpdate::default() };
        Ok(self.event_by(caller, &run, event, Some("The change is undone".to_owned()), update).await?)
    }
}

fn stopping_event(run: &Run) -> Option<Event> {
    match run.state {
        state if state.is_final() || is_applying(state) || run.cancel.is_some() => None,
        state if wire::is_discardable(state) => Some(Event::Discard),
        _ => Some(Event::Cancel),
    }
}
