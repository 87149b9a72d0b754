//! Describes one run of a change.

use checks::{Check, Source, Verdict};
use engine::{PublicSettings, ReviewStatus};
use lifecycle::obstacle::POLICY_FAILED;
use lifecycle::wire as status;
use store::{PolicyCounts, Run, Workspace};
use wire::{ChangeRun, Offer, RunErrors, RunState};

use super::super::overrides;
use crate::document::commit::files_url;
use crate::document::run::{first_line, plan_counts};
use crate::jsonapi::Result;
use crate::operation::Action;
use crate::reader::Reader;
use crate::standing::Examined;

/// The most failed policies that a run names.
const MAX_NAMED_POLICIES: usize = 5;

/// The row has no place in the change's order yet.
pub(super) async fn of(
    reader: &Reader,
    run: &Run,
    workspace: &Workspace,
    examined: &Examined,
) -> Result<ChangeRun> {
    let user = &reader.user;
    let readiness = &examined.readiness;
    let access = user.access(workspace).on_run(user.name == run.created_by, run.state);
    let actions = status::actions(run.state, false);
    let counts = plan_counts(run);
    // A confirmation that is no approval can be recorded once.
    let has_confirmed =
        run.approvals().confirmations.iter().any(|one| one.by == user.name && !one.is_carried);
    let is_open = !readiness.is_confirmed && (!has_confirmed || readiness.awaits(&user.name));
    let overrides = match examined.step.offer {
        Some(Offer::OverridePolicies) => Box::pin(overrides::of(reader, run, workspace, readiness)).await?,
        _ => Vec::new(),
    };
    let can_discard = actions.is_discardable && access.allows(Action::Discard);
    Ok(ChangeRun {
        id: run.id.to_string(),
        workspace: workspace.name.clone(),
        state: RunState::Known(run.state),
        state_name: run.state.name().to_owned(),
        standing: examined.standing(run, &user.name),
        since: run.state_changed_at,
        counts,
        policies: run.policy.as_ref().and_then(|check| counted_policies(check.counts)),
        policy_override: overrides.into_iter().find(|one| one.code == POLICY_FAILED && one.refusal.is_none()),
        files_url: files_url(run),
        ignored: Vec::new(),
        has_failed_hook: run.has_failed_hook(),
        error: run.error().as_deref().map(first_line),
        errors: None,
        depends_on: Vec::new(),
        level: 0,
        destructive: counts.is_some_and(|counts| counts.is_destructive()),
        warnings: ReviewStatus::of(run, readiness).warnings,
        waits_for: readiness.obstacles(),
        wait_reasons: examined.wait_reasons(run, &workspace.name),
        can_confirm: actions.is_confirmable && access.allows(Action::Apply) && is_open,
        can_cancel: can_discard || !run.state.is_final() && access.allows(Action::Cancel),
        can_queue: access.allows(Action::QueueRun),
        can_discard,
    })
}

/// What a user must fix, if the run has a failure.
pub(super) fn errors(run: &Run, settings: Option<&PublicSettings>) -> Option<RunErrors> {
    let diagnostics = run.failure.as_ref()?.errors();
    let settings = settings.filter(|settings| !settings.command_options.terragrunt);
    let directory = settings.map(|settings| settings.working_directory.clone());
    Some(RunErrors { directory, diagnostics })
}

fn counted_policies(counts: PolicyCounts) -> Option<String> {
    let levels = [
        (counts.hard_failed, "hard-mandatory"),
        (counts.soft_failed, "soft-mandatory"),
        (counts.advisory_failed, "advisory"),
    ];
    let failed =
        levels.iter().filter(|(count, _)| *count > 0).map(|(count, level)| format!("{count} {level}"));
    let failed = Vec::from_iter(failed);
    (!failed.is_empty()).then(|| format!("failed policies: {}", failed.join(", ")))
}

/// Names the failed policies, unless the run's checks have none.
pub(super) fn named_policies(checks: &[Check]) -> Option<String> {
    let failed =
        checks.iter().filter(|check| check.source == Source::Policy && check.result != Verdict::Passed);
    let failed = Vec::from_iter(failed.map(|check| match check.enforcement {
        Some(level) if check.result != Verdict::NotLoaded => format!("{} ({})", check.name, level.words()),
        _ => format!("{} ({})", check.name, check.result.words()),
    }));
    (!failed.is_empty())
        .then(|| format!("failed policies: {}", text::some_listed(&failed, MAX_NAMED_POLICIES, "and")))
}
