//! Queues and cancels the runs that a pull request's record calls for.

use authz::Principal;
use config::PullRequestConfig;
use futures::StreamExt as _;
use lifecycle::access::DAEMON;
use lifecycle::id::WorkspaceId;
use lifecycle::{Priority, RunCause};
use store::{Cause, PlannedMerge, Run, RunOptions};
use vcs_types::{GitName, Tip};
use watcher_rules::{Entry, Followed, Hold, Merge, Progress, PullRequest};

use crate::order::QUEUED_AT_ONCE;
use crate::pull_requests::PullRequests;
use crate::records::SOURCE;
use crate::unmerged::Unmerged;
use engine::Submission;
use engine::{Refusal, RunRequest};

impl PullRequests<'_> {
    /// Cancels outdated runs, queues requested ones, and returns the updated record. `stored` already has each new
    /// run's ID, so a crash cannot duplicate one.
    pub(crate) async fn carry_out(&self, stored: &PullRequest) -> Result<PullRequest, store::Error> {
        let mut record = stored.clone();
        let why = if record.closed.is_some() {
            "the pull request was closed"
        } else {
            "the pull request's plan is outdated"
        };
        self.context.cancel(&std::mem::take(&mut record.outdated), why).await?;
        let requested =
            record.plans.iter_mut().filter(|(_, entry)| matches!(entry.progress, Progress::Requested { .. }));
        let starts: Vec<_> = requested.map(|(id, entry)| self.start(stored, *id, entry)).collect();
        let started: Vec<_> = futures::stream::iter(starts).buffer_unordered(QUEUED_AT_ONCE).collect().await;
        started.into_iter().collect::<Result<(), _>>()?;
        Ok(record)
    }

    async fn start(
        &self,
        record: &PullRequest,
        workspace: WorkspaceId,
        entry: &mut Entry,
    ) -> Result<(), store::Error> {
        let Progress::Requested { run, by, is_replan } = &entry.progress else { return Ok(()) };
        let queued = match (self.context.store().runs_with(&[*run]).await?.remove(run), record.merge.clone())
        {
            (Some(existing), _) => Ok(existing),
            _ if record.closed.is_some() => {
                entry.progress = Progress::Held(Hold::Closed);
                return Ok(());
            }
            (None, Merge::Clean { base, commit }) => {
                let priority = match by.as_str() {
                    _ if *is_replan => Priority::Background,
                    DAEMON => Priority::Automatic,
                    _ => Priority::Interactive,
                };
                let merge = PlannedMerge {
                    base,
                    commit,
                    is_on_branch: record.trusted,
                    is_approved: entry.is_approved,
                };
                Box::pin(self.queue(
                    record,
                    workspace,
                    merge,
                    Submission {
                        by: Principal::parse(by),
                        priority,
                        ..Submission::by_daemon(*run, RunCause::PullRequest)
                    },
                ))
                .await
            }
            (None, _) => return Ok(()),
        };
        match queued {
            Ok(run) => {
                entry.progress = Progress::Started(Followed::planning(run.id));
                entry.commit = run.options.commit.and_then(|commit| commit.merge).map(|merge| merge.commit);
            }
            Err(Refusal::Failed(error)) if error.is_transient() => return Err(error),
            Err(why) => (entry.reason, entry.progress) = (why.to_string(), Progress::Held(Hold::Refused)),
        }
        Ok(())
    }

    async fn queue(
        &self,
        record: &PullRequest,
        id: WorkspaceId,
        merge: PlannedMerge,
        submission: Submission<'_>,
    ) -> Result<Run, Refusal> {
        let workspace = self.context.store().workspace(id).await?;
        let is_approved = merge.is_approved;
        let admit = |config: Option<&PullRequestConfig>| {
            let config = config.filter(|config| record.provenance().hold(config, is_approved).is_none());
            let refresh = config.map(|config| record.refresh(id, config.refresh));
            refresh.ok_or_else(|| {
                Refusal::Conflict("the workspace no longer plans this pull request".to_owned())
            })
        };
        let code = Unmerged {
            repository: self.repository,
            head: Tip { name: GitName::Branch(record.head_branch.clone()), sha: record.head.clone() },
            cause: Cause::PullRequest(record.link.clone()),
            merge,
            proposal: record.roots.workspaces.get(&workspace.name),
        };
        let message = format!("Pull request #{}: {}", record.link.number, record.link.title);
        let options = RunOptions { message, change: Some(record.change()), ..RunOptions::default() };
        let request = RunRequest { options, source: SOURCE.to_owned(), ..RunRequest::default() };
        code.queue(self.context, &workspace, submission, request, admit).await
    }
}
