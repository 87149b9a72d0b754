//! Queues destroy runs in removed workspaces.

use store::{Run, Tracked as _, Workspace};
use watcher_rules::{Followed, Pushed};

use super::create::Prepared;
use super::queue::Submission;
use crate::context::Context;
use crate::{Refusal, RunRequest};

impl Context {
    /// Queues a destroy run in a removed workspace.
    pub(crate) async fn queue_destroy(
        &self,
        workspace: &Workspace,
        submission: Submission<'_>,
        request: &RunRequest,
    ) -> Result<Run, Refusal> {
        self.create(self.prepare_destroy(workspace, submission, request).await?).await
    }

    pub(super) async fn prepare_destroy(
        &self,
        workspace: &Workspace,
        mut submission: Submission<'_>,
        request: &RunRequest,
    ) -> Result<Prepared, Refusal> {
        let (settings, mut request) = self.settings.prepare_destroy(workspace, request).await?;
        // These settings are not restricted.
        if let Some(id) = request.configuration_version
            && let Some(commit) = self.store.configuration_version(id).await?.commit
            && commit.pinned.is_some_and(|pinned| pinned.is_unmerged())
        {
            return Err(Refusal::Conflict(
                "this configuration was never merged, so it cannot destroy a removed workspace; name no configuration version".to_owned(),
            ));
        }
        self.join_deletion(workspace, &mut submission, &mut request).await?;
        self.prepare(workspace, settings, submission, &request).await
    }

    /// Makes a destroy of a deleted root part of the commit that deleted it, in place of the one that did not succeed.
    async fn join_deletion(
        &self,
        workspace: &Workspace,
        submission: &mut Submission<'_>,
        request: &mut RunRequest,
    ) -> Result<(), store::Error> {
        let options = &request.options;
        let is_whole =
            !request.plan_only && options.plan.target_addrs.is_empty() && options.exclude_addrs.is_empty();
        let Some(key) = self.settings.repository_of_deleted(workspace).filter(|_| is_whole) else {
            return Ok(());
        };
        let pushes = self.store.tracked::<Pushed>(&key).await?.into_iter();
        let Some(last) = pushes.filter(|push| push.workspace == workspace.id).max_by_key(|push| push.at)
        else {
            return Ok(());
        };
        let earlier = self.store.runs_with(&[last.followed.run]).await?.into_values().next();
        let Some(earlier) = earlier.filter(|run| run.facts.destroy) else { return Ok(()) };
        request.options.change = request.options.change.or(earlier.options.change);
        let followed = Followed::queued(submission.id);
        submission.progress.push(Pushed { at: self.now(), followed, is_repeat: true, ..last }.saved(&key));
        Ok(())
    }
}
