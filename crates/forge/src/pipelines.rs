//! Finds the GitLab pipeline that decides whether a merge request can be merged.

use serde::Deserialize;
use vcs::Pipeline;

use crate::client::Forge;
use crate::documents::commit;
use crate::error::Error;
use crate::transport::Request;

#[derive(Deserialize)]
struct MergeRequest {
    sha: Option<String>,
    source_branch: String,
    source_project_id: Option<u64>,
    target_project_id: u64,
    head_pipeline: Option<HeadPipeline>,
}

#[derive(Deserialize)]
struct HeadPipeline {
    id: u64,
    project_id: Option<u64>,
    sha: Option<String>,
    r#ref: String,
    source: Option<String>,
}

#[derive(Deserialize)]
struct Commit {
    parent_ids: Vec<String>,
}

impl Forge {
    /// The pipeline that the statuses of a merge request belong in. `None` if `head` is outdated, or its fork was
    /// deleted.
    pub async fn head_pipeline(&self, number: u64, head: &str) -> Result<Option<Pipeline>, Error> {
        let request: MergeRequest = self.get(&format!("/merge_requests/{number}")).await?;
        if request.sha.as_deref() != Some(head) {
            return Ok(None);
        }
        let fork = |project: u64| (project != request.target_project_id).then_some(project);
        if let Some(found) = request.head_pipeline.filter(|found| found.source.as_deref() != Some("external"))
            && let Some(commit) = commit(found.sha)
        {
            let pipeline = Pipeline {
                fork: found.project_id.and_then(fork),
                id: Some(found.id),
                commit,
                reference: found.r#ref,
            };
            if self.covers(&pipeline, number, head).await? {
                return Ok(Some(pipeline));
            }
        }
        // GitLab looks for branch pipelines only in the source project.
        Ok(request.source_project_id.map(|project| Pipeline {
            fork: fork(project),
            id: None,
            commit: head.to_owned(),
            reference: request.source_branch,
        }))
    }

    /// After a push, GitLab reports the previous head's pipeline until it has created another.
    async fn covers(&self, pipeline: &Pipeline, number: u64, head: &str) -> Result<bool, Error> {
        match pipeline.reference.strip_prefix(&format!("refs/merge-requests/{number}/")) {
            Some("merge") => {
                let path = format!("/repository/commits/{}", pipeline.commit);
                let merge: Commit = self.send_in(pipeline.fork, Request::Get, &path).await?.json()?;
                Ok(merge.parent_ids.iter().any(|parent| parent == head))
            }
            // A merge train's commit may be squashed or rebased. A push removes the merge request from the train.
            Some("train") => Ok(true),
            _ => Ok(pipeline.commit == head),
        }
    }
}
