//! Lists what was applied (docs/guides/audit-evidence.md).

use std::collections::BTreeSet;

use jiff::Timestamp;
use lifecycle::id::WorkspaceId;
use store::{AppliesFilter, AppliesPage};

use crate::jsonapi::{ApiError, Parameter, Query, Result};
use crate::operation::{AuthorizedRequest, InOrganization, Plain};

pub(super) const PARAMETERS: [Parameter; 5] = [
    Parameter::new("workspaces", "Names or patterns, separated by commas. They also match earlier names."),
    Parameter::new(
        "since",
        "The start of the period: a time in RFC 3339 format, a UTC date, or an age such as 7d.",
    ),
    Parameter::new("until", "Its end. A date belongs to the period, and a time does not."),
    Parameter::new("before", "The `next` of the previous page."),
    Parameter::new("limit", "The size of the page. The default and the maximum are 1,000."),
];

const MAX_PAGE_SIZE: u32 = 1000;

pub(super) async fn list(
    InOrganization { reader, id, .. }: InOrganization,
    AuthorizedRequest { query, .. }: AuthorizedRequest,
) -> Result<Plain<wire::AppliesPage>> {
    let store = reader.api.store();
    let visible = reader.user.visible(id);
    let since = bound(&query, "since", text::time::period_start)?;
    let until = bound(&query, "until", text::time::period_end)?;
    if since.zip(until).is_some_and(|(since, until)| until <= since) {
        return Err(ApiError::bad_parameter("until", "the period must end after it starts"));
    }
    let before = query.get("before").map(str::to_owned);
    if before.as_deref().is_some_and(|cursor| !is_cursor(cursor)) {
        return Err(ApiError::bad_parameter("before", "before must be the `next` of an earlier page"));
    }
    let workspaces = match query.list("workspaces") {
        Some(patterns) => Some(matching(&patterns, &store.applied_names(id, &visible).await?)?),
        None => None,
    };
    let limit = query.number("limit")?.unwrap_or(MAX_PAGE_SIZE).clamp(1, MAX_PAGE_SIZE);
    let filter = AppliesFilter { organization: id, visible, workspaces, since, until, before };
    let AppliesPage { applies, mut gaps, next } = store.applies(&filter, limit).await?;
    if !filter.visible.is_whole_organization() {
        gaps.push(
            "It covers only the workspaces that you may read now. An owner or an auditor sees all."
                .to_owned(),
        );
    }
    Ok(Plain(wire::AppliesPage { applies, gaps, next }))
}

type Parser = fn(&str, Timestamp) -> std::result::Result<Timestamp, &'static str>;

fn bound(query: &Query, name: &str, parse: Parser) -> Result<Option<Timestamp>> {
    let time = query.get(name).map(|text| parse(text, Timestamp::now())).transpose();
    time.map_err(|expected| ApiError::bad_parameter(name, format!("invalid value for {name}: {expected}")))
}

fn is_cursor(text: &str) -> bool {
    text.split_once('/').is_some_and(|(time, id)| time.parse::<Timestamp>().is_ok() && !id.contains('\0'))
}

/// A mistyped pattern would look like a period without applies, so each must match a workspace.
fn matching(patterns: &[&str], names: &[(WorkspaceId, String)]) -> Result<Vec<WorkspaceId>> {
    let mut all = BTreeSet::new();
    for pattern in patterns {
        let mut found = names.iter().filter(|(_, name)| text::matches_wildcard(pattern, name)).peekable();
        if found.peek().is_none() {
            let detail = format!("no workspace that you may read matches \"{pattern:.100}\"");
            return Err(ApiError::bad_parameter("workspaces", detail));
        }
        all.extend(found.map(|(id, _)| *id));
    }
    Ok(all.into_iter().collect())
}
