//! A run and its options.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use jiff::{SignedDuration, Timestamp};
use lifecycle::approvals::{Approvals, Contributions};
use lifecycle::baseline::Basis;
use lifecycle::id::{AgentPoolId, ChangeId, ConfigurationVersionId, RunId, StateVersionId, WorkspaceId};
use lifecycle::inputs::Input;
use lifecycle::pause::{Purpose, RunProfile};
use lifecycle::readiness::Stall;
use lifecycle::revision::{Code, Provenance, Revision};
use lifecycle::rollout::{Initiator, OrderedRun};
use lifecycle::state_edit::StateEdit;
use lifecycle::turns::Lane;
use lifecycle::undo::Undone;
use lifecycle::{
    Facts, Failure, PlanFacts, PlanOptions, Refresh, RunCause, RunVariable, Stage, State, queue,
};
use serde::{Deserialize, Serialize};

use super::run_results::{PlanSummary, PolicyCheckRecord};
use super::vcs::PinnedCommit;
use crate::Digest;

/// The [`Run::source`] of a drift check.
pub const DRIFT_CHECK: &str = "drift-check";

/// The [`Run::source`] of a scheduled run.
pub const SCHEDULE: &str = "schedule";

/// The [`Run::source`] of a run that edits the state.
pub const STATE_REPAIR: &str = "state-repair";

/// The [`Run::source`] of a run that an upload queues.
pub const BY_UPLOAD: &str = "tfe-configuration-version";

const MAX_TITLE_CHARS: usize = 60;

/// A run.
#[derive(Debug, Clone, PartialEq)]
pub struct Run {
    /// The run's ID, from which its plan, apply and policy check IDs are derived.
    pub id: RunId,
    /// The run's workspace.
    pub workspace: WorkspaceId,
    /// The global sequence number, in creation order.
    pub seq: i64,
    /// The record's version, incremented on each update to detect conflicting writes.
    pub version: i64,
    /// The lifecycle state.
    pub state: State,
    /// The inputs to state transitions, fixed at creation.
    pub facts: Facts,
    /// The other run options, fixed at creation.
    pub options: RunOptions,
    /// The origin, such as `tfe-api`, `terraform+cloud` or `signalbox-cli` (docs/reference/api.md, "Creating a run").
    pub source: String,
    /// The creator's name.
    pub created_by: String,
    /// The user who confirmed the plan, or `None` if it is unconfirmed or was auto-applied.
    pub confirmed_by: Option<String>,
    /// The creation time.
    pub created_at: Timestamp,
    /// When this record last changed.
    pub updated_at: Timestamp,
    /// When its state last changed.
    pub state_changed_at: Timestamp,
    /// `status-timestamps` of the API, by key (`planning-at`).
    pub timestamps: BTreeMap<String, Timestamp>,
    /// The cancel request, if any.
    pub cancel: Option<Cancel>,
    /// The plan's summary, once planning has finished.
    pub plan: Option<PlanSummary>,
    /// The configuration version, once known.
    pub configuration_version: Option<ConfigurationVersionId>,
    /// Why the run errored, or what needs attention after its apply.
    pub failure: Option<Failure>,
    /// The policy check's result, once available.
    pub policy: Option<PolicyCheckRecord>,
    /// The log blobs of finished stages. A stage that never ran has none, unless a run task blocked it.
    pub logs: BTreeMap<Stage, Digest>,
    /// A description of the unreadable columns that a repair discarded. A damaged run starts no further stage.
    pub damaged: Option<String>,
    /// The fault that keeps it from making progress. It is for display, and not part of the record's version.
    pub stall: Option<Box<Stall>>,
}

/// Builds a queue entry. A run's fetch is done once it has a configuration version.
pub(crate) const fn entry(
    run: RunId,
    state: State,
    facts: Facts,
    has_configuration: bool,
    is_repair: bool,
    lane: Lane,
) -> queue::Entry {
    let fetch = match (facts.fetches, has_configuration) {
        (false, _) => queue::Fetch::None,
        (true, false) => queue::Fetch::Due,
        (true, true) => queue::Fetch::Done,
    };
    queue::Entry {
        run,
        state,
        bypasses_queue: facts.bypasses_queue(state),
        fetch,
        on_agent: facts.on_agent,
        priority: facts.priority,
        is_ordered: !facts.bypasses_queue(state) && facts.cause.is_ordered(),
        is_repair,
        lane,
    }
}

impl Run {
    /// Returns the run's entry in its workspace's queue.
    pub fn entry(&self) -> queue::Entry {
        let lane = Lane::of(self.options.change, &self.created_by, self.facts.priority);
        entry(
            self.id,
            self.state,
            self.facts,
            self.configuration_version.is_some(),
            self.options.state_edit.is_some(),
            lane,
        )
    }

