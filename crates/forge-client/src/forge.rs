//! The operations on a repository, for any forge.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use reqwest::Method;
use reqwest::header::HeaderValue;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::time::Instant;
use vcs_types::{Connection, Outcome, Pipeline, Secret, StatusState};
use webhooks::EgressPolicy;

use crate::client::{Client, Login, Page};
use crate::dialects::{self, Dialect};
use crate::documents::{
    Comment, Contributors, Permissions, PullRequest, PullRequestState, RecentPipelines, Status, Writing,
};
use crate::error::{Error, or_absent};
use crate::recent::{LIFETIME, Recent};
use crate::reviews::{self, Review};
use crate::tokens::Purpose;
use crate::transport::Request;

/// How many pull requests have their last list of reviews kept.
const MAX_REVIEWED: usize = 100;

/// The last list of a pull request's reviews, or the failure to read it, with its time.
type LastReviews = Result<Vec<Page<Review>>, (Instant, Error)>;

/// One repository on a forge.
#[derive(Debug)]
pub struct Forge {
    dialect: &'static dyn Dialect,
    client: Client,
    git_user: &'static str,
    /// The last list of open pull requests.
    open: Mutex<Vec<Page<PullRequest>>>,
    /// The last list of comments, and its start.
    comments: Mutex<(Timestamp, Vec<Page<Comment>>)>,
    /// The ETag of the repository's last document, and whether that called it private.
    visibility: Mutex<Option<(HeaderValue, bool)>>,
    reviews: Mutex<BTreeMap<u64, LastReviews>>,
    contributors: Recent<Option<Contributors>>,
    accounts: Recent<Option<i64>>,
}

#[derive(Clone, Deserialize)]
struct Written {
    id: u64,
    body: Option<String>,
}

impl Forge {
    /// Creates a client. `identifier` must have passed [`vcs_types::check_identifier`]. `reach` restricts the destinations of
    /// a connection that the operator did not configure.
    pub fn new(connection: &Connection, identifier: &str, reach: Option<EgressPolicy>) -> Self {
        let dialect = dialects::of(connection.site.kind);
        let client =
            Client::new(connection, identifier, reach, dialect.repository_path(identifier), dialect.paging());
        Self {
            dialect,
            client,
            git_user: connection.site.kind.profile().git_user,
            open: Mutex::default(),
            comments: Mutex::default(),
            visibility: Mutex::default(),
            reviews: Mutex::default(),
            contributors: Recent::default(),
            accounts: Recent::default(),
        }
    }

    /// The user name and password for git over HTTP.
    ///
    /// # Errors
    /// If a GitHub App cannot obtain a token.
    pub async fn git_login(&self) -> Result<(&'static str, Secret), Error> {
        Ok((self.git_user, self.client.token(Purpose::Git).await?))
    }

    /// Returns Git credentials for a commit with submodules. A GitHub App's token can then read all repositories of its
    /// installation.
    ///
    /// # Errors
    /// If a GitHub App cannot obtain a token.
    pub async fn submodule_login(&self) -> Result<(&'static str, Secret), Error> {
        Ok((self.git_user, self.client.token(Purpose::Submodules).await?))
    }

    /// Marks the Git tokens for renewal after a failure. They remain in use while the forge cannot issue new ones.
    pub async fn forget_git_login(&self) {
        if let Login::App(installation) = &self.client.login {
            installation.suspect(Purpose::Git).await;
            installation.suspect(Purpose::Submodules).await;
        }
    }

    /// Returns how long to defer a write that may be sent only while the last hour has fewer than `allowance`. Zero on a forge
    /// that does not limit writes.
    pub fn write_delay(&self, allowance: usize) -> Duration {
        self.client.write_delay(allowance)
    }

    /// Whether the repository's pull requests are not public now. GitHub charges nothing while the repository is unchanged.
    pub async fn is_private(&self) -> Result<bool, Error> {
        Ok(self.is_called_private().await? && !self.dialect.has_public_pull_requests(&self.client).await?)
    }

