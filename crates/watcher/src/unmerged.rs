//! What the plans of pull requests and of working trees share: whether a merge affects a workspace, and the run that plans it.

use std::borrow::Cow;

use config::PullRequestConfig;
use engine::repositories::{Repository, Watch};
use engine::{Refusal, RunRequest, Submission, WatcherPort};
use lifecycle::Refresh;
use store::{Cause, PlannedMerge, Run, Workspace};
use vcs_types::Tip;
use watcher_rules::Impact;
use watcher_rules::discovery::Proposal;

use crate::triggers::{Diffs, MOVED};

/// A workspace as it would be after a merge.
pub(crate) struct Merged<'a> {
    pub(crate) watch: Cow<'a, Watch>,
    proposal: Option<&'a Proposal>,
    has_moved: bool,
}

impl<'a> Merged<'a> {
    /// `None` if the merge leaves it nothing to plan.
    pub(crate) fn of(
        repository: &Repository,
        watch: &'a Watch,
        proposal: Option<&'a Proposal>,
    ) -> Option<Self> {
        let root = proposal.and_then(Proposal::root);
        let is_absent = watch.is_proposed() || repository.retired.contains_key(&watch.workspace);
        if proposal == Some(&Proposal::Dropped) || is_absent && root.is_none() {
            return None;
        }
        let mut merged = Self { watch: Cow::Borrowed(watch), proposal, has_moved: false };
        if let Some(root) = root
            && let Some(own) = &mut merged.watch.to_mut().root
        {
            merged.has_moved = own.directory != root.id.directory;
            own.directory.clone_from(&root.id.directory);
            own.files.extend(root.var_files.iter().chain(&root.backend_config_files).cloned());
        }
        Some(merged)
    }

    /// Why the merge `to` of the commit `from` affects it, if it does.
    pub(crate) async fn reason_to_plan(
        &self,
        diffs: &mut Diffs<'_>,
        from: Option<&str>,
        to: &str,
    ) -> Result<Option<String>, git_mirror::Error> {
        Ok(match (self.proposal, diffs.impact(&self.watch, from, to).await?) {
            (Some(Proposal::Deleted), _) => Some("its root module is deleted".to_owned()),
            (Some(Proposal::Added(_)), Impact::Unaffected(_)) => Some("its root module is new".to_owned()),
            (Some(Proposal::Changed(_)), Impact::Unaffected(_)) if self.has_moved => Some(MOVED.to_owned()),
            (_, Impact::Affected(reason)) if !diffs.excludes(&self.watch, to, "plan").await? => Some(reason),
            _ => None,
        })
    }
}

/// The code that one workspace is to plan.
pub(crate) struct Unmerged<'a> {
    pub(crate) repository: &'a Repository,
    pub(crate) head: Tip,
    pub(crate) cause: Cause,
    pub(crate) merge: PlannedMerge,
    pub(crate) proposal: Option<&'a Proposal>,
}

impl Unmerged<'_> {
    /// Queues `request` as a restricted plan of this code. `admit` decides by the current settings whether the workspace plans it,
    /// and with which refresh.
    pub(crate) async fn queue(
        self,
        context: &WatcherPort,
        workspace: &Workspace,
        submission: Submission<'_>,
        mut request: RunRequest,
        admit: impl FnOnce(Option<&PullRequestConfig>) -> Result<Refresh, Refusal>,
    ) -> Result<Run, Refusal> {
        let Self { repository, head, cause, mut merge, proposal } = self;
        let mut settings = context.settings().for_pull_request(workspace, proposal).await?;
        request.plan_only = true;
        request.destroy = proposal == Some(&Proposal::Deleted);
        if request.destroy {
            request.configuration_version =
                context.settings().applied_configuration(workspace, &settings).await?;
            if request.configuration_version.is_none() {
                merge.commit.clone_from(&merge.base);
            }
        }
        // A reload may have added credentials together with their restrictions, so these must be at least as new.
        let registry = context.repositories().registry().await?;
        let current = registry.repositories.get(&repository.key);
        let watch = current
            .and_then(|now| now.watches.get(&workspace.id).or_else(|| now.retired.get(&workspace.id)))
            .ok_or_else(|| Refusal::Conflict("the workspace no longer follows this repository".to_owned()))?;
        request.options.plan.refresh = admit(watch.pull_requests.as_ref())?;
        engine::restrict_for_pull_request(&mut settings, &watch.rules_for_unmerged());
        let mut commit = repository.pinned(watch, head, cause, Some(&merge.base));
        commit.merge = Some(merge);
        request.options.commit = Some(commit);
        context.queue_with(workspace, settings, submission, &request).await
    }
}
