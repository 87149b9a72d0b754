//! Holds a user's push or rollback of a state to the workspace's freezes and approval rules.

use authz::Principal;
use lifecycle::approvals::{Approvals, Authors, Confirmation, Requirement};
use lifecycle::id::StateVersionId;
use serde::{Deserialize, Serialize};
use store::{AuditEvent, AuditResource, Digest, ExecutionMode, Lock, Tracked, Workspace};

use crate::readiness::controls::{approvers, rules_of};
use crate::{Engine, Refusal};

/// A state that waits for approvals. To approve it, a user pushes the same state.
#[derive(Debug, Serialize, Deserialize)]
struct ProposedState {
    state: Digest,
    /// The version that it would replace.
    over: StateVersionId,
    author: String,
    approvers: Vec<String>,
}

impl Tracked for ProposedState {
    const KIND: &'static str = "proposed-state";
    const AFFECTS_CONSENT: bool = false;
}

impl Engine {
    /// Succeeds if this state may replace the current one now. Otherwise, records the caller as its author or an approver.
    pub(super) async fn require_consent_to_push(
        &self,
        caller: Principal<'_>,
        workspace: &Workspace,
        state: Digest,
    ) -> Result<(), Refusal> {
        let authorizer = self.authorizer();
        let rules = Vec::from_iter(rules_of(&authorizer.config, workspace));
        let freeze = self.context.freezes_of(workspace).pop();
        // The daemon locks a workspace to ask for the state of an apply that it has lost.
        let is_asked_for = workspace.lock.as_ref().is_some_and(|lock| lock.by == Lock::DAEMON);
        if rules.is_empty() && freeze.is_none() || is_asked_for {
            return Ok(());
        }
        let settings = self.context.settings.of(workspace).await?.unwrap_or_default();
        // A local apply saves its state in this way, and must never lose it.
        let is_local = authorizer.execution_mode(workspace, &settings) == ExecutionMode::Local;
        let Some(current) = self.store().current_state(workspace.id).await?.filter(|_| !is_local) else {
            return Ok(());
        };
        if let Some(freeze) = freeze {
            return Err(Refusal::Conflict(format!("the state cannot be replaced during {freeze}")));
        }
        let stored = self.store().tracked::<ProposedState>(workspace.id).await?.pop();
        let is_current = |one: &ProposedState| one.state == state && one.over == current.id;
        let mut proposed = stored.filter(is_current).unwrap_or_else(|| ProposedState {
            state,
            over: current.id,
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
        let mut tallies = rules.iter().map(|rule| {
            Requirement::new(&rule.name, rule.count, approvers(&authorizer, rule, workspace), &authors)
                .tally(&approvals)
        });
        let Some(unmet) = tallies.find(|tally| !tally.is_met()) else { return Ok(()) };
        let event = AuditEvent {
            actor: caller.name(),
            action: "state.propose".to_owned(),
            target: format!("workspace.{}", workspace.name),
            resources: vec![AuditResource::new(workspace.id)],
            ..AuditEvent::default()
        };
        store::audited(event, self.context.store.track(vec![proposed.saved(workspace.id)])).await.0?;
        let others = match unmet.remaining.as_slice() {
            [] => "but no one else can approve it".to_owned(),
            users => {
                format!("which {} can give by repeating this push or rollback", text::listed(users, "or"))
            }
        };
        Err(Refusal::Conflict(format!(
            "the state was not replaced: the rule {} needs {}, {others}",
            unmet.rule,
            text::count(unmet.missing(), "more approval")
        )))
    }
}
