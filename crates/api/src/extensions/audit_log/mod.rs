//! Exports the audit log as JSON lines (docs/operations/audit-log.md).

mod entries;
pub(super) mod search;
mod sentence;
mod wording;
mod workspaces;

use std::io;

use self::entries::{line, parameter, text_parameter};
use self::workspaces::WorkspaceFilter;
use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{AuthorizedRequest, JsonLines, OnDaemon, Plain, Raw};

pub(super) const PARAMETERS: [Parameter; 3] = [
    Parameter::new("after", "The cursor of the last entry that you have read."),
    Parameter::new("since", "The earliest time, in RFC 3339 format."),
    workspaces::PARAMETER,
];

const PAGE_SIZE: u32 = 1000;

pub(super) async fn export(
    on: OnDaemon,
    request: AuthorizedRequest,
) -> Result<Raw<JsonLines<wire::AuditLine>>> {
    let store = on.reader.api.store();
    let mut after = parameter(&request.query, "after")?;
    let since = parameter(&request.query, "since")?;
    let filter = WorkspaceFilter::of(&request.query, store).await?;
    let texts = filter.texts();
    let mut lines = Vec::new();
    // An empty page would end the export.
    while lines.is_empty() {
        let entries =
            store.audit_entries_with(after, since, &texts, PAGE_SIZE).await.map_err(|error| match error {
                store::Error::Refused(why) => ApiError::conflict(why),
                other => other.into(),
            })?;
        let Some(last) = entries.last() else { break };
        after = Some(last.cursor);
        for entry in entries.into_iter().filter(|entry| filter.selects(entry)) {
            serde_json::to_writer(&mut lines, &line(entry)).map_err(io::Error::other)?;
            lines.push(b'\n');
        }
    }
    Ok(Raw::with(lines, []))
}

pub(super) const NEWEST_PARAMETERS: [Parameter; 2] = [
    Parameter::new("before", "The cursor of the last entry of the previous page."),
    Parameter::new("q", "Selects the entries that contain this text, such as a user or a workspace."),
];

const NEWEST_PAGE_SIZE: u32 = 100;

pub(super) async fn newest(on: OnDaemon, request: AuthorizedRequest) -> Result<Plain<Vec<wire::AuditLine>>> {
    let before = parameter(&request.query, "before")?;
    let texts = [text_parameter(&request.query, "q")?.to_owned()];
    let entries = on.reader.api.store().newest_audit_entries(before, None, &texts, NEWEST_PAGE_SIZE).await?;
    Ok(Plain(entries.into_iter().map(line).collect()))
}
