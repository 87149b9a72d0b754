//! The workspaces in which a flag pauses auto-apply.

use std::collections::HashMap;

use engine::PublicSettings;
use lifecycle::id::WorkspaceId;
use lifecycle::status::Status;
use store::Workspace;
use wire::AutoApplyPause;

use super::one_workspace;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, InOrganization, Plain};

pub(super) async fn list(
    on: InOrganization,
    request: AuthorizedRequest,
) -> Result<Plain<Vec<AutoApplyPause>>> {
    let only = one_workspace::of(&request)?;
    let all = on.reader.statuses_of(on.id, only.map(|id| vec![id])).await?;
    let flagged =
        all.iter().filter(|(_, status)| status.flags().next().is_some()).map(|(workspace, _)| workspace);
    let settings = on.reader.api.engine().public_settings(&Vec::from_iter(flagged)).await?;
    Ok(Plain(all.iter().filter_map(|(workspace, status)| of(workspace, status, &settings)).collect()))
}

/// The newest flag of a workspace that would otherwise auto-apply.
pub(crate) fn of(
    workspace: &Workspace,
    status: &Status,
    settings: &HashMap<WorkspaceId, PublicSettings>,
) -> Option<AutoApplyPause> {
    let settings = settings.get(&workspace.id)?;
    let auto_applies = settings.auto_apply || settings.auto_apply_run_trigger || settings.auto_apply_reviewed;
    status.flags().next().filter(|_| auto_applies).map(|flag| AutoApplyPause {
        workspace: workspace.id.to_string(),
        by: flag.by.clone(),
        at: flag.at,
        run: flag.run.map(|run| run.to_string()),
        message: flag.to_string(),
    })
}
