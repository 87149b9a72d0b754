//! The `--json` output types. They are stable and independent of the API's documents: fields may be added, but never
//! renamed or removed. Times are RFC 3339, and unknown values are `null`.

use std::collections::BTreeMap;

use apply_progress::ApplyProgress;
use client::{CheckedSet, LockedBy, PlanOptions, Refresh, ResourceCounts, Run};
use jiff::Timestamp;
use review::Review;
use review::edits::Edits;
use serde::{Serialize, Serializer};
use serde_json::Value;
use wire::{Moment, PolicyResult, RunApprovals, RunDetails, RunOverride};

/// A run, as printed by `run show`, `run start`, `run list` and `--follow` events.
#[derive(Serialize)]
pub(crate) struct RunJson<'a> {
    id: &'a str,
    workspace: Option<&'a str>,
    /// The display name, such as `Needs Confirmation`.
    state: &'a str,
    /// What lists display: the state, or for example `Confirmed, frozen`.
    label: &'a str,
    /// The API status, such as `planned`.
    status: &'a str,
    is_final: bool,
    /// Whether a cancel was requested and the run has not yet stopped.
    is_canceling: bool,
    /// Why the run is still queued, as a phrase that follows "waits for".
    waits_for: Option<&'a str>,
    /// Every blocker and reason for confirmation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    wait_reasons: Vec<serde_json::Value>,
    /// The newer commit that makes this run outdated.
    #[serde(skip_serializing_if = "Option::is_none")]
    newer_commit: Option<&'a str>,
    /// The ID of the change that the run belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    change: Option<&'a str>,
    message: &'a str,
    /// The error message of a failed run.
    error: Option<&'a str>,
    created_at: Timestamp,
    created_by: Option<&'a str>,
    has_changes: bool,
    auto_apply: bool,
    plan_only: bool,
    destroy: bool,
    #[serde(flatten, serialize_with = "in_snake_case")]
    options: &'a PlanOptions,
    /// Which resources the plan reads; `null` while that depends on the engine.
    refresh_used: Option<Refresh>,
    terraform_version: Option<&'a str>,
    plan: Option<StageJson<'a>>,
    apply: Option<StageJson<'a>>,
    /// The actions currently available to the user.
    can: AllowedActions,
    force_cancel_available_at: Option<Timestamp>,
    timestamps: &'a BTreeMap<String, Timestamp>,
    /// The configuration's git commit, if known.
    commit: Option<CommitJson<'a>>,
    /// The commit pinned when the run was queued, with its pull request.
    vcs: SnakeCase<'a, Option<Box<wire::RunCommit>>>,
    /// The run-specific variables.
    variables: Vec<VariableJson<'a>>,
}

/// Converts an API document's keys to snake case, except inside `value`, which holds user data.
pub(crate) fn snake_case(document: &impl Serialize) -> Value {
    renamed(serde_json::json!(document))
}

fn renamed(value: Value) -> Value {
    match value {
        Value::Object(members) => members
            .into_iter()
            .map(|(name, value)| {
                (name.replace('-', "_"), if name == "value" { value } else { renamed(value) })
            })
            .collect(),
        Value::Array(all) => all.into_iter().map(renamed).collect(),
        other => other,
    }
}

/// Serializes an API type with snake-case keys.
fn in_snake_case<S: Serializer>(of_api: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
    renamed(serde_json::to_value(of_api).map_err(serde::ser::Error::custom)?).serialize(serializer)
}

/// A plan summary, as printed by `run show` and before a followed run needs a decision.
#[derive(Serialize)]
pub(crate) struct ReviewJson<'a>(#[serde(serialize_with = "in_snake_case")] pub(crate) &'a Review);

/// Wraps an API type to serialize it with snake-case keys.
#[derive(Serialize)]
pub(crate) struct SnakeCase<'a, T: Serialize>(#[serde(serialize_with = "in_snake_case")] pub(crate) &'a T);

