//! Locks and unlocks a workspace.

use axum::extract::{Form, Path};
use axum::http::StatusCode;
use axum::response::Redirect;
use serde::Deserialize;

use crate::problem::{Problem, Result};
use crate::session::Visitor;
use crate::workspace_head::Place;

#[derive(Deserialize)]
pub(crate) struct Locking {
    #[serde(default)]
    reason: String,
}

pub(crate) async fn lock(
    visitor: Visitor,
    Path(place): Path<Place>,
    Form(locking): Form<Locking>,
) -> Result<Redirect> {
    let client = visitor.client.in_organization(&place.organization);
    let workspace = client.workspace(&place.workspace).await?;
    client.lock_workspace(&workspace.id, locking.reason.trim()).await?;
    Ok(Redirect::to(&place.address()))
}

/// Releases the user's own lock or the daemon's, but never another user's.
pub(crate) async fn unlock(visitor: Visitor, Path(place): Path<Place>) -> Result<Redirect> {
    let client = visitor.client.in_organization(&place.organization);
    client.unlock_workspace(&client.workspace(&place.workspace).await?.id).await?;
    Ok(Redirect::to(&place.address()))
}

#[derive(Deserialize)]
pub(crate) struct ShownLock {
    locked_at: jiff::Timestamp,
}

pub(crate) async fn force_unlock(
    visitor: Visitor,
    Path(place): Path<Place>,
    Form(shown): Form<ShownLock>,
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
