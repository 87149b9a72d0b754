//! Lists the commits that a run would ship.

use engine::Refusal;
use store::Run;
use vcs::{Changes, Triggers};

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
        let registry = self.context.registry().await?;
        let commit = run.options.commit.as_ref().filter(|_| !run.facts.plan_only && !run.facts.destroy);
        let (Some((repository, watch)), Some(commit)) = (registry.watch_of(run.workspace), commit) else {
            return Ok(Unapplied::default());
        };
        let (mirror, baseline) =
            (&repository.live.mirror, self.context.store().baseline(run.workspace).await?);
        let unreadable =
            |error: mirror::Error| Refusal::Conflict(format!("cannot list the commits: {error}"));
        let previous = run.revision().and_then(|revision| revision.previous.as_deref());
        let mut since = None;
        for known in
            [baseline.rollout.doubts.proven(), baseline.verdicts.accepted(), previous].into_iter().flatten()
        {
            if since.is_none() && mirror.has_commit(known).await.map_err(unreadable)? {
                since = Some(known);
            }
        }
        let log = mirror.log(since, &commit.sha).await.map_err(unreadable)?;
        let tree = mirror.tree(&commit.sha, None).await.map_err(unreadable)?;
        let triggers = watch.root.as_ref().map(|root| (root, Triggers::of(root, &tree)));
        let is_cut_off = log.len() == mirror::MAX_LOGGED;
        let mut affecting = log.into_iter().filter(|one| {
            triggers.as_ref().is_none_or(|(root, triggers)| {
                triggers.affected_by(&Changes::new(one.paths.clone(), &tree, [*root])).is_some()
            })
        });
        let commits =
            affecting.by_ref().take(MAX_LISTED).map(|one| (one.sha, one_line(&one.subject))).collect();
        Ok(Unapplied { commits, has_more: is_cut_off || affecting.next().is_some() })
    }
}