/// The commit of a run's configuration.
#[derive(Serialize)]
struct CommitJson<'a> {
    sha: &'a str,
    /// The branch or tag that resolved to the commit.
    reference: &'a str,
    repository: &'a str,
    message: Option<&'a str>,
    author: Option<&'a str>,
}

#[derive(Serialize)]
struct VariableJson<'a> {
    name: &'a str,
    /// An HCL literal; `null` if it is sensitive.
    value: Option<&'a str>,
}

/// A plan or an apply.
#[derive(Serialize)]
struct StageJson<'a> {
    id: &'a str,
    status: &'a str,
    additions: Option<u64>,
    changes: Option<u64>,
    destructions: Option<u64>,
    imports: Option<u64>,
}

#[derive(Serialize)]
struct AllowedActions {
    confirm: bool,
    discard: bool,
    cancel: bool,
    force_cancel: bool,
    r#override: bool,
}

fn part<'a>(id: &'a str, status: &'a str, resources: ResourceCounts) -> StageJson<'a> {
    let ResourceCounts { additions, changes, destructions, imports } = resources;
    StageJson { id, status, additions, changes, destructions, imports }
}

impl<'a> RunJson<'a> {
    pub(crate) fn new(run: &'a Run) -> Self {
        let (actions, may) = (run.actions, run.permissions);
        let plan = run.plan.as_ref().map(|plan| part(&plan.id, &plan.status, plan.resources));
        let apply = run.apply.as_ref().map(|apply| part(&apply.id, &apply.status, apply.resources));
        Self {
            id: &run.id,
            workspace: run.workspace_name.as_deref(),
            state: run.state_name(),
            label: if run.label() == lifecycle::next_step::QUEUED { run.state_name() } else { run.label() },
            status: &run.status,
            is_final: run.is_final(),
            is_canceling: run.is_canceling(),
            waits_for: run.waits_for(),
            wait_reasons: run.signalbox.wait_reasons.iter().map(snake_case).collect(),
            change: run.signalbox.change.as_deref(),
            newer_commit: run.signalbox.newer_commit.as_deref(),
            message: &run.message,
            error: run.error(),
            created_at: run.created_at,
            created_by: run.created_by.as_deref(),
            has_changes: run.has_changes,
            auto_apply: run.auto_apply,
            plan_only: run.plan_only,
            destroy: run.is_destroy,
            options: &run.options,
            refresh_used: run.signalbox.refresh_used,
            terraform_version: run.terraform_version.as_deref(),
            plan,
            apply,
            can: AllowedActions {
                confirm: run.can_confirm(),
                discard: actions.is_discardable && may.can_discard,
                // Includes runs that await a decision; the API's `is-cancelable` covers only active ones.
                cancel: !run.is_final() && may.can_cancel,
                force_cancel: actions.is_force_cancelable && may.can_force_cancel,
                r#override: run.can_override(),
            },
            force_cancel_available_at: run.force_cancel_available_at,
            timestamps: &run.status_timestamps,
            commit: run.commit.as_ref().map(|commit| CommitJson {
                sha: &commit.commit_sha,
                reference: &commit.branch,
                repository: &commit.clone_url,
                message: commit.commit_message.as_deref(),
                author: commit.sender_username.as_deref(),
            }),
            vcs: SnakeCase(&run.signalbox.commit),
            variables: run
                .variables
                .iter()
                .map(|variable| VariableJson { name: &variable.key, value: variable.value.as_deref() })
                .collect(),
        }
    }
}

