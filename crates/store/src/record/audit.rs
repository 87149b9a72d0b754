//! Entries of the audit log.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// An audited action. It never holds a secret or free text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditEvent {
    /// The principal.
    pub actor: String,
    /// The ID of the token that the actor used.
    pub token: Option<String>,
    /// The kind of event.
    pub action: String,
    /// The action's target.
    pub target: String,
    /// The names of the attributes that were set.
    pub attributes: Vec<String>,
    /// The values of attributes that cannot be secret, such as an access level.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub facts: BTreeMap<String, serde_json::Value>,
    /// The records involved. The store adds their names, their parents, and the records that the write creates.
    pub resources: Vec<AuditResource>,
}

impl AuditEvent {
    /// An event that a change of the config file has caused.
    pub fn of_config_file(action: &str, target: String, attributes: Vec<String>) -> Self {
        let actor = "system:config-file".to_owned();
        Self { actor, action: action.to_owned(), target, attributes, ..Self::default() }
    }
}

/// A record that an [`AuditEvent`] involves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditResource {
    /// Its ID.
    pub id: String,
    /// Its name at the time, if it has one.
    pub name: Option<String>,
}

impl AuditResource {
    /// A record whose name the store looks up.
    pub fn new(id: impl ToString) -> Self {
        Self { id: id.to_string(), name: None }
    }
}

/// A stored event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuditEntry {
    /// Its position and time.
    pub cursor: AuditCursor,
    /// The recorded event.
    pub event: AuditEvent,
}

/// The position of an entry. It includes the time, because a restored database reuses sequence numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AuditCursor {
    pub(crate) seq: i64,
    /// When the entry was written.
    pub at: Timestamp,
}

impl fmt::Display for AuditCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:x}", self.seq, self.at.as_nanosecond())
    }
}

/// Text that is not an [`AuditCursor`].
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("this is not a cursor; use the `cursor` field of an entry")]
pub struct InvalidAuditCursor;

impl FromStr for AuditCursor {
    type Err = InvalidAuditCursor;

    fn from_str(text: &str) -> Result<Self, InvalidAuditCursor> {
        let parsed = text.split_once('-').and_then(|(seq, at)| {
            let at = Timestamp::from_nanosecond(i64::from_str_radix(at, 16).ok()?.into()).ok()?;
            Some(Self { seq: seq.parse().ok()?, at })
        });
        parsed.ok_or(InvalidAuditCursor)
    }
}
