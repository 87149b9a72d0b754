//! Locks and unlocks a workspace.

use axum::extract::{Form, Path};
use axum::http::StatusCode;
use axum::response::Redirect;
use serde::Deserialize;

use crate::problem::{Problem, Result};
use crate::session::CurrentUser;
use crate::workspace_head::WorkspacePath;

#[derive(Deserialize)]
pub(crate) struct LockForm {
    #[serde(default)]
    reason: String,
}

pub(crate) async fn lock(
    visitor: CurrentUser,
    Path(place): Path<WorkspacePath>,
    Form(locking): Form<LockForm>,
) -> Result<Redirect> {
    let client = visitor.client.in_organization(&place.organization);
    let workspace = client.workspace(&place.workspace).await?;
    client.lock_workspace(&workspace.id, locking.reason.trim()).await?;
    Ok(Redirect::to(&place.address()))
}

/// Releases the user's own lock or the daemon's, but never another user's.
pub(crate) async fn unlock(visitor: CurrentUser, Path(place): Path<WorkspacePath>) -> Result<Redirect> {
    let client = visitor.client.in_organization(&place.organization);
    client.unlock_workspace(&client.workspace(&place.workspace).await?.id).await?;
    Ok(Redirect::to(&place.address()))
}

#[derive(Deserialize)]
pub(crate) struct ForceUnlockForm {
    locked_at: jiff::Timestamp,
}

pub(crate) async fn force_unlock(
    visitor: CurrentUser,
    Path(place): Path<WorkspacePath>,
    Form(shown): Form<ForceUnlockForm>,
) -> Result<Redirect> {
    let client = visitor.client.in_organization(&place.organization);
    let workspace = client.workspace(&place.workspace).await?;
    if workspace.locked_at() != Some(shown.locked_at) {
        return Err(Problem::new(
            StatusCode::CONFLICT,
            "The lock has changed since the page was loaded. Reload it.",
        ));
    }
    client.force_unlock_workspace(&workspace.id).await?;
    Ok(Redirect::to(&place.address()))
}
