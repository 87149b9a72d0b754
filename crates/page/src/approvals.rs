//! The plans that wait for the signed-in user.

use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use wire::RunApprovals;

use crate::frame::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;

#[derive(Template)]
#[template(path = "approvals.html")]
struct ApprovalsPage {
    frame: Layout,
    organization: String,
    runs: Vec<RunApprovals>,
}

pub(crate) async fn show(visitor: CurrentUser, Path(organization): Path<String>) -> Result<Html<String>> {
    let runs = visitor.client.in_organization(&organization).awaited_approvals().await?;
    page(&ApprovalsPage { frame: Layout::new(&visitor, &organization, "approvals"), organization, runs })
}
