//! Writes commit statuses and comments.

use reqwest::Method;
use serde::Deserialize;
use serde_json::json;
use vcs::{ForgeKind, Outcome, StatusState};

use crate::client::Forge;
use crate::error::Error;

/// GitHub's limit.
const MAX_DESCRIPTION_CHARS: usize = 140;

/// A commit status.
#[derive(Debug, Clone, Copy)]
pub struct Status<'a> {
    /// The commit.
    pub commit: &'a str,
    /// The branch or tag that it is on, by which GitLab chooses the pipeline.
    pub reference: &'a str,
    /// The name of the check.
    pub context: &'a str,
    /// What it says.
    pub outcome: &'a Outcome,
    /// The page that it links to.
    pub url: &'a str,
}

#[derive(Deserialize)]
struct Comment {
    id: u64,
    body: Option<String>,
}

impl Forge {
    /// Sets a commit status. Repeating this is harmless.
    ///
    /// # Errors
    /// See [`Error`].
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
        let description: String = status.outcome.description.chars().take(MAX_DESCRIPTION_CHARS).collect();
        let mut body = json!({ "state": state, "description": description, "target_url": status.url });
        if is_gitlab {
            (body["name"], body["ref"]) = (status.context.into(), status.reference.into());
        } else {
            body["context"] = status.context.into();
        }
        match self.send(&Method::POST, &format!("/statuses/{}", status.commit), Some(&body)).await {
            // GitLab refuses to set a pending status again.
            Err(Error::Status { status: 400, message, .. })
                if state == "pending" && message.contains("Cannot transition status") =>
            {
                Ok(())
            }
            response => response.map(drop),
        }
    }

    /// The ID of the oldest comment that begins with this marker.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn find_comment(&self, number: u64, marker: &str) -> Result<Option<u64>, Error> {
        let comments: Vec<Comment> = self.list(&format!("{}?", self.comments_path(number))).await?;
        let is_marked =
            |comment: &&Comment| comment.body.as_ref().is_some_and(|body| body.starts_with(marker));
        Ok(comments.iter().filter(is_marked).map(|comment| comment.id).min())
    }

    /// Adds a comment, and returns its ID.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn create_comment(&self, number: u64, body: &str) -> Result<u64, Error> {
        let response =
            self.send(&Method::POST, &self.comments_path(number), Some(&json!({ "body": body }))).await?;
        Ok(response.json::<Comment>()?.id)
    }

    /// Replaces a comment's text.
    ///
    /// # Errors
    /// Status 404 if it has been deleted, and see [`Error`].
    pub async fn edit_comment(&self, number: u64, id: u64, body: &str) -> Result<(), Error> {
        let (method, path) = match self.kind {
            ForgeKind::GitLab => (Method::PUT, format!("{}/{id}", self.comments_path(number))),
            ForgeKind::GitHub | ForgeKind::Gitea => (Method::PATCH, format!("/issues/comments/{id}")),
        };
        self.send(&method, &path, Some(&json!({ "body": body }))).await.map(drop)
    }

    fn comments_path(&self, number: u64) -> String {
        match self.kind {
            ForgeKind::GitLab => format!("/merge_requests/{number}/notes"),
            ForgeKind::GitHub | ForgeKind::Gitea => format!("/issues/{number}/comments"),
        }
    }
}
