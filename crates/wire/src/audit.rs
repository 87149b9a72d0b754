//! The audit log.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One line of the audit log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditEntry")]
pub struct AuditLine {
    /// The actor, action and target.
    #[serde(flatten)]
    pub entry: AuditEntry,
    /// The flags, levels and modes that were set.
    #[serde(default)]
    pub facts: BTreeMap<String, serde_json::Value>,
}

/// An audit log entry, without the `facts` field.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditEntry {
    /// The cursor to pass as `after` to read later entries.
    pub cursor: String,
    /// When the entry was written.
    pub time: Timestamp,
    /// A user's name, or another principal such as `team:ID`.
    pub actor: String,
    /// The ID of the actor's token, or the start of its digest if it is in the config file.
    pub token: Option<String>,
    /// The method and route of an API operation, or an event such as `config.change`.
    pub action: String,
    /// The requested path, or a block of the config file.
    pub target: String,
    /// The names of the attributes that were set.
    pub attributes: Vec<String>,
    /// The records involved.
    pub resources: Vec<AuditResource>,
}

/// A record that an entry of the audit log involves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditResource {
    /// The ID.
    pub id: String,
    /// The record's name before the change, if it has one.
    pub name: Option<String>,
}
