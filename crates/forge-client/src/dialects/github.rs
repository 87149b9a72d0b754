//! GitHub's API.

use std::collections::BTreeSet;

use async_trait::async_trait;
use jiff::Timestamp;
use reqwest::Method;
use serde::Deserialize;
use serde_json::Value;
use vcs_types::Pipeline;

use super::dialect::Dialect;
use super::pulls::{self, Committer};
use super::{issue_comments, pull_reviews};
use crate::client::{Client, Page, Paging};
use crate::documents::{Comment, Contributors, PullRequest, RecentPipelines, Status, commit};
use crate::error::{Error, or_absent};
use crate::graphql;
use crate::reviews::Review;
use crate::transport::Response;

#[derive(Clone, Deserialize)]
struct Event {
    event: String,
    commit_id: Option<String>,
}

#[derive(Debug)]
pub(super) struct GitHub;

#[async_trait]
impl Dialect for GitHub {
    fn repository_path(&self, identifier: &str) -> String {
        format!("repos/{identifier}")
    }

    fn paging(&self) -> Paging {
        Paging { parameter: "per_page", size: 100 }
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

    /// Since version 2026-03-10 of the API, a pull request does not name its merge commit.
    async fn merge_commit(
        &self,
        client: &Client,
        merged: &PullRequest,
        _: Option<Timestamp>,
    ) -> Result<Option<String>, Error> {
        let events: Vec<Event> = client.list(&format!("/issues/{}/events?", merged.number)).await?;
        Ok(events.into_iter().find(|one| one.event == "merged").and_then(|one| commit(one.commit_id)))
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
        let related = or_absent(client.list(&format!("/commits/{commit}/pulls?")).await)?;
        // On Enterprise Server, the user for web commits exists only if an administrator has created it.
        let is_web_commit = |committer: Committer<'_>| {
            committer.login == Some("web-flow")
                || (committer.login, committer.name) == (None, "GitHub Enterprise")
                || client.is_own_address(committer.address)
        };
        pulls::contributors(client, related, is_web_commit).await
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

    /// The REST API does not tell an app.
    async fn own_account(&self, client: &Client) -> Result<Option<i64>, Error> {
        Ok(client.query("query { viewer { databaseId } }", None).await?["viewer"]["databaseId"].as_i64())
    }

    async fn set_status(&self, client: &Client, status: Status<'_>) -> Result<Option<u64>, Error> {
        pulls::set_status(client, status).await.map(|()| None)
    }

    async fn token_expiry(&self, _: &Client, response: &Response) -> Option<Timestamp> {
        expiry(response.header("github-authentication-token-expiration")?)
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

    /// The times of the REST API are in seconds, so they can hide an edit.
    async fn is_original(&self, client: &Client, comment: &Comment) -> Result<bool, Error> {
        let query = "query($id: ID!) { node(id: $id) { ... on IssueComment { lastEditedAt } } }";
        graphql::is_null(&client.query(query, Some(&comment.node)).await?["node"], "lastEditedAt")
    }

    /// An internal repository is `private` too.
    fn is_private(&self, repository: &Value) -> bool {
        repository["private"] == true
    }

    fn can_report(&self, repository: &Value) -> Option<bool> {
        repository["permissions"]["push"].as_bool()
    }

    /// For an unknown commit, GitHub returns 422.
    fn refuses_token(&self, status: u16) -> bool {
        matches!(status, 403 | 404)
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

/// Classic tokens end the time with `UTC`, and fine-grained ones with an offset.
fn expiry(header: &str) -> Option<Timestamp> {
    Timestamp::strptime("%Y-%m-%d %H:%M:%S %z", header.replace("UTC", "+0000")).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_formats_of_expiry_are_read() {
        let expected = "2027-01-02T03:04:05Z".parse().ok();
        assert_eq!(
            ["2027-01-02 03:04:05 UTC", "2027-01-02 05:04:05 +0200", "soon"].map(expiry),
            [expected, expected, None]
        );
    }
}
