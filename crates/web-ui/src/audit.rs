//! The audit log in sentences, newest first.

use askama::Template;
use axum::extract::{Path, Query};
use axum::http::StatusCode;
use axum::response::Html;
use client::AuditFilter;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde::Deserialize;
use wire::{AuditLine, AuditSentence};

use crate::form::require;
use crate::layout::{Layout, page};
use crate::parts::query;
use crate::problem::{Problem, Result};
use crate::session::CurrentUser;

#[derive(Template)]
#[template(path = "audit.html")]
struct AuditPage {
    layout: Layout,
    organization: String,
    asked: AuditQuery,
    /// The names to choose from.
    users: Vec<String>,
    /// Each day in UTC, with its entries.
    days: Vec<(Date, Vec<AuditSentence>)>,
    older: Option<String>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
pub(crate) struct AuditQuery {
    q: String,
    user: String,
    topic: String,
    workspace: String,
    from: String,
    to: String,
    reads: String,
    before: Option<String>,
}

impl AuditQuery {
    fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        let Self { q, user, topic, workspace, from, to, reads, before: _ } = self;
        let all = [
            ("q", q),
            ("user", user),
            ("topic", topic),
            ("workspace", workspace),
            ("from", from),
            ("to", to),
            ("reads", reads),
        ];
        all.into_iter().map(|(name, value)| (name, &**value)).filter(|(_, value)| !value.is_empty())
    }

    fn is_filtered(&self) -> bool {
        self.pairs().next().is_some()
    }

    fn filter(&self) -> Result<AuditFilter> {
        let bad = |words| Problem::new(StatusCode::BAD_REQUEST, words);
        let start = |text: &str, days_later: i64| {
            let day = text.parse::<Date>()?.checked_add(jiff::Span::new().days(days_later))?;
            day.to_zoned_datetime(TimeZone::UTC).map(|start| start.timestamp())
        };
        let time = |text: &str, days_later| {
            let time = (!text.is_empty()).then(|| start(text, days_later)).transpose();
            time.map_err(|_| bad("Write a date such as 2027-01-04.".to_owned()))
        };
        let topic = (!self.topic.is_empty()).then(|| self.topic.parse()).transpose();
        Ok(AuditFilter {
            since: time(&self.from, 0)?,
            until: time(&self.to, 1)?,
            topic: topic.map_err(|_| bad("Choose one of the actions.".to_owned()))?,
            user: self.user.clone(),
            workspace: self.workspace.trim().to_owned(),
            text: self.q.clone(),
            includes_reads: !self.reads.is_empty(),
        })
    }
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(organization): Path<String>,
    Query(asked): Query<AuditQuery>,
) -> Result<Html<String>> {
    require(user.may_audit, "read the audit log; an owner or an auditor can")?;
    let (client, filter) = (&user.client, asked.filter()?);
    let (found, members) =
        futures::try_join!(client.audit_sentences(&filter, asked.before.as_deref()), client.members())?;
    // Removed users can be chosen once the page shows one of their entries.
    let actors = found.entries.iter().map(|one| &one.line.entry.actor).chain([&asked.user]);
    let actors = actors.filter(|name| !name.is_empty() && !name.contains(':')).cloned();
    let users = std::collections::BTreeSet::from_iter(
        members.items.into_iter().map(|member| member.name).chain(actors),
    );
    let older =
        found.next.as_deref().map(|next| format!("?{}", query(asked.pairs().chain([("before", next)]))));
    let day = |one: &AuditSentence| one.line.entry.time.to_zoned_datetime(TimeZone::UTC).date();
    let days = found.entries.chunk_by(|one, other| day(one) == day(other));
    let days = days.filter_map(|entries| Some((day(entries.first()?), entries.to_vec()))).collect();
    let layout = Layout::new(&user, &organization, "audit");
    page(&AuditPage { layout, organization, asked, users: users.into_iter().collect(), days, older })
}

/// The attributes that were set, with their values where the log has them.
fn details(AuditLine { entry, facts }: &AuditLine) -> String {
    let names =
        entry.attributes.iter().filter(|name| !facts.contains_key(*name)).map(|name| format!("{name} set"));
    facts.iter().map(|(name, value)| format!("{name} = {value}")).chain(names).collect::<Vec<_>>().join(", ")
}
