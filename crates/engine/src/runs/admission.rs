//! Carries out a queue's readiness: ends the runs that can never continue, and finds those that may take a slot.

use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::queue::Entry;
use lifecycle::readiness::Ending;
use store::{Actor, RecordError, RunUpdate};

use crate::context::Context;

impl Context {
    /// Returns the runs of `queue` that may take a slot.
    pub(crate) async fn admit(
        &self,
        workspace: WorkspaceId,
        queue: &[Entry],
    ) -> Result<Vec<RunId>, store::Error> {
        if queue.is_empty() {
            return Ok(Vec::new());
        }
        let workspace = self.store.workspace(workspace).await?;
        let readiness = self.readiness_of_queue(&workspace, queue).await?;
        // Newest first, so that none starts while the others are being ended.
        for (entry, ending) in
            queue.iter().zip(&readiness).rev().filter_map(|(entry, one)| Some((entry, one.ending.as_ref()?)))
        {
            if let Err(RecordError::Store(error)) = self.end(entry, ending).await {
                tracing::error!(run = %entry.run, %error, "can't end the run; trying again");
            }
        }
        let admitted = queue.iter().zip(&readiness).filter(|(_, readiness)| readiness.may_take_slot());
        Ok(admitted.map(|(entry, _)| entry.run).collect())
    }

    /// Does nothing if the run has started or been confirmed meanwhile.
    async fn end(&self, entry: &Entry, ending: &Ending) -> Result<(), RecordError> {
        let run = self.store.run(entry.run).await?;
        if run.state == entry.state {
            let why = Some(ending.to_string());
            self.record_decision(&run, ending.event(), Actor::System, why, RunUpdate::default()).await?;
        }
        Ok(())
    }
}
