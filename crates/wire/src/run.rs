//! Runs.

use std::borrow::Cow;

use jiff::Timestamp;
use lifecycle::next_step::NextStep;
use lifecycle::{PlanFacts, PlanOptions, Refresh, State, wire as status};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::date_time::DateTime;
use crate::{Attributes, NullIfEmpty, Relationship, Relationships, Resource, RunStanding, Text, Timestamps};

/// A run.
pub type Run = Resource<RunAttributes>;

impl Attributes for RunAttributes {
    const TYPE: &'static str = "runs";
    type Relationships = RunRelationships;
}

/// The attributes of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunAttributes {
    /// The status in the Terraform Enterprise API. For display, `signalbox.state-name` distinguishes more states.
    #[schemars(schema_with = "run_status")]
    pub status: Text,
    /// The time of each status change, under keys such as `planning-at`.
    #[schemars(with = "std::collections::BTreeMap<String, DateTime>")]
    pub status_timestamps: Timestamps,
    /// The actions currently available, regardless of the caller's permissions.
    pub actions: RunActions,
    /// The caller's permissions, regardless of the run's status.
    pub permissions: RunPermissions,
    /// Whether Terraform generates configuration for imported resources that have none.
    pub allow_config_generation: bool,
    /// Whether a plan without changes may be applied.
    pub allow_empty_apply: bool,
    /// Whether the run may start from an empty state even though existing state was detected.
    pub allow_new_state: bool,
    /// Whether the run is applied without confirmation, if eligible.
    pub auto_apply: bool,
    /// When cancellation was requested. The run may take some time to stop.
    #[schemars(with = "Option<DateTime>")]
    pub canceled_at: Option<Timestamp>,
    /// When the run was queued.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// The time of the last update.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
    /// Always false: debugging mode is not supported.
    pub debugging_mode: bool,
    /// When force-cancel becomes available; `null` until the run is canceled.
    #[schemars(with = "Option<DateTime>")]
    pub force_cancel_available_at: Option<Timestamp>,
    /// Whether the plan changes anything; false until it has finished.
    pub has_changes: bool,
    /// Whether this is a destroy run.
    pub is_destroy: bool,
    /// The message given when the run was queued.
    pub message: String,
    /// Whether this is a speculative run, which cannot be applied.
    pub plan_only: bool,
    /// Always empty: policies come from policy sets.
    pub policy_paths: Vec<String>,
    /// Always empty: invoking actions is not supported.
    pub invoke_action_addrs: Vec<String>,
    /// The number of runs ahead in the organization's queue, including those in progress.
    pub position_in_queue: usize,
    /// The options for `terraform plan`.
    #[serde(flatten)]
    pub options: NullIfEmpty<PlanOptions>,
    /// Whether this is a saved plan, which waits outside the queue until a user applies it.
    pub save_plan: bool,
    /// The run's origin, such as `tfe-api`, `terraform+cloud` or `tfe-run-trigger`.
    pub source: String,
    /// The Terraform version that created the plan.
    pub terraform_version: Option<String>,
    /// Why the run was queued, such as `manual` or `run_trigger`.
    pub trigger_reason: Text,
    /// Run-specific variables.
    pub variables: Vec<ShownVariable>,
    /// Signalbox extensions to the Terraform Enterprise API.
    pub signalbox: RunExtension,
}

/// The actions currently available for a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunActions {
    /// Whether the run can be canceled.
    pub is_cancelable: bool,
    /// Whether the plan is waiting for confirmation.
    pub is_confirmable: bool,
    /// Whether the run can be discarded.
    pub is_discardable: bool,
    /// Whether the run was canceled and the cool-off period has elapsed.
    pub is_force_cancelable: bool,
}

/// The caller's permissions on a run, regardless of its status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunPermissions {
    /// Permission to confirm the run.
    pub can_apply: bool,
    /// Permission to cancel the run.
    pub can_cancel: bool,
    /// Permission to comment on the run.
    pub can_comment: bool,
    /// Permission to discard the run.
    pub can_discard: bool,
    /// Permission to force-execute the run, which requires both apply and cancel permissions.
    pub can_force_execute: bool,
    /// Permission to force-cancel the run.
    pub can_force_cancel: bool,
    /// Permission to override failed policies.
    pub can_override_policy_check: bool,
}

