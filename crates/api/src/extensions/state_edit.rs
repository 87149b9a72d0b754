//! Repairs of a workspace's state.

use wire::{One, RunAttributes, StateEdit};

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, Created, OnWorkspace};

pub(super) async fn queue(
    on: OnWorkspace,
    request: AuthorizedRequest<StateEdit>,
) -> Result<Created<One<RunAttributes>>> {
    let (engine, user) = (on.reader.api.engine(), on.reader.user.principal());
    store::audit_fact("command", request.body.subcommand());
    store::audit_fact("addresses", request.body.addresses());
    let run = Box::pin(engine.edit_state(user, on.workspace.id, request.body)).await?;
    Ok(Created(on.reader.run_document(&run, &on.workspace, &request.include).await?))
}
