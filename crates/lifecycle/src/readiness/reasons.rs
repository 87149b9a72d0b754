//! Finds the reasons why a plan needs confirmation.

use super::commits;
use super::snapshot::{PlanSnapshot, RunSnapshot, Upload, WorkspaceSnapshot};
use crate::confirmation::Reason;
use crate::consent::Decision;
use crate::controls::Controls;
use crate::deletions::Unlisted;
use crate::revision::{Ancestry, Arrival, Objection};
use crate::{Consent, RunCause, State, gate};

/// Every reason, even those that the run's consent covers.
pub(super) fn of(workspace: &WorkspaceSnapshot, run: &RunSnapshot, plan: &PlanSnapshot) -> Vec<Reason> {
    if run.facts.plan_only {
        return Vec::new();
    }
    let mut all = Vec::from_iter(missing_authorization(workspace, run, plan));
    let after_authorization = all.len();
    all.extend(gate::of_baseline(&workspace.baseline, plan.basis.as_ref()));
    let claims = run.relations.claims.iter().cloned();
    all.extend(claims.map(|(name, claim)| Reason::Claimed(name, Box::new(claim))));
    all.extend(first_plan(workspace, run, plan));
    if run.facts.cause == RunCause::Undo {
        all.extend(of_undo(plan));
    } else if !run.entry.is_repair {
        all.extend(of_code(workspace, run, plan));
    }
    all.extend(commits::replacement(workspace, run).map(Reason::NewerCommit));
    all.extend((!run.stamp.names.is_empty()).then(|| Reason::VariablesChanged(run.stamp.names.clone())));
    all.extend(
        Some(run.controls.lifted(&run.approvals)).filter(|names| !names.is_empty()).map(Reason::FreezeLifted),
    );
    // Last, because what is wrong with this very plan matters more.
    all.extend(of_pause(workspace, run, plan));
    all.extend(
        plan.review
            .filter(|review| !review.matches)
            .map(|review| Reason::DiffersFromReview { number: review.number, refresh: review.refresh }),
    );
    let controls = with_warnings(&run.controls, &all);
    let unmet = controls.unmet(&run.approvals).map(Box::new).map(Reason::Unapproved);
    all.splice(after_authorization..after_authorization, unmet);
    // Only a user continues a plan that was withheld, even if the reason for that has gone.
    let state = run.entry.state;
    let was_withheld =
        state == State::NeedsConfirmation || run.approvals.was_unapproved && state.waits_for_person();
    if was_withheld && run.facts.consent.decide(&all) == Decision::Allowed {
        all.insert(0, Reason::WasWithheld);
    }
    all
}

/// The controls of a plan with these reasons.
pub(super) fn with_warnings(controls: &Controls, reasons: &[Reason]) -> Controls {
    Controls {
        warnings: reasons.iter().filter(|reason| reason.is_warning()).cloned().collect(),
        ..controls.clone()
    }
}

/// Whether the workspace auto-applies this run if, and only if, its plan was reviewed.
fn depends_on_review(workspace: &WorkspaceSnapshot, run: &RunSnapshot) -> bool {
    workspace.settings.requires_review && run.origin == RunCause::Push
}

const fn relies_on_setting(consent: Consent) -> bool {
    matches!(consent, Consent::WorkspaceSetting | Consent::TriggerSetting)
}

/// Whether it is the plan of a push, trigger or schedule, and matches that of no merged pull request.
fn is_unseen(run: &RunSnapshot, plan: &PlanSnapshot) -> bool {
    run.origin.is_automatic() && !plan.review.is_some_and(|review| review.matches)
}

fn missing_authorization(
    workspace: &WorkspaceSnapshot,
    run: &RunSnapshot,
    plan: &PlanSnapshot,
) -> Option<Reason> {
    let settings = workspace.settings.auto_apply;
    match run.facts.consent {
        _ if run.facts.save_plan => Some(Reason::SavedPlan),
        Consent::None => Some(Reason::Off),
        _ if !(run.facts.queued_with_apply_right && plan.creator_may_apply) => Some(Reason::NoPermission),
        _ if plan.creator_was_distrusted => Some(Reason::CreatorDistrusted),
        Consent::Creator => None,
        Consent::WorkspaceSetting => {
            (!settings.user_runs && !depends_on_review(workspace, run)).then_some(Reason::Off)
        }
        Consent::TriggerSetting => (!settings.triggered_runs).then_some(Reason::Off),
    }
}

fn of_pause(workspace: &WorkspaceSnapshot, run: &RunSnapshot, plan: &PlanSnapshot) -> Vec<Reason> {
    let mut all = Vec::from_iter(gate::of_pause(&workspace.pause, plan.basis.as_ref(), &plan.profile));
    for warning in &mut all {
        if let Reason::Paused { reason, origin, .. } = warning {
            *origin = reason.origin.and_then(|id| run.relations.pause_origins.get(&id)).cloned();
        }
    }
    all
}

