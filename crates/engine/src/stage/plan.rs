//! Concludes fetches and plans.

use executor::{ExecutionResult, Outcome};
use futures::future::try_join;
use lifecycle::baseline::PolicySets;
use lifecycle::own_values::OwnValues;
use lifecycle::readiness::HIDDEN;
use lifecycle::{Event, Execution, Failure, PlanOutcome, Stage, StageError};
use review::{Summary, Transfer};
use runner::steps::PLAN;
use runner::{Ended, RunDir};
use store::{Run, RunUpdate, Workspace};

use super::conclusion::Conclusion;
use super::configuration::store_configuration;
use super::plan_files::{Plan, make_durable, read_plan};
use super::reviewed;
use super::{
    ancestry, basis, changed_versions, claims, failure, inputs, provenance, stale_states, state_encryption,
    upgrade_report, verify,
};
use crate::consent::merges;
use crate::consent::of_plan::approvals_of;
use crate::context::Context;
use crate::logs::remembered;
use crate::run_data::shared_files;

/// Stores the fetched configuration, and either continues or fails the plan.
pub(super) async fn conclude_fetch(
    context: &Context,
    run: &Run,
    ended: &Ended,
) -> Result<Conclusion, StageError> {
    let workspace = context.store.workspace(run.workspace).await?;
    let run_dir = RunDir::new(&context.data_dir, run.id);
    if ended.failure().is_none() {
        shared_files::share_fetched(&context.store, &run_dir).await?;
    }
    let configuration_version =
        store_configuration(context, run, &workspace, &run_dir, ended.result()).await?;
    let running = matches!(run.state.execution(), Some((_, Execution::Running)));
    if ended.failure().is_none() && running && configuration_version.is_some() {
        let update = RunUpdate { configuration_version, ..RunUpdate::default() };
        return Ok(Conclusion { event: Event::Fetched, why: None, update });
    }
    let failure = Box::pin(failure::of(context, run, Stage::Plan, ended)).await;
    let update = RunUpdate { configuration_version, failure, ..RunUpdate::default() };
    Ok(Conclusion::of(Event::PlanEnded { outcome: PlanOutcome::Failed, policies: false }, update))
}

pub(super) async fn conclude(context: &Context, run: &Run, ended: &Ended) -> Result<Conclusion, StageError> {
    let workspace = &context.store.workspace(run.workspace).await?;
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let created = match ended {
        Ended::Finished(result) if result.outcome == Outcome::Succeeded => Some(result),
        _ => None,
    };
    if run.options.plan.upgrade.is_some() {
        Box::pin(upgrade_report::keep(context, run, workspace, &run_dir)).await?;
    }
    // Run concurrently, so that the disk syncs overlap.
    let keep_plan = async {
        if created.is_none() {
            return Box::pin(rejected_plan(context, run, ended, &run_dir)).await;
        }
        let (plan, ()) =
            try_join(read_plan(context, run, &run_dir), make_durable(context, run, &run_dir)).await?;
        Ok(Some(plan))
    };
    let (configuration_version, mut plan) =
        try_join(store_configuration(context, run, workspace, &run_dir, ended.result()), keep_plan).await?;
    let (mut outcome, mut failure) = match (created, &plan) {
        // Its preview fails if it has no effect.
        (Some(_), Some(_)) if run.options.state_edit.is_some() => (PlanOutcome::Changes, None),
        (Some(result), Some(plan)) => outcome(result, &plan.file),
        _ => (PlanOutcome::Failed, Box::pin(failure::of(context, run, Stage::Plan, ended)).await),
    };
    if let Some((result, plan)) = created.zip(plan.as_ref()).filter(|_| outcome == PlanOutcome::NoChanges)
        && Box::pin(state_encryption::needs_apply(context, run, result, plan.encryption_methods)).await?
    {
        outcome = PlanOutcome::Changes;
    }
    if let Some(plan) = plan.as_ref().filter(|_| outcome == PlanOutcome::Changes)
        && let Some(json) = plan.summary(outcome).shown_json()
        && let Some(refusal) = Box::pin(context.check_undo_plan(run, &workspace.name, json)).await?
    {
        (outcome, failure) = (PlanOutcome::Failed, Some(refusal.into()));
    }
    let mut notes = Vec::new();
    let mut target = None;
    if outcome != PlanOutcome::Failed {
        let state_files = plan.as_ref().map_or(&[][..], |plan| &plan.file.state_files);
        let verified = async {
            stale_states::check(context, run, workspace, state_files).await?;
            verify::plan(context, run, workspace, outcome).await
        };
        match Box::pin(verified).await {
            Err(StageError::Permanent(refusal)) => {
                (outcome, failure) = (PlanOutcome::Failed, Some(refusal.into()))
            }
            verified => target = verified?,
        }
    }
    let had_resources = plan.as_ref().is_some_and(|plan| plan.file.had_resources);
    let found = match (created, ended.with_plan().zip(plan.as_ref())) {
        // The plan has at least the imports for which it generated configuration.
        (None, Some((_, plan))) if plan.file.errored => PlanOutcome::Changes,
        (None, Some((result, plan))) => self::outcome(result, &plan.file).0,
        _ => outcome,
    };
    let transfers = plan.as_mut().map(|plan| std::mem::take(&mut plan.file.transfers)).unwrap_or_default();
    let deletions = plan.as_mut().map(|plan| std::mem::take(&mut plan.file.deletions)).unwrap_or_default();
    // A repair applies no code.
    let declared = plan
        .as_mut()
        .and_then(|plan| plan.file.variables.take())
        .filter(|_| run.options.state_edit.is_none());
    let (mut plan, remote_states) = plan.map(|plan| (plan.summary(found), plan.file.remote_states)).unzip();
    if let Some(plan) = plan.as_mut().filter(|_| outcome != PlanOutcome::Failed)
        && let Some(json) = plan.plan_json
    {
        plan.inputs = inputs::of_plan(context, run, workspace, &remote_states.unwrap_or_default()).await?;
        plan.reviewed = reviewed::compare(context, run, json).await?.map(Box::new);
        plan.changed_versions = Box::pin(changed_versions::of(context, run, plan)).await?;
        let code = configuration_version.or(run.configuration_version);
        let own_values = Box::pin(context.settings.own_values(workspace, declared)).await?;
        if !run.facts.plan_only || run.facts.cause.is_assessment() {
            let mut basis = basis::of_plan(context, run, plan, target, had_resources, own_values).await?;
            if !run.facts.plan_only {
                basis.ancestry = Box::pin(ancestry::of(context, run, code)).await?;
                basis.provenance = Box::pin(provenance::of(context, run)).await?;
                basis.is_new_upload = Box::pin(provenance::is_new_upload(context, run, workspace)).await?;
                basis.inputs = Box::pin(context.inputs_of(run, workspace)).await?;
                basis.pull_requests =
                    Box::pin(merges::since_last_success(context, run, basis.follows.as_deref())).await?;
                basis.also_undoes = Box::pin(context.also_undone_by(run)).await?;
                basis.destruction =
                    Box::pin(claims::of(context, run, workspace, &basis.pull_requests, transfers)).await?;
                basis.deletions = Box::pin(unattended_deletions(context, run, deletions)).await?;
                if plan.facts.has_changes {
                    Box::pin(context.spread_pauses_to_plan(run.workspace)).await?;
                }
                basis.pause = context.store.pause_reasons_of(run.workspace).await?;
                // An empty plan ends its creator's reasons at once. For any other, the launch of its apply records this.
                if !plan.facts.has_changes && !basis.pause.is_empty() {
                    let readiness = Box::pin(context.readiness_with(run, workspace, plan, None)).await?;
                    basis.has_newer_commit = readiness.newer_commit.is_some();
                }
                basis.policy_sets = Some(PolicySets::default());
            }
            plan.basis = Some(Box::new(basis));
        } else {
            let warnings = preview_warnings(context, run, workspace, transfers, own_values);
            plan.preview_warnings = Some(Box::pin(warnings).await?);
        }
        let (approvals, note) = Box::pin(approvals_of(context, run, workspace, code, plan)).await?;
        *plan.approvals = approvals;
        notes.extend(note);
    }
    if !run.entry().bypasses_queue {
        remembered::after_plan(context, run, plan.as_ref().and_then(|plan| plan.plan_json)).await?;
    }
    let update = RunUpdate { configuration_version, plan, notes, failure, ..RunUpdate::default() };
    let policies = !run.facts.cause.is_assessment() && context.authorizer().has_policies(workspace);
    Ok(Conclusion::of(Event::PlanEnded { outcome, policies }, update))
}

