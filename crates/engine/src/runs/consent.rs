//! Collects the circumstances that a run's [`Consent`] is checked against.

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::consent::{AutoApplySettings, ConfigurationOrigin, ConsentContext, Withheld};
use lifecycle::{Consent, Event, Rule, State, WorkspacePermissionSet, step};
use store::{PlanSummary, Run, Verdict, Workspace};

use crate::context::Context;

/// Whether a run may be auto-applied now.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Decision {
    allowed: Result<(), Withheld>,
    /// The merged pull request whose plan the run's plan matches.
    matched: Option<u64>,
}

impl Decision {
    /// Decides whether `run` may auto-apply `plan`, which may not be recorded yet.
    pub(crate) async fn of(
        context: &Context,
        run: &Run,
        plan: Option<&PlanSummary>,
    ) -> Result<Self, store::Error> {
        let facts = run.facts;
        if facts.consent == Consent::None || facts.plan_only || facts.save_plan {
            return Ok(Self { allowed: Err(Withheld::Off), matched: None });
        }
        let workspace = context.store.workspace(run.workspace).await?;
        let settings = context.public_settings(&[&workspace]).await?.remove(&workspace.id);
        let needs_review = settings.as_ref().is_some_and(|settings| settings.auto_apply_reviewed);
        let reviewed = plan.and_then(|plan| plan.reviewed.as_ref()).filter(|reviewed| reviewed.matches());
        let matched = reviewed.map(|reviewed| reviewed.pull_request.number);
        let circumstances = ConsentContext {
            matches_review: (needs_review && run.is_push()).then_some(matched.is_some()),
            creator_may_apply: facts.queued_with_apply_right
                && may_apply(context, Principal::parse(&run.created_by), &workspace),
            settings: settings.map_or_else(AutoApplySettings::default, |settings| AutoApplySettings {
                user_runs: settings.auto_apply,
                triggered_runs: settings.auto_apply_run_trigger,
            }),
            configuration: match Box::pin(context.objection(run, needs_review && matched.is_none())).await? {
                Some(objection) => ConfigurationOrigin::Commit(objection),
                None => origin(context, run, &workspace).await?,
            },
            destroys: facts.destroy || plan.is_some_and(|plan| plan.destroys_all),
            restored: workspace.restored_at.is_some(),
            hazard: plan.and_then(|plan| plan.basis.as_ref()?.hazard),
        };
        Ok(Self { allowed: facts.consent.check(circumstances), matched })
    }

    /// The permissions under which the run continues without a confirmation.
    pub(crate) const fn permissions(self) -> WorkspacePermissionSet {
        if self.allowed.is_ok() { WorkspacePermissionSet::WRITE } else { WorkspacePermissionSet::NONE }
    }

    /// For the run's timeline: who authorized the apply that `event` starts, or why the run waits in spite of its consent.
    pub(crate) fn note(self, run: &Run, event: Event) -> Option<String> {
        let transition =
            step(run.state, run.facts.with_creator_permissions(self.permissions()), event).ok()?;
        match (self.allowed, transition.rule, transition.to) {
            _ if run.facts.consent == Consent::None => None,
            (Ok(()), Rule::T7 | Rule::T16, _) => {
                let review =
                    self.matched.map(|number| format!("; the plan matches that of pull request #{number}"));
                Some(run.facts.consent.authority(&run.created_by) + &review.unwrap_or_default())
            }
            (Err(reason), _, State::NeedsConfirmation | State::PolicyChecked) => {
                Some(format!("not auto-applied, because {reason}"))
            }
            _ => None,
        }
    }
}

fn may_apply(context: &Context, caller: Principal<'_>, workspace: &Workspace) -> bool {
    context.access(caller, workspace).allows(Action::Apply)
}

async fn origin(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
) -> Result<ConfigurationOrigin, store::Error> {
    let Some(id) = run.configuration_version.filter(|_| run.facts.reuses_upload) else {
        return Ok(ConfigurationOrigin::Chosen);
    };
    Ok(match context.store.configuration_verdict(id).await? {
        Some(Verdict::Accepted) => ConfigurationOrigin::Accepted,
        Some(Verdict::Rejected) => ConfigurationOrigin::Rejected,
        None => {
            let uploader = context.store.configuration_version(id).await?.created_by;
            let uploader_may_apply =
                uploader.is_some_and(|user| may_apply(context, Principal::parse(&user), workspace));
            ConfigurationOrigin::Undecided { uploader_may_apply }
        }
    })
}
