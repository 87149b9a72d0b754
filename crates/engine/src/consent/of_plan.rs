//! Starts the record of a new plan, with its authors, its reviews and the confirmations that carry over.

use std::collections::BTreeMap;

use lifecycle::access::DAEMON;
use lifecycle::approvals::{Approvals, Contributions};
use lifecycle::id::ConfigurationVersionId;
use lifecycle::{Stage, State};
use store::{
    Actor, Comment, ConfigurationVersion, Digest, JournalEntry, NoteKind, Object, ObjectFilter, PageRequest,
    PlanSummary, Run, RunFilter, Workspace,
};

use super::authors::{self, Code};
use super::plan_match::{Differs, has_plan};
use super::{credits, reviews};
use crate::context::Context;
use crate::readiness::controls::rules_of;

/// How many earlier runs are searched for a matching plan.
const MAX_SEARCHED: u32 = 20;

/// Also returns the entry for the timeline, if confirmations carry over.
pub(crate) async fn approvals_of(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    configuration: Option<ConfigurationVersionId>,
    plan: &PlanSummary,
) -> Result<(Approvals, Option<Object<Comment>>), store::Error> {
    let mut approvals = Approvals::default();
    let is_covered = rules_of(&context.authorizer(), workspace).next().is_some();
    let can_be_applied = !run.facts.plan_only && (plan.facts.has_changes || run.facts.allow_empty_apply);
    if let Some(basis) = plan.basis.as_deref().filter(|_| can_be_applied) {
        if is_covered {
            let code = Code { configuration, follows: basis.follows.as_deref() };
            approvals.authors = Some(authors::of(context, run, code).await);
        }
        if !approvals.authors.as_ref().is_some_and(Contributions::is_complete) {
            approvals.credited = Box::pin(credits::of(context, run, configuration, basis)).await;
        }
    }
    let Some(json) =
        plan.plan_json.filter(|_| !run.facts.plan_only && (is_covered || run.facts.cause.is_automatic()))
    else {
        return Ok((approvals, None));
    };
    let before = runs_before(context, run).await?;
    if plan.facts.has_changes {
        approvals.reviews = reviews::of(context, run, workspace, plan).await?;
    }
    if run.facts.cause.is_automatic() {
        approvals.frozen_by = freezes_of_replaced(context, &before).await?;
    }
    let Some(earlier) = interrupted(context, before).await?.filter(|earlier| replaces(run, earlier)) else {
        return Ok((approvals, None));
    };
    let has_same_code = match (run.pinned_key(), earlier.pinned_key()) {
        (Some(own), Some(other)) => own == other,
        _ => {
            let own = digest(context, configuration).await?;
            own.is_some() && own == digest(context, earlier.configuration_version).await?
        }
    };
    let inputs = plan.basis.as_ref().and_then(|basis| basis.inputs.as_ref());
    let earlier_inputs = earlier.basis().and_then(|basis| basis.inputs.as_ref());
    let differs = if inputs.zip(earlier_inputs).is_some_and(|(own, other)| own != other) {
        Differs::inputs(context, run, plan).await?
    } else if has_same_code {
        Differs::Nothing
    } else {
        Differs::Code
    };
    if has_plan(context, &earlier, json, differs).await? {
        approvals.carry_over(earlier.approvals());
        let withdrawn = withdrawn_after_end(context, &earlier).await?;
        let authorizer = context.authorizer();
        approvals.confirmations.retain(|one| {
            !withdrawn.contains(&one.by) && !authorizer.was_distrusted_since(&one.by, earlier.created_at)
        });
    }
    let names = Vec::from_iter(approvals.confirmations.iter().map(|one| one.by.clone()));
    let note = (!names.is_empty()).then(|| {
        let body = format!(
            "This plan matches that of {}, which it replaces, so it has the confirmation of {}.",
            earlier.id,
            text::listed(&names, "and")
        );
        let comment = Comment { by: DAEMON.to_owned(), body, decision: None };
        Object::new(workspace.organization, run.id, None, comment, context.now())
    });
    Ok((approvals, note))
}

