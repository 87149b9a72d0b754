//! The search across workspaces.

use askama::Template;
use axum::extract::{Path, Query};
use axum::response::Html;
use serde::Deserialize;
use wire::SearchResult;

use crate::layout::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;

/// The maximum number of matches shown per workspace.
const MAX_MATCHES: usize = 5;

#[derive(Template)]
#[template(path = "search.html")]
struct SearchPage {
    layout: Layout,
    q: String,
    result: Option<SearchResult>,
}

#[derive(Deserialize)]
pub(crate) struct SearchQuery {
    #[serde(default)]
    q: String,
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(organization): Path<String>,
    Query(SearchQuery { q }): Query<SearchQuery>,
) -> Result<Html<String>> {
    let client = user.client.in_organization(&organization);
    let result = if q.trim().is_empty() { None } else { Some(client.search(&q, MAX_MATCHES).await?) };
    page(&SearchPage { layout: Layout::new(&user, &organization, "search"), q, result })
}
