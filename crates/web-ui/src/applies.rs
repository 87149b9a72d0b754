//! What was applied in a period, and its exports.

use askama::Template;
use axum::extract::{Path, Query};
use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse as _, Response};
use client::{AppliesQuery, ClientError, Evidence};
use lifecycle::evidence::{Applied, AppliedResult};
use serde::Deserialize;
use wire::{AppliesPage, PlanCounts};

use crate::layout::{Layout, page};
use crate::parts::query;
use crate::problem::{Problem, Result};
use crate::session::CurrentUser;

const PAGE_SIZE: u32 = 100;

#[derive(Template)]
#[template(path = "applies.html")]
struct Page {
    layout: Layout,
    organization: String,
    asked: AppliesQuery,
    /// The same, for a URL.
    query: String,
    found: AppliesPage,
    /// Why the question has no answer.
    refusal: Option<String>,
    older: Option<String>,
}

#[derive(Deserialize)]
pub(crate) struct Cursor {
    before: Option<String>,
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(organization): Path<String>,
    Query(asked): Query<AppliesQuery>,
    Query(Cursor { before }): Query<Cursor>,
) -> Result<Html<String>> {
    let client = user.client.in_organization(&organization);
    let (found, refusal) = match client.applies(&asked, before.as_deref(), Some(PAGE_SIZE)).await {
        Err(error @ ClientError::Invalid(_)) => (AppliesPage::default(), Some(error.to_string())),
        found => (found?, None),
    };
    let older = found.next.as_deref().map(|next| query(asked.pairs().chain([("before", next)])));
    let query = query(asked.pairs());
    let layout = Layout::new(&user, &organization, "runs");
    page(&Page { layout, organization, asked, query, found, refusal, older })
}

pub(crate) async fn csv(
    user: CurrentUser,
    organization: Path<String>,
    asked: Query<AppliesQuery>,
) -> Result<Response> {
    download("text/csv; charset=utf-8", "csv", evidence(user, organization, asked).await?.to_csv())
}

pub(crate) async fn json(
    user: CurrentUser,
    organization: Path<String>,
    asked: Query<AppliesQuery>,
) -> Result<Response> {
    let text = serde_json::to_string_pretty(&evidence(user, organization, asked).await?);
    download("application/json", "json", text.map_err(Into::into))
}

async fn evidence(
    user: CurrentUser,
    Path(organization): Path<String>,
    Query(asked): Query<AppliesQuery>,
) -> Result<Evidence> {
    Ok(user.client.in_organization(&organization).evidence(asked, usize::MAX).await?)
}

fn download(kind: &str, extension: &str, text: std::io::Result<String>) -> Result<Response> {
    let text = text.map_err(|error| Problem::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()))?;
    let file = format!("attachment; filename=\"applied.{extension}\"");
    Ok(([(header::CONTENT_TYPE, kind.to_owned()), (header::CONTENT_DISPOSITION, file)], text).into_response())
}

fn counts(one: &Applied) -> Option<PlanCounts> {
    one.counts.map(Into::into)
}

const fn tone(one: &Applied) -> &'static str {
    match one.result {
        AppliedResult::Applying => "works",
        AppliedResult::Applied => "good",
        AppliedResult::Failed | AppliedResult::Canceled => "bad",
    }
}

/// A forge supplies the URL.
fn is_web_page(url: &str) -> bool {
    url.starts_with("https://") || url.starts_with("http://")
}
