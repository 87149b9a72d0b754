//! Overrides of what blocks a run.

use engine::Override;
use store::Run;
use wire::{EarlierRun, NewOverride, RunOverride};

use crate::jsonapi::Result;
use crate::operation::{Accepted, AuthorizedRequest, OnRun, Plain};

pub(super) async fn list(on: OnRun, _: AuthorizedRequest) -> Result<Plain<Vec<RunOverride>>> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    let all = Box::pin(engine.overrides(user, &on.run, &on.workspace)).await?;
    Ok(Plain(all.into_iter().map(document).collect()))
}

/// The engine checks the permission of each code.
pub(super) async fn create(on: OnRun, request: AuthorizedRequest<NewOverride>) -> Result<Accepted> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    Box::pin(engine.override_run(user, on.run.id, &request.body.codes, &request.body.reason)).await?;
    Ok(Accepted)
}

fn document(
    Override { code, effect, refusal, permitted, ships, confirms, discards }: Override,
) -> RunOverride {
    let discards = discards.into_iter().map(earlier_run).collect();
    RunOverride { code: code.to_owned(), effect, refusal, permitted, ships, confirms, discards }
}

fn earlier_run(run: Run) -> EarlierRun {
    let name = if run.state.is_apply_queued() { "Confirmed, waiting" } else { run.state.name() };
    EarlierRun {
        id: run.id.to_string(),
        state_name: name.to_owned(),
        created_by: run.created_by,
        message: run.options.message,
    }
}
