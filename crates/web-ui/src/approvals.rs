//! The plans that wait for the signed-in user.

use askama::Template;
use axum::extract::{Path, Query};
use axum::response::Html;
use wire::RunApprovals;

use crate::layout::{Layout, page};
use crate::parts::{PageLinks, PageQuery};
use crate::problem::Result;
use crate::session::CurrentUser;

const PAGE_SIZE: u32 = 50;

#[derive(Template)]
#[template(path = "approvals.html")]
struct ApprovalsPage {
    layout: Layout,
    organization: String,
    runs: Vec<RunApprovals>,
    pages: PageLinks,
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(organization): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Html<String>> {
    let (client, first) = (user.client.in_organization(&organization), u64::from(query.number() - 1));
    let mut runs = client.awaited_approvals_from(first * u64::from(PAGE_SIZE), PAGE_SIZE + 1).await?;
    let pages = query.links(runs.len() > PAGE_SIZE as usize);
    runs.truncate(PAGE_SIZE as usize);
    page(&ApprovalsPage { layout: Layout::new(&user, &organization, ""), organization, runs, pages })
}
