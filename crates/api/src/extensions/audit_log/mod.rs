//! Exports the audit log as JSON lines (docs/operations/authentication.md).

use std::fmt::Display;
use std::io;
use std::str::FromStr;

use authz::Authorizer;
use store::{AuditEntry, AuditEvent, AuditResource};

use crate::jsonapi::{ApiError, Parameter, Query, Result};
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
const MAX_TEXT_BYTES: usize = 500;

pub(super) async fn newest(on: OnDaemon, request: AuthorizedRequest) -> Result<Plain<Vec<wire::AuditLine>>> {
    let Reader { api, user } = &on.reader;
    let (before, text) = (parameter(&request.query, "before")?, request.query.get("q").unwrap_or_default());
    if text.len() > MAX_TEXT_BYTES || text.contains('\0') {
        return Err(ApiError::bad_parameter(
            "q",
            format!("q must be text of at most {MAX_TEXT_BYTES} bytes"),
        ));
    }
    let entries = api.store().newest_audit_entries(before, text, NEWEST_PAGE_SIZE).await?;
    Ok(Plain(entries.into_iter().map(|entry| line(entry, &user.authorizer)).collect()))
}

fn parameter<T: FromStr<Err: Display>>(query: &Query, name: &str) -> Result<Option<T>> {
    let invalid = |error| ApiError::bad_parameter(name, format!("invalid value for {name}: {error}"));
    query.get(name).map(str::parse).transpose().map_err(invalid)
}

fn line(AuditEntry { cursor, event }: AuditEntry, directory: &Authorizer) -> wire::AuditLine {
    let AuditEvent { actor, token, action, target, attributes, facts, resources } = event;
    let resource = |AuditResource { id, name }| {
        // The store does not know the teams of the config file, whose IDs derive from their names.
        let name = name.or_else(|| Some(directory.team(id.parse().ok()?)?.name));
        wire::AuditResource { id, name }
    };
    let resources = resources.into_iter().map(resource).collect();
    let (cursor, time) = (cursor.to_string(), cursor.at);
    wire::AuditLine {
        entry: wire::AuditEntry { cursor, time, actor, token, action, target, attributes, resources },
        facts,
    }
}