/// A variable of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShownVariable {
    /// The variable's name.
    pub key: String,
    /// The value as an HCL literal; `null` if it is hidden from the caller.
    pub value: Option<String>,
}

/// Run attributes that Signalbox adds to the Terraform Enterprise API.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunExtension {
    /// The run's origin, including values that Terraform Enterprise clients do not know, such as `signalbox-cli`.
    pub source: String,
    /// The state.
    pub state: RunState,
    /// The state's display name, such as `Needs Confirmation`.
    pub state_name: Text,
    /// Whether the run has finished.
    pub is_final: bool,
    /// Its status for display, and its next step.
    #[serde(flatten)]
    pub standing: RunStanding,
    /// The run's first blocker or unexpected reason for confirmation, phrased to follow "waiting for".
    pub waits_for: Option<String>,
    /// Every blocker and reason for confirmation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub wait_reasons: Vec<WaitReason>,
    /// The error message, if the run errored.
    pub error: Option<String>,
    /// The resource addresses excluded from the plan.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exclude_addrs: Vec<String>,
    /// Which resources the plan reads. After a request for `minimal-refresh`, it depends on the engine, and is absent until there is a plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refresh_used: Option<Refresh>,
    /// The run's commit, if the workspace tracks a repository.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<Box<crate::RunCommit>>,
    /// A newer commit that affects the workspace. Set only for unfinished runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newer_commit: Option<String>,
    /// Whether the run is waiting for another workspace and can be released.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_releasable: bool,
    /// Whether this is a pull request's current plan, with failed policies that can be overridden.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_overridable: bool,
    /// Whether this is a pull request's current plan, with a failure that can be waived. Lists of runs omit it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_waivable: bool,
    /// Whether an `after_apply` hook of the applied run failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_failed_hook: bool,
    /// Whether the run undoes another one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_undo: bool,
    /// The ID of the change that the run belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<String>,
    /// The plan's counts, including those that the plan resource lacks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan_counts: Option<PlanCounts>,
    /// What the plan does, and how it was made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan_facts: Option<Box<PlanFacts>>,
}

/// Resource counts of a plan, ordered by destructiveness.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PlanCounts {
    /// Resources to destroy, including replacements.
    pub destroy: u64,
    /// Resources to remove from the state without destroying them.
    pub forget: u64,
    /// Resources to update in place.
    pub change: u64,
    /// Resources to create, including replacements.
    pub add: u64,
    /// Resources to import.
    pub import: u64,
    /// Resources that get a new address.
    pub r#move: u64,
    /// Whether the plan changes outputs, and no resource.
    pub outputs_only: bool,
}

impl PlanCounts {
    /// Whether the plan destroys or forgets a resource.
    pub const fn is_destructive(&self) -> bool {
        self.destroy > 0 || self.forget > 0
    }

    /// Names the counts that have no symbol, such as `1 forget, 2 moves`; `None` if all are zero.
    pub fn others(&self) -> Option<String> {
        let all = [(self.forget, "forget"), (self.import, "import"), (self.r#move, "move")];
        let named = all.into_iter().filter(|(count, _)| *count > 0);
        let named = named.map(|(count, noun)| format!("{count} {noun}{}", if count == 1 { "" } else { "s" }));
        named.reduce(|list, next| format!("{list}, {next}"))
    }
}

impl std::fmt::Display for PlanCounts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.outputs_only {
            return f.write_str("outputs only");
        }
        write!(f, "+{} ~{} -{}", self.add, self.change, self.destroy)?;
        self.others().map_or(Ok(()), |others| write!(f, " ({others})"))
    }
}

