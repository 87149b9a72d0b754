//! Checks a run's commit against its workspace's verdicts and newer pushes.

use automation::Cursor;
use lifecycle::id::WorkspaceId;
use lifecycle::queue::{Entry, is_in_apply_phase};
use lifecycle::revision::{Candidate, Objection};
use lifecycle::{Event, State};
use store::{Actor, RecordError, Run, RunUpdate};

use crate::Engine;
use crate::context::Context;

impl Context {
    /// Returns the reason, if any, why the run's commit must not be auto-applied. See [`Candidate::lacks_review`].
    pub(crate) async fn objection(
        &self,
        run: &Run,
        lacks_review: bool,
    ) -> Result<Option<Objection>, store::Error> {
        let Some(sha) = self.store.verdict_key(run).await? else { return Ok(None) };
        if run.options.commit.as_ref().is_some_and(|commit| commit.was_outdated) {
            return Ok(Some(Objection::Superseded));
        }
        let registry = self.registry().await?;
        let watch = registry.watch_of(run.workspace).map(|(_, watch)| watch);
        if watch.is_some_and(|watch| watch.supersede)
            && run.is_push()
            && !is_in_apply_phase(run.state)
            && self.newer_commit(run).await?.is_some()
        {
            return Ok(Some(Objection::Superseded));
        }
        let verdicts = self.store.baseline(run.workspace).await?.verdicts;
        let candidate = Candidate {
            sha: &sha,
            arrival: run.revision().map(|revision| revision.arrival),
            is_watched: watch.is_some(),
            is_indirect: run.facts.cause.is_indirect(),
            lacks_review,
        };
        // A run without a revision was rejected under its commit.
        let of_commit = run
            .options
            .commit
            .as_ref()
            .filter(|commit| verdicts.is_rejected(&commit.sha) && !verdicts.is_accepted(&sha));
        let objection = of_commit.map(|_| Objection::Rejected).or(verdicts.objection(candidate));
        if objection.is_some() || candidate.arrival.is_some() || watch.is_none() || verdicts.is_accepted(&sha)
        {
            return Ok(objection);
        }
        // The run fetched its own commit. Only the cursor can show that this is neither rejected code nor a rollback.
        let cursor = self.store.tracked::<Cursor>(run.workspace).await?.pop();
        let cursor = cursor.filter(|cursor| cursor.position.tip.as_ref().is_some_and(|tip| tip.sha == sha));
        Ok(cursor.and_then(|cursor| cursor.revision()).map_or(Some(Objection::Unverified), |revision| {
            verdicts.objection(Candidate { sha: &revision.sha, arrival: Some(revision.arrival), ..candidate })
        }))
    }

    async fn newer_commit(&self, run: &Run) -> Result<Option<String>, store::Error> {
        if run.state.is_final() || run.facts.plan_only || (run.options.commit.is_none() && !run.facts.fetches)
        {
            return Ok(None);
        }
        let Some(cursor) = self.store.tracked::<Cursor>(run.workspace).await?.pop() else { return Ok(None) };
        let Some((current, own)) = cursor.revision().zip(self.store.verdict_key(run).await?) else {
            return Ok(None);
        };
        // Without a revision, only the order of the runs shows which commit is newer.
        let is_behind = run
            .options
            .commit
            .as_ref()
            .is_some_and(|commit| commit.revision.is_some() || commit.was_outdated)
            || self.store.runs_with(cursor.run.as_slice()).await?.values().any(|pushed| pushed.seq > run.seq);
        let is_own =
            current.sha == own || run.options.commit.as_ref().is_some_and(|commit| commit.sha == current.sha);
        Ok((is_behind && !is_own).then_some(current.sha))
    }

    /// Discards the runs of pushes that a newer push has replaced. `entries` is the workspace's queue.
    pub(crate) async fn discard_superseded(
        &self,
        workspace: WorkspaceId,
        entries: &[Entry],
    ) -> Result<(), store::Error> {
        let queued = || entries.iter().filter(|entry| !entry.bypasses_queue);
        let is_alone = queued().count() < 2 && !queued().any(|entry| entry.state.waits_for_person());
        if is_alone || !queued().any(|entry| entry.is_ordered) {
            return Ok(());
        }
        let supersedes_plans =
            self.registry().await?.watch_of(workspace).is_some_and(|(_, watch)| watch.supersede);
        let can_go = |state: State| state == State::Pending || (supersedes_plans && state.waits_for_person());
        let mut ids: Vec<_> = queued().filter(|entry| can_go(entry.state)).map(|entry| entry.run).collect();
        if ids.is_empty() {
            return Ok(());
        }
        let Some(newest) = self.store.tracked::<Cursor>(workspace).await?.pop().and_then(|cursor| cursor.run)
        else {
            return Ok(());
        };
        ids.retain(|id| *id != newest);
        let runs = self.store.runs_with(&ids).await?;
        for run in ids.iter().rev().filter_map(|id| runs.get(id)) {
            if run.is_push() && can_go(run.state) {
                let why = Some(format!("superseded by {newest}, which has a newer commit"));
                // If it has started or been confirmed meanwhile, it goes first.
                if let Err(RecordError::Store(error)) =
                    self.record_decision(run, Event::Discard, Actor::System, why, RunUpdate::default()).await
                {
                    return Err(error);
                }
            }
        }
        Ok(())
    }
}

impl Engine {
    /// Returns the newer commit, if any, that changed the workspace's code after this unfinished run's commit.
    pub async fn newer_commit(&self, run: &Run) -> Result<Option<String>, store::Error> {
        self.context.newer_commit(run).await
    }
}
