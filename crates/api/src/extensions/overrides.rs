//! Overrides of what blocks a run.

use engine::Override;
use lifecycle::readiness::{CONFIRMED_WAITING, Readiness};
use store::{Run, Workspace};
use wire::{EarlierRun, NewOverride, RunOverride};

use crate::jsonapi::Result;
use crate::operation::{Accepted, AuthorizedRequest, OnRun, Plain};
use crate::reader::Reader;

pub(super) async fn list(on: OnRun, _: AuthorizedRequest) -> Result<Plain<Vec<RunOverride>>> {
    let readiness = on.reader.readiness(&on.run, &on.workspace).await?;
    Ok(Plain(Box::pin(of(&on.reader, &on.run, &on.workspace, &readiness)).await?))
}

pub(super) async fn of(
    reader: &Reader,
    run: &Run,
    workspace: &Workspace,
    readiness: &Readiness,
) -> Result<Vec<RunOverride>> {
    let all = reader.api.engine().overrides(reader.user.principal(), run, workspace, readiness).await?;
    Ok(all.into_iter().map(document).collect())
}

/// The engine checks the permission of each code.
pub(super) async fn create(on: OnRun, request: AuthorizedRequest<NewOverride>) -> Result<Accepted> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    let NewOverride { codes, reason, shown } = &request.body;
    Box::pin(engine.override_run(user, on.run.id, codes, reason, shown.as_deref())).await?;
    Ok(Accepted)
}

fn document(
    Override { code, effect, refusal, permitted, ships, confirms, applies, token, discards }: Override,
) -> RunOverride {
    let discards = discards.into_iter().map(earlier_run).collect();
    RunOverride {
        code: code.to_owned(),
        effect,
        refusal,
        permitted,
        ships,
        confirms,
        applies,
        token,
        discards,
    }
}

fn earlier_run(run: Run) -> EarlierRun {
    let name = if run.state.is_apply_queued() { CONFIRMED_WAITING } else { run.state.name() };
    EarlierRun {
        id: run.id.to_string(),
        state_name: name.to_owned(),
        created_by: run.created_by,
        message: run.options.message,
    }
}
