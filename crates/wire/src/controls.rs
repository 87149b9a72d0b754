//! Approvals and freezes.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;

/// The body of a confirmation.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub struct NewConfirmation {
    /// A comment to record in the run's history.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
    /// The reason for overriding the current freezes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub override_freeze: Option<String>,
    /// What the user was shown. The confirmation is refused if that is no longer so.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shown: Option<ShownPlan>,
}

/// A waiting plan, as a user saw it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShownPlan {
    /// The run's `token`.
    pub token: String,
    /// Its `confirmation-applies`.
    pub applies: bool,
}

/// The confirmations of a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RunApprovals {
    /// The run's ID.
    pub run: String,
    /// The workspace's name.
    pub workspace: String,
    /// The run's message.
    pub message: String,
    /// The plan's counts, in words.
    pub plan: String,
    /// The change that the run belongs to.
    pub change: Option<String>,
    /// Everyone who has confirmed, whether or not a rule counts them.
    pub confirmed_by: Vec<String>,
    /// The rules that match the plan, while it waits.
    pub rules: Vec<RuleStatus>,
    /// The plan's authors, if a rule matches it. No one can approve their own contribution.
    pub authors: Vec<String>,
    /// Whether the caller's confirmation would bring the plan closer to its apply.
    pub awaits_caller: bool,
    /// Why the plan can never get its approvals, if too few people may approve.
    pub deadlock: Option<String>,
    /// A newer commit that changes the workspace, such as a revert.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newer_commit: Option<String>,
}

/// The state of one approval rule.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RuleStatus {
    /// The rule's name.
    pub name: String,
    /// The number of approvals that it needs.
    pub required: usize,
    /// The users whose approvals count.
    pub approved_by: Vec<String>,
    /// The users who still can approve.
    pub can_approve: Vec<String>,
    /// The user who has overridden it.
    pub overridden_by: Option<String>,
}

impl RunApprovals {
    /// Whether the apply may still wait after this user's confirmation, because a rule would not be met.
    pub fn needs_others_than(&self, user: &str) -> bool {
        // An author's approval covers only the other contributions.
        let is_author = self.authors.iter().any(|other| other == user);
        let own =
            |rule: &RuleStatus| usize::from(!is_author && rule.can_approve.iter().any(|other| other == user));
        self.rules
            .iter()
            .any(|rule| rule.overridden_by.is_none() && rule.approved_by.len() + own(rule) < rule.required)
    }

    /// Lists the approvals of each rule: `databases 1 of 2`.
    pub fn progress(&self) -> String {
        let of = |rule: &RuleStatus| match &rule.overridden_by {
            Some(user) => format!("{} overridden by {user}", rule.name),
            None => format!("{} {} of {}", rule.name, rule.approved_by.len(), rule.required),
        };
        self.rules.iter().map(of).collect::<Vec<_>>().join(", ")
    }
}

/// The body that starts a freeze.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub struct NewFreeze {
    /// Patterns of workspace names.
    pub workspaces: Vec<String>,
    /// The names of projects whose workspaces are frozen too.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub projects: Vec<String>,
    /// Why applies are frozen.
    pub reason: String,
    /// When it ends by itself.
    #[schemars(with = "Option<DateTime>")]
    pub until: Option<Timestamp>,
}

/// The body that ends a freeze.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EndedFreeze {
    /// The freeze's name.
    pub name: String,
}

/// A current or future freeze.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Freeze {
    /// The label of its block, or a generated name.
    pub name: String,
    /// Patterns of workspace names.
    pub workspaces: Vec<String>,
    /// The names of projects whose workspaces are frozen too.
    #[serde(default)]
    pub projects: Vec<String>,
    /// Why applies are frozen.
    pub reason: String,
    /// Whether it stops applies now.
    pub is_active: bool,
    /// The user who started it, unless the config file defines it.
    pub started_by: Option<String>,
    /// When it begins.
    #[schemars(with = "Option<DateTime>")]
    pub from: Option<Timestamp>,
    /// When it ends.
    #[schemars(with = "Option<DateTime>")]
    pub until: Option<Timestamp>,
    /// The frozen minutes, as a cron expression and a time zone.
    pub minutes: Option<String>,
}

/// Patterns of workspace names and projects, in words: `prod-*, project payments`.
pub fn selection(workspaces: &[String], projects: &[String]) -> String {
    let projects = projects.iter().map(|name| format!("project {name}"));
    Vec::from_iter(workspaces.iter().cloned().chain(projects)).join(", ")
}

impl Freeze {
    /// What it covers, in words.
    pub fn selection(&self) -> String {
        selection(&self.workspaces, &self.projects)
    }

    /// Its times, in words.
    pub fn times(&self) -> String {
        let time = |word: &str, at: Option<Timestamp>| {
            at.map(|at| format!("{word} {}", at.strftime("%Y-%m-%d %H:%M UTC")))
        };
        let parts = [self.minutes.clone(), time("from", self.from), time("until", self.until)];
        parts
            .into_iter()
            .flatten()
            .reduce(|one, other| format!("{one}, {other}"))
            .unwrap_or_else(|| "until it is ended".to_owned())
    }
}
