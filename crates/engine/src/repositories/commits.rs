//! The records that tie a run to a commit of a repository.

use lifecycle::id::RunId;
use store::{Cause, PinnedCommit, Tracked as _, TrackedWrite};
use vcs_types::Tip;
use watcher_rules::{Followed, Pushed};

use super::watched::{Repository, Watch};

impl Repository {
    /// What a workspace follows; see [`Cursor::target`](watcher_rules::Cursor::target).
    pub fn target(&self, watch: &Watch) -> String {
        format!(
            "{} {} {}",
            self.key,
            watch.reference,
            watch.tags.as_ref().map(ToString::to_string).unwrap_or_default()
        )
    }

    /// Describes a commit for a run. The run covers the commits after `since`.
    pub fn pinned(&self, watch: &Watch, tip: Tip, cause: Cause, since: Option<&str>) -> Box<PinnedCommit> {
        self.pinned_at(watch.url.clone(), tip, cause, since)
    }

    /// Like [`Self::pinned`], for a workspace that has this URL but no longer watches the repository.
    pub(crate) fn pinned_at(
        &self,
        url: String,
        tip: Tip,
        cause: Cause,
        since: Option<&str>,
    ) -> Box<PinnedCommit> {
        let default_branch = self.live.refs().and_then(|refs| refs.default_branch.clone());
        let link = self.remote.link.as_ref().filter(|_| !matches!(cause, Cause::WorkingTree { .. }));
        Box::new(PinnedCommit {
            links: link.map(|link| link.pages(&tip.sha, since)),
            on_default_branch: default_branch
                .map(|default| tip.name.branch() == Some(&default) && !cause.is_unmerged()),
            sha: tip.sha,
            reference: tip.name,
            repository: self.key.clone(),
            url,
            cause,
            revision: None,
            was_outdated: false,
            merge: None,
        })
    }

    /// The record by which a push whose run cannot be queued is reported on its commit.
    pub fn report_refusal(&self, watch: &Watch, tip: Tip, at: jiff::Timestamp) -> Option<TrackedWrite> {
        self.forge.as_ref()?;
        let pushed = Pushed::refused(watch.workspace, watch.name.clone(), tip, at);
        Some(pushed.saved(&self.key))
    }

    /// The record by which a run is reported on the commit of its revision.
    pub fn report(
        &self,
        watch: &Watch,
        commit: &PinnedCommit,
        run: RunId,
        at: jiff::Timestamp,
    ) -> Option<TrackedWrite> {
        let revision = commit.revision.clone().filter(|_| self.forge.is_some())?;
        let pushed = Pushed {
            workspace: watch.workspace,
            name: watch.name.clone(),
            tip: Tip { name: commit.reference.clone(), sha: revision.sha },
            previous: revision.previous,
            at,
            followed: Followed::queued(run),
            is_repeat: !commit.is_push(),
            is_triggered: false,
        };
        Some(pushed.saved(&self.key))
    }
}
