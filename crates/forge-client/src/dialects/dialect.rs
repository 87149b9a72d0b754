//! What each forge's API must provide.

use std::collections::BTreeSet;
use std::fmt::Debug;

use async_trait::async_trait;
use jiff::Timestamp;
use reqwest::Method;
use serde_json::Value;
use vcs_types::Pipeline;

use crate::client::{Client, Page, Paging};
use crate::documents::{Comment, Contributors, PullRequest, RecentPipelines, Status};
use crate::error::Error;
use crate::reviews::Review;
use crate::transport::Response;

/// A forge's API. No method has a default, so a new forge must decide each. Paths are relative to the repository's.
#[async_trait]
pub(crate) trait Dialect: Debug + Sync {
    /// The repository's path below the API's root.
    fn repository_path(&self, identifier: &str) -> String;

    fn paging(&self) -> Paging;

    /// Lists the open pull requests, and revalidates the `known` pages.
    async fn open_pull_requests(
        &self,
        client: &Client,
        known: &[Page<PullRequest>],
    ) -> Result<Vec<Page<PullRequest>>, Error>;

    /// Reads a pull request. `None` if it has no valid head.
    async fn pull_request(&self, client: &Client, number: u64) -> Result<Option<PullRequest>, Error>;

    /// Finds the commit of a merged pull request whose document does not name it.
    async fn merge_commit(
        &self,
        client: &Client,
        merged: &PullRequest,
        at: Option<Timestamp>,
    ) -> Result<Option<String>, Error>;

    /// Finds the pipeline that decides whether a pull request can be merged.
    async fn head_pipeline(
        &self,
        client: &Client,
        number: u64,
        head: &str,
        known: Option<&Pipeline>,
    ) -> Result<Option<Pipeline>, Error>;

    async fn recent_pipelines(&self, client: &Client) -> Result<RecentPipelines, Error>;

    /// Finds the contributors of the pull requests that were merged as this commit. `None` if there are none.
    async fn contributors(&self, client: &Client, commit: &str) -> Result<Option<Contributors>, Error>;

    /// Lists a pull request's reviews, and revalidates the `known` pages.
    async fn reviews(
        &self,
        client: &Client,
        number: u64,
        known: &[Page<Review>],
    ) -> Result<Vec<Page<Review>>, Error>;

    async fn account_id(&self, client: &Client, login: &str) -> Result<Option<i64>, Error>;

    /// The ID of the account that the credentials write as.
    async fn own_account(&self, client: &Client) -> Result<Option<i64>, Error>;

    /// Returns the ID of the pipeline that has the status.
    async fn set_status(&self, client: &Client, status: Status<'_>) -> Result<Option<u64>, Error>;

    /// When the token expires. `response` is any response to a request with it.
    async fn token_expiry(&self, client: &Client, response: &Response) -> Option<Timestamp>;

    /// Why the forge's version is not supported, if that is known.
    async fn unsupported_version(&self, _client: &Client) -> Option<String> {
        None
    }

    /// The path that lists and creates a pull request's comments.
    fn comments_path(&self, number: u64) -> String;

    /// The method and path that edit a comment.
    fn comment_edit(&self, number: u64, id: u64) -> (Method, String);

    /// Lists the comments on all pull requests that were written since then, and possibly older ones.
    async fn comments_since(
        &self,
        client: &Client,
        since: Timestamp,
        known: &[Page<Comment>],
    ) -> Result<Vec<Page<Comment>>, Error>;

    /// Whether the comment is known to have the text that its author wrote. Other users can edit it, and it keeps its author.
    async fn is_original(&self, client: &Client, comment: &Comment) -> Result<bool, Error>;

    /// Whether the repository's document says that it is not public.
    fn is_private(&self, repository: &Value) -> bool;

    /// Whether anyone can read the pull requests of a repository whose document calls it private.
    async fn has_public_pull_requests(&self, _client: &Client) -> Result<bool, Error> {
        Ok(false)
    }

    /// Whether the user's role can set statuses, by the repository's document. `None` if it does not say.
    fn can_report(&self, repository: &Value) -> Option<bool>;

    /// Whether this response to a status on an unknown commit means that the token cannot set statuses.
    fn refuses_token(&self, status: u16) -> bool;

    /// The first of `branches` on which the user cannot set statuses.
    async fn refused_branch(
        &self,
        client: &Client,
        repository: &Value,
        branches: &BTreeSet<&str>,
    ) -> Result<Option<String>, Error>;
}
