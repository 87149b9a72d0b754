//! Changes: the runs of one push, pull request or command.

use std::collections::{BTreeMap, HashSet};

use diagnostics::Diagnostic;
use jiff::Timestamp;
use review::edits::Edits;
use review::group::{Group, Variant};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
pub use crate::run::PlanCounts;
use crate::{PullRequest, Remedies, RunOverride, RunStanding, RunState, Tone};

/// The trigger of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ChangeCause {
    /// A push to a branch, or a new tag.
    Push,
    /// One commit of a pull request.
    PullRequest,
    /// The edits in a user's working tree, which are only planned.
    WorkingTree,
    /// A user's command.
    Command,
    /// An apply in a workspace that the caller cannot see.
    #[serde(other)]
    Other,
}

/// The runs of one push, pull request or command, limited to the workspaces that the caller can see.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ChangeSummary {
    /// The change's ID, such as `chg-CZcmD7eagjhyX1vN`.
    pub id: String,
    /// The trigger of the change.
    pub cause: ChangeCause,
    /// The first line of the first run's message.
    pub title: String,
    /// The user who queued the first run.
    pub created_by: String,
    /// When the first run was queued.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// The commit of a push or a pull request.
    pub commit: Option<String>,
    /// The pull request.
    pub pull_request: Option<PullRequest>,
    /// The number of current runs in each state.
    pub states: Vec<StateCount>,
    /// Set if a user has undone it, in some or all of its workspaces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undone: Option<UndoneBy>,
}

/// The undo of a change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct UndoneBy {
    /// The user who queued it.
    pub by: String,
    /// The ID of its own change.
    pub change: String,
}

impl ChangeSummary {
    /// Whether the runs are those of one change, and not a selection such as `waiting`.
    pub fn is_change(&self) -> bool {
        self.id.parse::<lifecycle::id::ChangeId>().is_ok()
    }

    /// Describes the trigger, such as `push 1a2b3c4d5e`.
    pub fn origin(&self) -> String {
        let commit = self.commit.as_deref().unwrap_or_default();
        match (self.cause, &self.pull_request) {
            _ if !self.is_change() => "across changes".to_owned(),
            (_, Some(link)) => format!("pull request #{} at {commit:.10}", link.number),
            (ChangeCause::Push, _) => format!("push {commit:.10}").trim_end().to_owned(),
            (ChangeCause::WorkingTree, _) => format!("working tree of {}", self.created_by),
            (ChangeCause::Command, _) => format!("command by {}", self.created_by),
            _ => "run trigger".to_owned(),
        }
    }
}

/// How many runs are in a state.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct StateCount {
    /// The state.
    pub state: RunState,
    /// The display name. A state has several counts if some of its runs are, for example, `Confirmed, frozen`.
    pub name: String,
    /// Its colour.
    #[serde(default)]
    pub tone: Tone,
    /// The number of runs.
    pub runs: u64,
}

/// A page of changes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ChangeList {
    /// The changes, newest first.
    pub changes: Vec<ChangeSummary>,
    /// Whether there is another page.
    pub has_more: bool,
}

/// A change with its runs and their grouped plans.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ChangeReview {
    /// The change.
    #[serde(flatten)]
    pub summary: ChangeSummary,
    /// The current runs, by dependency level and workspace name.
    pub runs: Vec<ChangeRun>,
    /// Plan groups, destructive first and then smallest first. They refer to `runs` by index.
    pub groups: Vec<Group>,
    /// The plans' distinct edits and their warnings, if requested. They refer to `runs` by index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edits: Option<Edits>,
    /// The results of hooks, run tasks and policies, if edits were requested. They refer to `runs` by index.
    #[serde(default)]
    pub checks: Vec<checks::Group>,
    /// Whether every run has finished or needs user action, possibly on an earlier run or a lock.
    pub is_settled: bool,
    /// Whether the caller can retry, cancel or undo its runs.
    #[serde(default)]
    pub remedies: Remedies,
}

impl ChangeReview {
    /// The workspace of each run.
    pub fn workspaces(&self) -> Vec<&str> {
        self.runs.iter().map(|run| run.workspace.as_str()).collect()
    }

    /// The workspaces of these runs, separated by commas.
    pub fn names(&self, runs: &[usize]) -> String {
        runs.iter()
            .filter_map(|index| Some(self.runs.get(*index)?.workspace.as_str()))
            .collect::<Vec<_>>()
            .join(", ")
    }

    /// Describes which workspaces have this value. Returns `None` if it is known to be the same across the group.
    pub fn scope(&self, group: &Group, value: &Variant) -> Option<String> {
        let is_shared = value.plans.as_ref().unwrap_or(&group.plans).len() > 1;
        let hidden = (is_shared && value.change.has_sensitive_part())
            .then(|| "sensitive values are not compared".to_owned());
        let only = value.plans.as_ref().map(|plans| format!("in {}", self.names(plans)));
        only.into_iter().chain(hidden).reduce(|only, hidden| format!("{only}; {hidden}"))
    }

    /// Each distinct error, with the runs that have it. The most common comes first.
    pub fn errors(&self) -> Vec<(&str, Vec<&ChangeRun>)> {
        let mut by_text = BTreeMap::<_, Vec<_>>::new();
        for run in &self.runs {
            run.error.iter().for_each(|error| by_text.entry(error.as_str()).or_default().push(run));
        }
        let mut all = Vec::from_iter(by_text);
        all.sort_by_key(|(_, runs)| std::cmp::Reverse(runs.len()));
        all
    }

