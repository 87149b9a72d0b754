//! The settings of notifications and run tasks, which the API and the config file share.
//!
//! An error completes a sentence that begins with the value. It never contains the value, which may be a secret.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use url::Url;

use crate::TaskStage;

/// The events that a notification can subscribe to.
pub const TRIGGERS: [&str; 9] = [
    "run:created",
    "run:planning",
    "run:needs_attention",
    "run:applying",
    "run:completed",
    "run:errored",
    "assessment:drifted",
    "assessment:failed",
    "assessment:check_failure",
];

/// The triggers of a notification that is created without any, except through the API.
pub const DEFAULT_TRIGGERS: [&str; 5] = [
    "run:needs_attention",
    "run:errored",
    "assessment:drifted",
    "assessment:failed",
    "assessment:check_failure",
];

/// Checks that a notification can subscribe to this event.
///
/// # Errors
/// A message that lists the valid events.
pub fn check_trigger(trigger: &str) -> Result<(), String> {
    if TRIGGERS.contains(&trigger) { Ok(()) } else { Err(format!("is not one of {}", TRIGGERS.join(", "))) }
}

/// Checks the URL of a notification or run task.
///
/// # Errors
/// A standalone message if the URL is not HTTP or HTTPS.
pub fn check_url(url: &str) -> Result<(), &'static str> {
    match url.parse::<Url>() {
        Ok(parsed) if matches!(parsed.scheme(), "http" | "https") && parsed.has_host() => Ok(()),
        Ok(_) | Err(_) => Err("a URL that begins with https:// or http:// is required"),
    }
}

/// The receiver of a notification, which decides its format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Destination {
    /// A generic JSON webhook.
    Generic,
    /// A Slack channel.
    Slack,
    /// A Microsoft Teams channel or chat.
    MicrosoftTeams,
}

impl Destination {
    /// The name used in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Generic => "generic",
            Self::Slack => "slack",
            Self::MicrosoftTeams => "microsoft-teams",
        }
    }
}

impl FromStr for Destination {
    type Err = &'static str;

    fn from_str(word: &str) -> Result<Self, Self::Err> {
        let found = [Self::Generic, Self::Slack, Self::MicrosoftTeams]
            .into_iter()
            .find(|known| known.as_str() == word);
        found.ok_or("is not one of generic, slack, microsoft-teams")
    }
}

/// When a run task is called, and whether it can stop a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct TaskTerms {
    /// The stages at which the task runs.
    pub stages: Vec<TaskStage>,
    /// Whether a failure of the task stops the run.
    pub is_mandatory: bool,
}

impl Default for TaskTerms {
    fn default() -> Self {
        Self { stages: vec![TaskStage::PostPlan], is_mandatory: false }
    }
}

/// Parses a run task stage.
///
/// # Errors
/// A message that lists the valid stages.
pub fn task_stage(word: &str) -> Result<TaskStage, String> {
    let found = TaskStage::ALL.into_iter().find(|stage| stage.as_str() == word);
    found.ok_or_else(|| format!("is not one of {}", TaskStage::ALL.map(TaskStage::as_str).join(", ")))
}

/// The enforcement level of a run task.
pub const fn enforcement_level(is_mandatory: bool) -> &'static str {
    if is_mandatory { "mandatory" } else { "advisory" }
}

/// Parses an enforcement level.
///
/// # Errors
/// A message that lists the valid levels.
pub fn is_mandatory(level: &str) -> Result<bool, &'static str> {
    let found = [true, false].into_iter().find(|is| enforcement_level(*is) == level);
    found.ok_or("is neither advisory nor mandatory")
}
