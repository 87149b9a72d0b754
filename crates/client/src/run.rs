//! Runs and run events, with their included resources.

use std::ops::Deref;

use jiff::Timestamp;
use lifecycle::catalog::BlockerKind;
use lifecycle::{Progress, Refresh, Stage, State};
use wire::{
    ApplyAttributes, CommentAttributes, ConfigurationVersionAttributes, Included, IngressAttributes,
    IngressAttributesAttributes, NextStep, One, PlanAttributes, RunAttributes, RunEventAttributes, Tone,
    UserAttributes, WorkspaceAttributes,
};

use crate::document::{FromDocument, Result, linked};

/// A run with its included resources. Dereferences to its attributes, as in `run.message`.
#[derive(Debug, Clone, PartialEq)]
pub struct Run {
    /// The run itself.
    pub resource: wire::Run,
    /// The workspace's name, if included.
    pub workspace_name: Option<String>,
    /// The organization's name, if the workspace was included.
    pub organization: Option<String>,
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

    /// The status for display.
    pub fn label(&self) -> &str {
        &self.signalbox.standing.label
    }

    /// The colour of [`Self::label`].
    pub fn tone(&self) -> Tone {
        self.signalbox.standing.tone
    }

    /// What happens next.
    pub fn next_step(&self) -> &NextStep {
        &self.signalbox.standing.next_step
    }

    /// Whether the plan needs no further confirmation, and waits for something else, such as a freeze.
    pub fn is_confirmed(&self) -> bool {
        self.signalbox.standing.is_confirmed
    }

    /// For a list: the next step with its first warning or note, if the run waits for more than the usual confirmation.
    pub fn wait_sentence(&self) -> Option<String> {
        let step = self.waits_for().map(|_| self.next_step())?;
        let detail = step.warnings.iter().chain(&step.notes).next();
        Some(detail.map_or_else(|| step.sentence.clone(), |detail| format!("{} {detail}", step.sentence)))
    }

    /// The plan's resource counts, once they are known.
    pub fn plan_counts(&self) -> Option<wire::PlanCounts> {
        self.signalbox.plan_counts
    }

    /// The run's modes other than the default, such as `destroy, auto-apply`.
    pub fn modes(&self) -> String {
        let facts = [(self.plan_only, "plan-only"), (self.is_destroy, "destroy")];
        let facts = facts.into_iter().filter(|(is, _)| *is).map(|(_, name)| name);
        let auto_apply = self.auto_apply.then_some("auto-apply");
        let asked = (!self.is_final()).then_some(self.options.refresh);
        let refresh =
            self.signalbox.refresh_used.or(asked).and_then(Refresh::labels).map(|labels| labels.mode);
        Vec::from_iter(facts.chain(self.options.modes()).chain(refresh).chain(auto_apply)).join(", ")
    }

    /// Whether the plan needs a confirmation, and the user has the permission to apply.
    pub fn can_confirm(&self) -> bool {
        self.actions.is_confirmable && self.permissions.can_apply && !self.is_confirmed()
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

    /// The run's blocker of this kind.
    pub fn wait_reason(&self, kind: BlockerKind) -> Option<&wire::WaitReason> {
        self.signalbox.wait_reasons.iter().find(|reason| reason.code == kind.description().code)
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

    /// The first line of the message, or who started a run without one. A pull request's plan says if it was not fully refreshed.
    pub fn title(&self) -> String {
        let title = lifecycle::wire::title(&self.message, self.initiator());
        let is_proposed = self.signalbox.commit.as_ref().is_some_and(|commit| commit.is_unmerged());
        match self.signalbox.refresh_used.and_then(Refresh::labels) {
            Some(labels) if is_proposed => format!("[{}] {title}", labels.tag),
            _ => title,
        }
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

    /// Whether the run belongs to the workspace with these names.
    pub fn is_in(&self, organization: &str, workspace: &str) -> bool {
        let is =
            |own: &Option<String>, name: &str| own.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(name));
        is(&self.organization, organization) && is(&self.workspace_name, workspace)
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

impl FromDocument for Run {
    type Attributes = RunAttributes;

    fn from_document_of(run: wire::Run, included: &Included) -> Result<Self> {
        let links = &run.relationships;
        let workspace =
            linked(&links.workspace).map(|id| included.get::<WorkspaceAttributes>(id)).transpose()?.flatten();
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
            workspace_name: workspace.as_ref().map(|workspace| workspace.name.clone()),
            organization: workspace
                .and_then(|one| linked(&one.relationships.organization).map(str::to_owned)),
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
