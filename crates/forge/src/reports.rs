//! Writes commit statuses and comments.

use reqwest::Method;
use serde::Deserialize;
use serde_json::json;
use vcs::{ForgeKind, Outcome, Pipeline, StatusState};

use crate::client::Forge;
use crate::error::Error;
use crate::transport::Request;

/// GitHub's limit.
const MAX_DESCRIPTION_CHARS: usize = 140;

/// A commit status.
#[derive(Debug, Clone, Copy)]
pub struct Status<'a> {
    /// The commit.
    pub commit: &'a str,
    /// The commit's branch or tag, which GitLab uses to choose the pipeline.
    pub reference: &'a str,
    /// On GitLab, a pipeline that overrides `commit` and `reference`.
    pub pipeline: Option<&'a Pipeline>,
    /// The name of the check.
    pub context: &'a str,
    /// The state and description.
    pub outcome: &'a Outcome,
    /// The status's target URL.
    pub url: &'a str,
}

#[derive(Clone, Deserialize)]
struct Comment {
    id: u64,
    body: Option<String>,
}

impl Forge {
    /// Sets a commit status. Repeating this is harmless.
    pub async fn set_status(&self, status: Status<'_>) -> Result<(), Error> {
        let is_gitlab = self.kind == ForgeKind::GitLab;
        let state = match (status.outcome.state, is_gitlab) {
            (StatusState::Success, _) => "success",
            (StatusState::Pending, _) => "pending",
            (StatusState::Canceled, true) => "canceled",
            (StatusState::Canceled, false) => "error",
            (StatusState::Failure, true) => "failed",
            (StatusState::Failure, false) => "failure",
        };
        if !is_gitlab || status.outcome.state != StatusState::Pending {
            return self.post_status(status, state).await;
        }
        // GitLab changes a description only together with the state, and a running job can only end.
        for state in ["pending", "running"] {
            match self.post_status(status, state).await {
                Err(Error::Status { status: 400, message, .. })
                    if message.contains("Cannot transition status") => {}
                posted => return posted,
            }
        }
        // A new job replaces the canceled one. Unlike a skipped job, that blocks the merge in between.
        self.post_status(status, "canceled").await?;
        self.post_status(status, "pending").await
    }

    async fn post_status(&self, status: Status<'_>, state: &str) -> Result<(), Error> {
        let description: String = status.outcome.description.chars().take(MAX_DESCRIPTION_CHARS).collect();
        let mut body = json!({ "state": state, "description": description, "target_url": status.url });
        let (fork, commit, reference) = match status.pipeline {
            Some(pipeline) => (pipeline.fork, pipeline.commit.as_str(), pipeline.reference.as_str()),
            None => (None, status.commit, status.reference),
        };
        if self.kind == ForgeKind::GitLab {
            (body["name"], body["ref"]) = (status.context.into(), reference.into());
        } else {
            body["context"] = status.context.into();
        }
        if let Some(id) = status.pipeline.and_then(|pipeline| pipeline.id) {
            body["pipeline_id"] = id.into();
        }
        self.send_in(fork, Request::Write(&Method::POST, &body), &format!("/statuses/{commit}"))
            .await
            .map(drop)
    }

    /// The ID of the oldest comment that begins with this marker.
    pub async fn find_comment(&self, number: u64, marker: &str) -> Result<Option<u64>, Error> {
        let comments: Vec<Comment> = self.list(&format!("{}?", self.comments_path(number))).await?;
        let is_marked =
            |comment: &&Comment| comment.body.as_ref().is_some_and(|body| body.starts_with(marker));
        Ok(comments.iter().filter(is_marked).map(|comment| comment.id).min())
    }

    /// Adds a comment, and returns its ID.
    pub async fn create_comment(&self, number: u64, body: &str) -> Result<u64, Error> {
        let response = self
            .send(Request::Write(&Method::POST, &json!({ "body": body })), &self.comments_path(number))
            .await?;
        Ok(response.json::<Comment>()?.id)
    }

    /// Replaces a comment's text.
    ///
    /// # Errors
    /// Status 404 if it has been deleted.
    pub async fn edit_comment(&self, number: u64, id: u64, body: &str) -> Result<(), Error> {
        let (method, path) = match self.kind {
            ForgeKind::GitLab => (Method::PUT, format!("{}/{id}", self.comments_path(number))),
            ForgeKind::GitHub | ForgeKind::Gitea => (Method::PATCH, format!("/issues/comments/{id}")),
        };
        self.send(Request::Write(&method, &json!({ "body": body })), &path).await.map(drop)
    }

    fn comments_path(&self, number: u64) -> String {
        match self.kind {
            ForgeKind::GitLab => format!("/merge_requests/{number}/notes"),
            ForgeKind::GitHub | ForgeKind::Gitea => format!("/issues/{number}/comments"),
        }
    }
}