    /// What users have decided about its plan.
    pub fn approvals(&self) -> &Approvals {
        static NONE: LazyLock<Approvals> = LazyLock::new(Approvals::default);
        self.plan.as_ref().map_or(&NONE, |plan| &plan.approvals)
    }

    /// Those whose work its plan puts into effect, as far as the plan has recorded them.
    pub fn authors(&self) -> BTreeSet<&String> {
        let approvals = self.approvals();
        let counted = approvals.authors.iter().flat_map(|authors| &authors.all);
        let is_complete = approvals.authors.as_ref().is_some_and(Contributions::is_complete);
        counted.chain(approvals.credited.iter().filter(|_| !is_complete)).flat_map(|one| &one.users).collect()
    }

    /// Those whose confirmation or review counts for a rule. If none applies, everyone who has confirmed its plan.
    pub fn approvers(&self) -> Vec<String> {
        let approvals = self.approvals();
        let counted = approvals.confirmations.iter().filter(|one| !one.is_uncounted()).map(|one| &one.by);
        let unrecorded = self.confirmed_by.iter().filter(|by| !approvals.is_confirmed_by(by));
        let all = counted.chain(unrecorded).chain(&approvals.reviews.counted);
        BTreeSet::from_iter(all).into_iter().cloned().collect()
    }

    /// Those who have confirmed its plan, but are not among its [approvers](Self::approvers).
    pub fn uncounted_confirmers(&self) -> Vec<String> {
        let approvers = self.approvers();
        let confirmers = self.approvals().confirmations.iter().map(|one| &one.by);
        confirmers.filter(|by| !approvers.contains(by)).cloned().collect()
    }

    /// Whether its apply started without a confirmation.
    pub fn is_auto_applied(&self) -> bool {
        self.has_launched_apply() && self.confirmed_by.is_none() && self.approvals().confirmations.is_empty()
    }

    /// The time since its plan ended.
    pub fn plan_age(&self, now: Timestamp) -> SignedDuration {
        self.timestamps.get("planned-at").map_or(SignedDuration::ZERO, |at| now.duration_since(*at))
    }

    /// Its cause, or if it repeats a run with the same code, the cause of that run.
    pub fn origin(&self) -> RunCause {
        let repeated =
            self.options.repeats.as_ref().filter(|first| first.revision.as_deref() == self.pinned_key());
        repeated.map_or(self.facts.cause, |first| first.cause)
    }

    /// Whether the daemon queued it, and so repeats it if its plan is outdated. A user's run may have had variables.
    pub fn is_repeatable(&self) -> bool {
        self.facts.cause.is_automatic() || self.options.deleted_in.is_some()
    }

    /// Whether the daemon has ended its waiting plan, although nothing failed.
    pub fn was_withdrawn(&self) -> bool {
        self.state == State::Canceled(Stage::Apply)
            && !self.has_launched_apply()
            && self.cancel.is_none()
            && self.failure.is_none()
    }

    /// How its code relates to its workspace's source.
    pub fn provenance(&self) -> Provenance {
        self.provenance_with(self.basis())
    }

    fn provenance_with(&self, basis: Option<&Basis>) -> Provenance {
        match &self.options.commit {
            Some(commit) if commit.was_outdated => Provenance::Older,
            _ => basis.map(|basis| basis.provenance).unwrap_or_default(),
        }
    }

    /// What its apply does.
    pub fn purpose(&self) -> Purpose {
        match (&self.options.state_edit, &self.options.undoes) {
            (Some(edit), _) => Purpose::Repair(edit.to_string()),
            (None, Some(undone)) => Purpose::Undo(undone.run),
            _ if self.facts.destroy => Purpose::Destroy,
            _ if self.options.plan.refresh_only => Purpose::Refresh,
            _ => Purpose::Code,
        }
    }

    /// What pauses depend on, if its plan has this basis.
    pub fn profile(&self, basis: Option<&Basis>) -> RunProfile {
        RunProfile {
            id: Some(self.id),
            change: self.options.change,
            title: self.title(),
            creator: self.created_by.clone(),
            creator_may_apply: self.facts.queued_with_apply_right,
            purpose: self.purpose(),
            provenance: self.provenance_with(basis),
            has_newer_commit: basis.is_some_and(|basis| basis.has_newer_commit),
            has_options: self.is_partial()
                || !self.options.plan.replace_addrs.is_empty()
                || !self.refresh().is_full(),
            variables: self.options.variable_names.clone(),
        }
    }

    /// The start of its message, for use in a sentence.
    pub fn title(&self) -> String {
        let title = lifecycle::wire::title(&self.options.message, &self.created_by);
        title.chars().take(MAX_TITLE_CHARS).collect()
    }