/// One reason why a run waits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WaitReason {
    /// A stable identifier, such as `locked` or `source-changed`.
    pub code: String,
    /// The reason, phrased to follow "waiting for".
    pub message: String,
    /// What to do about it.
    pub remedy: String,
    /// Who can end the wait: `daemon`, `user` or `operator`.
    pub cleared_by: String,
    /// The run's `signalbox.next-step`. Only its first reason has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_step: Option<Box<NextStep>>,
}

/// The state of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RunState {
    /// A state known to this release.
    Known(State),
    /// An unknown state from a newer daemon, preserved verbatim.
    Other(String),
}

impl RunState {
    /// The state, if this release knows it.
    pub const fn known(&self) -> Option<State> {
        match self {
            Self::Known(state) => Some(*state),
            Self::Other(_) => None,
        }
    }
}

impl Serialize for RunState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(match self {
            Self::Known(state) => state.as_str(),
            Self::Other(text) => text,
        })
    }
}

impl<'de> Deserialize<'de> for RunState {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Ok(text.parse().map_or(Self::Other(text), Self::Known))
    }
}

impl JsonSchema for RunState {
    fn schema_name() -> Cow<'static, str> {
        "RunState".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        state_enum_schema(|state| state.as_str(), "The state of a run. Newer daemons may have more.")
    }
}

fn run_status(_: &mut SchemaGenerator) -> Schema {
    state_enum_schema(status::run_status, "The status in the Terraform Enterprise API.")
}

/// Builds a string enum schema from the distinct values that `of` returns across all states.
pub(crate) fn state_enum_schema(of: impl Fn(State) -> &'static str, description: &str) -> Schema {
    let mut words: Vec<_> = State::all().into_iter().map(of).collect();
    words.dedup();
    let mut seen = Vec::new();
    words.retain(|word| {
        !seen.contains(word) && {
            seen.push(word);
            true
        }
    });
    json_schema!({ "type": "string", "enum": words, "description": description })
}

/// The relationships of a run.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct RunRelationships {
    /// The run's workspace.
    pub workspace: Relationship,
    /// The plan.
    pub plan: Relationship,
    /// The apply.
    pub apply: Relationship,
    /// The configuration version, once it is known.
    pub configuration_version: Relationship,
    /// The policy check; empty if no policies apply.
    pub policy_checks: Relationship,
    /// The state version that the plan was based on.
    pub input_state_version: Relationship,
    /// The run whose apply triggered this run.
    pub triggering_run: Relationship,
    /// The workspace of the triggering run.
    pub triggering_source: Relationship,
    /// The run's event history.
    pub run_events: Relationship,
    /// The user who queued the run.
    pub created_by: Relationship,
    /// The user who confirmed the plan.
    pub confirmed_by: Relationship,
    /// The user who canceled the run.
    pub canceled_by: Relationship,
    /// Always `null`: cost estimation is not supported.
    pub cost_estimate: Relationship,
    /// The run's task stages. Empty in list responses.
    pub task_stages: Relationship,
    /// The comments on the run. Empty in list responses.
    pub comments: Relationship,
}

impl Relationships for RunRelationships {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_state_round_trips() {
        let read = |text: &str| serde_json::from_str::<RunState>(text).unwrap();
        let shown = |state: &RunState| serde_json::to_string(state).unwrap();
        for state in State::all() {
            let read = read(&shown(&RunState::Known(state)));
            assert_eq!(read.known(), Some(state));
        }
        let newer = read("\"assessing\"");
        assert_eq!((newer.known(), shown(&newer).as_str()), (None, "\"assessing\""));
    }

    #[test]
    fn plan_counts_name_what_has_no_symbol() {
        let plain = PlanCounts { add: 1, change: 2, ..PlanCounts::default() };
        let forgets = PlanCounts { forget: 1, r#move: 2, ..PlanCounts::default() };
        assert_eq!(plain.to_string(), "+1 ~2 -0");
        assert_eq!(forgets.to_string(), "+0 ~0 -0 (1 forget, 2 moves)");
        assert_eq!(PlanCounts { outputs_only: true, ..PlanCounts::default() }.to_string(), "outputs only");
        assert!(forgets.is_destructive() && !plain.is_destructive() && forgets > plain);
    }
}
