use std::collections::BTreeMap;

use jiff::Timestamp;
use lifecycle::baseline::{ApplyEffect, Basis};
use lifecycle::id::{AgentPoolId, ChangeId, ConfigurationVersionId, RunId, StateVersionId, WorkspaceId};
use lifecycle::revision::Revision;
use lifecycle::rollout::{Initiator, OrderedRun};
use lifecycle::waiting::Stall;
use lifecycle::{
    Event, Facts, PlanOptions, PolicyOutcome, RunVariable, Stage, State, WorkspaceRights, queue,
};
use serde::{Deserialize, Serialize};

use super::vcs::{PinnedCommit, ReviewComparison};
use super::{Actor, Visibility};
use crate::Digest;

/// The [`Run::source`] of a drift check.
pub const DRIFT_CHECK: &str = "drift-check";

/// A run.
#[derive(Debug, Clone, PartialEq)]
pub struct Run {
    /// Its plan, apply and policy check have the sibling ids.
    pub id: RunId,
    /// Where it runs.
    pub workspace: WorkspaceId,
    /// Its place among all runs: what was queued later has the higher number.
    pub seq: i64,
    /// Counts the changes of this record. A change names the version that it is based on.
    pub version: i64,
    /// Where it is.
    pub state: State,
    /// What its transitions depend on, fixed when it was queued.
    pub facts: Facts,
    /// What else was asked for, fixed when it was queued.
    pub options: RunOptions,
    /// Where it came from: `tfe-api`, `terraform+cloud`, `signalbox-cli`, … (docs/reference/api.md, "Creating a run").
    pub source: String,
    /// The name of who queued it.
    pub created_by: String,
    /// The name of who confirmed its plan; `None` if nobody did, or if it was auto-applied.
    pub confirmed_by: Option<String>,
    /// When it was queued.
    pub created_at: Timestamp,
    /// When this record last changed.
    pub updated_at: Timestamp,
    /// When its state last changed.
    pub state_changed_at: Timestamp,
    /// `status-timestamps` of the API, by key (`planning-at`).
    pub timestamps: BTreeMap<String, Timestamp>,
    /// Who wanted it to stop, once somebody did.
    pub cancel: Option<Cancel>,
    /// What the plan says, once there is one.
    pub plan: Option<PlanSummary>,
    /// What it runs on, once that is known.
    pub configuration_version: Option<ConfigurationVersionId>,
    /// Why it errored, in words.
    pub error: Option<String>,
    /// What the policies said, once they did.
    pub policy: Option<PolicyCheckRecord>,
    /// The blobs with the logs of the stages that are over. A stage that never ran has none, unless a run task kept it back.
    pub logs: BTreeMap<Stage, Digest>,
    /// What of this record could not be read, in words, and was given up. Nothing more is begun then.
    pub damaged: Option<String>,
    /// The fault that keeps it from making progress. It is for display, and not part of the record's version.
    pub stall: Option<Box<Stall>>,
}

/// The run as its queue sees it. A run that fetches its configuration has it when there is a version of it.
pub(crate) const fn entry(run: RunId, state: State, facts: Facts, has_configuration: bool) -> queue::Entry {
    let fetch = match (facts.fetches, has_configuration) {
        (false, _) => queue::Fetch::None,
        (true, false) => queue::Fetch::Due,
        (true, true) => queue::Fetch::Done,
    };
    queue::Entry {
        run,
        state,
        beside: facts.is_beside_queue(state),
        fetch,
        on_agent: facts.on_agent,
        priority: facts.priority,
    }
}

impl Run {
    /// The run as its workspace's queue sees it.
    pub const fn entry(&self) -> queue::Entry {
        entry(self.id, self.state, self.facts, self.configuration_version.is_some())
    }

    /// Whether it is a drift check.
    pub fn is_drift_check(&self) -> bool {
        self.source == DRIFT_CHECK
    }

