//! Runs, run events and task stages, with their included resources.

use std::ops::Deref;

use jiff::Timestamp;
use lifecycle::catalog::{BlockerKind, ReasonKind};
use lifecycle::{Progress, Stage, State};
use wire::{
    ApplyAttributes, CommentAttributes, ConfigurationVersionAttributes, Included, IngressAttributes,
    IngressAttributesAttributes, One, PlanAttributes, RunAttributes, RunEventAttributes,
    TaskResultAttributes, TaskStageAttributes, UserAttributes, WorkspaceAttributes,
};

use crate::document::{FromDocument, Result, linked};

/// A run with its included resources. Dereferences to its attributes, as in `run.message`.
#[derive(Debug, Clone, PartialEq)]
pub struct Run {
    /// The run itself.
    pub resource: wire::Run,
    /// The workspace's name, if included.
    pub workspace_name: Option<String>,
    /// The creator's name, or their ID if the name was not included.
    pub created_by: Option<String>,
    /// The plan, if included.
    pub plan: Option<wire::Plan>,
    /// The apply, if included.
    pub apply: Option<wire::Apply>,
    /// The run's commit, if it has one and it was included.
    pub commit: Option<IngressAttributes>,
}

impl Deref for Run {
    type Target = wire::Run;

    fn deref(&self) -> &wire::Run {
        &self.resource
    }
}

impl Run {
    /// Parses a run from a JSON:API document.
    ///
    /// # Errors
    /// A message if `json` is not a run document.
    pub fn from_document(json: &str) -> std::result::Result<Self, String> {
        let One { data, included, .. } = serde_json::from_str(json).map_err(|error| error.to_string())?;
        Self::from_document_of(data, &included)
    }

    /// The run's state, if this release knows it.
    pub const fn state(&self) -> Option<State> {
        self.resource.attributes.signalbox.state.known()
    }

    /// The state's display name.
    pub fn state_name(&self) -> &str {
        &self.signalbox.state_name
    }

    /// Whether the run has finished.
    pub const fn is_final(&self) -> bool {
        self.resource.attributes.signalbox.is_final
    }

    /// Whether a stage of the run failed.
    pub const fn is_errored(&self) -> bool {
        matches!(self.state(), Some(State::PlanErrored(_) | State::ApplyErrored))
    }

    /// The daemon's error message, if the run errored.
    pub fn error(&self) -> Option<&str> {
        self.signalbox.error.as_deref()
    }

    /// The run's first blocker or unexpected reason for confirmation, phrased to follow "waiting for".
    pub fn waits_for(&self) -> Option<&str> {
        self.signalbox.waits_for.as_deref()
    }

    /// Every reason why the run waits, each with its remedy. Empty if it only awaits the usual confirmation.
    pub fn wait_reasons(&self) -> &[wire::WaitReason] {
        if self.waits_for().is_some() { &self.signalbox.wait_reasons } else { &[] }
    }

    /// A warning for approvers, if a newer commit has changed the workspace's code.
    pub fn outdated_warning(&self) -> Option<String> {
        let newer = self.signalbox.newer_commit.as_ref()?;
        Some(format!("This plan is outdated: the newer commit {newer:.10} changes this workspace."))
    }

    /// The warnings that a confirmation accepts, as sentences.
    pub fn warnings(&self) -> Vec<String> {
        let newer = ReasonKind::NewerCommit.description().code;
        let others = self.signalbox.wait_reasons.iter().filter(|reason| reason.code != newer);
        let others = others.filter_map(|reason| {
            Some(format!("Check this plan, because {}.", reason.warning.as_ref()?.text))
        });
        self.outdated_warning().into_iter().chain(others).collect()
    }

    /// Identifies each of [`Self::warnings`]. The keys contain no spaces.
    pub fn warning_keys(&self) -> Vec<String> {
        let keys =
            self.signalbox.wait_reasons.iter().filter_map(|reason| Some(&reason.warning.as_ref()?.key));
        self.signalbox.newer_commit.iter().chain(keys).cloned().collect()
    }

    /// Whether the plan has a warning whose key is not among those that the user has `seen`.
    pub fn has_warnings_beyond(&self, seen: &[String]) -> bool {
        self.warning_keys().iter().any(|key| !seen.contains(key))
    }

    /// Whether the plan needs no further confirmation, and waits for something else, such as a freeze.
    pub fn is_confirmed(&self) -> bool {
        self.signalbox.wait_reasons.iter().any(|reason| reason.is_confirmed)
    }

    /// Whether the plan needs a confirmation, and the user has the permission to apply.
    pub fn can_confirm(&self) -> bool {
        self.actions.is_confirmable && self.permissions.can_apply && !self.is_confirmed()
    }

    /// Whether it is worth asking for [`Client::overrides`](crate::Client::overrides).
    pub fn may_have_overrides(&self) -> bool {
        let own = &self.signalbox;
        self.waits_for_override() || own.is_overridable || own.is_waivable || !self.wait_reasons().is_empty()
    }

