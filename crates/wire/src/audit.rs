//! The audit log.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;

/// One line of the audit log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditEntry")]
pub struct AuditLine {
    /// The actor, action and target.
    #[serde(flatten)]
    pub entry: AuditEntry,
    /// The flags, levels, modes and names that were set, and what held when the entry was written.
    #[serde(default)]
    pub facts: BTreeMap<String, serde_json::Value>,
}

/// An audit log entry, without the `facts` field.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditEntry {
    /// The cursor to pass as `after` to read later entries.
    pub cursor: String,
    /// When the entry was written.
    #[schemars(with = "DateTime")]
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

/// A page of the audit log in sentences, newest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditSentences {
    /// The entries. A search for something rare can end a page early, also with none.
    pub entries: Vec<AuditSentence>,
    /// The cursor to pass as `before` for older entries, unless there are none.
    pub next: Option<String>,
}

/// An entry of the audit log, in words. The wording may change between releases.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditSentence {
    /// The entry, as it is exported.
    pub line: AuditLine,
    /// The kind of action.
    pub topic: AuditTopic,
    /// The parts of the sentence, in order.
    pub phrases: Vec<AuditPhrase>,
}

impl AuditSentence {
    /// The sentence as plain text.
    pub fn text(&self) -> String {
        self.phrases.iter().map(|phrase| &*phrase.text).collect()
    }
}

/// A part of a sentence.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditPhrase {
    /// The text, with any spaces around it.
    pub text: String,
    /// What the text is.
    pub kind: AuditPhraseKind,
    /// The ID of the run that it names.
    pub run: Option<String>,
}

/// What a part of a sentence is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AuditPhraseKind {
    /// The name of a person or a record.
    Name,
    /// The name of a variable, a setting or a code.
    Code,
    /// Other words.
    #[default]
    #[serde(other)]
    Words,
}

/// The kind of action that an entry of the audit log records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AuditTopic {
    /// Confirmations and approvals of plans.
    Approvals,
    /// Overrides of what blocked a run.
    Overrides,
    /// Other actions on runs.
    Runs,
    /// Freezes and locks.
    Freezes,
    /// Changes of states.
    State,
    /// Changes of variables and variable sets.
    Variables,
    /// Sign-ins, tokens, users and teams.
    Access,
    /// Loads and changes of the config file.
    ConfigFile,
    /// Reads of states and plans.
    Reads,
    /// Changes of any other setting.
    #[serde(other)]
    Settings,
}

impl AuditTopic {
    /// Each topic, with its name in the API and its label.
    pub const ALL: &[(Self, &str, &str)] = &[
        (Self::Approvals, "approvals", "Approvals and confirmations"),
        (Self::Overrides, "overrides", "Overrides"),
        (Self::Runs, "runs", "Runs"),
        (Self::Freezes, "freezes", "Freezes and locks"),
        (Self::State, "state", "State"),
        (Self::Variables, "variables", "Variables"),
        (Self::Access, "access", "Sign-ins, tokens and teams"),
        (Self::Settings, "settings", "Other settings"),
        (Self::ConfigFile, "config-file", "Config file"),
        (Self::Reads, "reads", "Reads of states and plans"),
    ];
}

impl std::str::FromStr for AuditTopic {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let known = || Vec::from_iter(Self::ALL.iter().map(|(_, name, _)| *name)).join(", ");
        let found = Self::ALL.iter().find(|(_, name, _)| *name == text);
        found.map(|(topic, ..)| *topic).ok_or_else(|| format!("the topics are {}", known()))
    }
}
