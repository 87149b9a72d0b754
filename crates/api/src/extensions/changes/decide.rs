//! Confirms or discards a selection. Each run has its own transaction and audit entry.

use engine::{DECIDED_AT_ONCE, Refusal, Selected};
use futures::{FutureExt as _, StreamExt as _};
use lifecycle::id::RunId;
use store::{AuditEvent, AuditResource};
use wire::{ChangeDecision, DecisionResult, SelectedRun};

use crate::jsonapi::{ApiError, Fault, Result};
use crate::operation::{Action, AuthorizedRequest, InChange, Plain};

pub(super) async fn selected<const CONFIRMS: bool>(
    on: InChange,
    request: AuthorizedRequest<ChangeDecision>,
) -> Result<Plain<Vec<DecisionResult>>> {
    let ChangeDecision { runs, comment } = request.body;
    if runs.len() > ChangeDecision::MAX_RUNS {
        let detail = format!("a request can select at most {} runs", ChangeDecision::MAX_RUNS);
        return Err(ApiError::invalid(vec![Fault::at("/runs", detail)]));
    }
    let ids = Vec::from_iter(runs.iter().filter(|_| !CONFIRMS).filter_map(|run| run.id.parse().ok()));
    let _withheld = on.reader.api.engine().withhold(on.reader.user.principal(), &ids).await?;
    let results = Vec::from_iter(runs.iter().map(|run| result(&on, run, CONFIRMS, &comment).boxed()));
    Ok(Plain(futures::stream::iter(results).buffered(DECIDED_AT_ONCE).collect().await))
}

async fn result(
    on: &InChange,
    selected: &SelectedRun,
    confirms: bool,
    comment: &Option<String>,
) -> DecisionResult {
    let error = match Box::pin(decide(on, selected, confirms, comment.clone())).await {
        Ok(()) => None,
        Err(Refusal::Failed(error)) => {
            tracing::error!(%error, change = %on.id, "cannot record a decision");
            Some("the storage failed; check the run's state and the daemon's log".to_owned())
        }
        Err(refusal) => Some(refusal.to_string()),
    };
    DecisionResult { id: selected.id.clone(), error }
}

async fn decide(
    on: &InChange,
    selected: &SelectedRun,
    confirms: bool,
    comment: Option<String>,
) -> Result<(), Refusal> {
    let (engine, user) = (on.reader.api.engine(), &on.reader.user);
    let id = selected.id.parse::<RunId>().map_err(|error| Refusal::Conflict(error.to_string()))?;
    let (run, workspace) = engine.run_for(user.principal(), id, Action::Read).await?;
    if run.options.change != Some(on.id) || workspace.organization != on.organization {
        return Err(Refusal::Conflict(format!("the run is not part of {}", on.id)));
    }
    // As for a single run, so that a search of the audit log finds both.
    let verb = if confirms { "apply" } else { "discard" };
    let event = AuditEvent {
        actor: user.name.clone(),
        token: user.token_id(),
        action: format!("POST /api/v2/runs/{{run}}/actions/{verb}"),
        target: format!("/api/v2/runs/{id}/actions/{verb}"),
        resources: vec![AuditResource::new(id), AuditResource::new(on.id)],
        ..AuditEvent::default()
    };
    let decision = async {
        if confirms {
            let selected = Selected { run: id, token: &selected.token, is_explicit: selected.explicit };
            engine.confirm_selected(user.principal(), selected, comment).await.map(drop)
        } else {
            engine.discard_in_change(user.principal(), id, comment).await
        }
    };
    store::audited(event, Box::pin(decision)).await.0
}
