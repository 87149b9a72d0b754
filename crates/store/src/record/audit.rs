//! Entries of the audit log.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use jiff::Timestamp;
use lifecycle::Consent;
use lifecycle::id::{RunId, WorkspaceId};
use serde::{Deserialize, Serialize};

use super::run::Run;
use super::tracked::Tracked;

/// An audited action. It holds all that its sentence says, and never a secret.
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
    /// The values of attributes that cannot be secret, such as an access level, and what the store adds about the records.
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

    /// The start of an apply, with whose consent it has.
    pub(crate) fn of_apply(run: &Run, is_confirmed: bool) -> Self {
        let mut facts = BTreeMap::from([("queued-by".to_owned(), run.created_by.clone().into())]);
        let action = if is_confirmed {
            let mut users = Vec::from_iter(run.approvals().confirmations.iter().map(|one| one.by.clone()));
            let last = run.confirmed_by.clone().filter(|user| !users.contains(user));
            users.extend(last);
            facts.insert("confirmed-by".to_owned(), users.into());
            "run.apply"
        } else {
            let consent = match run.facts.consent {
                Consent::TriggerSetting => "auto-apply-run-trigger",
                Consent::WorkspaceSetting => "auto-apply",
                Consent::Creator | Consent::None => "creator",
            };
            facts.insert("consent".to_owned(), consent.into());
            "run.auto-apply"
        };
        Self {
            actor: "system:daemon".to_owned(),
            action: action.to_owned(),
            target: run.id.to_string(),
            facts,
            resources: vec![AuditResource::new(run.id)],
            ..Self::default()
        }
    }

    /// The run that it is about.
    pub fn run(&self) -> Option<RunId> {
        self.resources.iter().find_map(|resource| resource.id.parse().ok())
    }

    /// The workspaces that it involves, with their names at the time.
    pub fn workspaces(&self) -> impl Iterator<Item = (WorkspaceId, &str)> {
        self.resources.iter().filter_map(|one| Some((one.id.parse().ok()?, one.name.as_deref()?)))
    }
}

/// The names of the organization, teams and agent pools that the config file has ever defined, by their IDs. They have no rows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigNames(pub BTreeMap<String, String>);

impl Tracked for ConfigNames {
    const KIND: &'static str = "config-names";
    const AFFECTS_CONSENT: bool = false;
}

/// One of the names of a workspace that has been renamed. It outlives the workspace, as its entries do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkspaceName {
    /// The workspace's ID.
    pub workspace: WorkspaceId,
    /// The name.
    pub name: String,
    /// When it got another, if that is known.
    pub until: Option<Timestamp>,
}

impl Tracked for WorkspaceName {
    const KIND: &'static str = "workspace-name";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        format!("{} {}", self.workspace, self.name)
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
