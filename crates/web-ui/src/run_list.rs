//! The runs of all workspaces.

use askama::Template;
use axum::extract::{Path, Query};
use axum::response::{Html, Redirect};
use client::Run;

use crate::layout::{Layout, page};
use crate::parts::PageLinks;
use crate::problem::Result;
use crate::run_filter::RunQuery;
use crate::run_path::RunPath;
use crate::session::CurrentUser;

const PAGE_SIZE: u32 = 50;

#[derive(Template)]
#[template(path = "runs.html")]
struct RunsPage {
    layout: Layout,
    organization: String,
    runs: Vec<Run>,
    pages: PageLinks,
    query: RunQuery,
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(organization): Path<String>,
    Query(query): Query<RunQuery>,
) -> Result<Html<String>> {
    let client = user.client.in_organization(&organization);
    let mut found = client.runs(&query.criteria(None), query.page_number(), PAGE_SIZE).await?;
    let pages = PageLinks::of(&found, |page| format!("?{}", query.for_page(page, &query.sort)));
    query.sort(&mut found.items);
    page(&RunsPage {
        layout: Layout::new(&user, &organization, "runs"),
        organization,
        runs: found.items,
        pages,
        query,
    })
}

/// Redirects to a run whose workspace the link does not name.
pub(crate) async fn find(
    user: CurrentUser,
    Path((organization, run)): Path<(String, String)>,
) -> Result<Redirect> {
    let client = user.client.in_organization(&organization);
    let workspace = client.run(&run).await?.workspace_name.unwrap_or_default();
    // This also validates the organization's name, which goes into a header.
    client.workspace(&workspace).await?;
    Ok(Redirect::to(&RunPath { organization, workspace, run }.address()))
}