/// A plan that a hook has rejected is kept only to be shown, and has no record of decisions.
fn was_planned(run: &Run) -> bool {
    run.plan.is_some() && run.state != State::PlanErrored(Stage::Plan)
}

/// The freezes that held the previous plan, if the daemon ended it. Otherwise a repeat would escape one that was lifted.
async fn freezes_of_replaced(
    context: &Context,
    before: &[Run],
) -> Result<BTreeMap<String, String>, store::Error> {
    let previous = before.iter().find(|other| was_planned(other));
    Ok(match previous.filter(|other| !other.approvals().frozen_by.is_empty()) {
        Some(other) if context.store.was_dropped_by_daemon(other).await? => {
            other.approvals().frozen_by.clone()
        }
        _ => BTreeMap::new(),
    })
}

/// Whether the run was queued to repeat the earlier one, or has superseded it as the run of a newer commit does.
fn replaces(run: &Run, earlier: &Run) -> bool {
    let are_automatic = run.facts.cause.is_automatic() && earlier.facts.cause.is_automatic();
    run.options.triggered_by.is_some_and(|by| by.run == earlier.id)
        || are_automatic && earlier.state_changed_at >= run.created_at
}

async fn digest(
    context: &Context,
    id: Option<ConfigurationVersionId>,
) -> Result<Option<Digest>, store::Error> {
    Ok(context
        .store
        .configuration_versions_with(id.as_slice())
        .await?
        .values()
        .find_map(ConfigurationVersion::digest))
}

/// The newest runs that could be applied, newest first.
async fn full_runs(context: &Context, run: &Run) -> Result<impl Iterator<Item = Run> + use<>, store::Error> {
    let filter = RunFilter { workspace: Some(run.workspace), ..RunFilter::default() };
    let newest = context.store.newest_runs(&filter, PageRequest::first(MAX_SEARCHED)).await?.items;
    Ok(newest.into_iter().filter(|other| !other.facts.plan_only))
}

/// Those that came before this run.
async fn runs_before(context: &Context, run: &Run) -> Result<Vec<Run>, store::Error> {
    Ok(full_runs(context, run).await?.filter(|other| other.seq < run.seq).collect())
}

/// The previous full plan, if its confirmations can carry over. A user's "no" to any run since then voids them.
async fn interrupted(context: &Context, before: Vec<Run>) -> Result<Option<Run>, store::Error> {
    for other in before {
        if was_planned(&other) {
            return Ok(was_interrupted(context, &other).await?.then_some(other));
        }
        let is_stop = |entry: &JournalEntry| entry.from.is_some() && entry.by != Actor::System;
        if context.store.journal(other.id).await?.iter().any(is_stop) {
            break;
        }
    }
    Ok(None)
}

/// Whether the plan had confirmations, and the daemon ended it before its apply. A user's rejection voids them.
async fn was_interrupted(context: &Context, run: &Run) -> Result<bool, store::Error> {
    Ok(!run.approvals().confirmations.is_empty() && context.store.was_dropped_by_daemon(run).await?)
}

/// The run whose confirmations may carry over: this one if it was interrupted, or the previous one until this has a plan.
pub(super) async fn source_of_confirmations(
    context: &Context,
    run: &Run,
) -> Result<Option<Run>, store::Error> {
    if run.plan.is_none() && !run.state.is_final() && !run.facts.plan_only {
        return interrupted(context, runs_before(context, run).await?).await;
    }
    Ok(was_interrupted(context, run).await?.then(|| run.clone()))
}

/// The newest full plan after this one.
pub(super) async fn successor(context: &Context, run: &Run) -> Result<Option<Run>, store::Error> {
    Ok(full_runs(context, run).await?.find(|other| other.seq > run.seq && was_planned(other)))
}

/// The record of a final run cannot change, so only its timeline has these withdrawals.
async fn withdrawn_after_end(context: &Context, run: &Run) -> Result<Vec<String>, store::Error> {
    let mut notes = context.store.all_matching::<Comment>(&ObjectFilter::within(run.id)).await?;
    notes.retain(|note| {
        note.data.kind() == Some(NoteKind::Withdrawal) && note.created_at >= run.state_changed_at
    });
    Ok(notes.into_iter().map(|note| note.data.by).collect())
}
