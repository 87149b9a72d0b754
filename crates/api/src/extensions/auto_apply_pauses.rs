//! The workspaces in which a user has paused auto-apply.

use engine::PublicSettings;
use lifecycle::access::Action;
use lifecycle::id::{OrganizationId, WorkspaceId};
use store::Workspace;
use wire::AutoApplyPause;

use super::one_workspace;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, InOrganization, Plain};
use crate::reader::Reader;

pub(super) async fn list(
    on: InOrganization,
    request: AuthorizedRequest,
) -> Result<Plain<Vec<AutoApplyPause>>> {
    let all = visible(&on.reader, on.id, one_workspace::of(&request)?).await?;
    Ok(Plain(all.iter().filter_map(shown).collect()))
}

/// The paused workspaces that the caller may read: all, or `only` this one.
pub(super) async fn visible(
    reader: &Reader,
    id: OrganizationId,
    only: Option<WorkspaceId>,
) -> Result<Vec<Workspace>> {
    let store = reader.api.store();
    let mut all = match only {
        Some(only) => {
            store.workspaces_with(&[only]).await?.into_values().filter(|one| one.pause.is_some()).collect()
        }
        None => store.paused_workspaces().await?,
    };
    all.retain(|workspace| {
        workspace.organization == id && reader.user.access(workspace).allows(Action::Read)
    });
    let settings = reader.api.engine().public_settings(&Vec::from_iter(&all)).await?;
    // A pause makes no difference where nothing would be auto-applied.
    all.retain(|workspace| settings.get(&workspace.id).is_some_and(auto_applies));
    Ok(all)
}

const fn auto_applies(settings: &PublicSettings) -> bool {
    settings.auto_apply || settings.auto_apply_run_trigger || settings.auto_apply_reviewed
}

fn shown(workspace: &Workspace) -> Option<AutoApplyPause> {
    let pause = workspace.pause.as_ref()?;
    Some(AutoApplyPause {
        workspace: workspace.id.to_string(),
        by: pause.by.clone(),
        at: pause.at,
        run: pause.run.map(|run| run.to_string()),
        message: pause.to_string(),
    })
}
