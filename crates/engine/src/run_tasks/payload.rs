//! Run task requests, in version 1 of Terraform Enterprise's payload format.

use serde_json::{Value, json};
use store::{Object, Run, TaskResult, Workspace};
use url::Url;
use webhooks::DeliveryResult;

use crate::context::Context;

/// The header that carries the request's HMAC signature.
pub(crate) const SIGNATURE: &str = "X-TFC-Task-Signature";

/// Builds the payload that verifies a run task's endpoint.
pub(crate) fn verification_payload() -> Value {
    json!({
        "payload_version": 1,
        "stage": "test",
        "access_token": "test-token",
        "capabilities": { "outcomes": true },
        "is_speculative": false,
        "organization_name": "test-org",
        "run_id": "run-test",
        "run_message": "Verification of the run task",
        "task_result_id": "taskrs-test",
        "task_result_enforcement_level": "test",
        "workspace_name": "test-workspace",
    })
}

pub(super) fn run_payload(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    result: &Object<TaskResult>,
    token: &str,
    working_directory: &str,
) -> Value {
    let address = context.address();
    let authorizer = context.authorizer();
    let organization = authorizer.organization_name(workspace.organization);
    let app = format!("{address}/app/{organization}/workspaces/{}", workspace.name);
    let configuration = run.configuration_version;
    let pinned = run.options.commit.as_deref();
    let links = pinned.and_then(|commit| commit.links.as_ref());
    json!({
        "payload_version": 1,
        "stage": result.data.stage.as_str(),
        "access_token": token,
        "capabilities": { "outcomes": true },
        "configuration_version_id": configuration,
        "configuration_version_download_url":
            configuration.map(|id| format!("{address}/api/v2/configuration-versions/{id}/download")),
        "is_speculative": run.facts.plan_only,
        "organization_name": organization,
        "plan_json_api_url":
            run.plan.as_ref().map(|_| format!("{address}/api/v2/plans/{}/json-output", run.id.plan())),
        "run_app_url": format!("{app}/runs/{}", run.id),
        "run_created_at": run.created_at,
        "run_created_by": run.created_by,
        "run_id": run.id,
        "run_message": run.options.message,
        "task_result_callback_url": format!("{address}/api/v2/task-results/{}/callback", result.id),
        "task_result_enforcement_level": if result.data.is_mandatory { "mandatory" } else { "advisory" },
        "task_result_id": result.id,
        "vcs_branch": pinned.and_then(|commit| commit.reference.branch()),
        "vcs_commit_url": links.map(|links| &links.commit_url),
        "vcs_pull_request_url": pinned.and_then(|commit| commit.pull_request()).map(|pull_request| &pull_request.url),
        "vcs_repo_url": links.map(|links| &links.repository_url).or(pinned.map(|commit| &commit.url)),
        "workspace_app_url": app,
        "workspace_id": workspace.id,
        "workspace_name": workspace.name,
        "workspace_working_directory": working_directory,
    })
}

/// Posts a payload, signed unless `key` is empty.
pub(crate) async fn send(context: &Context, url: &str, key: &str, question: &Value) -> DeliveryResult {
    let now = context.now();
    match url.parse::<Url>() {
        Ok(url) => context.webhooks.post(&url, question.to_string(), Some((SIGNATURE, key)), now).await,
        // The URL was validated when it was stored.
        Err(error) => DeliveryResult {
            body: format!("this is not a URL: {error}"),
            code: None,
            headers: Default::default(),
            sent_at: now,
            successful: false,
        },
    }
}

/// Describes why a request failed.
pub(crate) fn failure_message(answer: &DeliveryResult) -> String {
    match answer.code {
        Some(code) => format!("it responded with the status {code} instead of 200"),
        None => format!("it can't be reached: {}", answer.body),
    }
}
