//! The audit log, newest first.

use askama::Template;
use axum::extract::{Path, Query};
use axum::response::Html;
use serde::Deserialize;
use wire::AuditLine;

use crate::form::require;
use crate::frame::{Layout, page};
use crate::parts::{PageLinks, query};
use crate::problem::Result;
use crate::session::CurrentUser;

#[derive(Template)]
#[template(path = "audit.html")]
struct AuditPage {
    frame: Layout,
    organization: String,
    q: String,
    lines: Vec<AuditLine>,
    pages: PageLinks,
}

#[derive(Deserialize)]
pub(crate) struct AuditQuery {
    #[serde(default)]
    q: String,
    before: Option<String>,
}

pub(crate) async fn show(
    visitor: CurrentUser,
    Path(organization): Path<String>,
    Query(AuditQuery { q, before }): Query<AuditQuery>,
) -> Result<Html<String>> {
    require(visitor.is_owner, "read the audit log; an owner can")?;
    let (client, text) = (&visitor.client, q.trim());
    let lines = client.newest_audit_lines(before.as_deref(), text).await?;
    let last = lines.last().map(|line| line.entry.cursor.as_str());
    let has_more = last.is_some() && !client.newest_audit_lines(last, text).await?.is_empty();
    let next = last.filter(|_| has_more).map(|last| format!("?{}", query([("q", text), ("before", last)])));
    let pages = PageLinks { total: None, previous: None, next };
    page(&AuditPage { frame: Layout::new(&visitor, &organization, "audit"), organization, q, lines, pages })
}

/// An operation without the part that all routes share: `POST runs/{run}/actions/apply`.
fn action(line: &AuditLine) -> String {
    line.entry.action.replace(" /api/signalbox/v1/", " ").replace(" /api/v2/", " ")
}

/// The attributes that were set, with their values where the log has them.
fn details(AuditLine { entry, facts }: &AuditLine) -> String {
    let names =
        entry.attributes.iter().filter(|name| !facts.contains_key(*name)).map(|name| format!("{name} set"));
    facts.iter().map(|(name, value)| format!("{name} = {value}")).chain(names).collect::<Vec<_>>().join(", ")
}