    /// Whether a push queued it.
    pub fn is_push(&self) -> bool {
        self.options.commit.as_ref().is_some_and(|commit| commit.is_push())
    }

    /// The revision of its commit, if that is known.
    pub fn revision(&self) -> Option<&Revision> {
        self.options.commit.as_ref()?.revision.as_ref()
    }

    /// The run as dependent workspaces see it.
    pub fn ordered(&self) -> OrderedRun {
        let initiator = match self.options.triggered_by {
            Some(_) => Initiator::Trigger,
            None if self.is_push() => Initiator::Push,
            None if self.facts.priority.is_interactive() => Initiator::Other,
            None => self.options.change.map_or(Initiator::Other, Initiator::Command),
        };
        OrderedRun { id: self.id, seq: self.seq, initiator, since: self.state_changed_at }
    }

    /// What its plan was based on.
    pub fn basis(&self) -> Option<&Basis> {
        self.plan.as_ref()?.basis.as_deref()
    }

    /// The state version that its plan started from. If an earlier release may not have recorded that, `current` is assumed.
    pub(crate) fn planned_on(&self, current: Option<StateVersionId>) -> Option<StateVersionId> {
        let recorded = self.plan.as_ref().and_then(|plan| plan.state);
        if self.basis().is_some() || self.facts.save_plan || self.facts.on_agent {
            recorded
        } else {
            recorded.or(current)
        }
    }

    /// Whether its plan may leave out changes that the configuration calls for.
    pub fn is_partial(&self) -> bool {
        let RunOptions { plan, exclude_addrs, .. } = &self.options;
        plan.refresh_only || !plan.target_addrs.is_empty() || !exclude_addrs.is_empty()
    }

    /// Whether `terraform apply` may have started.
    pub fn has_launched_apply(&self) -> bool {
        self.timestamps.contains_key("applying-at")
    }

    /// What kind of run it is.
    pub const fn operation(&self) -> Operation {
        Operation::of(self.facts, self.options.plan.refresh_only)
    }
}

/// What was asked for when a run was queued, beside its [`Facts`].
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct RunOptions {
    /// Why it was queued, for people.
    pub message: String,
    /// What `terraform plan` is told.
    #[serde(flatten)]
    pub plan: PlanOptions,
    /// Values for this run alone; they win over the workspace's. They are never written to the database.
    #[serde(skip_serializing)]
    pub variables: Vec<RunVariable>,
    /// The names of those variables.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub variable_names: Vec<String>,
    /// The names of the variables whose text is a string or an expression, depending on their declared type.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub command_line_variables: Vec<String>,
    /// Begin with a new state although another was found.
    pub allow_new_state: bool,
    /// Have terraform write configuration for what is imported and has none.
    pub generate_configuration: bool,
    /// Addresses for OpenTofu's `-exclude`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub exclude_addrs: Vec<String>,
    /// The ID of a backend lock that this plan-only run releases before it plans.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub force_unlock: Option<String>,
    /// What queued it, if a run trigger did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub triggered_by: Option<TriggeredBy>,
    /// The commit to run, in a workspace that watches its repository.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commit: Option<Box<PinnedCommit>>,
    /// The pool whose agents execute it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub agent_pool: Option<Box<ChosenPool>>,
    /// The push, pull request or command that it belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change: Option<ChangeId>,
}

/// An agent pool, with the name that it had when a run was queued.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChosenPool {
    /// The pool.
    pub id: AgentPoolId,
    /// Its name.
    pub name: String,
}

/// The apply that a run follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TriggeredBy {
    /// The run that was applied.
    pub run: RunId,
    /// Its workspace.
    pub workspace: WorkspaceId,
}

