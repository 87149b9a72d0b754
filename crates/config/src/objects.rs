//! Projects, variable sets, notifications and run tasks, which the daemon copies into its store.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::IndexMap;
use lifecycle::integration::{Destination, TaskTerms};

use crate::sensitive::Sensitive;
use crate::source::DefinedAt;

/// A `project` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProjectConfig {
    /// Shown to users.
    pub description: String,
    /// Its tag bindings, which its workspaces inherit.
    pub tags: BTreeMap<String, String>,
    /// The variable sets of all its workspaces. They are defined.
    pub variable_sets: BTreeSet<String>,
    /// The notifications for all its workspaces.
    pub notifications: Vec<NotificationConfig>,
    /// The block's header.
    pub defined_at: DefinedAt,
}

/// A `variable_set` block.
#[derive(Debug, Clone, PartialEq)]
pub struct VariableSetConfig {
    /// Shown to users.
    pub description: String,
    /// Whether it applies to every workspace of the organization.
    pub global: bool,
    /// Whether its values override those of runs and API-managed workspaces.
    pub priority: bool,
    /// Terraform variables.
    pub variables: IndexMap<String, serde_json::Value>,
    /// Secret Terraform variables. No name is in both maps.
    pub sensitive_variables: IndexMap<String, Sensitive<serde_json::Value>>,
    /// Environment variables.
    pub environment: IndexMap<String, String>,
    /// Secret environment variables. No name is in both maps.
    pub sensitive_environment: IndexMap<String, Sensitive<String>>,
    /// The block's header.
    pub defined_at: DefinedAt,
}

/// A `notification` block of a workspace or a project.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NotificationConfig {
    /// Unique in its workspace or project.
    pub name: String,
    /// The format of its messages.
    pub destination: Destination,
    /// Whether messages are sent.
    pub enabled: bool,
    /// Anyone who knows a webhook's URL can usually post to it.
    pub url: Sensitive<String>,
    /// The key that signs messages.
    pub token: Option<Sensitive<String>>,
    /// The events that it is sent for.
    pub triggers: Vec<String>,
    /// The block's header.
    pub defined_at: DefinedAt,
}

/// A top-level `run_task` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunTaskConfig {
    /// Shown to users.
    pub description: String,
    /// Whether it is called at all.
    pub enabled: bool,
    /// Where it is called.
    pub url: Sensitive<String>,
    /// The key that signs requests.
    pub hmac_key: Option<Sensitive<String>>,
    /// Whether it applies to every workspace of the organization.
    pub global: bool,
    /// Its terms if it is global, and the defaults of the workspaces that attach it.
    pub terms: TaskTerms,
    /// The block's header.
    pub defined_at: DefinedAt,
}

/// A `run_task` block of a workspace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AttachedTask {
    /// The name of the task, which is defined.
    pub task: String,
    /// Its terms in this workspace.
    pub terms: TaskTerms,
    /// The block's header.
    pub defined_at: DefinedAt,
}