    async fn is_called_private(&self) -> Result<bool, Error> {
        let mut last = self.visibility.lock().await;
        let request = last.as_ref().map_or(Request::Get, |(etag, _)| Request::Revalidate(etag));
        let response = self.client.send(request, "").await?;
        if let Some((_, is_private)) = last.as_ref().filter(|_| response.is_unmodified()) {
            return Ok(*is_private);
        }
        let is_private = self.dialect.is_private(&response.json()?);
        *last = response.etag().map(|etag| (etag, is_private));
        Ok(is_private)
    }

    /// The open pull requests.
    pub async fn open_pull_requests(&self) -> Result<Vec<PullRequest>, Error> {
        let mut open = self.open.lock().await;
        *open = self.dialect.open_pull_requests(&self.client, &open).await?;
        Ok(open.iter().flat_map(|page| &page.items).cloned().collect())
    }

    /// One pull request; `None` if it has been deleted.
    pub async fn pull_request(&self, number: u64) -> Result<Option<PullRequest>, Error> {
        let found = or_absent(self.dialect.pull_request(&self.client, number).await)?;
        let Some(mut found) = found else { return Ok(None) };
        if let PullRequestState::Merged { commit: None, at } = found.state {
            let commit = self.dialect.merge_commit(&self.client, &found, at).await;
            // The merge itself must be reported even if, for example, its target branch is gone.
            let commit = commit.or_else(|error| if error.is_refusal() { Ok(None) } else { Err(error) })?;
            found.state = PullRequestState::Merged { commit, at };
        }
        Ok(Some(found))
    }

    /// The pipeline that the statuses of a pull request belong in. `None` if `head` is outdated, its fork was deleted, or the
    /// forge has no pipelines. `known` is the last result for this head.
    pub async fn head_pipeline(
        &self,
        number: u64,
        head: &str,
        known: Option<&Pipeline>,
    ) -> Result<Option<Pipeline>, Error> {
        self.dialect.head_pipeline(&self.client, number, head, known).await
    }

    /// The newest pipelines, with one request.
    pub async fn recent_pipelines(&self) -> Result<RecentPipelines, Error> {
        self.dialect.recent_pipelines(&self.client).await
    }

    /// The contributors of the pull request that was merged as this commit. `None` for a direct push.
    pub async fn contributors(&self, commit: &str) -> Result<Option<Contributors>, Error> {
        self.contributors.get(commit, self.dialect.contributors(&self.client, commit)).await
    }

    /// Each account's last review of a pull request, as of now. GitHub charges nothing while they are unchanged.
    pub async fn reviews(&self, number: u64) -> Result<Vec<Review>, Error> {
        // The runs of a wide merge take turns, so that only the first is charged, and share a failure.
        let mut last = self.reviews.lock().await;
        let known = match last.get(&number) {
            Some(Ok(pages)) => pages.as_slice(),
            Some(Err((at, error))) if at.elapsed() < LIFETIME => return Err(error.clone()),
            _ => &[],
        };
        let pages = self.dialect.reviews(&self.client, number, known).await;
        if last.len() >= MAX_REVIEWED {
            last.clear();
        }
        last.insert(number, pages.clone().map_err(|error| (Instant::now(), error)));
        Ok(reviews::latest(pages?.into_iter().flat_map(|page| page.items).collect()))
    }

    /// The latest time that the forge's clock can show now. `None` until it has answered a request.
    pub fn time(&self) -> Option<Timestamp> {
        self.client.forge_time()
    }

    /// The ID of the account that has this login now.
    pub async fn account_id(&self, login: &str) -> Result<Option<i64>, Error> {
        or_absent(self.accounts.get(login, self.dialect.account_id(&self.client, login)).await)
    }

    /// The ID of the account that writes Signalbox's comments.
    pub async fn own_account(&self) -> Result<i64, Error> {
        let id = self.dialect.own_account(&self.client).await?;
        id.ok_or_else(|| Error::Unexpected("an account without an ID".to_owned()))
    }

    /// Sets a commit status. Repeating this is harmless. Returns the ID of the pipeline that has it, if the forge has pipelines.
    pub async fn set_status(&self, status: Status<'_>) -> Result<Option<u64>, Error> {
        self.dialect.set_status(&self.client, status).await
    }