    /// The runs that are in no group or section, because they have no plan, no changes, or a plan that cannot be shown.
    pub fn ungrouped(&self) -> Vec<&ChangeRun> {
        let sections = self.edits.iter().flat_map(|edits| &edits.sections).map(|section| &section.plans);
        let grouped: HashSet<_> =
            self.groups.iter().map(|group| &group.plans).chain(sections).flatten().collect();
        self.runs
            .iter()
            .enumerate()
            .filter(|(index, _)| !grouped.contains(index))
            .map(|(_, run)| run)
            .collect()
    }
}

/// One run of a change.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ChangeRun {
    /// The run's ID.
    pub id: String,
    /// The workspace's name.
    pub workspace: String,
    /// The state.
    pub state: RunState,
    /// The state's display name.
    pub state_name: String,
    /// Its status for display, and its next step.
    #[serde(flatten)]
    pub standing: RunStanding,
    /// When the run entered its current state.
    #[schemars(with = "DateTime")]
    pub since: Timestamp,
    /// The plan's resource counts.
    pub counts: Option<PlanCounts>,
    /// The failed policies: their names if edits were requested, and otherwise how many failed at each level.
    pub policies: Option<String>,
    /// What precedes a finding's path in the URL of its page on the forge.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files_url: Option<String>,
    /// Whether an `after_apply` hook of the applied run failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_failed_hook: bool,
    /// The first line of the run's error message.
    pub error: Option<String>,
    /// All of its errors, if edits were requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub errors: Option<RunErrors>,
    /// The nearest workspaces of the change whose runs come first: upstream ones, or in a teardown, downstream ones.
    pub depends_on: Vec<String>,
    /// The length of the run's longest dependency chain.
    pub level: usize,
    /// Whether the plan destroys or forgets a resource.
    pub destructive: bool,
    /// Further reasons why the plan must be selected explicitly.
    pub warnings: Vec<String>,
    /// What keeps the run's next stage from starting, phrased to follow "waiting for".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<String>,
    /// Every blocker and reason for confirmation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub wait_reasons: Vec<crate::WaitReason>,
    /// The override of its failed policies, if the caller can make it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy_override: Option<RunOverride>,
    /// For a drift check: the changed addresses that the workspace ignores, which its edits leave out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ignored: Vec<String>,
    /// Whether the caller can confirm the run now. False if it is confirmed already.
    pub can_confirm: bool,
    /// Whether the caller can discard the run now.
    pub can_discard: bool,
    /// Whether the caller can stop the run now, by a cancel or a discard.
    #[serde(default)]
    pub can_cancel: bool,
    /// Whether the caller may queue runs in its workspace.
    #[serde(default)]
    pub can_queue: bool,
}

/// What a user must fix in a failed run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RunErrors {
    /// The directory of the source at which their paths start. `null` for a Terragrunt unit, whose files may be generated.
    pub directory: Option<String>,
    /// The errors in its log, or else its own.
    pub diagnostics: Vec<Diagnostic>,
}

impl ChangeRun {
    /// One sentence about a run that waits for more than a confirmation.
    pub fn wait_sentence(&self) -> Option<String> {
        // The run's remarks have the warnings.
        self.waits_for.as_ref().map(|_| self.standing.next_step.with_notes())
    }

    /// Whether the user must select this run explicitly.
    pub fn needs_explicit_selection(&self) -> bool {
        self.destructive || !self.warnings.is_empty()
    }

    /// The warnings, failed policies and error.
    pub fn remarks(&self) -> Vec<&str> {
        self.warnings.iter().chain(&self.policies).chain(&self.error).map(String::as_str).collect()
    }

    /// Builds a selection with this run's current token.
    pub fn select(&self) -> SelectedRun {
        SelectedRun {
            id: self.id.clone(),
            token: self.standing.token.clone(),
            applies: Some(self.standing.confirmation_applies),
            explicit: self.needs_explicit_selection(),
        }
    }
}

/// Confirms or discards runs of a change, one by one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeDecision {
    /// The selected runs, at most 5,000.
    pub runs: Vec<SelectedRun>,
    /// A comment for each run's history. An override needs one, as its reason.
    pub comment: Option<String>,
}

impl ChangeDecision {
    /// The maximum number of runs per request.
    pub const MAX_RUNS: usize = 5000;
}

/// A run to confirm or discard.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SelectedRun {
    /// The run's ID.
    pub id: String,
    /// To confirm: the run's `token` from the change review. To override: that of its `policy-override`.
    #[serde(default)]
    pub token: String,
    /// The run's `confirmation-applies`. If it is given, the confirmation is refused once that has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applies: Option<bool>,
    /// Must be true to confirm a plan that is destructive or has warnings.
    #[serde(default)]
    pub explicit: bool,
}

/// The result of confirming or discarding one run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct DecisionResult {
    /// The run's ID.
    pub id: String,
    /// The error message; `null` on success.
    pub error: Option<String>,
}

/// A workspace in the graph of `depends_on` and run triggers.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Dependency {
    /// The workspace's name.
    pub workspace: String,
    /// The nearest upstream workspaces that the caller can see.
    pub depends_on: Vec<String>,
}
