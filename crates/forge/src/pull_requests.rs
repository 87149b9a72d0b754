//! Reads pull requests, and finds the commits that they were merged as.

use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use vcs::ForgeKind;

use crate::client::{Forge, encoded};
use crate::documents::{MergeRequest, Pull, PullRequest, PullRequestState, commit};
use crate::error::Error;

/// How many commits of the target branch are searched for a rebased merge request.
const MAX_CANDIDATES: usize = 20;
/// The allowed clock skew between a forge's servers.
const CLOCK_SKEW: SignedDuration = SignedDuration::from_secs(30);

impl Forge {
    /// The open pull requests.
    pub async fn open_pull_requests(&self) -> Result<Vec<PullRequest>, Error> {
        let mut open = self.open.lock().await;
        *open = match self.kind {
            ForgeKind::GitLab => {
                self.pages("/merge_requests?state=opened&", &open, MergeRequest::read).await?
            }
            ForgeKind::GitHub | ForgeKind::Gitea => {
                self.pages("/pulls?state=open&", &open, Pull::read).await?
            }
        };
        Ok(open.iter().flat_map(|page| &page.items).cloned().collect())
    }

    /// One pull request; `None` if it has been deleted.
    pub async fn pull_request(&self, number: u64) -> Result<Option<PullRequest>, Error> {
        let found = match self.kind {
            ForgeKind::GitLab => self.get(&format!("/merge_requests/{number}")).await.map(MergeRequest::read),
            ForgeKind::GitHub | ForgeKind::Gitea => {
                self.get(&format!("/pulls/{number}")).await.map(Pull::read)
            }
        };
        let found = found.or_else(|error| if error.has_status(404) { Ok(None) } else { Err(error) })?;
        let Some(mut found) = found else { return Ok(None) };
        if let PullRequestState::Merged { commit: None, at } = found.state {
            let commit = match self.kind {
                ForgeKind::GitHub => self.commit_of_merge_event(number).await,
                ForgeKind::GitLab => self.commit_of_fast_forward(&found, at).await,
                ForgeKind::Gitea => Ok(None),
            };
            // The merge itself must be reported even if, for example, its target branch is gone.
            let commit = commit.or_else(|error| if error.is_permanent() { Ok(None) } else { Err(error) })?;
            found.state = PullRequestState::Merged { commit, at };
        }
        Ok(Some(found))
    }

    /// Since version 2026-03-10 of GitHub's API, a pull request does not name its merge commit.
    async fn commit_of_merge_event(&self, number: u64) -> Result<Option<String>, Error> {
        #[derive(Clone, Deserialize)]
        struct Event {
            event: String,
            commit_id: Option<String>,
        }
        let events: Vec<Event> = self.list(&format!("/issues/{number}/events?")).await?;
        Ok(events.into_iter().find(|one| one.event == "merged").and_then(|one| commit(one.commit_id)))
    }

    /// GitLab may rebase before a fast-forward. Only the new commit then refers to the merge request.
    async fn commit_of_fast_forward(
        &self,
        merged: &PullRequest,
        at: Option<Timestamp>,
    ) -> Result<Option<String>, Error> {
        #[derive(Deserialize)]
        struct Commit {
            id: Option<String>,
        }
        #[derive(Clone, Deserialize)]
        struct Related {
            iid: u64,
        }
        let until = at.and_then(|at| at.checked_add(CLOCK_SKEW).ok());
        let path = format!(
            "/repository/commits?ref_name={}&per_page={MAX_CANDIDATES}{}",
            encoded(&merged.base),
            until.map(|until| format!("&until={until:.0}")).unwrap_or_default()
        );
        let candidates: Vec<String> =
            self.get::<Vec<Commit>>(&path).await?.into_iter().filter_map(|one| commit(one.id)).collect();
        if candidates.contains(&merged.head) {
            return Ok(Some(merged.head.clone()));
        }
        for candidate in candidates {
            let related: Vec<Related> =
                self.list(&format!("/repository/commits/{candidate}/merge_requests?")).await?;
            if related.iter().any(|one| one.iid == merged.number) {
                return Ok(Some(candidate));
            }
        }
        Ok(None)
    }
}
