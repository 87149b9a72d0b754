//! Lists and reads changes.

use std::collections::HashMap;

use lifecycle::State;
use lifecycle::access::DAEMON;
use lifecycle::id::{ChangeId, OrganizationId};

use store::{ChangeOutline, Run, Workspace};
use wire::{
    ChangeCause, ChangeList, ChangeReview, ChangeRun, ChangeSummary, Dependency, RunState, StateCount, Tone,
    UndoneBy,
};

use super::super::remedies;
use super::groups::{Wanted, group};
use super::members::{self, Members};
use super::rows;
use crate::document::commit::pull_request;
use crate::document::run::first_line;
use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{Action, AuthorizedRequest, InChange, InOrganization, Plain};
use crate::plan_diffs;
use crate::reader::Reader;
use crate::selection::Selection;
use crate::standing::{Detail, Examined};

pub(super) const LIST_PARAMETERS: [Parameter; 2] = [
    Parameter::new("page[number]", "The page number, starting at 1."),
    Parameter::new("page[size]", "The number of changes on a page, up to 100."),
];

pub(super) const REVIEW_PARAMETERS: [Parameter; 4] = [
    Parameter::new("groups", "Set to false to skip the groups of whole plans."),
    Parameter::new("edits", "Set to true for the plans' distinct edits, their warnings, checks and errors."),
    plan_diffs::ADDRESS,
    plan_diffs::ACTION,
];

pub(super) const DEPENDENCY_PARAMETERS: [Parameter; 1] = [Parameter::new(
    "teardown",
    "Set to true for the reverse order, which also has the removed workspaces that still have resources.",
)];

pub(super) async fn list(
    InOrganization { reader, id, .. }: InOrganization,
    ask: AuthorizedRequest,
) -> Result<Plain<ChangeList>> {
    let found = reader.api.store().newest_changes(&reader.user.visible(id), ask.query.page()?).await?;
    let visible = reader.visible_of(found.items.iter().map(|change| change.first.workspace)).await?;
    let mut changes = Vec::new();
    for change in found.items.iter().filter(|change| visible.contains_key(&change.first.workspace)) {
        // Only an unfinished run can have a label other than its state's name.
        let is_unfinished = change.states.iter().any(|(state, _)| !state.is_final());
        let summary = match is_unfinished || destroys_deleted_root(&change.first) {
            true => Box::pin(summary_of_runs(&reader, id, change)).await?,
            false => summary(change, &[], Vec::new()),
        };
        changes.push(ChangeSummary { undone: undone(&reader, change.id).await?, ..summary });
    }
    Ok(Plain(ChangeList { changes, has_more: found.more }))
}

async fn undone(reader: &Reader, change: ChangeId) -> Result<Option<UndoneBy>> {
    let undo = reader.api.store().undo_of_change(change).await?;
    Ok(undo.and_then(|run| Some(UndoneBy { change: run.options.change?.to_string(), by: run.created_by })))
}

/// Reads the runs of a change whose outline is not enough to summarize it.
async fn summary_of_runs(
    reader: &Reader,
    organization: OrganizationId,
    change: &ChangeOutline,
) -> Result<ChangeSummary> {
    let found = reader.api.store().change_with_runs(change.id, &reader.user.visible(organization)).await?;
    let Some((outline, runs)) = found else { return Ok(summary(change, &[], Vec::new())) };
    let workspaces = reader.visible_of(runs.iter().map(|run| run.workspace)).await?;
    let runs: Vec<_> = runs.iter().filter_map(|run| Some((run, workspaces.get(&run.workspace)?))).collect();
    let unfinished = Vec::from_iter(runs.iter().copied().filter(|(run, _)| !run.state.is_final()));
    let examined = reader.examine(&unfinished, Detail::Brief).await?;
    Ok(summary(
        &outline,
        &runs,
        unfinished.iter().zip(&examined).map(|((run, _), one)| label(run, one)).collect(),
    ))
}