    /// Whether a push queued it.
    pub fn is_push(&self) -> bool {
        self.facts.cause == RunCause::Push
    }

    /// The revision of its commit, if that is known.
    pub fn revision(&self) -> Option<&Revision> {
        self.options.commit.as_ref()?.revision.as_ref()
    }

    /// For a run that was pinned to a commit: the hash that verdicts on its code are recorded under.
    pub fn pinned_key(&self) -> Option<&str> {
        let commit = self.options.commit.as_ref()?;
        Some(commit.revision.as_ref().map_or(&commit.sha, |revision| &revision.sha))
    }

    /// Returns the data used to order runs across dependent workspaces.
    pub fn ordered(&self) -> OrderedRun {
        let initiator = match self.facts.cause {
            RunCause::Push => Initiator::Push,
            RunCause::Trigger => Initiator::Trigger,
            RunCause::Command => self.options.change.map_or(Initiator::Other, Initiator::Command),
            RunCause::Schedule => Initiator::Schedule,
            // A triggered undo follows the apply of an upstream one.
            RunCause::Undo if self.options.triggered_by.is_none_or(|by| by.workspace == self.workspace) => {
                self.options.change.map_or(Initiator::Other, Initiator::Undo)
            }
            RunCause::User
            | RunCause::PullRequest
            | RunCause::WorkingTree
            | RunCause::DriftCheck
            | RunCause::Undo => Initiator::Other,
        };
        let (since, is_destroy) = (self.state_changed_at, self.facts.destroy);
        OrderedRun { id: self.id, seq: self.seq, initiator, since, is_destroy, is_unpinned: false }
    }

    /// The run's code. `fetched` is the commit of its configuration version, which counts if the run was not pinned.
    pub fn code(&self, fetched: Option<&str>) -> Option<Code> {
        let pinned = self.options.commit.as_deref();
        Some(Code {
            revision: self.pinned_key().or(fetched)?.to_owned(),
            commit: pinned.map(|commit| commit.sha.as_str()).or(fetched)?.to_owned(),
        })
    }

    /// The workspaces whose outputs its plan has read.
    pub fn inputs(&self) -> &[Input] {
        self.plan.as_ref().map_or(&[], |plan| &plan.inputs)
    }

    /// Whether the apply succeeded, but an `after_apply` hook did not.
    pub fn has_failed_hook(&self) -> bool {
        self.failure.as_ref().is_some_and(|failure| failure.failed_hook.is_some())
    }

    /// Its failure as a sentence for people.
    pub fn error(&self) -> Option<String> {
        self.failure.as_ref().map(ToString::to_string)
    }

    /// What its plan does, once it has one.
    pub fn plan_facts(&self) -> Option<&PlanFacts> {
        self.plan.as_ref().map(|plan| &plan.facts)
    }

    /// Returns the inputs that the plan was based on.
    pub fn basis(&self) -> Option<&Basis> {
        self.plan.as_ref()?.basis.as_deref()
    }

    /// The state version that its plan started from. If an earlier release may not have recorded that, `current` is assumed.
    pub fn planned_on(&self, current: Option<StateVersionId>) -> Option<StateVersionId> {
        let recorded = self.plan.as_ref().and_then(|plan| plan.state);
        if self.basis().is_some() || self.facts.save_plan || self.facts.on_agent {
            recorded
        } else {
            recorded.or(current)
        }
    }

    /// Which resources its plan has read, or without a plan, is asked to read.
    pub fn refresh(&self) -> Refresh {
        self.plan_facts().map_or(self.options.plan.refresh, |facts| facts.refresh)
    }

    /// As [`Self::refresh`], but `None` if only a plan can tell, because the engine may lack a minimal refresh.
    pub fn known_refresh(&self) -> Option<Refresh> {
        Some(self.refresh()).filter(|refresh| self.plan.is_some() || *refresh != Refresh::Minimal)
    }

    /// Whether its plan may leave out changes that the configuration calls for.
    pub fn is_partial(&self) -> bool {
        let RunOptions { plan, exclude_addrs, .. } = &self.options;
        plan.refresh_only || !plan.target_addrs.is_empty() || !exclude_addrs.is_empty()
    }

    /// Whether the run has brought all of the infrastructure in line with its code.
    pub fn is_complete(&self) -> bool {
        matches!(self.state, State::Applied | State::NoChanges) && !self.is_partial()
    }

    /// Whether its plan shows what any other run of its code would do. Targets can hide a change, and so can variables of its own,
    /// unless they came with a new upload.
    pub fn stands_for_source(&self) -> bool {
        let is_new_upload = self.basis().is_some_and(|basis| basis.is_new_upload);
        !self.is_partial() && (self.options.variable_names.is_empty() || is_new_upload)
    }