/// The addresses to compare with `auto_apply_deletes`, with secrets masked. No other plan needs them.
async fn unattended_deletions(
    context: &Context,
    run: &Run,
    mut addresses: Vec<String>,
) -> Result<Vec<String>, store::Error> {
    if addresses.is_empty() || run.facts.destroy || !run.origin().is_automatic() {
        return Ok(Vec::new());
    }
    let mask = context.outbound_mask(run).await?;
    addresses.iter_mut().for_each(|address| mask.address(address));
    Ok(addresses)
}

/// What would make the plan of a plan-only run wait, if it could be applied.
async fn preview_warnings(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    transfers: Vec<Transfer>,
    own_values: Option<OwnValues>,
) -> Result<Vec<String>, store::Error> {
    // The readers of a pull request may not be allowed to know the other workspace.
    let claims = claims::of(context, run, workspace, &[], transfers).await?.claims;
    let mut warnings = Vec::from_iter(claims.iter().map(|claim| text::sentence(&claim.warning(HIDDEN))));
    for (name, shift) in context.store.baseline(run.workspace).await?.own_shifts(own_values.as_ref()) {
        warnings.push(format!(
            "The workspace's value of {}, so the apply will need confirmation.",
            shift.of(&name)
        ));
    }
    Ok(warnings)
}

/// The plan that an `after_plan` hook has rejected, or that failed after generating configuration. It is only displayed, so the run
/// keeps its error if it is unreadable.
async fn rejected_plan(
    context: &Context,
    run: &Run,
    ended: &Ended,
    run_dir: &RunDir,
) -> Result<Option<Plan>, StageError> {
    if ended.with_plan().is_none() {
        return Ok(None);
    }
    match read_plan(context, run, run_dir).await {
        Err(StageError::Permanent(_)) => Ok(None),
        plan => plan.map(Some),
    }
}

/// Derives a plan's outcome from its exit status, unless the plan file is marked as errored.
fn outcome(result: &ExecutionResult, plan: &Summary) -> (PlanOutcome, Option<Failure>) {
    if plan.errored {
        let why = "the plan file says that planning failed, so it can't be applied".to_owned();
        return (PlanOutcome::Failed, Some(why.into()));
    }
    match result.step(PLAN).and_then(executor::StepResult::exit_code) {
        Some(0) => (PlanOutcome::NoChanges, None),
        Some(2) => (PlanOutcome::Changes, None),
        other => (PlanOutcome::Failed, Some(format!("terraform plan ended with {other:?}").into())),
    }
}
