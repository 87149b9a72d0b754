//! Shows what an undo would do, and queues it. A run is undone as a change of one run.

use askama::Template;
use axum::extract::Path;
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use wire::Undo;

use crate::frame::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;

#[derive(Template)]
#[template(path = "undo.html")]
struct UndoPage<'a> {
    frame: Layout,
    organization: &'a str,
    id: &'a str,
    undo: Undo,
    /// Whether the form was sent, and a part failed.
    is_sent: bool,
}

impl UndoPage<'_> {
    fn restored(&self) -> usize {
        self.undo.steps.iter().filter(|step| step.restores.is_some()).count()
    }

    fn back(&self) -> String {
        let kind = if self.id.starts_with("run-") { "runs" } else { "changes" };
        format!("/app/{}/{kind}/{}", self.organization, self.id)
    }
}

pub(crate) async fn preview_undo(
    visitor: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
) -> Result<Html<String>> {
    let undo = visitor.client.in_organization(&organization).preview_undo(&id).await?;
    let frame = Layout::new(&visitor, &organization, "changes");
    page(&UndoPage { frame, organization: &organization, id: &id, undo, is_sent: false })
}

pub(crate) async fn undo(
    visitor: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
) -> Result<Response> {
    let undo = visitor.client.in_organization(&organization).undo(&id, None).await?;
    if let Some(change) = undo.change.as_ref().filter(|_| undo.steps.iter().all(|step| step.error.is_none()))
    {
        return Ok(Redirect::to(&format!("/app/{organization}/changes/{change}")).into_response());
    }
    let frame = Layout::new(&visitor, &organization, "changes");
    Ok(page(&UndoPage { frame, organization: &organization, id: &id, undo, is_sent: true })?.into_response())
}
