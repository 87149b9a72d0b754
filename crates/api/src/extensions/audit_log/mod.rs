//! Exports the audit log as JSON lines (docs/operations/audit-log.md).

mod entries;
pub(super) mod search;
mod sentence;
mod wording;

use std::io;

use self::entries::{line, parameter, text_parameter};
use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{AuthorizedRequest, JsonLines, OnDaemon, Plain, Raw};
use crate::reader::Reader;

pub(super) const PARAMETERS: [Parameter; 2] = [
    Parameter::new("after", "The cursor of the last entry that you have read."),
    Parameter::new("since", "The earliest time, in RFC 3339 format."),
];

const PAGE_SIZE: u32 = 1000;

pub(super) async fn export(
    on: OnDaemon,
    request: AuthorizedRequest,
) -> Result<Raw<JsonLines<wire::AuditLine>>> {
    let Reader { api, user } = &on.reader;
    let (after, since) = (parameter(&request.query, "after")?, parameter(&request.query, "since")?);
    let entries = api.store().audit_log(after, since, PAGE_SIZE).await.map_err(|error| match error {
        store::Error::Refused(why) => ApiError::conflict(why),
        other => other.into(),
    })?;
    let mut lines = Vec::new();
    for entry in entries {
        serde_json::to_writer(&mut lines, &line(entry, &user.authorizer)).map_err(io::Error::other)?;
        lines.push(b'\n');
    }
    Ok(Raw::with(lines, []))
}

pub(super) const NEWEST_PARAMETERS: [Parameter; 2] = [
    Parameter::new("before", "The cursor of the last entry of the previous page."),
    Parameter::new("q", "Selects the entries that contain this text, such as a user or a workspace."),
];

const NEWEST_PAGE_SIZE: u32 = 100;

pub(super) async fn newest(on: OnDaemon, request: AuthorizedRequest) -> Result<Plain<Vec<wire::AuditLine>>> {
    let Reader { api, user } = &on.reader;
    let (before, text) = (parameter(&request.query, "before")?, text_parameter(&request.query, "q")?);
    let entries = api.store().newest_audit_entries(before, None, text, NEWEST_PAGE_SIZE).await?;
    Ok(Plain(entries.into_iter().map(|entry| line(entry, &user.authorizer)).collect()))
}
