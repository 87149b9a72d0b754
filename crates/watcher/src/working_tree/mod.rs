//! Plans the edits in a user's working tree like a pull request (docs/guides/plan-your-edits.md).
//!
//! The edits become a commit that only the mirror has. No record follows their runs, so nothing is repeated or sent to a forge.

mod remotes;
mod select;
mod usage;
mod visible;

use std::collections::BTreeSet;

use authz::Principal;
use engine::repositories::Error;
use engine::{Refusal, RunRequest, Submission};
use futures::StreamExt as _;
use futures::future::BoxFuture;
use git_mirror::{CommitScript, Edit};
use lifecycle::access::Action;
use lifecycle::id::{ChangeId, OrganizationId, RunId};
use lifecycle::{Priority, RunCause};
use store::Cause;
use vcs_types::{GitName, Tip};

use self::select::{Chosen, select};
pub use self::select::{Selection, Skipped};
use self::usage::Usage;
use self::visible::Visible;
use crate::Watcher;
use crate::order::QUEUED_AT_ONCE;
use crate::unmerged::Unmerged;

/// Stands for the branch of a run. No real branch has a space in its name, so no policy mistakes it for one.
const NO_BRANCH: &str = "working tree";

/// A user's working tree.
#[derive(Debug, Clone)]
pub struct WorkingTree {
    /// The URLs of its remotes.
    pub remotes: Vec<String>,
    /// The commits that it builds on.
    pub parents: Vec<String>,
    /// The branch that it is on, as the repository calls it.
    pub branch: Option<String>,
    /// How it differs from the first of them, by path.
    pub edits: Vec<(String, Edit)>,
}

/// The plans of a working tree.
#[derive(Debug, Default)]
pub struct Preflight {
    /// Their change, unless there are none.
    pub change: Option<ChangeId>,
    /// The number of files that a merge would change.
    pub changed_files: usize,
    /// The plans, by workspace name.
    pub runs: Vec<PreflightRun>,
    /// The selected workspaces that got none, by name.
    pub skipped: Vec<Skipped>,
    /// Remarks, such as on a new root.
    pub notes: Vec<String>,
}

/// One plan of a working tree.
#[derive(Debug)]
pub struct PreflightRun {
    /// The run.
    pub id: RunId,
    /// Its workspace's name.
    pub workspace: String,
    /// The path of its root module.
    pub directory: String,
    /// Why it was selected.
    pub reason: String,
}

impl Watcher {
    /// Fetches the repositories of a clone, and returns those of its commits that the daemon has.
    ///
    /// # Errors
    /// [`Refusal`] if the caller sees no workspace that follows one of the remotes.
    pub async fn known_commits(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        remotes: &[String],
        commits: &[String],
    ) -> Result<Vec<String>, Refusal> {
        if !commits.iter().all(|commit| git_mirror::is_hash(commit)) {
            return Err(Refusal::Invalid {
                pointer: "/commits",
                detail: "each must be a full hash".to_owned(),
            });
        }
        let registry = self.context.repositories().registry().await?;
        let mut common: Option<Vec<String>> = None;
        for visible in self.visible(&registry, caller, organization, remotes).await? {
            visible.fetch().await?;
            let mirror = &visible.repository.live.mirror;
            let known =
                mirror.known_commits(common.as_deref().unwrap_or(commits)).await.map_err(Error::from)?;
            // A remote may have an unrelated history.
            if !known.is_empty() {
                common = Some(known);
            }
        }
        Ok(common.unwrap_or_default())
    }