    /// Whether `terraform apply` may have started.
    pub fn has_launched_apply(&self) -> bool {
        self.timestamps.contains_key("applying-at")
    }

    /// Whether it has ended without success: it failed, or was discarded or canceled.
    pub const fn was_unsuccessful(&self) -> bool {
        self.state.is_final()
            && !matches!(self.state, State::Applied | State::NoChanges | State::PlannedAndFinished)
    }

    /// Whether the run was discarded or canceled before its apply.
    pub fn was_dropped(&self) -> bool {
        matches!(self.state, State::Discarded(_) | State::Canceled(_)) && !self.has_launched_apply()
    }

    /// Returns the run's operation type.
    pub const fn operation(&self) -> Operation {
        Operation::of(self.facts, self.options.plan.refresh_only)
    }
}

/// The options given at a run's creation, other than its [`Facts`].
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct RunOptions {
    /// The run's message.
    pub message: String,
    /// The options for `terraform plan`.
    #[serde(flatten)]
    pub plan: PlanOptions,
    /// Run-specific variables, which override the workspace's. They are never written to the database.
    #[serde(skip_serializing)]
    pub variables: Vec<RunVariable>,
    /// The names of those variables.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub variable_names: Vec<String>,
    /// The names of the variables that were given as with `-var`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub command_line_variables: Vec<String>,
    /// Whether to start from an empty state even though an existing one was detected.
    pub allow_new_state: bool,
    /// Whether Terraform generates configuration for imported resources.
    pub generate_configuration: bool,
    /// Addresses for OpenTofu's `-exclude`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub exclude_addrs: Vec<String>,
    /// The ID of a backend lock that this plan-only run releases before it plans.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub force_unlock: Option<String>,
    /// The command that takes the place of `plan` and `apply`. Such a run applies no code, so it is also refresh-only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_edit: Option<Box<StateEdit>>,
    /// What the run takes back, if it is an undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undoes: Option<Box<Undone>>,
    /// The upstream run, if a run trigger queued this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub triggered_by: Option<TriggeredBy>,
    /// The earlier run that it replaces or retries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub follows: Option<Box<Predecessor>>,
    /// Set if the daemon queued this run to repeat an outdated plan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeats: Option<Box<Repeated>>,
    /// The commit to run, in a workspace that watches its repository.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commit: Option<Box<PinnedCommit>>,
    /// For the destroy that discovery queues: the commit that deleted the root.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deleted_in: Option<String>,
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

/// An earlier run of the same workspace, whose place a run takes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Predecessor {
    /// The new run repeats it with the same code.
    Retried {
        /// The earlier run.
        run: RunId,
    },
    /// The new run plans the current code and settings.
    Replaced {
        /// The earlier run.
        run: RunId,
        /// Why, phrased to follow "because".
        because: String,
    },
}

impl Predecessor {
    /// The earlier run.
    pub const fn run(&self) -> RunId {
        let (Self::Retried { run } | Self::Replaced { run, .. }) = self;
        *run
    }
}

/// The first of the runs that a run repeats.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Repeated {
    /// Its cause.
    pub cause: RunCause,
    /// See [`Run::pinned_key`].
    pub revision: Option<String>,
    /// How many of the last runs in a row had a plan that was outdated as soon as it was made.
    #[serde(default)]
    pub short_lived: u8,
}

/// The upstream apply that triggered a run.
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
    /// A speculative plan, which is never applied.
    PlanOnly,
    /// Its plan is saved, and applied later.
    SavePlan,
    /// The plan destroys everything.
    Destroy,
    /// The run only refreshes the state.
    RefreshOnly,
    /// A plan without changes may be applied as well.
    EmptyApply,
    /// A standard plan and apply.
    PlanAndApply,
}

impl Operation {
    /// Those whose apply can change the infrastructure.
    pub const CHANGING: [Self; 4] = [Self::PlanAndApply, Self::SavePlan, Self::EmptyApply, Self::Destroy];

    /// All operations.
    pub const ALL: [Self; 6] = [
        Self::PlanOnly,
        Self::SavePlan,
        Self::Destroy,
        Self::RefreshOnly,
        Self::EmptyApply,
        Self::PlanAndApply,
    ];

    /// Classifies a run. Plan-only and saved plans take precedence over the planning mode.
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

    /// Returns the name used in the API and the database.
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

/// A request to cancel a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Cancel {
    /// The requesting user.
    pub by: String,
    /// The time of the request.
    pub at: Timestamp,
    /// When force-cancel becomes available.
    pub force_available_at: Timestamp,
    /// When it was force-cancelled.
    #[serde(default)]
    pub forced_at: Option<Timestamp>,
}
