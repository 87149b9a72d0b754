//! The workspaces in which a flag pauses auto-apply.

use engine::PublicSettings;
use lifecycle::flag::Flag;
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
    let mut flagged = Vec::from_iter(
        all.iter().filter_map(|(workspace, status)| Some((workspace, status.flags().next()?))),
    );
    let settings =
        on.reader.api.engine().public_settings(&Vec::from_iter(flagged.iter().map(|one| one.0))).await?;
    flagged.retain(|(workspace, _)| settings.get(&workspace.id).is_some_and(auto_applies));
    Ok(Plain(flagged.into_iter().map(shown).collect()))
}

const fn auto_applies(settings: &PublicSettings) -> bool {
    settings.auto_apply || settings.auto_apply_run_trigger || settings.auto_apply_reviewed
}

fn shown((workspace, flag): (&Workspace, &Flag)) -> AutoApplyPause {
    AutoApplyPause {
        workspace: workspace.id.to_string(),
        by: flag.by.clone(),
        at: flag.at,
        run: flag.run.map(|run| run.to_string()),
        message: flag.to_string(),
    }
}
