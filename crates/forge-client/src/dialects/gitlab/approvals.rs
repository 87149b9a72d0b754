//! Reads the approvals of a merge request. GitLab deletes one that is revoked, or whose user requests changes.

use jiff::Timestamp;
use serde::Deserialize;

use crate::client::Client;
use crate::documents::commit;
use crate::error::Error;
use crate::reviews::{Review, Verdict};

#[derive(Deserialize)]
struct Approvals {
    #[serde(default)]
    approved_by: Vec<Approval>,
}

#[derive(Deserialize)]
struct Approval {
    user: Option<Account>,
    /// Older versions of GitLab do not have it.
    approved_at: Option<Timestamp>,
}

#[derive(Deserialize)]
struct Account {
    id: i64,
    username: String,
}

/// The merge request's diff after a push.
#[derive(Clone, Deserialize)]
struct Version {
    head_commit_sha: Option<String>,
    created_at: Timestamp,
}

/// An approval names no commit, and can outlast a push. It is of the version that was current at its time.
pub(super) async fn of(client: &Client, number: u64) -> Result<Vec<Review>, Error> {
    let Approvals { approved_by } = client.get(&format!("/merge_requests/{number}/approvals")).await?;
    let versions: Vec<Version> = match approved_by.iter().any(|one| one.approved_at.is_some()) {
        true => client.list(&format!("/merge_requests/{number}/versions?")).await?,
        false => Vec::new(),
    };
    let head_at = |at| {
        let current = versions.iter().filter(|one| one.created_at < at).max_by_key(|one| one.created_at)?;
        commit(current.head_commit_sha.clone())
    };
    let review = |Approval { user, approved_at: at }| {
        let Account { id, username } = user?;
        Some(Review {
            account: id,
            login: username,
            verdict: Verdict::Approved,
            commit: at.and_then(head_at),
            at,
        })
    };
    Ok(approved_by.into_iter().filter_map(review).collect())
}
