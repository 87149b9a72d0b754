//! Locks and unlocks a workspace.

use axum::extract::{Form, Path};
use axum::http::{HeaderMap, Uri};
use axum::response::Redirect;
use client::Client;

use crate::fields::Submitted;
use crate::problem::{Problem, Result};
use crate::redirects::page_of_form;
use crate::session::CurrentUser;
use crate::workspace_head::WorkspacePath;

pub(crate) async fn lock(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    let client = user.client.in_organization(&path.organization);
    let workspace = client.workspace(&path.workspace).await?;
    client.lock_workspace(&workspace.id, submitted.text("reason").trim()).await?;
    Ok(Redirect::to(&path.address()))
}

/// The workspace's ID, if it still has the lock that the form showed.
async fn with_shown_lock(client: &Client, path: &WorkspacePath, submitted: &Submitted) -> Result<String> {
    let workspace = client.in_organization(&path.organization).workspace(&path.workspace).await?;
    match submitted.has_shown(&workspace.locked_at()) {
        true => Ok(workspace.resource.id),
        false => Err(Problem::changed("The lock has changed")),
    }
}

/// Releases the user's own lock or the daemon's, but never another user's. A run's page has this form too.
pub(crate) async fn unlock(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    headers: HeaderMap,
    address: Uri,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    user.client.unlock_workspace(&with_shown_lock(&user.client, &path, &submitted).await?).await?;
    Ok(Redirect::to(&page_of_form(&headers, &address)))
}

pub(crate) async fn force_unlock(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    user.client.force_unlock_workspace(&with_shown_lock(&user.client, &path, &submitted).await?).await?;
    Ok(Redirect::to(&path.address()))
}
