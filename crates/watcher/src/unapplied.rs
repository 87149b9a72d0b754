//! Lists the commits that a run would ship.

use engine::Refusal;
use store::Run;

use crate::Watcher;
use crate::pushes::one_line;

const MAX_LISTED: usize = 100;

/// The commits that change a workspace between its last successful run and a new one.
#[derive(Debug, Default)]
pub struct Unapplied {
    /// The hash and subject of each, newest first. A merged pull request counts as one.
    pub commits: Vec<(String, String)>,
    /// Whether there may be older ones.
    pub has_more: bool,
}

impl Watcher {
    /// Lists nothing for a run without a commit. The caller has checked that the user may read the run.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] if git cannot read the repository's mirror.
    pub async fn unapplied_commits(&self, run: &Run) -> Result<Unapplied, Refusal> {
        let registry = self.context.repositories().registry().await?;
        let commit = run.options.commit.as_ref().filter(|_| !run.facts.plan_only && !run.facts.destroy);
        let (Some((repository, watch)), Some(commit)) = (registry.watch_of(run.workspace), commit) else {
            return Ok(Unapplied::default());
        };
        let (mirror, baseline) =
            (&repository.live.mirror, self.context.store().baseline(run.workspace).await?);
        let unreadable =
            |error: git_mirror::Error| Refusal::Conflict(format!("cannot list the commits: {error}"));
        let previous = run.revision().and_then(|revision| revision.previous.as_deref());
        let mut since = None;
        for known in
            [baseline.rollout.proven.as_deref(), baseline.verdicts.accepted(), previous].into_iter().flatten()
        {
            if since.is_none() && mirror.has_commit(known).await.map_err(unreadable)? {
                since = Some(known);
            }
        }
        let (affecting, is_cut_off) = repository
            .commits_affecting(watch.root.as_ref(), since, &commit.sha)
            .await
            .map_err(unreadable)?;
        let has_more = is_cut_off || affecting.len() > MAX_LISTED;
        let commits =
            affecting.into_iter().take(MAX_LISTED).map(|one| (one.sha, one_line(&one.subject))).collect();
        Ok(Unapplied { commits, has_more })
    }
}
