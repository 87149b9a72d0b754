//! Pauses and resumes a workspace.

use axum::extract::{Form, Path};
use axum::response::Redirect;

use crate::fields::Submitted;
use crate::problem::{Problem, Result};
use crate::session::CurrentUser;
use crate::workspace_head::WorkspacePath;

pub(crate) async fn pause(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    let client = user.client.in_organization(&path.organization);
    let workspace = client.workspace(&path.workspace).await?;
    client.pause_workspace(&workspace.id, &submitted.text("reason")).await?;
    Ok(Redirect::to(&path.address()))
}

/// Ends only the pause that the page has shown.
pub(crate) async fn resume(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    let client = user.client.in_organization(&path.organization);
    let workspace = client.workspace_with_status(&path.workspace).await?;
    if !submitted.has_shown(&workspace.status.pause) {
        return Err(Problem::changed("The pause has changed"));
    }
    client.resume_workspace(&workspace.id).await?;
    Ok(Redirect::to(&path.address()))
}