/// The output of `run show`: a run with its plan summary, checks and events.
#[derive(Serialize)]
pub(crate) struct RunReportJson<'a> {
    #[serde(flatten)]
    run: RunJson<'a>,
    /// What the plan does, and how it was made; `null` without a plan.
    plan_facts: SnakeCase<'a, Option<Box<lifecycle::PlanFacts>>>,
    /// The plan summary; `null` without a plan.
    review: Option<ReviewJson<'a>>,
    /// The plan's warnings and distinct edits; `null` without a plan.
    edits: Option<SnakeCase<'a, Edits>>,
    /// Present only if the run has a plan, but its review cannot be built.
    #[serde(skip_serializing_if = "Option::is_none")]
    review_error: Option<&'a str>,
    /// The status of each planned resource; `null` until the apply starts.
    apply_progress: Option<SnakeCase<'a, ApplyProgress>>,
    /// The results of hooks, run tasks and policies.
    checks: &'a [checks::Check],
    policy_checks: Vec<PolicyCheckJson<'a>>,
    task_results: Vec<TaskResultJson<'a>>,
    events: &'a [Moment],
    /// The codes that can be overridden.
    overrides: Vec<SnakeCase<'a, RunOverride>>,
    /// The plan's authors and approvals; `null` unless it waits.
    approvals: Option<SnakeCase<'a, RunApprovals>>,
    /// The cause, commit, authors, approvers and engine.
    origin: SnakeCase<'a, wire::RunOrigin>,
    /// What happens next, and what the user can do about it.
    next_step: SnakeCase<'a, wire::NextStep>,
    /// The later run that has replaced, retried or undone it.
    successor: Option<&'a wire::Successor>,
}

/// A run's document with the URL of its page.
#[derive(Serialize)]
pub(crate) struct WithUrl<'a, T> {
    #[serde(flatten)]
    pub(crate) document: T,
    pub(crate) url: &'a str,
}

#[derive(Serialize)]
struct PolicyCheckJson<'a> {
    id: &'a str,
    status: &'a str,
    passed: Option<u64>,
    hard_failed: Option<u64>,
    soft_failed: Option<u64>,
    advisory_failed: Option<u64>,
    sets: Vec<CheckedSet>,
}

#[derive(Serialize)]
struct TaskResultJson<'a> {
    task: &'a str,
    stage: &'a str,
    enforcement_level: &'a str,
    status: &'a str,
    message: &'a str,
    url: Option<&'a str>,
}

impl<'a> RunReportJson<'a> {
    pub(crate) fn new(
        run: &'a Run,
        details: &'a RunDetails,
        review: Option<&'a Review>,
        edits: Option<&'a Edits>,
        progress: Option<&'a ApplyProgress>,
    ) -> Self {
        let task_results = details.task_results.iter().map(|task| TaskResultJson {
            task: &task.task_name,
            stage: &task.stage,
            enforcement_level: &task.workspace_task_enforcement_level,
            status: &task.status,
            message: &task.message,
            url: task.url.as_deref(),
        });
        let policy_checks = details.policy_check.iter().map(|check| PolicyCheckJson {
            id: &check.id,
            status: &check.status,
            passed: check.result.as_ref().map(|result| result.passed),
            hard_failed: check.result.as_ref().map(|result| result.hard_failed),
            soft_failed: check.result.as_ref().map(|result| result.soft_failed),
            advisory_failed: check.result.as_ref().map(|result| result.advisory_failed),
            sets: check.result.as_ref().map(PolicyResult::sets).unwrap_or_default(),
        });
        Self {
            run: RunJson::new(run),
            plan_facts: SnakeCase(&run.signalbox.plan_facts),
            review: review.map(ReviewJson),
            edits: edits.map(SnakeCase),
            apply_progress: progress.map(SnakeCase),
            review_error: None,
            checks: &details.checks,
            policy_checks: policy_checks.collect(),
            task_results: task_results.collect(),
            events: &details.timeline,
            overrides: details.overrides.iter().map(SnakeCase).collect(),
            approvals: details.approvals.as_ref().map(SnakeCase),
            origin: SnakeCase(&details.origin),
            next_step: SnakeCase(run.next_step()),
            successor: details.successor.as_ref(),
        }
    }

    pub(crate) fn with_review_error(self, review_error: Option<&'a str>) -> Self {
        Self { review_error, ..self }
    }
}