pub(super) async fn review(on: InChange, ask: AuthorizedRequest) -> Result<Plain<ChangeReview>> {
    let (filter, with_edits) = (plan_diffs::filter(&ask)?, flag(&ask, "edits", false)?);
    if !with_edits && !filter.is_empty() {
        return Err(ApiError::bad_parameter(
            "edits",
            "address and action select edits, so set edits to true",
        ));
    }
    let wanted = Wanted { groups: flag(&ask, "groups", true)?, edits: with_edits.then_some(filter) };
    let (reader, engine) = (&on.reader, on.reader.api.engine());
    let followed_up = reader.api.store().follow_up_cursor().await?;
    let Members { outline, runs, workspaces } = members::of(&on).await?;

    // A push that deletes a root has both kinds of run. Destroys and undos go in reverse order, and are listed last.
    let mut graph = HashMap::<_, (usize, Vec<String>)>::new();
    let goes_back = |run: &Run| run.facts.destroy || run.options.undoes.is_some();
    for is_reversed in [false, true] {
        let members =
            runs.iter().filter(|run| goes_back(run) == is_reversed).map(|run| run.workspace).collect();
        let ordered = match is_reversed {
            true => engine.dependents_among(&members).await?,
            false => engine.dependencies_among(&members).await?,
        };
        for (id, parents) in ordered {
            let levels = parents.iter().filter_map(|parent| graph.get(&(*parent, is_reversed)));
            let level = levels.map(|(level, _)| level + 1).max().unwrap_or(0);
            let names = parents.iter().map(|parent| workspaces[parent].name.clone()).collect();
            graph.insert((id, is_reversed), (level, names));
        }
    }
    let place = |run: &Run| &graph[&(run.workspace, goes_back(run))];
    let mut runs: Vec<_> =
        runs.iter().filter_map(|run| Some((run, workspaces.get(&run.workspace)?))).collect();
    runs.sort_by_key(|(run, workspace)| (goes_back(run), place(run).0, &workspace.name, run.seq));
    let examined = reader.examine(&runs, Detail::Brief).await?;
    let mut rows = Vec::with_capacity(runs.len());
    let checked = Vec::from_iter(runs.iter().filter(|_| with_edits).map(|(run, _)| *run));
    let checks = engine.checks(&checked).await?;
    let failed = runs.iter().filter(|(run, _)| with_edits && run.failure.is_some());
    let settings = engine.public_settings(&Vec::from_iter(failed.map(|(_, workspace)| *workspace))).await?;
    for (index, ((run, workspace), examined)) in runs.iter().zip(&examined).enumerate() {
        let (level, depends_on) = place(run).clone();
        let mut row = ChangeRun { level, depends_on, ..rows::of(reader, run, workspace, examined).await? };
        row.policies = checks.get(index).and_then(|checks| rows::named_policies(checks)).or(row.policies);
        row.errors = if with_edits { rows::errors(run, settings.get(&workspace.id)) } else { None };
        rows.push(row);
    }
    let undecided = reader
        .api
        .store()
        .undecided_runs(&Vec::from_iter(runs.iter().map(|(run, _)| *run).filter(|run| run.state.is_final())))
        .await?;
    for (row, (_, workspace)) in
        rows.iter_mut().zip(&runs).filter(|(_, (run, _))| undecided.contains(&run.id))
    {
        row.can_discard = reader.user.access(workspace).allows(Action::Discard);
        row.can_cancel = row.can_discard;
    }
    let labels = Vec::from_iter(runs.iter().zip(&examined).map(|((run, _), one)| label(run, one)));
    let readiness = Vec::from_iter(examined.into_iter().map(|one| one.readiness));
    let is_settled = Box::pin(engine.are_settled(&runs, &readiness, followed_up)).await?;
    let (groups, edits) = group(&reader.api, &runs, &mut rows, &wanted).await?;
    let summary = match &outline {
        Some(outline) => {
            let undone = undone(reader, outline.id).await?;
            ChangeSummary { undone, ..summary(outline, &runs, labels) }
        }
        None => summary_of_selection(&on, &runs, labels),
    };
    let remedies = remedies::of(reader, &runs, summary.undone.is_some());
    let checks = checks::group(checks.iter().map(Vec::as_slice));
    Ok(Plain(ChangeReview { summary, runs: rows, groups, edits, checks, is_settled, remedies }))
}

fn flag(ask: &AuthorizedRequest, name: &'static str, default: bool) -> Result<bool> {
    let value = ask.query.get(name).map_or(Ok(default), str::parse);
    value.map_err(|_| ApiError::bad_parameter(name, format!("{name} must be true or false")))
}

