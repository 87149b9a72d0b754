//! GitLab's API.

mod approvals;
mod contributors;
mod merge_requests;
mod notes;
mod pipelines;

use std::collections::BTreeSet;

use async_trait::async_trait;
use jiff::Timestamp;
use reqwest::Method;
use serde_json::Value;
use vcs_types::Pipeline;

use self::merge_requests::{Account, MergeRequest};
use super::dialect::Dialect;
use crate::client::{Client, Page, Paging, encoded};
use crate::documents::{Comment, Contributors, PullRequest, RecentPipelines, Status};
use crate::error::{Error, or_absent};
use crate::reviews::Review;
use crate::transport::Response;

const DEVELOPER: u64 = 30;
const MAINTAINER: u64 = 40;
/// Before gitlab-org/gitlab!147212, each status made its own pipeline the merge request's head pipeline.
const OLDEST_MAJOR_VERSION: u64 = 17;

#[derive(Debug)]
pub(super) struct GitLab;

#[async_trait]
impl Dialect for GitLab {
    fn repository_path(&self, identifier: &str) -> String {
        format!("projects/{}", identifier.replace('/', "%2F"))
    }

    fn paging(&self) -> Paging {
        Paging { parameter: "per_page", size: 100 }
    }

    async fn open_pull_requests(
        &self,
        client: &Client,
        known: &[Page<PullRequest>],
    ) -> Result<Vec<Page<PullRequest>>, Error> {
        client.pages("/merge_requests?state=opened&", known, MergeRequest::read).await
    }

    async fn pull_request(&self, client: &Client, number: u64) -> Result<Option<PullRequest>, Error> {
        client.get(&format!("/merge_requests/{number}")).await.map(MergeRequest::read)
    }

    async fn merge_commit(
        &self,
        client: &Client,
        merged: &PullRequest,
        at: Option<Timestamp>,
    ) -> Result<Option<String>, Error> {
        merge_requests::commit_of_fast_forward(client, merged, at).await
    }

    async fn head_pipeline(
        &self,
        client: &Client,
        number: u64,
        head: &str,
        known: Option<&Pipeline>,
    ) -> Result<Option<Pipeline>, Error> {
        pipelines::head_pipeline(client, number, head, known).await
    }

    async fn recent_pipelines(&self, client: &Client) -> Result<RecentPipelines, Error> {
        pipelines::recent(client).await
    }

    async fn contributors(&self, client: &Client, commit: &str) -> Result<Option<Contributors>, Error> {
        contributors::of(client, commit).await
    }

    async fn reviews(
        &self,
        client: &Client,
        number: u64,
        _: &[Page<Review>],
    ) -> Result<Vec<Page<Review>>, Error> {
        Ok(vec![Page::only(approvals::of(client, number).await?)])
    }

    async fn account_id(&self, client: &Client, login: &str) -> Result<Option<i64>, Error> {
        let found: Vec<Account> = client.get_from_site(&format!("users?username={}", encoded(login))).await?;
        Ok(found.first().and_then(|account| account.id))
    }

    async fn own_account(&self, client: &Client) -> Result<Option<i64>, Error> {
        Ok(client.get_from_site::<Value>("user").await?["id"].as_i64())
    }

    async fn set_status(&self, client: &Client, status: Status<'_>) -> Result<Option<u64>, Error> {
        pipelines::set_status(client, status).await
    }

    /// A token expires at the start of its date, in UTC. OAuth tokens have no such document.
    async fn token_expiry(&self, client: &Client, _: &Response) -> Option<Timestamp> {
        let token: Value = client.get_from_site("personal_access_tokens/self").await.ok()?;
        format!("{:.10}T00:00:00Z", token["expires_at"].as_str()?).parse().ok()
    }

    async fn unsupported_version(&self, client: &Client) -> Option<String> {
        let document: Value = client.get_from_site("version").await.ok()?;
        let major: u64 = document["version"].as_str()?.split('.').next()?.parse().ok()?;
        (major < OLDEST_MAJOR_VERSION).then(|| {
            format!(
                "in GitLab {major}, a status can hide a failed CI pipeline and allow the merge; upgrade to GitLab {OLDEST_MAJOR_VERSION} or later"
            )
        })
    }

    fn comments_path(&self, number: u64) -> String {
        format!("/merge_requests/{number}/notes")
    }

    fn comment_edit(&self, number: u64, id: u64) -> (Method, String) {
        (Method::PUT, format!("{}/{id}", self.comments_path(number)))
    }

    async fn comments_since(
        &self,
        client: &Client,
        since: Timestamp,
        known: &[Page<Comment>],
    ) -> Result<Vec<Page<Comment>>, Error> {
        notes::since(client, since, known).await
    }

    async fn is_original(&self, client: &Client, comment: &Comment) -> Result<bool, Error> {
        notes::is_original(client, comment).await
    }

    fn is_private(&self, repository: &Value) -> bool {
        matches!(repository["visibility"].as_str(), Some("private" | "internal"))
    }

    fn can_report(&self, repository: &Value) -> Option<bool> {
        access_level(repository).map(|level| level >= DEVELOPER)
    }

    fn refuses_token(&self, status: u16) -> bool {
        status == 403
    }

    /// On a protected branch, GitLab accepts statuses only from users who may push or merge to it.
    async fn refused_branch(
        &self,
        client: &Client,
        repository: &Value,
        branches: &BTreeSet<&str>,
    ) -> Result<Option<String>, Error> {
        if !matches!(access_level(repository), Some(DEVELOPER..MAINTAINER)) {
            return Ok(None);
        }
        for &name in branches {
            let name = repository["default_branch"].as_str().filter(|_| name == "HEAD").unwrap_or(name);
            let branch: Value =
                or_absent(client.get(&format!("/repository/branches/{}", encoded(name))).await)?;
            if branch["protected"] == true
                && branch["can_push"] != true
                && branch["developers_can_merge"] != true
            {
                return Ok(Some(name.to_owned()));
            }
        }
        Ok(None)
    }
}

/// The user's highest role, through the project or its group.
fn access_level(repository: &Value) -> Option<u64> {
    let level = |via| repository["permissions"][via]["access_level"].as_u64();
    level("project_access").max(level("group_access"))
}