/// Before the first accepted plan there is no baseline, so a wrong state or wrong variables cannot be detected.
fn first_plan(workspace: &WorkspaceSnapshot, run: &RunSnapshot, plan: &PlanSnapshot) -> Vec<Reason> {
    let (baseline, basis, consent) = (&workspace.baseline, plan.basis.as_ref(), run.facts.consent);
    if baseline.has_accepted_plan || basis.is_some_and(|basis| basis.accepts_new_state) {
        return Vec::new();
    }
    // Earlier releases left only these traces of a workspace's use.
    let is_unused = baseline.rollout.last_apply.is_none() && !baseline.state.has_resources;
    let is_empty = basis.is_some_and(|basis| basis.is_external && !basis.state.has_resources);
    let is_new_state = relies_on_setting(consent) && is_unused && is_empty;
    // The state may be missing or another workspace's, wherever it is stored.
    // No one has declared a discovered workspace, so whoever confirms its plan is warned too.
    let is_unattended = (relies_on_setting(consent) || basis.is_some_and(|basis| basis.is_discovered))
        && is_unseen(run, plan)
        && baseline.rollout.last_apply.is_none()
        && baseline.applied_code().is_none();
    let reasons = [
        workspace
            .settings
            .confirms_first_plan
            .unwrap_or(is_unattended && !is_new_state)
            .then_some(Reason::FirstPlan),
        is_new_state.then_some(Reason::NewExternalState),
    ];
    reasons.into_iter().flatten().collect()
}

/// The workspace has succeeded with an undo's code, and its user knows that it is old. So only its side effects are warnings.
fn of_undo(plan: &PlanSnapshot) -> impl Iterator<Item = Reason> {
    let others =
        plan.basis.as_ref().map(|basis| basis.also_undoes.clone()).filter(|others| !others.is_empty());
    others
        .map(Reason::AlsoUndoes)
        .into_iter()
        .chain((plan.facts.counts.additions > 0).then_some(Reason::CreatesAgain(plan.facts.counts.additions)))
}

/// The reasons that only a user who chose this plan can overrule.
fn of_code(workspace: &WorkspaceSnapshot, run: &RunSnapshot, plan: &PlanSnapshot) -> Vec<Reason> {
    let lacks_review =
        workspace.settings.requires_review && !plan.review.is_some_and(|review| review.matches);
    let is_unreviewed_push = lacks_review && depends_on_review(workspace, run);
    let objection = commits::objection(workspace, run, lacks_review)
        .filter(|objection| !(is_unreviewed_push && *objection == Objection::Unreviewed));
    let of_upload = match plan.upload {
        None | Some(Upload::Accepted) => None,
        // No user is present when a trigger fires, so the upload's own run must have been accepted.
        Some(Upload::Undecided { uploader_may_apply: true }) if run.facts.cause != RunCause::Trigger => None,
        Some(Upload::Undecided { .. }) => Some(Reason::NotAccepted),
        Some(Upload::Rejected) => Some(Reason::RejectedUpload),
    };
    let basis = plan.basis.as_ref();
    let ancestry = basis.and_then(|basis| basis.ancestry);
    let objection = objection.or((ancestry == Some(Ancestry::Unknown)).then_some(Objection::Unverified));
    // Another objection hides a rollback, which the approver must still know about.
    let is_rollback = ancestry == Some(Ancestry::Older)
        || objection.is_some()
            && run.commit.as_ref().is_some_and(|commit| commit.arrival == Some(Arrival::Rollback));
    let destroys = run.facts.destroy || plan.facts.destroys_all;
    let deleted = basis.map_or(&[][..], |basis| &basis.deletions);
    // No pattern would lift those two reasons.
    let unlisted =
        (relies_on_setting(run.facts.consent) && is_unseen(run, plan) && !destroys && !is_unreviewed_push)
            .then(|| Unlisted::among(plan.facts.counts.destructions, deleted, &workspace.settings.deletable));
    let dependents = &run.relations.dependents;
    let reasons = [
        is_unreviewed_push.then_some(Reason::NotReviewed),
        (destroys && relies_on_setting(run.facts.consent)).then_some(Reason::Destroys),
        unlisted.flatten().map(Reason::UnreviewedDestruction),
        (!dependents.is_empty()).then(|| Reason::Dependents(dependents.clone())),
        objection.filter(|objection| *objection != Objection::Rollback).map(Reason::Commit),
        (is_rollback || objection == Some(Objection::Rollback))
            .then_some(Reason::Commit(Objection::Rollback)),
        of_upload,
    ];
    reasons.into_iter().flatten().collect()
}