pub(super) async fn dependencies(
    InOrganization { reader, id, .. }: InOrganization,
    ask: AuthorizedRequest,
) -> Result<Plain<Vec<Dependency>>> {
    let is_teardown = flag(&ask, "teardown", false)?;
    reader.api.watcher().refresh_unit_order().await;
    let mut all = reader.api.store().workspaces().await?;
    // The branch lacks the root of a workspace that only a pull request has.
    let blocks = &reader.user.authorizer.config.workspaces;
    let is_proposed = |one: &store::Workspace| {
        one.origin == store::Origin::ConfigFile
            && blocks.get(&one.name).is_some_and(|block| block.is_proposed())
    };
    all.retain(|one| {
        one.organization == id
            && !is_proposed(one)
            && (one.removed_at.is_none() || is_teardown && one.orphaned.is_some())
            && reader.user.access(one).allows(Action::Read)
    });
    let names: HashMap<_, _> = all.into_iter().map(|workspace| (workspace.id, workspace.name)).collect();
    let (engine, members) = (reader.api.engine(), names.keys().copied().collect());
    let ordered = if is_teardown {
        engine.dependents_among(&members).await?
    } else {
        engine.dependencies_among(&members).await?
    };
    let name = |id| names[&id].clone();
    let named = ordered.into_iter().map(|(id, parents)| Dependency {
        workspace: name(id),
        depends_on: parents.into_iter().map(name).collect(),
    });
    Ok(Plain(named.collect()))
}

fn label(run: &Run, examined: &Examined) -> StateCount {
    StateCount {
        state: RunState::Known(run.state),
        name: examined.step.status.clone(),
        tone: examined.tone,
        runs: 1,
    }
}

/// Counts the runs by their labels, in the order of their states. A run that has none among `labels` gets its state's name.
fn counts(states: &[(State, u64)], mut labels: Vec<StateCount>) -> Vec<StateCount> {
    labels.sort_by(|one, other| one.name.cmp(&other.name));
    let mut counts: Vec<StateCount> = Vec::new();
    for (state, total) in
        State::all().into_iter().filter_map(|state| states.iter().copied().find(|one| one.0 == state))
    {
        let own = Vec::from_iter(labels.extract_if(.., |label| label.state == RunState::Known(state)));
        let others =
            total.checked_sub(own.len() as u64).filter(|others| *others > 0).map(|runs| StateCount {
                state: RunState::Known(state),
                name: state.name().to_owned(),
                tone: Tone::of_state(state),
                runs,
            });
        for label in others.into_iter().chain(own) {
            match counts.iter_mut().find(|count| count.name == label.name) {
                Some(count) => count.runs += label.runs,
                None => counts.push(label),
            }
        }
    }
    counts
}

/// Whether a push queued the run by deleting a root. Such a run does not have that push's commit.
fn destroys_deleted_root(run: &Run) -> bool {
    run.facts.destroy && run.created_by == DAEMON
}

fn summary(
    ChangeOutline { id, first, states }: &ChangeOutline,
    runs: &[(&Run, &Workspace)],
    labels: Vec<StateCount>,
) -> ChangeSummary {
    let all = std::iter::once(first).chain(runs.iter().map(|(run, _)| *run));
    let first = all.filter(|run| !destroys_deleted_root(run)).min_by_key(|run| run.seq).unwrap_or(first);
    let commit = first.options.commit.as_ref().filter(|commit| commit.cause != store::Cause::Request);
    let link = commit.and_then(|commit| commit.pull_request());
    ChangeSummary {
        id: id.to_string(),
        cause: match (commit, link, first.options.triggered_by) {
            (_, Some(_), _) => ChangeCause::PullRequest,
            (Some(commit), ..) if commit.is_working_tree() => ChangeCause::WorkingTree,
            (Some(_), ..) => ChangeCause::Push,
            _ if destroys_deleted_root(first) => ChangeCause::Push,
            (.., Some(_)) => ChangeCause::Other,
            _ => ChangeCause::Command,
        },
        title: first_line(&first.options.message),
        created_by: first.created_by.clone(),
        created_at: first.created_at,
        commit: commit.map(|commit| commit.sha.clone()).or_else(|| first.options.deleted_in.clone()),
        pull_request: link.map(pull_request),
        states: counts(states, labels),
        undone: None,
    }
}

fn summary_of_selection(
    on: &InChange,
    runs: &[(&Run, &Workspace)],
    labels: Vec<StateCount>,
) -> ChangeSummary {
    let count = |state| (state, runs.iter().filter(|(run, _)| run.state == state).count() as u64);
    let title = match on.id {
        Selection::Waiting => "Waiting plans",
        Selection::Failed => "Failed runs",
        Selection::Drifted => "Drift",
        Selection::Change(_) | Selection::Runs(_) => "Selected runs",
    };
    ChangeSummary {
        id: on.id.to_string(),
        cause: ChangeCause::Command,
        title: title.to_owned(),
        created_by: on.reader.user.name.clone(),
        created_at: runs
            .iter()
            .map(|(run, _)| run.created_at)
            .min()
            .unwrap_or_else(|| on.reader.api.engine().now()),
        commit: None,
        pull_request: None,
        states: counts(&Vec::from_iter(State::all().into_iter().map(count)), labels),
        undone: None,
    }
}
