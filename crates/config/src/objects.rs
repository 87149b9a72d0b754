//! Projects, variable sets, notifications and run tasks, which the daemon copies into its store.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::IndexMap;
use lifecycle::AccessLevel;
use lifecycle::integration::{Destination, TaskTerms};

use crate::sensitive::Sensitive;
use crate::source::DefinedAt;

/// A `project` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProjectConfig {
    /// The project's description.
    pub description: String,
    /// Access levels in all of its workspaces, by team name. Every listed team is defined.
    pub access: IndexMap<String, AccessLevel>,
    /// Key-value tags, which the project's workspaces inherit.
    pub tags: BTreeMap<String, String>,
    /// The names of the variable sets attached to the project, all of which are defined.
    pub variable_sets: BTreeSet<String>,
    /// The notifications for every workspace in the project.
    pub notifications: Vec<NotificationConfig>,
    /// The location of the block's header.
    pub defined_at: DefinedAt,
}

/// A `variable_set` block.
#[derive(Debug, Clone, PartialEq)]
pub struct VariableSetConfig {
    /// The set's description.
    pub description: String,
    /// Whether the set applies to every workspace of the organization.
    pub global: bool,
    /// Whether the set's values override those of runs and API-managed workspaces.
    pub priority: bool,
    /// Terraform variables.
    pub variables: IndexMap<String, serde_json::Value>,
    /// Sensitive Terraform variables. The keys are disjoint from `variables`.
    pub sensitive_variables: IndexMap<String, Sensitive<serde_json::Value>>,
    /// Environment variables.
    pub environment: IndexMap<String, String>,
    /// Sensitive environment variables. The keys are disjoint from `environment`.
    pub sensitive_environment: IndexMap<String, Sensitive<String>>,
    /// The plain variables whose values come from `file` or `env`, and so may be secret. Each has whether it is an environment variable.
    pub unlisted: std::collections::BTreeSet<(bool, String)>,
    /// The location of the block's header.
    pub defined_at: DefinedAt,
}

/// A `notification` block of a workspace or a project.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NotificationConfig {
    /// The notification's name, unique within its workspace or project.
    pub name: String,
    /// The message format.
    pub destination: Destination,
    /// Whether messages are sent.
    pub enabled: bool,
    /// The webhook URL. It is sensitive, because knowing it is usually enough to post to it.
    pub url: Sensitive<String>,
    /// The key that signs messages.
    pub token: Option<Sensitive<String>>,
    /// The events that trigger the notification.
    pub triggers: Vec<String>,
    /// The location of the block's header.
    pub defined_at: DefinedAt,
}

/// A top-level `run_task` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunTaskConfig {
    /// The task's description.
    pub description: String,
    /// Whether the task is enabled.
    pub enabled: bool,
    /// The task's endpoint.
    pub url: Sensitive<String>,
    /// The key that signs requests.
    pub hmac_key: Option<Sensitive<String>>,
    /// Whether the task applies to every workspace of the organization.
    pub global: bool,
    /// The stages and enforcement level of a global task, and the defaults for workspaces that attach the task.
    pub terms: TaskTerms,
    /// The location of the block's header.
    pub defined_at: DefinedAt,
}

/// A `run_task` block of a workspace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AttachedTask {
    /// The name of a top-level `run_task` block.
    pub task: String,
    /// The task's stages and enforcement level in this workspace.
    pub terms: TaskTerms,
    /// The location of the block's header.
    pub defined_at: DefinedAt,
}
