//! Confirms, overrides, discards, cancels or retries a selection. Each run has its own audit entry.

use engine::{DECIDED_AT_ONCE, Refusal, Selected};
use futures::{FutureExt as _, StreamExt as _};
use lifecycle::id::RunId;
use lifecycle::obstacle::POLICY_FAILED;
use store::{AuditEvent, AuditResource, Run};
use wire::{ChangeDecision, DecisionResult, RetryResult, SelectedRun};

use crate::jsonapi::{ApiError, Fault, Result};
use crate::operation::{Action, AuthorizedRequest, InChange, Plain};
use crate::selection::Selection;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Verb {
    Confirm,
    /// Overrides the failed policies.
    Override,
    Discard,
    Cancel,
}

pub(super) async fn selected(
    on: InChange,
    request: AuthorizedRequest<ChangeDecision>,
    verb: Verb,
) -> Result<Plain<Vec<DecisionResult>>> {
    check_size(&request.body)?;
    Ok(Plain(all(&on, &request.body.runs, verb, &request.body.comment).await?))
}

/// Returns the results in the order of `runs`.
async fn all(
    on: &InChange,
    runs: &[SelectedRun],
    verb: Verb,
    comment: &Option<String>,
) -> Result<Vec<DecisionResult>> {
    let ids = Vec::from_iter(
        runs.iter()
            .filter(|_| matches!(verb, Verb::Discard | Verb::Cancel))
            .filter_map(|run| run.id.parse().ok()),
    );
    let _withheld = on.reader.api.engine().withhold(on.reader.user.principal(), &ids).await?;
    // An apply that ends before the runs that wait for it are stopped would release them.
    let mut executing = on.reader.api.store().runs_with(&ids).await?;
    executing.retain(|_, run| run.state.execution().is_some());
    let (later, first): (Vec<_>, Vec<_>) = runs
        .iter()
        .enumerate()
        .partition(|(_, run)| run.id.parse().is_ok_and(|id| executing.contains_key(&id)));
    let mut results = Vec::new();
    for part in [first, later] {
        let decided =
            |(place, run)| result(on, run, verb, comment).map(move |result| (place, result)).boxed();
        let part = Vec::from_iter(part.into_iter().map(decided));
        results
            .extend(futures::stream::iter(part).buffered(DECIDED_AT_ONCE).collect::<Vec<(usize, _)>>().await);
    }
    results.sort_by_key(|(place, _)| *place);
    Ok(results.into_iter().map(|(_, result)| result).collect())
}

/// Queues the retries in the order given, because a run waits for those that were queued before it upstream.
pub(super) async fn retry(
    on: InChange,
    request: AuthorizedRequest<ChangeDecision>,
) -> Result<Plain<Vec<RetryResult>>> {
    check_size(&request.body)?;
    if request.body.comment.is_some() {
        return Err(ApiError::invalid(vec![Fault::at("/comment", "a retry takes no comment")]));
    }
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    let mut members = Vec::new();
    for selected in &request.body.runs {
        members.push(member(&on, selected).await.map(|run| run.id));
    }
    let ids = Vec::from_iter(members.iter().flatten().copied());
    let event = audit_event(&on, "/api/v2/runs", "/api/v2/runs".to_owned(), None);
    let mut queued = Box::pin(engine.retry_together(user, &ids, &event)).await?.into_iter();
    let result = |(selected, member): (SelectedRun, Result<RunId, Refusal>)| {
        Some(match member.map_or_else(|refusal| Some(Err(refusal)), |_| queued.next())? {
            Ok(run) => RetryResult { id: selected.id, queued: Some(run.to_string()), error: None },
            Err(refusal) => RetryResult { id: selected.id, queued: None, error: Some(message(&on, refusal)) },
        })
    };
    Ok(Plain(request.body.runs.into_iter().zip(members).filter_map(result).collect()))
}

fn check_size(decision: &ChangeDecision) -> Result<()> {
    if decision.runs.len() > ChangeDecision::MAX_RUNS {
        let detail = format!("a request can select at most {} runs", ChangeDecision::MAX_RUNS);
        return Err(ApiError::invalid(vec![Fault::at("/runs", detail)]));
    }
    Ok(())
}

async fn result(
    on: &InChange,
    selected: &SelectedRun,
    verb: Verb,
    comment: &Option<String>,
) -> DecisionResult {
    let decided = Box::pin(decide(on, selected, verb, comment.clone())).await;
    DecisionResult { id: selected.id.clone(), error: decided.err().map(|refusal| message(on, refusal)) }
}

/// The error of one run, without the details of a failure in the storage.
pub(super) fn message(on: &InChange, refusal: Refusal) -> String {
    match refusal {
        Refusal::Failed(error) => {
            tracing::error!(%error, change = %on.id, "cannot record a decision");
            "the storage failed; check the run's state and the daemon's log".to_owned()
        }
        refusal => refusal.to_string(),
    }
}

async fn member(on: &InChange, selected: &SelectedRun) -> Result<Run, Refusal> {
    let id = selected.id.parse::<RunId>().map_err(|error| Refusal::Conflict(error.to_string()))?;
    let (run, workspace) =
        on.reader.api.engine().run_for(on.reader.user.principal(), id, Action::Read).await?;
    if !on.id.admits(&run) || workspace.organization != on.organization {
        return Err(Refusal::Conflict(format!("the run is not part of {}", on.id)));
    }
    Ok(run)
}

/// The entry for one run. Where a single run has a route for the action, it names that, so that a search finds both.
pub(super) fn audit_event(on: &InChange, route: &str, target: String, run: Option<RunId>) -> AuditEvent {
    let change = if let Selection::Change(id) = on.id { Some(AuditResource::new(id)) } else { None };
    AuditEvent {
        actor: on.reader.user.name.clone(),
        token: on.reader.user.token_id(),
        action: format!("POST {route}"),
        target,
        resources: run.map(AuditResource::new).into_iter().chain(change).collect(),
        ..AuditEvent::default()
    }
}

/// The entry for an action that a single run has a route for.
pub(super) fn audit_action(on: &InChange, run: RunId, action: &str) -> AuditEvent {
    let api = if action == "override" { "/api/signalbox/v1" } else { "/api/v2" };
    let route = format!("{api}/runs/{{run}}/actions/{action}");
    audit_event(on, &route, format!("{api}/runs/{run}/actions/{action}"), Some(run))
}

async fn decide(
    on: &InChange,
    selected: &SelectedRun,
    verb: Verb,
    comment: Option<String>,
) -> Result<(), Refusal> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    let Run { id, state, .. } = member(on, selected).await?;
    let action = match verb {
        Verb::Confirm => "apply",
        Verb::Override => "override",
        Verb::Cancel if state.execution().is_some() => "cancel",
        Verb::Discard | Verb::Cancel => "discard",
    };
    let event = audit_action(on, id, action);
    let decision = async {
        match verb {
            Verb::Confirm => {
                let selected = Selected {
                    run: id,
                    token: &selected.token,
                    applies: selected.applies,
                    is_explicit: selected.explicit,
                };
                engine.confirm_selected(user, selected, comment).await.map(drop)
            }
            Verb::Override => {
                let shown = std::slice::from_ref(&selected.token);
                let reason = comment.unwrap_or_default();
                engine.override_run(user, id, &[POLICY_FAILED.to_owned()], &reason, Some(shown)).await
            }
            Verb::Discard => engine.discard_in_change(user, id, comment).await,
            Verb::Cancel => engine.stop_in_change(user, id, comment).await,
        }
    };
    store::audited(event, Box::pin(decision)).await.0
}