/// A workspace: `workspace show`, `workspace list`.
#[derive(Serialize)]
pub(crate) struct WorkspaceJson<'a> {
    id: &'a str,
    name: &'a str,
    description: &'a str,
    auto_apply: bool,
    /// Whether it is up to date, or why not.
    status: SnakeCase<'a, wire::WorkspaceStatus>,
    /// Present only while auto-apply is paused.
    #[serde(skip_serializing_if = "Option::is_none")]
    auto_apply_pause: Option<&'a wire::AutoApplyPause>,
    /// Present only if the workspace watches a repository, and it is known what it has applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    branch: Option<&'a wire::BranchStatus>,
    /// The version that runs use; `latest` if unknown.
    terraform_version: &'a str,
    /// The directory in which Terraform runs, relative to the source root.
    working_directory: &'a str,
    locked: bool,
    locked_reason: &'a str,
    /// When a user locked the workspace.
    locked_at: Option<Timestamp>,
    /// The user that holds the lock.
    locked_by_user: Option<&'a str>,
    /// The run that holds the lock.
    locked_by_run: Option<&'a str>,
    /// The run that holds the workspace, or else the newest finished run.
    current_run: Option<RunJson<'a>>,
    created_at: Timestamp,
    latest_change_at: Timestamp,
    /// `null` without drift detection.
    drift: SnakeCase<'a, Option<wire::Drift>>,
    project: &'a str,
    /// Each is `name` or `key=value`.
    tags: &'a [String],
    /// The file and line of the workspace's block; `null` if API-managed.
    defined_at: Option<&'a str>,
    /// When its block was removed from the config file.
    removed_at: Option<Timestamp>,
    /// Whether a config file conflict holds its runs.
    held: bool,
    /// A warning with a suggested fix, if the workspace is blocked, or was removed but still has resources.
    notice: Option<&'a str>,
    /// Set while the workspace's pushes or statuses are interrupted.
    interruption: Option<InterruptionJson<'a>>,
}

/// Why a workspace's pushes or statuses are interrupted, and since when.
#[derive(Debug, Serialize)]
struct InterruptionJson<'a> {
    repository: &'a str,
    since: Timestamp,
    reason: &'a str,
    only_statuses: bool,
}

impl<'a> WorkspaceJson<'a> {
    pub(crate) fn new(workspace: &'a client::Workspace) -> Self {
        let conditions = &workspace.conditions;
        let notice = conditions.conflict.as_ref();
        let (user, run) = match &workspace.locked_by {
            Some(LockedBy::User(name)) => (Some(name.as_str()), None),
            Some(LockedBy::Run(id)) => (None, Some(id.as_str())),
            None => (None, None),
        };
        Self {
            id: &workspace.id,
            name: &workspace.name,
            description: workspace.description.as_deref().unwrap_or_default(),
            auto_apply: workspace.auto_apply,
            status: SnakeCase(&workspace.status),
            auto_apply_pause: conditions.pause.as_ref(),
            branch: conditions.branch.as_ref(),
            terraform_version: workspace.terraform_version_in_use(),
            working_directory: &workspace.working_directory,
            locked: workspace.locked,
            locked_reason: &workspace.locked_reason,
            locked_at: workspace.locked_at(),
            locked_by_user: user,
            locked_by_run: run,
            current_run: workspace.current_run.as_deref().map(RunJson::new),
            created_at: workspace.created_at,
            latest_change_at: workspace.latest_change_at,
            drift: SnakeCase(&workspace.signalbox.drift),
            project: &workspace.project,
            tags: &workspace.tags,
            defined_at: workspace.signalbox.defined_at.as_deref(),
            removed_at: workspace.signalbox.removed_at,
            held: notice.is_some_and(|notice| notice.held),
            notice: notice.map(|notice| notice.message.as_str()),
            interruption: conditions.interruption.as_ref().map(|one| InterruptionJson {
                repository: &one.repository,
                since: one.since,
                reason: &one.reason,
                only_statuses: one.only_statuses,
            }),
        }
    }
}
