//! Whether the runs of a change can continue without a user.

use std::collections::HashSet;

use lifecycle::State;
use lifecycle::access::Action;
use lifecycle::rollout::Blocker;
use store::{Run, Workspace};

use super::consent::Decision;
use crate::Engine;

impl Engine {
    /// Whether every run has finished or needs a user, and no further run is about to be queued. `followed_up` is the
    /// run triggers' journal cursor, read before the runs.
    pub async fn are_settled(
        &self,
        runs: &[(&Run, &Workspace)],
        followed_up: i64,
    ) -> Result<bool, store::Error> {
        // Nothing starts in a held workspace until the config file is fixed.
        let can_continue = |run: &Run, workspace: &Workspace| {
            workspace.hold_reason().is_none() || run.state.execution().is_some()
        };
        let runs: Vec<&Run> = runs
            .iter()
            .filter(|(run, workspace)| can_continue(run, workspace))
            .map(|(run, _)| *run)
            .collect();
        let runs = || runs.iter().copied();
        let is_working =
            |run: &Run| !run.state.is_final() && !run.state.waits_for_person() && run.state != State::Pending;
        if runs().any(is_working) || runs().take(1).any(|run| self.context.watched.is_queueing(run.workspace))
        {
            return Ok(false);
        }
        if let Some(last) =
            runs().filter(|run| run.state == State::Applied).max_by_key(|run| run.state_changed_at)
            && self.context.store.journal(last.id).await?.last().is_some_and(|entry| entry.seq > followed_up)
        {
            return Ok(false);
        }
        for run in runs() {
            if self.is_about_to_auto_apply(run).await? {
                return Ok(false);
            }
        }
        let mut visited = HashSet::new();
        let mut blocked: Vec<_> =
            runs().filter(|run| run.state == State::Pending).map(|run| run.id).collect();
        let own: HashSet<_> = blocked.iter().copied().collect();
        while let Some(id) = blocked.pop() {
            if !visited.insert(id) {
                continue;
            }
            let run = self.context.store.run(id).await?;
            if run.state.waits_for_person()
                && !own.contains(&id)
                && !self.is_about_to_auto_apply(&run).await?
            {
                continue;
            }
            if run.state != State::Pending || run.entry().bypasses_queue {
                return Ok(false);
            }
            let workspace = self.context.store.workspace(run.workspace).await?;
            if workspace.lock.is_some() || workspace.hold_reason().is_some() {
                continue;
            }
            let queue = self.context.store.queue(run.workspace).await?;
            match queue.iter().find(|entry| !entry.bypasses_queue) {
                Some(first) if first.run != id => blocked.push(first.run),
                _ if !run.entry().is_ordered => return Ok(false),
                _ => match Box::pin(self.context.upstream_blocker(run.workspace, id)).await? {
                    Some((_, Blocker::Unfinished(upstream))) => blocked.push(upstream),
                    Some((_, Blocker::Failed(_))) => {}
                    Some((_, Blocker::Abandoned(_))) | None => return Ok(false),
                },
            }
        }
        Ok(true)
    }

    async fn is_about_to_auto_apply(&self, run: &Run) -> Result<bool, store::Error> {
        Ok(run.state == State::PolicyChecked
            && Box::pin(Decision::of(&self.context, run, run.plan.as_ref()))
                .await?
                .permissions()
                .allows(Action::Apply))
    }
}