    /// Whether the user can override the failed policies now.
    pub fn can_override(&self) -> bool {
        (self.waits_for_override() || self.signalbox.is_overridable)
            && self.permissions.can_override_policy_check
    }

    /// Whether the user can start the run without waiting for its upstream workspaces.
    pub fn can_release(&self) -> bool {
        self.signalbox.is_releasable && self.permissions.can_apply
    }

    /// Whether the user can waive the failure of this pull request's plan.
    pub fn can_waive(&self) -> bool {
        self.signalbox.is_waivable && self.permissions.can_apply
    }

    /// Whether a failure in another workspace holds the run, so that it needs a user.
    pub fn is_held(&self) -> bool {
        self.signalbox.wait_reasons.iter().any(wire::WaitReason::is_hold)
    }

    /// The run's blocker of this kind.
    pub fn wait_reason(&self, kind: BlockerKind) -> Option<&wire::WaitReason> {
        self.signalbox.wait_reasons.iter().find(|reason| reason.code == kind.description().code)
    }

    /// The state's display name, which also shows a hold, missing approvals, or a confirmation that waits.
    pub fn state_label(&self) -> &str {
        wire::WaitReason::summary(&self.signalbox.wait_reasons, self.state_name())
    }

    /// The next step of a run that waits. [`Client::next_step`](crate::Client::next_step) has one for every run.
    pub fn next_step(&self) -> Option<&wire::NextStep> {
        wire::WaitReason::next_step_of(&self.signalbox.wait_reasons)
    }

    /// Like [`Self::state_label`], but a stage that waits for a slot or an agent is `Queued`.
    pub fn status_label(&self) -> &str {
        self.next_step().map_or(self.state_label(), |step| &step.status)
    }

    /// One sentence for a list about a run that waits for more than the usual confirmation.
    pub fn wait_sentence(&self) -> Option<String> {
        Some(wire::WaitReason::sentence(&self.signalbox.wait_reasons, self.waits_for()?))
    }

    /// The user who queued the run. For the daemon's runs, the author of the pull request or the commit.
    pub fn initiator(&self) -> &str {
        let user = self.created_by.as_ref().filter(|name| *name != lifecycle::access::DAEMON);
        let proposer = || Some(&self.signalbox.commit.as_ref()?.pull_request.as_ref()?.author);
        let author = || {
            self.commit
                .as_ref()
                .filter(|_| self.trigger_reason != "manual" && self.trigger_reason != "run_trigger")?
                .sender_username
                .as_ref()
        };
        user.or_else(proposer).or_else(author).or(self.created_by.as_ref()).map_or("", String::as_str)
    }

    /// The first line of the message, or who started a run without one.
    pub fn title(&self) -> String {
        lifecycle::wire::title(&self.message, self.initiator())
    }

    /// Whether the run was canceled but has not stopped yet.
    pub fn is_canceling(&self) -> bool {
        self.canceled_at.is_some() && !self.is_final()
    }

    /// Whether the run is waiting only for user action.
    pub fn awaits_user(&self) -> bool {
        self.state().map_or(self.actions.is_confirmable, State::waits_for_person) && !self.is_confirmed()
    }

    /// Whether the run is waiting for a policy override.
    pub fn waits_for_override(&self) -> bool {
        self.state() == Some(State::PolicyOverride)
    }

    /// Explains who must act, if the run needs an action that the user lacks permission for.
    pub fn waits_for_others(&self) -> Option<&'static str> {
        let may = self.permissions;
        if self.waits_for_override() && !may.can_override_policy_check {
            return Some(
                "it is waiting for an owner to override the failed policies, or for a user to discard the run",
            );
        }
        let confirmable = self.actions.is_confirmable && !may.can_apply && !self.is_confirmed();
        confirmable.then_some("it is waiting for a user with write access to confirm or discard it")
    }

    /// When the run entered its current state, according to its status timestamps.
    pub fn state_since(&self) -> Timestamp {
        self.status_timestamps.values().copied().max().unwrap_or(self.created_at)
    }

    /// Returns the run's progress relative to `stage`, which is never [`Progress::Ahead`] for a finished run.
    ///
    /// A run in an unknown state is assumed to be planning or, if finished, to have reached every stage.
    pub fn progress(&self, stage: Stage) -> Progress {
        let checked = self.policy_check_id().is_some();
        match self.state() {
            Some(state) => state.progress(stage, self.plan_only, checked),
            None if stage == Stage::Plan || self.is_final() => Progress::Begun,
            None => Progress::Ahead,
        }
    }

    /// The workspace's ID.
    pub fn workspace_id(&self) -> Option<&str> {
        linked(&self.relationships.workspace)
    }

    /// The plan's ID.
    pub fn plan_id(&self) -> Option<&str> {
        linked(&self.relationships.plan)
    }

    /// The apply's ID.
    pub fn apply_id(&self) -> Option<&str> {
        linked(&self.relationships.apply)
    }

    /// The policy check's ID; `None` if no policies apply.
    pub fn policy_check_id(&self) -> Option<&str> {
        self.relationships.policy_checks.to_many().first().map(|check| check.id.as_str())
    }
}

