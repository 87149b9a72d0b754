//! The results of drift checks.

use lifecycle::id;
use wire::{AssessmentAttributes, One};

use super::plans::json_output;
use crate::document::assessment::resource;
use crate::jsonapi::{ApiError, Result};
use crate::operation::{
    Action, AuthorizedRequest, NoContent, OnAssessment, OnWorkspace, Operation, get, post,
};

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("/api/v2/assessment-results/{assessment_result}", Action::Read)
            .summary("Reads the result of a drift check.")
            .to(read),
        get("/api/v2/assessment-results/{assessment_result}/json-output", Action::ReadPlanJson)
            .summary("Reads a drift check's plan in `terraform show -json` format.")
            .to(json_output::<id::Assessment>),
        get("/api/v2/workspaces/{workspace}/current-assessment-result", Action::Read)
            .summary("Reads the result of a workspace's last drift check.")
            .to(current),
        post("/api/v2/workspaces/{workspace}/actions/assess", Action::QueueRun)
            .summary("Checks a workspace for drift as soon as it is idle.")
            .conflicts()
            .to(assess),
    ]
}

async fn read(on: OnAssessment, _: AuthorizedRequest) -> Result<One<AssessmentAttributes>> {
    Ok(resource(on.workspace, &on.assessment).into())
}

async fn current(on: OnWorkspace, _: AuthorizedRequest) -> Result<One<AssessmentAttributes>> {
    let id = on.workspace.id;
    let assessment = on.reader.api.watcher().assessments(Some(&[id])).await?.remove(&id);
    let none = "this workspace has had no drift check; checks need drift detection and an applied run";
    Ok(resource(id, &assessment.ok_or_else(|| ApiError::absent(none))?).into())
}

async fn assess(on: OnWorkspace, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.watcher().request_drift_check(on.reader.user.principal(), on.workspace.id).await?;
    Ok(NoContent)
}