/// The kind of a run, as the API's `filter[operation]` names it (docs/reference/api.md, "Run attributes").
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Operation {
    /// Never applied.
    PlanOnly,
    /// Its plan is saved, and applied later.
    SavePlan,
    /// The plan destroys everything.
    Destroy,
    /// Only the state is brought up to date.
    RefreshOnly,
    /// A plan without changes may be applied as well.
    EmptyApply,
    /// None of the others.
    PlanAndApply,
}

impl Operation {
    /// All of them.
    pub const ALL: [Self; 6] = [
        Self::PlanOnly,
        Self::SavePlan,
        Self::Destroy,
        Self::RefreshOnly,
        Self::EmptyApply,
        Self::PlanAndApply,
    ];

    /// The one kind of a run; what becomes of the plan wins over what it plans.
    pub const fn of(facts: Facts, refresh_only: bool) -> Self {
        match facts {
            Facts { plan_only: true, .. } => Self::PlanOnly,
            Facts { save_plan: true, .. } => Self::SavePlan,
            Facts { destroy: true, .. } => Self::Destroy,
            _ if refresh_only => Self::RefreshOnly,
            Facts { allow_empty_apply: true, .. } => Self::EmptyApply,
            _ => Self::PlanAndApply,
        }
    }

    /// The word in the API and in records.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::PlanOnly => "plan_only",
            Self::SavePlan => "save_plan",
            Self::Destroy => "destroy",
            Self::RefreshOnly => "refresh_only",
            Self::EmptyApply => "empty_apply",
            Self::PlanAndApply => "plan_and_apply",
        }
    }
}

/// Somebody's wish that a run stops.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Cancel {
    /// Who cancelled.
    pub by: String,
    /// When.
    pub at: Timestamp,
    /// From when on it may be force-cancelled.
    pub force_available_at: Timestamp,
    /// When it was force-cancelled.
    #[serde(default)]
    pub forced_at: Option<Timestamp>,
}

/// What a plan says, read from the plan file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct PlanSummary {
    /// Resources or outputs change.
    pub has_changes: bool,
    /// Resources to create.
    pub additions: u64,
    /// Resources to update in place.
    pub changes: u64,
    /// Resources to destroy.
    pub destructions: u64,
    /// Resources to import.
    pub imports: u64,
    /// The blob with the plan file: only this very file may be applied.
    pub plan_digest: Digest,
    /// The blob with `terraform show -json` of the plan.
    #[serde(default)]
    pub plan_json: Option<Digest>,
    /// The same without the values that the workspace calls sensitive, if some stand in it.
    #[serde(default)]
    pub masked_plan_json: Option<Digest>,
    /// What the providers say of the resources in it, of saved plans: terraform shows no plan without it.
    #[serde(default)]
    pub provider_schemas: Option<Digest>,
    /// The state that it was made on; `None` if there was none, or a backend keeps it.
    #[serde(default)]
    pub state: Option<StateVersionId>,
    /// What else it was based on; `None` for a plan of an earlier release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub basis: Option<Box<Basis>>,
    /// Whether terraform wrote configuration for what is imported.
    #[serde(default)]
    pub generated_configuration: bool,
    /// Whether it destroys all that there is, although the run was not asked to: a folder was emptied, or is the wrong one.
    #[serde(default)]
    pub destroys_all: bool,
    /// The blob with those of the run's own variables that are not secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plain_variables: Option<Digest>,
    /// For the run of a push: how it compares with the plan of the merged pull request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reviewed: Option<Box<ReviewComparison>>,
    /// The terraform that made it.
    pub terraform_version: String,
}

impl PlanSummary {
    /// The blob with the plan's JSON: the masked copy if there is one.
    #[must_use]
    pub fn shown_json(&self) -> Option<Digest> {
        self.masked_plan_json.or(self.plan_json)
    }
}

/// What the policies said about a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PolicyCheckRecord {
    /// All of them together.
    pub outcome: PolicyOutcome,
    /// The blob with the whole report.
    pub report: Digest,
    /// Of single policies.
    pub counts: PolicyCounts,
}