/// The display category of a run state, which determines its color in every interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    /// The run failed.
    Bad,
    /// The run needs user action.
    Waits,
    /// The run is in progress.
    Works,
    /// The run succeeded.
    Good,
    /// The run was discarded or canceled.
    Faint,
    /// The run has not started.
    Plain,
}

impl Tone {
    /// Returns the display category of `state`.
    pub fn of(state: &wire::RunState) -> Self {
        match state.known() {
            Some(State::PlanErrored(_) | State::ApplyErrored | State::PolicySoftFailed) => Self::Bad,
            Some(State::Discarded(_) | State::Canceled(_)) => Self::Faint,
            Some(state) if state.is_final() => Self::Good,
            Some(state) if state.waits_for_person() => Self::Waits,
            Some(State::Pending) => Self::Plain,
            _ => Self::Works,
        }
    }

    /// Like [`Self::of`], for a state that is displayed as `label`. A queued stage, or a confirmed plan that waits, needs no user, and is not in progress.
    pub fn of_label(state: &wire::RunState, label: &str) -> Self {
        if label.starts_with("Confirmed") || label == lifecycle::next_step::QUEUED {
            Self::Plain
        } else {
            Self::of(state)
        }
    }
}

impl Run {
    /// Returns the display category of the run's state.
    pub fn tone(&self) -> Tone {
        match self.state() {
            _ if self.is_held() => Tone::Waits,
            None if self.is_final() => Tone::Good,
            None if self.awaits_user() => Tone::Waits,
            _ => Tone::of_label(&self.signalbox.state, self.status_label()),
        }
    }

    /// The plan's resource counts, once they are known.
    pub fn plan_counts(&self) -> Option<wire::PlanCounts> {
        self.signalbox.plan_counts
    }
}

impl FromDocument for Run {
    type Attributes = RunAttributes;

    fn from_document_of(run: wire::Run, included: &Included) -> Result<Self> {
        let links = &run.relationships;
        let workspace = linked(&links.workspace).map(|id| included.get::<WorkspaceAttributes>(id));
        let plan = linked(&links.plan).map(|id| included.get::<PlanAttributes>(id));
        let apply = linked(&links.apply).map(|id| included.get::<ApplyAttributes>(id));
        let configuration = linked(&links.configuration_version)
            .map(|id| included.get::<ConfigurationVersionAttributes>(id))
            .transpose()?
            .flatten();
        let commit = configuration
            .and_then(|version| linked(&version.relationships.ingress_attributes).map(str::to_owned))
            .map(|id| included.get::<IngressAttributesAttributes>(&id));
        Ok(Self {
            commit: commit.transpose()?.flatten(),
            workspace_name: workspace.transpose()?.flatten().map(|workspace| workspace.name.clone()),
            created_by: user_name(linked(&links.created_by), included)?,
            plan: plan.transpose()?.flatten(),
            apply: apply.transpose()?.flatten(),
            resource: run,
        })
    }
}

/// Looks up a user's name in `included`, falling back to the ID.
pub(crate) fn user_name(id: Option<&str>, included: &Included) -> Result<Option<String>> {
    let Some(id) = id else { return Ok(None) };
    let user = included.get::<UserAttributes>(id)?;
    Ok(Some(user.map_or_else(|| id.to_owned(), |user| user.username.clone())))
}

/// A run event with its actor and comment.
#[derive(Debug, Clone, PartialEq)]
pub struct RunEvent {
    /// The event itself.
    pub resource: wire::RunEvent,
    /// The user's name; `None` for automatic events.
    pub actor: Option<String>,
    /// The comment text.
    pub comment: Option<String>,
}

impl Deref for RunEvent {
    type Target = wire::RunEvent;

    fn deref(&self) -> &wire::RunEvent {
        &self.resource
    }
}

impl FromDocument for RunEvent {
    type Attributes = RunEventAttributes;

    fn from_document_of(event: wire::RunEvent, included: &Included) -> Result<Self> {
        let links = &event.relationships;
        let comment = linked(&links.comment).map(|id| included.get::<CommentAttributes>(id));
        Ok(Self {
            actor: user_name(linked(&links.actor), included)?,
            comment: comment.transpose()?.flatten().map(|comment| comment.body.clone()),
            resource: event,
        })
    }
}

/// A run task stage with its results.
#[derive(Debug, Clone, PartialEq)]
pub struct TaskStage {
    /// The stage itself.
    pub resource: wire::TaskStage,
    /// The result of each task.
    pub results: Vec<wire::TaskResult>,
}

impl Deref for TaskStage {
    type Target = wire::TaskStage;

    fn deref(&self) -> &wire::TaskStage {
        &self.resource
    }
}

impl FromDocument for TaskStage {
    type Attributes = TaskStageAttributes;

    fn from_document_of(stage: wire::TaskStage, included: &Included) -> Result<Self> {
        let named = stage.relationships.task_results.to_many();
        let results = named.iter().map(|result| included.get::<TaskResultAttributes>(&result.id));
        Ok(Self { results: results.filter_map(Result::transpose).collect::<Result<_>>()?, resource: stage })
    }
}
