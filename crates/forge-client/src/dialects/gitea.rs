//! The API of Gitea and Forgejo.

use std::collections::BTreeSet;

use async_trait::async_trait;
use jiff::Timestamp;
use reqwest::Method;
use serde_json::Value;
use vcs_types::Pipeline;

use super::dialect::Dialect;
use super::{issue_comments, pull_reviews, pulls};
use crate::client::{Client, Page, Paging};
use crate::documents::{Comment, Contributors, PullRequest, RecentPipelines, Status};
use crate::error::{Error, or_absent};
use crate::reviews::Review;
use crate::transport::{Request, Response};

#[derive(Debug)]
pub(super) struct Gitea;

#[async_trait]
impl Dialect for Gitea {
    fn repository_path(&self, identifier: &str) -> String {
        format!("repos/{identifier}")
    }

    fn paging(&self) -> Paging {
        Paging { parameter: "limit", size: 50 }
    }

    async fn open_pull_requests(
        &self,
        client: &Client,
        known: &[Page<PullRequest>],
    ) -> Result<Vec<Page<PullRequest>>, Error> {
        pulls::open(client, known).await
    }

    async fn pull_request(&self, client: &Client, number: u64) -> Result<Option<PullRequest>, Error> {
        pulls::one(client, number).await
    }

    async fn merge_commit(
        &self,
        _: &Client,
        _: &PullRequest,
        _: Option<Timestamp>,
    ) -> Result<Option<String>, Error> {
        Ok(None)
    }

    async fn head_pipeline(
        &self,
        _: &Client,
        _: u64,
        _: &str,
        _: Option<&Pipeline>,
    ) -> Result<Option<Pipeline>, Error> {
        Ok(None)
    }

    async fn recent_pipelines(&self, _: &Client) -> Result<RecentPipelines, Error> {
        Ok(RecentPipelines::default())
    }

    async fn contributors(&self, client: &Client, commit: &str) -> Result<Option<Contributors>, Error> {
        let related = or_absent(client.get(&format!("/commits/{commit}/pull")).await.map(|one| vec![one]))?;
        pulls::contributors(client, related, |_| false).await
    }

    async fn reviews(
        &self,
        client: &Client,
        number: u64,
        known: &[Page<Review>],
    ) -> Result<Vec<Page<Review>>, Error> {
        pull_reviews::of(client, number, known).await
    }

    async fn account_id(&self, client: &Client, login: &str) -> Result<Option<i64>, Error> {
        pulls::account_id(client, login).await
    }

    async fn own_account(&self, client: &Client) -> Result<Option<i64>, Error> {
        Ok(client.get_from_site::<Value>("user").await?["id"].as_i64())
    }

    async fn set_status(&self, client: &Client, status: Status<'_>) -> Result<Option<u64>, Error> {
        pulls::set_status(client, status).await.map(|()| None)
    }

    async fn token_expiry(&self, _: &Client, _: &Response) -> Option<Timestamp> {
        None
    }

    fn comments_path(&self, number: u64) -> String {
        format!("/issues/{number}/comments")
    }

    fn comment_edit(&self, _: u64, id: u64) -> (Method, String) {
        (Method::PATCH, format!("/issues/comments/{id}"))
    }

    async fn comments_since(
        &self,
        client: &Client,
        since: Timestamp,
        known: &[Page<Comment>],
    ) -> Result<Vec<Page<Comment>>, Error> {
        issue_comments::since(client, since, known).await
    }

    /// Gitea counts in seconds, and its API has no record of edits.
    async fn is_original(&self, _: &Client, comment: &Comment) -> Result<bool, Error> {
        Ok(comment.updated_at == comment.created_at)
    }

    /// `internal` marks a repository that is not private itself, but whose owner is.
    fn is_private(&self, repository: &Value) -> bool {
        repository["private"] == true || repository["internal"] == true
    }

    /// No document shows the setting "Anonymous Read". With it, `/pulls` still refuses a reader who may not see the code.
    async fn has_public_pull_requests(&self, client: &Client) -> Result<bool, Error> {
        match client.send(Request::Anonymous, "/issues?type=pulls&limit=1").await {
            // A proxy can answer with a page for signing in.
            Ok(response) => Ok(response.json::<Vec<Value>>().is_ok()),
            Err(error) if error.is_permanent() => Ok(false),
            Err(error) => Err(error),
        }
    }

    fn can_report(&self, repository: &Value) -> Option<bool> {
        repository["permissions"]["push"].as_bool()
    }

    fn refuses_token(&self, status: u16) -> bool {
        status == 403
    }

    async fn refused_branch(
        &self,
        _: &Client,
        _: &Value,
        _: &BTreeSet<&str>,
    ) -> Result<Option<String>, Error> {
        Ok(None)
    }
}
