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
    visitor: CurrentUser,
    Path(place): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    let client = visitor.client.in_organization(&place.organization);
    let workspace = client.workspace(&place.workspace).await?;
    client.lock_workspace(&workspace.id, submitted.text("reason").trim()).await?;
    Ok(Redirect::to(&place.address()))
}

/// The workspace's ID, if it still has the lock that the form showed.
async fn with_shown_lock(client: &Client, place: &WorkspacePath, submitted: &Submitted) -> Result<String> {
    let workspace = client.in_organization(&place.organization).workspace(&place.workspace).await?;
    match submitted.has_shown(&workspace.locked_at()) {
        true => Ok(workspace.resource.id),
        false => Err(Problem::changed("The lock has changed")),
    }
}

/// Releases the user's own lock or the daemon's, but never another user's. A run's page has this form too.
pub(crate) async fn unlock(
    visitor: CurrentUser,
    Path(place): Path<WorkspacePath>,
    headers: HeaderMap,
    address: Uri,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    visitor.client.unlock_workspace(&with_shown_lock(&visitor.client, &place, &submitted).await?).await?;
    Ok(Redirect::to(&page_of_form(&headers, &address)))
}

pub(crate) async fn force_unlock(
    visitor: CurrentUser,
    Path(place): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    visitor
        .client
        .force_unlock_workspace(&with_shown_lock(&visitor.client, &place, &submitted).await?)
        .await?;
    Ok(Redirect::to(&place.address()))
}
