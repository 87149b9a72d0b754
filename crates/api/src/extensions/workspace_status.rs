//! Whether workspaces are up to date, or why not.

use lifecycle::flag::Flag;
use lifecycle::id::WorkspaceId;
use lifecycle::status::{self, Finding, Status};
use store::Visibility;
use wire::{WorkspaceFlag, WorkspaceStatus};

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};

pub(super) async fn show(
    OnWorkspace { reader, workspace, .. }: OnWorkspace,
    _: AuthorizedRequest,
) -> Result<Plain<WorkspaceStatus>> {
    let found = reader.api.watcher().statuses(&Visibility::Workspaces(vec![workspace.id])).await?.pop();
    let status = found.map_or_else(|| status::of(status::Facts::default()), |(_, status)| status);
    Ok(Plain(shown(workspace.id, &status)))
}

pub(crate) fn shown(workspace: WorkspaceId, status: &Status) -> WorkspaceStatus {
    let mut labels = Vec::new();
    for label in status.findings.iter().filter_map(Finding::label) {
        if !labels.contains(&label) {
            labels.push(label);
        }
    }
    let flag = |flag: &Flag| WorkspaceFlag {
        code: flag.kind.reason().description().code.to_owned(),
        message: flag.to_string(),
        advice: flag.advice().to_owned(),
        by: flag.by.clone(),
        at: flag.at,
        run: flag.run.map(|run| run.to_string()),
    };
    WorkspaceStatus {
        workspace: workspace.to_string(),
        summary: status.summary,
        remark: status.remark.clone(),
        run: status.findings.first().and_then(Finding::run).map(|run| run.to_string()),
        needs_attention: status.needs_attention,
        labels,
        flags: status.flags().map(flag).collect(),
    }
}
