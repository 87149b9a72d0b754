//! Reads the parameters of the audit log's routes, and converts its entries.

use std::fmt::Display;
use std::str::FromStr;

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

pub(super) fn line(AuditEntry { cursor, event }: AuditEntry) -> wire::AuditLine {
    let AuditEvent { actor, token, action, target, attributes, facts, resources } = event;
    let resources =
        resources.into_iter().map(|AuditResource { id, name }| wire::AuditResource { id, name }).collect();
    let time = cursor.at;
    let cursor = cursor.to_string();
    wire::AuditLine {
        entry: wire::AuditEntry { cursor, time, actor, token, action, target, attributes, resources },
        facts,
    }
}
