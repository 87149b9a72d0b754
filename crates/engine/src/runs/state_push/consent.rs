//! Holds a user's push or rollback of a state to the workspace's freezes and approval rules.

use authz::Principal;
use jiff::{SignedDuration, Timestamp};
use lifecycle::approvals::{Approvals, Authors, Confirmation, Requirement};
use lifecycle::id::StateVersionId;
use serde::{Deserialize, Serialize};
use store::{
    AuditEvent, AuditResource, Digest, ExecutionMode, Lock, PushConsent, StateVersion, Tracked, Workspace,
};

use crate::readiness::controls::{approvers, rules_of};
use crate::{Engine, Refusal};

/// How long the approvers have. Later, someone who pushes the same state may not know that they approve.
const TERM: SignedDuration = SignedDuration::from_hours(1);

/// What the Terraform CLI and OpenTofu say when they lock a workspace.
const LOCK_REASONS: [&str; 2] = ["Locked by Terraform", "Locked by OpenTofu"];

/// A state that waits for approvals. To approve it, a user pushes the same state.
#[derive(Debug, Serialize, Deserialize)]
struct ProposedState {
    state: Digest,
    /// The version that it would replace.
    over: StateVersionId,
    at: Timestamp,
    author: String,
    approvers: Vec<String>,
}

impl Tracked for ProposedState {
    const KIND: &'static str = "proposed-state";
    const AFFECTS_CONSENT: bool = false;
}

fn event(action: &str, caller: Principal<'_>, workspace: &Workspace) -> AuditEvent {
    AuditEvent {
        actor: caller.name(),
        action: action.to_owned(),
        target: format!("workspace.{}", workspace.name),
        resources: vec![AuditResource::new(workspace.id)],
        ..AuditEvent::default()
    }
}

impl Engine {
    /// The current state, if a rule keeps a user from simply replacing it.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] if a freeze does.
    async fn guarded_state(&self, workspace: &Workspace) -> Result<Option<StateVersion>, Refusal> {
        let authorizer = self.authorizer();
        let freeze = self.context.freezes_of(workspace).pop();
        // The daemon locks a workspace to ask for the state of an apply that it has lost.
        let is_asked_for = workspace.lock.as_ref().is_some_and(|lock| lock.by == Lock::DAEMON);
        if rules_of(&authorizer, workspace).next().is_none() && freeze.is_none() || is_asked_for {
            return Ok(None);
        }
        let settings = self.context.settings.of(workspace).await?.unwrap_or_default();
        // A local apply saves its state in this way, and must never lose it.
        let is_local = authorizer.execution_mode(workspace, &settings) == ExecutionMode::Local;
        match (self.store().current_state(workspace.id).await?.filter(|_| !is_local), freeze) {
            (Some(_), Some(freeze)) => {
                Err(Refusal::Conflict(format!("the state cannot be replaced during {freeze}")))
            }
            (current, _) => Ok(current),
        }
    }

    /// Refuses a state from the Terraform CLI that would need consent, before its upload, whose refusal Terraform does not show.
    /// Also releases Terraform's lock, which it keeps after a failure.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] under a rule or a freeze.
    pub async fn admit_state_of_terraform(
        &self,
        caller: Principal<'_>,
        workspace: &Workspace,
    ) -> Result<(), Refusal> {
        let why = match self.guarded_state(workspace).await {
            Ok(Some(_)) => {
                "an approval rule covers this state; use `signalbox state`, which asks for the approvals"
                    .to_owned()
            }
            Err(Refusal::Conflict(why)) => why,
            other => return other.map(drop),
        };
        let is_terraforms = |lock: &Lock| lock.by == caller.name() && LOCK_REASONS.contains(&&*lock.reason);
        if workspace.lock.as_ref().is_some_and(is_terraforms) {
            let event = event("state.refuse", caller, workspace);
            store::audited(event, self.unlock_workspace(caller, workspace.id)).await.0?;
        }
        Err(Refusal::Conflict(why))
    }

    /// Succeeds if this state may replace the current one now. Otherwise, records the caller as its author or an approver.
    pub(super) async fn require_consent_to_push(
        &self,
        caller: Principal<'_>,
        workspace: &Workspace,
        state: Digest,
    ) -> Result<Option<PushConsent>, Refusal> {
        let Some(current) = self.guarded_state(workspace).await? else { return Ok(None) };
        let authorizer = self.authorizer();
        let stored = self.store().tracked::<ProposedState>(workspace.id).await?.pop();
        let is_current = |one: &ProposedState| {
            (one.state == state && one.over == current.id && self.now().duration_since(one.at) < TERM)
                && !one.approvers.iter().any(|user| authorizer.was_distrusted_since(user, one.at))
        };
        let mut proposed = stored.filter(is_current).unwrap_or_else(|| ProposedState {
            state,
            over: current.id,
            at: self.now(),
            author: caller.name(),
            approvers: Vec::new(),
        });
        if !proposed.approvers.contains(&caller.name()) {
            proposed.approvers.push(caller.name());
        }
        let authors = [match authorizer.resolve_user(&proposed.author) {
            Some(user) => Authors::user(user),
            None => Authors::unknown("a token that is no person pushed it first"),
        }];
        let confirmation = |by: &String| Confirmation { by: by.clone(), ..Confirmation::default() };
        let approvals = Approvals {
            confirmations: proposed.approvers.iter().map(confirmation).collect(),
            ..Approvals::default()
        };
        let tallies = Vec::from_iter(rules_of(&authorizer, workspace).map(|rule| {
            Requirement::new(&rule.name, rule.count, approvers(&authorizer, rule, workspace), &authors)
                .tally(&approvals)
        }));
        let Some(unmet) = tallies.iter().find(|tally| !tally.is_met()) else {
            proposed.approvers.retain(|user| tallies.iter().any(|tally| tally.approved.contains(user)));
            return Ok(Some(PushConsent { author: proposed.author, approvers: proposed.approvers }));
        };
        let event = event("state.propose", caller, workspace);
        store::audited(event, self.context.store.track(vec![proposed.saved(workspace.id)])).await.0?;
        let others = match unmet.remaining.as_slice() {
            [] => "but no one else can approve it".to_owned(),
            users => {
                format!(
                    "which {} can give by repeating this push or rollback within an hour",
                    text::listed(users, "or")
                )
            }
        };
        Err(Refusal::Conflict(format!(
            "the state was not replaced: the rule {} needs {}, {others}",
            unmet.rule,
            text::count(unmet.missing(), "more approval")
        )))
    }
}
