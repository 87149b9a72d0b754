//! Finds the accounts behind a commit of a target branch.

use std::collections::BTreeSet;

use serde::Deserialize;
use vcs::ForgeKind;

use crate::client::{Forge, encoded};
use crate::error::Error;

/// GitHub lists no more commits of a pull request than this.
const MAX_COMMITS: usize = 250;
/// The committer of what users do in GitHub's web interface.
const WEB_FLOW: &str = "web-flow";

/// Those who opened a merged pull request, or committed to it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Contributors {
    /// The IDs of their accounts.
    pub accounts: BTreeSet<i64>,
    /// Whether the forge does not identify all of them.
    pub has_unknown: bool,
}

#[derive(Clone, Deserialize)]
struct Account {
    id: Option<i64>,
    login: Option<String>,
}

#[derive(Clone, Deserialize)]
struct Request {
    number: Option<u64>,
    iid: Option<u64>,
    merged_at: Option<String>,
    state: String,
    #[serde(alias = "author")]
    user: Option<Account>,
}

#[derive(Clone, Deserialize)]
struct Commit {
    author: Option<Account>,
    committer: Option<Account>,
    /// GitLab names no accounts.
    author_email: Option<String>,
    committer_email: Option<String>,
}

impl Forge {
    /// The contributors of the pull request that was merged as this commit. `None` for a direct push.
    pub async fn contributors(&self, commit: &str) -> Result<Option<Contributors>, Error> {
        let related = match self.kind {
            ForgeKind::GitHub => self.list(&format!("/commits/{commit}/pulls?")).await,
            ForgeKind::Gitea => self.get(&format!("/commits/{commit}/pull")).await.map(|one| vec![one]),
            ForgeKind::GitLab => self.list(&format!("/repository/commits/{commit}/merge_requests?")).await,
        };
        let related: Vec<Request> =
            related.or_else(|error| if error.has_status(404) { Ok(Vec::new()) } else { Err(error) })?;
        let mut found = None;
        for request in related.into_iter().filter(|one| one.merged_at.is_some() || one.state == "merged") {
            let (all, number): (&mut Contributors, _) =
                (found.get_or_insert_default(), request.number.or(request.iid).unwrap_or(0));
            let mut accounts = vec![request.user];
            let commits: Vec<Commit> = match self.kind {
                ForgeKind::GitLab => self.list(&format!("/merge_requests/{number}/commits?")).await?,
                ForgeKind::GitHub | ForgeKind::Gitea => {
                    self.list(&format!("/pulls/{number}/commits?")).await?
                }
            };
            all.has_unknown |= commits.len() >= MAX_COMMITS;
            match self.kind {
                // A single address is taken to be that of the merge request's author.
                ForgeKind::GitLab => {
                    let addresses = commits.iter().flat_map(|one| [&one.author_email, &one.committer_email]);
                    all.has_unknown |= BTreeSet::from_iter(addresses).len() > 1;
                }
                ForgeKind::GitHub | ForgeKind::Gitea => {
                    let is_web = |one: &Account| {
                        self.kind == ForgeKind::GitHub && one.login.as_deref() == Some(WEB_FLOW)
                    };
                    for Commit { author, committer, .. } in commits {
                        accounts.push(author);
                        accounts.extend((!committer.as_ref().is_some_and(is_web)).then_some(committer));
                    }
                }
            }
            for id in accounts.into_iter().map(|account| account?.id.filter(|id| *id > 0)) {
                all.has_unknown |= id.is_none();
                all.accounts.extend(id);
            }
        }
        Ok(found)
    }

    /// The ID of the account that has this login now.
    pub async fn account_id(&self, login: &str) -> Result<Option<i64>, Error> {
        let found: Result<Vec<Account>, _> = match self.kind {
            ForgeKind::GitLab => self.get_from_site(&format!("users?username={}", encoded(login))).await,
            ForgeKind::GitHub | ForgeKind::Gitea => {
                self.get_from_site(&format!("users/{}", encoded(login))).await.map(|one| vec![one])
            }
        };
        let found = found.or_else(|error| if error.has_status(404) { Ok(Vec::new()) } else { Err(error) })?;
        Ok(found.first().and_then(|account| account.id))
    }
}
