//! Finds the pipeline that decides whether a merge request can be merged, and sets statuses in it.

use reqwest::Method;
use serde::Deserialize;
use serde_json::Value;
use vcs_types::{Pipeline, StatusState};

use crate::client::Client;
use crate::documents::{RecentPipelines, Status, commit};
use crate::error::Error;
use crate::transport::{Request, Response};

const PAGE_SIZE: usize = 100;

#[derive(Deserialize)]
struct MergeRequest {
    sha: Option<String>,
    source_branch: String,
    source_project_id: Option<u64>,
    target_project_id: u64,
    head_pipeline: Option<Document>,
}

#[derive(Deserialize)]
struct Document {
    id: u64,
    project_id: Option<u64>,
    sha: Option<String>,
    r#ref: String,
    source: Option<String>,
}

impl Document {
    /// `None` for a pipeline that only holds statuses. `project` is the repository's own ID, unless the pipeline is known to be in it.
    fn of_ci(self, project: Option<u64>) -> Option<Pipeline> {
        (self.source.as_deref() != Some("external")).then_some(Pipeline {
            fork: self.project_id.filter(|id| project.is_some_and(|project| project != *id)),
            id: Some(self.id),
            commit: commit(self.sha)?,
            reference: self.r#ref,
        })
    }
}

pub(super) async fn recent(client: &Client) -> Result<RecentPipelines, Error> {
    let page: Vec<Document> =
        client.get(&format!("/pipelines?order_by=id&sort=desc&per_page={PAGE_SIZE}")).await?;
    let ids = || page.iter().map(|one| one.id);
    Ok(RecentPipelines {
        newest: ids().max().unwrap_or_default(),
        oldest: ids().min().filter(|_| page.len() >= PAGE_SIZE).unwrap_or_default(),
        started: page.into_iter().filter_map(|one| one.of_ci(None)).collect(),
    })
}

#[derive(Deserialize)]
struct Commit {
    parent_ids: Vec<String>,
}

/// The pipeline that the statuses of a merge request belong in. `None` if `head` is outdated, or its fork was
/// deleted.
pub(super) async fn head_pipeline(
    client: &Client,
    number: u64,
    head: &str,
    known: Option<&Pipeline>,
) -> Result<Option<Pipeline>, Error> {
    let request: MergeRequest = client.get(&format!("/merge_requests/{number}")).await?;
    if request.sha.as_deref() != Some(head) {
        return Ok(None);
    }
    if let Some(pipeline) =
        request.head_pipeline.and_then(|found| found.of_ci(Some(request.target_project_id)))
        && (known == Some(&pipeline) || covers(client, &pipeline, number, head).await?)
    {
        return Ok(Some(pipeline));
    }
    // GitLab looks for branch pipelines only in the source project.
    Ok(request.source_project_id.map(|project| Pipeline {
        fork: (project != request.target_project_id).then_some(project),
        id: None,
        commit: head.to_owned(),
        reference: request.source_branch,
    }))
}

/// After a push, GitLab reports the previous head's pipeline until it has created another.
async fn covers(client: &Client, pipeline: &Pipeline, number: u64, head: &str) -> Result<bool, Error> {
    match pipeline.reference.strip_prefix(&format!("refs/merge-requests/{number}/")) {
        Some("merge") => {
            let path = format!("/repository/commits/{}", pipeline.commit);
            let merge: Commit = send_in(client, pipeline.fork, Request::Get, &path).await?.json()?;
            Ok(merge.parent_ids.iter().any(|parent| parent == head))
        }
        // A merge train's commit may be squashed or rebased. A push removes the merge request from the train.
        Some("train") => Ok(true),
        _ => Ok(pipeline.commit == head),
    }
}

pub(super) async fn set_status(client: &Client, status: Status<'_>) -> Result<Option<u64>, Error> {
    let post = |state| post_status(client, status, state);
    match status.outcome.state {
        StatusState::Success => post("success").await,
        StatusState::Canceled => post("canceled").await,
        StatusState::Failure => post("failed").await,
        StatusState::Pending => {
            // GitLab changes a description only together with the state, and a running job can only end.
            for state in ["pending", "running"] {
                match post(state).await {
                    Err(Error::Status { status: 400, message, .. })
                        if message.contains("Cannot transition status") => {}
                    posted => return posted,
                }
            }
            // A new job replaces the canceled one. Unlike a skipped job, that blocks the merge in between.
            post("canceled").await?;
            post("pending").await
        }
    }
}

async fn post_status(client: &Client, status: Status<'_>, state: &'static str) -> Result<Option<u64>, Error> {
    let (fork, commit, reference) = match status.pipeline {
        Some(pipeline) => (pipeline.fork, pipeline.commit.as_str(), pipeline.reference.as_str()),
        None => (None, status.commit, status.reference),
    };
    let mut body = status.body(state);
    (body["name"], body["ref"]) = (status.context.into(), reference.into());
    if let Some(id) = status.pipeline.and_then(|pipeline| pipeline.id) {
        body["pipeline_id"] = id.into();
    }
    let response =
        send_in(client, fork, Request::Write(&Method::POST, &body), &format!("/statuses/{commit}")).await?;
    Ok(response.json::<Value>().ok().and_then(|job| job["pipeline_id"].as_u64()))
}

/// Sends a request to a path below a fork, or below the repository itself.
async fn send_in(
    client: &Client,
    fork: Option<u64>,
    request: Request<'_>,
    path: &str,
) -> Result<Response, Error> {
    match fork {
        Some(project) => client.send_to(request, &format!("projects/{project}{path}")).await,
        None => client.send(request, path).await,
    }
}