    /// Queues one change of plan-only runs, each with the options of `request`.
    ///
    /// # Errors
    /// [`Refusal`] for invalid edits, an unknown repository, commit or name, or a conflict with a followed branch.
    pub fn plan_working_tree<'a>(
        &'a self,
        caller: Principal<'a>,
        organization: OrganizationId,
        tree: &'a WorkingTree,
        selection: &'a Selection,
        mut request: RunRequest,
    ) -> BoxFuture<'a, Result<Preflight, Refusal>> {
        Box::pin(async move {
            let script =
                CommitScript::new(&tree.parents, &tree.edits, &caller.name(), self.context.now().as_second())
                    .map_err(|error| Refusal::Invalid { pointer: "", detail: error.to_string() })?;
            let registry = self.context.repositories().registry().await?;
            let all = self.visible(&registry, caller, organization, &tree.remotes).await?;
            let all = self.able_to_plan(caller, all, tree, selection).await?;
            let mut usage = None;
            // Another engine concerns every workspace.
            if let Some(upgrade) =
                request.options.plan.upgrade.clone().filter(|_| request.terraform_version.is_none())
            {
                let visible = store::Visibility::Organization(organization);
                usage = Some(Usage::load(&self.engine, self.context.store(), &visible, *upgrade).await?);
            }
            let mut found = Preflight::default();
            let mut changed = BTreeSet::new();
            let mut due = Vec::new();
            for visible in &all {
                let head = visible.repository.live.mirror.import(&script).await.map_err(Error::from)?;
                let selected =
                    select(&self.context, visible, &head, tree.branch.as_deref(), selection, usage.as_ref())
                        .await?;
                due.extend(selected.chosen.into_iter().map(|chosen| (visible, head.clone(), chosen)));
                changed.extend(selected.changed);
                found.skipped.extend(selected.skipped);
                found.notes.extend(selected.notes);
            }
            if request.options.generate_configuration && due.len() > 1 {
                let count = due.len();
                return Err(Refusal::Conflict(format!(
                    "configuration is generated in one workspace, and {count} are selected; name one"
                )));
            }
            found.changed_files = changed.len();
            let denied = due.extract_if(.., |(.., chosen)| {
                !self.engine.access(caller, chosen.workspace).allows(Action::QueueRun)
            });
            found.skipped.extend(denied.map(|(.., chosen)| Skipped {
                workspace: chosen.workspace.name.clone(),
                reason: "you need `plan` access to it".to_owned(),
                is_error: matches!(selection, Selection::Named(names) if names.contains(&chosen.workspace.name)),
            }));
            if !due.is_empty() {
                let edits = self.context.store().blobs().put_bytes(script.as_bytes()).await?.digest;
                request.options.change = Some(ChangeId::generate());
                let mut queued = Vec::new();
                for (visible, head, chosen) in due {
                    queued.push(self.queue_chosen(
                        caller,
                        visible,
                        (head, Cause::WorkingTree { edits }),
                        chosen,
                        &request,
                    ));
                }
                for result in futures::stream::iter(queued).buffered(QUEUED_AT_ONCE).collect::<Vec<_>>().await
                {
                    match result {
                        Ok(run) => found.runs.push(run),
                        Err(skipped) => found.skipped.push(skipped),
                    }
                }
            }
            found.change = request.options.change.filter(|_| !found.runs.is_empty());
            found.runs.sort_by(|one, other| one.workspace.cmp(&other.workspace));
            found.skipped.sort_by(|one, other| one.workspace.cmp(&other.workspace));
            Ok(found)
        })
    }

    /// The repositories that have the tree's parents. A user who may plan nothing in them writes to no mirror.
    async fn able_to_plan<'r>(
        &self,
        caller: Principal<'_>,
        all: Vec<Visible<'r>>,
        tree: &WorkingTree,
        selection: &Selection,
    ) -> Result<Vec<Visible<'r>>, Refusal> {
        let mut able = Vec::new();
        for visible in all {
            if visible.repository.live.refs().is_none() {
                visible.fetch().await?;
            }
            if visible.repository.live.mirror.known_commits(&tree.parents).await.map_err(Error::from)?
                == tree.parents
            {
                able.push(visible);
            }
        }
        if able.is_empty() {
            return Err(Refusal::Invalid {
                pointer: "/parents",
                detail: "the repository lacks these commits".to_owned(),
            });
        }
        let workspaces = || able.iter().flat_map(|one| &one.workspaces).map(|(_, workspace)| workspace);
        if !workspaces().any(|one| self.engine.access(caller, one).allows(Action::QueueRun)) {
            return Err(Refusal::Conflict(
                "you need `plan` access to a workspace of this repository".to_owned(),
            ));
        }
        if let Selection::Named(patterns) = selection
            && let Some(unknown) = patterns
                .iter()
                .find(|pattern| !workspaces().any(|one| text::matches_wildcard(pattern, &one.name)))
        {
            return Err(Refusal::Conflict(format!(
                "no workspace that follows this repository matches {:.100}; `signalbox workspace show NAME` prints a workspace's source",
                text::escaped(unknown)
            )));
        }
        Ok(able)
    }

    async fn queue_chosen(
        &self,
        caller: Principal<'_>,
        visible: &Visible<'_>,
        (head, cause): (String, Cause),
        Chosen { workspace, merge, proposal, directory, reason }: Chosen<'_>,
        request: &RunRequest,
    ) -> Result<PreflightRun, Skipped> {
        let head = Tip { name: GitName::Branch(NO_BRANCH.to_owned()), sha: head };
        let code =
            Unmerged { repository: visible.repository, head, cause, merge, proposal: proposal.as_ref() };
        let submission = Submission {
            id: RunId::generate(),
            cause: RunCause::WorkingTree,
            by: caller,
            permissions: self.engine.access(caller, workspace),
            priority: Priority::Interactive,
            progress: Vec::new(),
        };
        let queued = code.queue(&self.context, workspace, submission, request.clone(), |config| {
            Ok(config.map(|config| config.refresh).unwrap_or_default())
        });
        let workspace = workspace.name.clone();
        match Box::pin(queued).await {
            Ok(run) => Ok(PreflightRun { id: run.id, workspace, directory, reason }),
            Err(why) => Err(Skipped { workspace, reason: why.to_string(), is_error: true }),
        }
    }
}