    /// The comments on all pull requests that were written since then, and possibly older ones. GitHub charges nothing while
    /// neither they nor `since` change.
    pub async fn comments_since(&self, since: Timestamp) -> Result<Vec<Comment>, Error> {
        let mut last = self.comments.lock().await;
        let known = if last.0 == since { last.1.as_slice() } else { &[] };
        *last = (since, self.dialect.comments_since(&self.client, since, known).await?);
        Ok(last.1.iter().flat_map(|page| &page.items).cloned().collect())
    }

    /// Whether a listed comment is known to have the text that its author wrote.
    pub async fn is_original(&self, comment: &Comment) -> Result<bool, Error> {
        self.dialect.is_original(&self.client, comment).await
    }

    /// The ID of the oldest comment that begins with this marker.
    pub async fn find_comment(&self, number: u64, marker: &str) -> Result<Option<u64>, Error> {
        let comments: Vec<Written> =
            self.client.list(&format!("{}?", self.dialect.comments_path(number))).await?;
        let is_marked =
            |comment: &&Written| comment.body.as_ref().is_some_and(|body| body.starts_with(marker));
        Ok(comments.iter().filter(is_marked).map(|comment| comment.id).min())
    }

    /// Adds a comment, and returns its ID.
    pub async fn create_comment(&self, number: u64, body: &str) -> Result<u64, Error> {
        let response = self
            .client
            .send(
                Request::Write(&Method::POST, &json!({ "body": body })),
                &self.dialect.comments_path(number),
            )
            .await?;
        Ok(response.json::<Written>()?.id)
    }

    /// Replaces a comment's text.
    ///
    /// # Errors
    /// Status 404 if it has been deleted.
    pub async fn edit_comment(&self, number: u64, id: u64, body: &str) -> Result<(), Error> {
        let (method, path) = self.dialect.comment_edit(number, id);
        self.client.send(Request::Write(&method, &json!({ "body": body })), &path).await.map(drop)
    }

    /// Checks the credentials' permissions, without changing anything. `branches` are those whose pushes get statuses. `HEAD` is
    /// the default branch.
    ///
    /// # Errors
    /// If the repository cannot be read, or the token's scopes exclude statuses.
    pub async fn permissions(&self, branches: &BTreeSet<&str>) -> Result<Permissions, Error> {
        let response = self.client.send(Request::Get, "").await?;
        let repository: Value = response.json()?;
        let can_report = match self.client.login {
            // The forge has just granted a token with those permissions.
            Login::App(_) => Some(true),
            Login::Token(_) => self.dialect.can_report(&repository),
        };
        if can_report != Some(false) && matches!(self.client.login, Login::Token(_)) {
            self.check_permission(Writing::Statuses).await?;
        }
        let refused_branch = self.dialect.refused_branch(&self.client, &repository, branches).await?;
        let expires_at = match self.client.login {
            Login::App(_) => None,
            Login::Token(_) => self.dialect.token_expiry(&self.client, &response).await,
        };
        let unsupported = self.dialect.unsupported_version(&self.client).await;
        Ok(Permissions {
            can_report,
            refused_branch,
            unsupported,
            is_renamed: response.moved_to.is_some(),
            expires_at,
        })
    }

    /// Checks that the credentials allow this kind of write at all. A token can allow less than its user's role, and not every
    /// kind can be inspected. So this writes to a commit or a comment that cannot exist, and sees whether the forge refuses the
    /// token before it looks for that.
    ///
    /// # Errors
    /// If the forge refuses the token, or does not answer.
    pub async fn check_permission(&self, writing: Writing) -> Result<(), Error> {
        let status = Status {
            commit: &"0".repeat(40),
            reference: "HEAD",
            pipeline: None,
            context: "signalbox",
            outcome: &Outcome::new(StatusState::Pending, "Permission check"),
            url: "https://example.com",
        };
        let written = match writing {
            Writing::Statuses => self.set_status(status).await.map(drop),
            Writing::Comments(number) => self.edit_comment(number, 0, "Permission check").await,
        };
        let refuses_token = |status| match writing {
            Writing::Statuses => self.dialect.refuses_token(status),
            Writing::Comments(_) => status == 403,
        };
        match written {
            Err(Error::Status { status, .. }) if !refuses_token(status) => Ok(()),
            other => other,
        }
    }
}