/// How many policies ended how.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct PolicyCounts {
    /// Passed.
    pub passed: u64,
    /// Failed, and can't be overridden.
    pub hard_failed: u64,
    /// Failed, and can be overridden.
    pub soft_failed: u64,
    /// Failed, which stops nothing.
    pub advisory_failed: u64,
}

/// A run to be queued.
#[derive(Debug, Clone, PartialEq)]
pub struct NewRun {
    /// A fresh id, made by the caller.
    pub id: RunId,
    /// Where it runs.
    pub workspace: WorkspaceId,
    /// See [`Run::facts`].
    pub facts: Facts,
    /// See [`Run::options`].
    pub options: RunOptions,
    /// See [`Run::source`].
    pub source: String,
    /// The name of who queues it.
    pub created_by: String,
    /// When.
    pub created_at: Timestamp,
    /// If it is known already. It has to be one of the same workspace.
    pub configuration_version: Option<ConfigurationVersionId>,
}

/// Something that happened to a run. What it makes of the run's state is decided by [`lifecycle::step`](fn@lifecycle::step)
/// when it is recorded, and by nobody else: there is no way to name a state here.
#[derive(Debug, Clone, PartialEq)]
pub struct RunEvent {
    /// Which run.
    pub run: RunId,
    /// What happened. Whether the time before a force-cancel is over is read from the run's record.
    pub event: Event,
    /// What who queued the run may do in its workspace now: whether its plan is applied by itself depends on that.
    pub creator: WorkspaceRights,
    /// Who did it.
    pub by: Actor,
    /// A person's comment, or the reason in words.
    pub why: Option<String>,
    /// When.
    pub at: Timestamp,
    /// What is known now beside the state.
    pub update: RunUpdate,
}

/// New values of a run's other fields; `None` leaves a field as it is.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RunUpdate {
    /// From when on the run may be force-cancelled, when a person cancels it. See [`Run::cancel`].
    pub force_cancel_from: Option<Timestamp>,
    /// See [`Run::plan`].
    pub plan: Option<PlanSummary>,
    /// See [`Run::configuration_version`].
    pub configuration_version: Option<ConfigurationVersionId>,
    /// See [`Run::error`].
    pub error: Option<String>,
    /// See [`Run::policy`].
    pub policy: Option<PolicyCheckRecord>,
    /// One more of [`Run::logs`].
    pub log: Option<(Stage, Digest)>,
    /// What the apply left, unless it never started. It updates the workspace's baseline.
    pub apply: Option<ApplyEffect>,
}

/// A run that is not over, as far as the queue of the organization cares.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Waiting {
    /// See [`Run::seq`].
    pub seq: i64,
    /// Where it runs.
    pub workspace: WorkspaceId,
    /// Its entry in the queue of its workspace.
    pub entry: queue::Entry,
}

/// Which runs; an empty filter passes all of them, and an empty list passes none.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RunFilter {
    /// In a workspace that the reader sees.
    pub visible: Visibility,
    /// In this workspace.
    pub workspace: Option<WorkspaceId>,
    /// In one of the workspaces of these names.
    pub workspace_names: Option<Vec<String>>,
    /// In one of these states.
    pub states: Option<Vec<State>>,
    /// Of one of these kinds.
    pub operations: Option<Vec<Operation>>,
    /// From one of these sources.
    pub sources: Option<Vec<String>>,
    /// Executed by a pool with one of these names.
    pub agent_pools: Option<Vec<String>>,
    /// Queued by this user.
    pub created_by: Option<String>,
    /// Whose configuration is of a commit that starts with this.
    pub commit: Option<String>,
    /// Whose id, message, creator or commit contains this, capitals aside.
    pub search: Option<String>,
    /// Queued at this moment or later.
    pub created_from: Option<Timestamp>,
    /// Queued before this moment.
    pub created_before: Option<Timestamp>,
}
