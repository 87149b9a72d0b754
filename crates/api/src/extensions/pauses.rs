//! Pauses and resumes workspaces, and words their pauses.

use std::collections::HashMap;

use lifecycle::catalog::ReasonKind;
use lifecycle::id::WorkspaceId;
use lifecycle::pause::PauseReason;
use store::Workspace;
use wire::{PauseRequest, Resumed};

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, NoContent, OnWorkspace, Plain};
use crate::reader::Reader;

/// The upstream workspaces that pauses have spread from, as far as the reader may know them.
pub(crate) struct Origins(HashMap<WorkspaceId, Workspace>);

impl Origins {
    pub(crate) async fn of<'r>(
        reader: &Reader,
        reasons: impl Iterator<Item = &'r PauseReason>,
    ) -> Result<Self> {
        let ids = Vec::from_iter(reasons.filter_map(|reason| reason.origin));
        Ok(Self(if ids.is_empty() { HashMap::new() } else { reader.visible_of(ids).await? }))
    }

    /// The reasons of a workspace's pause. Equal ones are listed once.
    pub(super) fn shown<'r>(
        &self,
        workspace: &str,
        reasons: impl Iterator<Item = &'r PauseReason>,
    ) -> Vec<wire::PauseReason> {
        let mut all = Vec::<wire::PauseReason>::new();
        for reason in reasons {
            let origin = reason.origin.and_then(|id| self.0.get(&id));
            let message = reason.words(origin.map(|origin| origin.name.as_str()));
            if all.iter().all(|other| other.message != message) {
                all.push(wire::PauseReason {
                    code: ReasonKind::Paused.description().code.to_owned(),
                    message,
                    advice: advice(workspace),
                    by: reason.by.clone(),
                    at: reason.at,
                    run: reason.run.map(|run| run.to_string()),
                });
            }
        }
        all
    }
}

/// How to end the pause of the workspaces with these names.
pub(super) fn advice(names: &str) -> String {
    format!(
        "To end the pause, use `signalbox workspace resume {names}`, or confirm and apply a plan without options."
    )
}

pub(super) async fn pause(on: OnWorkspace, request: AuthorizedRequest<PauseRequest>) -> Result<NoContent> {
    let reason = request.body.reason;
    store::audit_fact("reason", reason.clone());
    on.reader.api.engine().pause_workspace(on.reader.user.principal(), on.workspace.id, &reason).await?;
    Ok(NoContent)
}

pub(super) async fn resume(
    OnWorkspace { reader, workspace, .. }: OnWorkspace,
    _: AuthorizedRequest,
) -> Result<Plain<Resumed>> {
    let ended = reader.api.engine().resume_workspace(reader.user.principal(), workspace.id).await?;
    let shown = Origins::of(&reader, ended.iter()).await?.shown(&workspace.name, ended.iter().rev());
    let queue = reader.api.store().queue(workspace.id).await?;
    let waiting = queue.iter().filter(|entry| entry.state.waits_for_person());
    Ok(Plain(Resumed {
        ended: shown.into_iter().map(|reason| reason.message).collect(),
        waiting_runs: waiting.map(|entry| entry.run.to_string()).collect(),
    }))
}
