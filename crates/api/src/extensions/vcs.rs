//! Polling, explanations and pull request plans.

use watcher::{Explanation, Synced};
use wire::{
    One, PullRequestPlan, PullRequestPlanRequest, RunAttributes, SyncedRepository, TriggerPath,
    VcsExplanation,
};

use crate::document::commit::pull_request;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, Created, InOrganization, OnWorkspace, Plain};

pub(super) async fn sync(on: InOrganization, _: AuthorizedRequest) -> Result<Plain<Vec<SyncedRepository>>> {
    let synced = on.reader.api.watcher().sync(on.reader.user.principal(), on.id).await?;
    Ok(Plain(
        synced
            .into_iter()
            .map(|Synced { repository, error }| SyncedRepository { repository, error })
            .collect(),
    ))
}

pub(super) async fn explain(on: OnWorkspace, _: AuthorizedRequest) -> Result<Plain<VcsExplanation>> {
    let Explanation {
        repository,
        follows,
        fetched_at,
        errors,
        commit,
        decision,
        trigger_paths,
        pull_requests,
    } = on.reader.api.watcher().explain(&on.workspace).await?;
    let trigger_paths =
        trigger_paths.into_iter().map(|(path, reason)| TriggerPath { path, reason }).collect();
    let plans = pull_requests.into_iter().map(|one| PullRequestPlan {
        pull_request: pull_request(&one.link),
        commit: one.commit,
        status: one.outcome.description,
        reason: one.reason,
        run: one.run.map(|run| run.to_string()),
    });
    Ok(Plain(VcsExplanation {
        repository,
        follows,
        fetched_at,
        errors,
        commit,
        decision,
        trigger_paths,
        pull_requests: plans.collect(),
    }))
}

pub(super) async fn plan<const APPROVES: bool>(
    on: OnWorkspace,
    request: AuthorizedRequest<PullRequestPlanRequest>,
) -> Result<Created<One<RunAttributes>>> {
    let (engine, PullRequestPlanRequest { number, commit, refresh }) = (on.reader.api.engine(), request.body);
    let asked = watcher::PlanRequest { approves: APPROVES, refreshes: refresh };
    let run = on
        .reader
        .api
        .watcher()
        .plan_pull_request(on.reader.user.principal(), on.workspace.id, number, commit.as_deref(), asked)
        .await?;
    Ok(Created(
        on.reader.run_document(&engine.store().run(run).await?, &on.workspace, &request.include).await?,
    ))
}
