//! Decides on auto-apply, and explains the decision in the run's timeline and log.

use authz::Principal;
use lifecycle::confirmation::Reason;
use lifecycle::consent::Decision;
use lifecycle::readiness::{HIDDEN, Readiness};
use lifecycle::{Consent, Event, Facts, Rule, State, step};
use store::{PlanSummary, Run, Workspace};

use crate::context::Context;
use crate::readiness::examine::Subject;

impl Context {
    /// Decides whether `run` may auto-apply `plan`, which may not be recorded yet.
    pub(crate) async fn auto_apply(
        &self,
        run: &Run,
        plan: Option<&PlanSummary>,
    ) -> Result<Decision, store::Error> {
        let Some(plan) = plan.filter(|_| wants_auto_apply(run.facts)) else {
            return Ok(Decision::OFF);
        };
        let workspace = self.store.workspace(run.workspace).await?;
        Ok(self.readiness_with(run, &workspace, plan, None).await?.auto_apply)
    }

    /// Says why a new plan unexpectedly needs confirmation, and how to give it. Terraform shows only the log, and with
    /// `-auto-approve` it would otherwise wait in silence. The CLI relies on this being one line.
    pub(crate) async fn confirmation_notice(
        &self,
        run: &Run,
        plan: &PlanSummary,
    ) -> Result<Option<String>, store::Error> {
        if run.facts.plan_only {
            return Ok(None);
        }
        if !plan.facts.has_changes && !run.facts.allow_empty_apply {
            return self.pause_notice(run, plan).await;
        }
        let workspace = self.store.workspace(run.workspace).await?;
        let freezes = self.freezes_of(&workspace).into_iter();
        let mut all = Vec::from_iter(
            freezes.map(|freeze| format!("Warning: the apply cannot start before the end of {freeze}.")),
        );
        all.extend(self.reasons_notice(run, &workspace, plan).await?);
        Ok((!all.is_empty()).then(|| all.join(" ")))
    }

    /// A plan without changes needs no confirmation, so it ends no pause.
    async fn pause_notice(&self, run: &Run, plan: &PlanSummary) -> Result<Option<String>, store::Error> {
        let profile = run.profile(plan.basis.as_deref());
        let reasons =
            plan.basis.iter().flat_map(|basis| &basis.pause).filter(|reason| reason.holds(&profile));
        let mut reasons = Vec::from_iter(reasons.map(ToString::to_string));
        if reasons.is_empty() {
            return Ok(None);
        }
        reasons.dedup();
        let name = self.store.workspace(run.workspace).await?.name;
        Ok(Some(format!(
            "Warning: auto-apply stays paused: {}. To end the pause, use `signalbox workspace resume {name}`.",
            reasons.join(", and ")
        )))
    }

    async fn reasons_notice(
        &self,
        run: &Run,
        workspace: &Workspace,
        plan: &PlanSummary,
    ) -> Result<Option<String>, store::Error> {
        let creator = Some(Principal::parse(&run.created_by));
        let Readiness { confirmations: mut reasons, dependents, .. } =
            self.readiness_with(run, workspace, plan, creator).await?;
        if reasons.is_empty() && !dependents.is_empty() {
            return Ok(Some(format!("Warning: {}.", Reason::Dependents(dependents))));
        }
        reasons.retain(|reason| {
            reason.is_unexpected() || *reason == Reason::Off && run.facts.consent != Consent::None
        });
        // The log's readers may see fewer workspaces than the run's creator.
        for reason in &mut reasons {
            match reason {
                Reason::Claimed(name, _) => HIDDEN.clone_into(name),
                Reason::Paused { origin, .. } => *origin = None,
                _ => {}
            }
        }
        let id = run.id.to_string();
        let remedy = reasons.first().map(|reason| reason.kind().description().remedy(&id, &workspace.name));
        let mut reasons: Vec<_> = reasons.iter().map(ToString::to_string).collect();
        reasons.dedup();
        Ok(remedy.map(|remedy| {
            format!("Warning: this plan needs confirmation, because {}. {remedy}", reasons.join(", and "))
        }))
    }

    pub(crate) async fn readiness_with(
        &self,
        run: &Run,
        workspace: &Workspace,
        plan: &PlanSummary,
        viewer: Option<Principal<'_>>,
    ) -> Result<Readiness, store::Error> {
        let subject = [Subject { workspace, entry: run.entry(), run: Some(run), plan: Some(plan) }];
        // The queue does not affect these reasons.
        let readiness = self.examine(&subject, Some(&[]), viewer).await?.pop();
        Ok(readiness.unwrap_or_default())
    }
}

pub(super) fn wants_auto_apply(facts: Facts) -> bool {
    facts.consent != Consent::None && !facts.plan_only && !facts.save_plan
}

/// For the run's timeline: who authorized the apply that `event` starts, or why the run waits in spite of its consent.
pub(crate) fn note(
    decision: &Decision,
    run: &Run,
    plan: Option<&PlanSummary>,
    event: Event,
) -> Option<String> {
    let transition = step(run.state, run.facts.under(decision), event).ok()?;
    match (decision, transition.rule, transition.to) {
        _ if run.facts.consent == Consent::None => None,
        (Decision::Allowed, Rule::PlanAutoApplied | Rule::CheckedAutoApplied, _) => {
            let matched = plan.and_then(|plan| plan.reviewed.as_ref()).filter(|reviewed| reviewed.matches());
            let review = matched
                .map(|one| format!("; the plan matches that of pull request #{}", one.pull_request.number));
            Some(run.facts.consent.authority(&run.created_by) + &review.unwrap_or_default())
        }
        (Decision::Withheld(reason), _, State::NeedsConfirmation | State::PolicyChecked) => {
            Some(format!("not auto-applied, because {}", reason.for_any_reader()))
        }
        _ => None,
    }
}
