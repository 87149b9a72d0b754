//! Says no to a change in one of its workspaces, also if its run there has already ended.

use authz::Principal;
use lifecycle::State;
use lifecycle::access::Action;
use lifecycle::id::RunId;
use lifecycle::queue::is_applying;
use store::{Intent, Run, RunWrite};

use crate::request::check_text;
use crate::{Engine, Refusal, RunAction};

impl Engine {
    /// Discards a run of a change. If that is not possible, as when a later push has replaced it, this pauses its workspace
    /// instead, which ends the confirmations of the plans that may contain its code.
    ///
    /// # Errors
    /// As [`Engine::act`], also if the run is still in progress.
    pub async fn discard_in_change(
        &self,
        caller: Principal<'_>,
        run: RunId,
        comment: Option<String>,
    ) -> Result<(), Refusal> {
        check_text("/comment", comment.as_deref().unwrap_or_default())?;
        let Err(refusal) = self.act(caller, run, RunAction::Discard, comment.clone()).await else {
            return Ok(());
        };
        let (run, workspace) = self.run_for(caller, run, Action::Discard).await?;
        if self.authorize_on(caller, &run, &workspace, Action::Apply).is_err() {
            return Err(refusal);
        }
        let store = &self.context.store;
        let is_undecided = !store.undecided_runs(&[&run]).await?.is_empty();
        if !is_undecided && !self.goes_on_downstream(&run).await? {
            return Err(refusal);
        }
        let note = self.note(caller, &run, &workspace, "Discarded the change", comment.as_deref());
        let stop =
            RunWrite::Refusal { run: run.id, intent: Intent::Refusal, by: caller.name(), at: self.now() };
        store::audited_as("run.flag", store.record_together(vec![stop])).await.map_err(Refusal::of_record)?;
        store::unaudited(store.create(note)).await?;
        if run.state.is_final() && is_undecided {
            return Ok(());
        }
        let state = run.state.name();
        Err(Refusal::Conflict(format!(
            "the run is {state}, but the workspace is paused, so its later plans wait for a person"
        )))
    }

    /// Whether the run is being applied, or has just been, so that its triggers may carry the change further.
    async fn goes_on_downstream(&self, run: &Run) -> Result<bool, store::Error> {
        if run.state != State::Applied {
            return Ok(is_applying(run.state));
        }
        let registry = self.context.repositories.registry().await?;
        let last_apply = self.context.store.baseline(run.workspace).await?.rollout.last_apply;
        Ok(last_apply == Some(run.id) && !registry.triggers.descendants(run.workspace).is_empty())
    }

    /// Like [`Self::discard_in_change`], but a stage in progress is canceled.
    ///
    /// # Errors
    /// As [`Engine::act`].
    pub async fn stop_in_change(
        &self,
        caller: Principal<'_>,
        run: RunId,
        comment: Option<String>,
    ) -> Result<(), Refusal> {
        loop {
            let (before, _) = self.run_for(caller, run, Action::Read).await?;
            if !before.state.is_final() && before.cancel.is_some() {
                return Ok(());
            }
            let stopped =
                if before.state.is_final() || lifecycle::wire::actions(before.state, false).is_discardable {
                    self.discard_in_change(caller, run, comment.clone()).await
                } else {
                    self.act(caller, run, RunAction::Cancel, comment.clone()).await.map(drop)
                };
            // The run may have moved on to a state that needs the other action.
            if stopped.is_ok() || self.context.store.run(run).await?.state == before.state {
                return stopped;
            }
        }
    }
}
