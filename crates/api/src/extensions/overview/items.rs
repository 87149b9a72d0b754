//! Describes the groups of runs that an overview shows.

use std::collections::BTreeSet;

use lifecycle::id::OrganizationId;
use lifecycle::next_step::Turn;
use lifecycle::status::Summary;
use lifecycle::{RunCause, State};
use store::Run;
use wire::{OverviewItem, PlanCounts, RunOrigin};

use super::super::origin;
use super::groups::{Group, Member};
use crate::document::run::{first_line, plan_counts};
use crate::jsonapi::Result;
use crate::reader::Reader;

/// The most workspaces that an item names.
pub(super) const MAX_NAMED: usize = 3;
/// The most workspaces that are named as running.
const MAX_RUNNING_NAMED: usize = 8;
const MAX_ERROR_CHARS: usize = 300;

pub(super) async fn of(
    reader: &Reader,
    organization: OrganizationId,
    groups: &[Group<'_>],
) -> Result<Vec<OverviewItem>> {
    let leads = Vec::from_iter(groups.iter().filter_map(|group| Some(group.first()?.run)));
    let mut origins = origin::of_runs(reader, &leads).await?;
    let visible = reader.user.visible(organization);
    let mut items = Vec::new();
    for group in groups {
        let Some(lead) = group.first() else { continue };
        let mut item = describe(lead, group, &origins.remove(&lead.run.id).unwrap_or_default());
        if let Some(change) = lead
            .run
            .options
            .change
            .filter(|_| item.turn == Turn::Done || lead.is_running() || lead.step.is_queued())
        {
            let states = reader.api.store().change_states(change, &visible).await?;
            let count = |has: fn(State) -> bool| {
                states.iter().filter(|(state, _)| has(*state)).map(|(_, runs)| runs).sum::<u64>()
            };
            if item.turn == Turn::Done {
                // Only the newest applies were read.
                item.workspace_count = usize::try_from(count(|state| state == State::Applied))
                    .unwrap_or_default()
                    .max(group.len());
                item.counts = item.counts.filter(|_| item.workspace_count == group.len());
                item.run = item.run.filter(|_| item.workspace_count == 1);
            } else {
                item.runs = count(|_| true);
                item.runs_done = count(|state| state.is_final() || state.waits_for_person());
            }
        }
        items.push(item);
    }
    Ok(items)
}

fn describe(lead: &Member<'_>, group: &Group<'_>, origin: &RunOrigin) -> OverviewItem {
    // The runs that a failure holds are counted in its detail.
    let has_failed = lead.run.state.is_final();
    let (own, others): (Group<'_>, Group<'_>) =
        group.iter().partition(|member| member.run.state.is_final() == has_failed);
    let mut title = lifecycle::wire::title(&first_line(&lead.run.options.message), &lead.run.created_by);
    if own.iter().all(|member| member.run.facts.destroy) {
        title.insert_str(0, "Destroy: ");
    }
    let cause = match &origin.authors[..] {
        authors @ [_, ..] if matches!(lead.run.facts.cause, RunCause::Push | RunCause::PullRequest) => {
            format!("{} by {}", origin.cause, text::some_listed(authors, MAX_NAMED, "and"))
        }
        _ => origin.cause.clone(),
    };
    let detail = match lead.step.turn {
        Turn::Done => consent(&own),
        Turn::Problem if has_failed => failure(lead, &own, others.len()),
        Turn::Daemon if own.len() > 1 && (lead.is_running() || lead.step.is_queued()) => activity(&own),
        Turn::Daemon if lead.is_running() => String::new(),
        _ => waiting(lead, &own),
    };
    let mut named = own.clone();
    named.sort_by_key(|member| {
        (!member.is_running(), member.is_running() && member.is_fetching(), member.workspace)
    });
    let times = own.iter().map(|member| member.run.state_changed_at);
    OverviewItem {
        turn: lead.step.turn,
        status: lead.step.status.clone(),
        title,
        cause,
        detail,
        workspaces: named.iter().take(MAX_NAMED).map(|member| member.workspace.to_owned()).collect(),
        workspace_count: own.len(),
        change: lead.run.options.change.map(|id| id.to_string()),
        run: (own.len() == 1).then(|| lead.run.id.to_string()),
        counts: own.iter().filter_map(|member| plan_counts(member.run)).reduce(add),
        since: if has_failed { times.max() } else { times.min() },
        is_drift: false,
        runs_done: 0,
        runs: 0,
    }
}

/// Says who let applied runs through.
fn consent(applied: &Group<'_>) -> String {
    let confirmers = |run: &Run| {
        let recorded = run.approvals().confirmations.iter().map(|one| one.by.clone());
        Vec::from_iter(recorded.chain(run.confirmed_by.clone()))
    };
    let each = Vec::from_iter(applied.iter().map(|member| confirmers(member.run)));
    let names = Vec::from_iter(BTreeSet::from_iter(each.concat()));
    match (text::some_listed(&names, MAX_NAMED, "and"), each.iter().any(Vec::is_empty)) {
        (names, _) if names.is_empty() => "Auto-applied.".to_owned(),
        (names, true) => format!("Partly auto-applied, and otherwise confirmed by {names}."),
        (names, false) => format!("Confirmed by {names}."),
    }
}

fn failure(lead: &Member<'_>, failed: &Group<'_>, held: usize) -> String {
    let errors = BTreeSet::from_iter(failed.iter().map(|member| member.error()));
    let error = lead.error().unwrap_or_else(|| lead.step.sentence.clone());
    let error = Vec::from_iter(error.split_whitespace()).join(" ");
    let error = format!("{error:.MAX_ERROR_CHARS$}");
    let error = match (failed.len(), errors.len()) {
        (1, _) => error,
        (runs, 1) => format!("All {runs} failed with the same error: {error}"),
        (_, kinds) => format!("{kinds} different errors, such as: {error}"),
    };
    // This is the status of their workspaces.
    let error = match lead.run {
        run if run.has_failed_hook() => format!("{}: {error}", Summary::HookFailed.label()),
        run if run.has_launched_apply() => format!("{}: {error}", Summary::PartlyApplied.label()),
        _ => error,
    };
    if held == 0 { error } else { format!("{error} (This holds {}.)", text::count(held, "later run")) }
}

/// Says who holds the slots, and how many wait for one.
fn activity(group: &Group<'_>) -> String {
    let running = Vec::from_iter(
        group
            .iter()
            .filter(|member| member.is_running() && !member.is_fetching())
            .map(|member| member.workspace.to_owned()),
    );
    let running = (!running.is_empty())
        .then(|| format!("Running in {}.", text::some_listed(&running, MAX_RUNNING_NAMED, "and")));
    let queued =
        Some(group.iter().filter(|member| member.step.is_queued()).count()).filter(|queued| *queued > 0);
    Vec::from_iter(running.into_iter().chain(queued.map(|queued| format!("{queued} queued.")))).join(" ")
}

fn waiting(lead: &Member<'_>, group: &Group<'_>) -> String {
    let warned = group.iter().filter(|member| !member.step.warnings.is_empty()).count();
    let warning = match (group.len(), lead.step.warnings.first()) {
        (1, Some(warning)) => Some(warning.clone()),
        _ => (warned > 0).then(|| format!("{} with warnings.", text::count(warned, "plan"))),
    };
    // The heading already says that it is the caller's turn.
    let step = (lead.step.turn != Turn::You || lead.step.offer.is_some_and(|offer| !offer.confirms()))
        .then(|| lead.step.with_notes());
    Vec::from_iter(step.into_iter().chain(warning)).join(" ")
}

const fn add(one: PlanCounts, other: PlanCounts) -> PlanCounts {
    PlanCounts {
        destroy: one.destroy + other.destroy,
        forget: one.forget + other.forget,
        change: one.change + other.change,
        add: one.add + other.add,
        import: one.import + other.import,
        r#move: one.r#move + other.r#move,
        outputs_only: one.outputs_only && other.outputs_only,
    }
}
