//! Reads the parameters of the audit log's routes, and converts its entries.

use std::fmt::Display;
use std::str::FromStr;

use authz::Authorizer;
use store::{AuditEntry, AuditEvent, AuditResource};

use crate::jsonapi::{ApiError, Query, Result};

const MAX_TEXT_BYTES: usize = 500;

/// A parameter of free text, which is empty if it is absent.
pub(super) fn text_parameter<'q>(query: &'q Query, name: &'static str) -> Result<&'q str> {
    let text = query.get(name).unwrap_or_default();
    if text.len() > MAX_TEXT_BYTES || text.contains('\0') {
        return Err(ApiError::bad_parameter(
            name,
            format!("{name} must be text of at most {MAX_TEXT_BYTES} bytes"),
        ));
    }
    Ok(text)
}

pub(super) fn parameter<T: FromStr<Err: Display>>(query: &Query, name: &str) -> Result<Option<T>> {
    let invalid = |error| ApiError::bad_parameter(name, format!("invalid value for {name}: {error}"));
    query.get(name).map(str::parse).transpose().map_err(invalid)
}

pub(super) fn line(AuditEntry { cursor, event }: AuditEntry, directory: &Authorizer) -> wire::AuditLine {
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
