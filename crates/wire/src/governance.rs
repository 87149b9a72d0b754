//! What governs the runs of a workspace.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Freeze;

/// The order, rules, freezes and policies that bind a workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct Governance {
    /// The nearest workspaces whose runs come first, among those that the caller can see.
    pub upstream: Vec<String>,
    /// The nearest workspaces whose runs come after.
    pub downstream: Vec<String>,
    /// The approval rules that cover it.
    pub approval_rules: Vec<ApprovalRule>,
    /// Its current and future freezes.
    pub freezes: Vec<Freeze>,
    /// The names of its policy sets.
    pub policy_sets: Vec<String>,
}

/// One way in which a team or a token has access to a workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct AccessGrant {
    /// The ID of a grant to the workspace that was made through the API.
    pub id: Option<String>,
    /// The team's name, or in brackets, what else has the access.
    pub team: String,
    /// The access level, or the permissions in words.
    pub access: String,
    /// Where the access comes from, in words.
    pub through: String,
    /// The team's members who are not suspended.
    pub members: Vec<String>,
}

/// An `approval` block.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct ApprovalRule {
    /// The block's label.
    pub name: String,
    /// The number of approvals from people other than the authors.
    pub count: usize,
    /// The teams whose members count. Empty for everyone who may apply.
    pub teams: Vec<String>,
    /// The rule applies only to plans with one of these actions. Empty for any.
    pub actions: Vec<String>,
    /// The rule applies only to plans that change one of these addresses. Empty for any.
    pub addresses: Vec<String>,
    /// The teams whose members may override it.
    pub override_teams: Vec<String>,
}

impl ApprovalRule {
    /// The rule in words, with who may override it.
    pub fn description(&self) -> String {
        let teams = if self.override_teams.is_empty() {
            "no one".to_owned()
        } else {
            text::listed(&self.override_teams, "or")
        };
        format!("{}; {teams} may override it", self.requirement())
    }

    /// What the rule asks for: `2 approvals from dba, for plans that delete aws_db_instance.*`.
    pub fn requirement(&self) -> String {
        let any = |names: &[String], otherwise: &str| match names {
            [] => otherwise.to_owned(),
            names => text::listed(names, "or"),
        };
        let plans = match self.actions.is_empty() && self.addresses.is_empty() {
            true => "every plan".to_owned(),
            false => {
                format!("plans that {} {}", any(&self.actions, "change"), any(&self.addresses, "a resource"))
            }
        };
        let (count, teams) =
            (text::count(self.count, "approval"), any(&self.teams, "any user who may apply"));
        format!("{count} from {teams}, for {plans}")
    }
}

/// The users who may act in a workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct PermittedUsers {
    /// Those who may start runs.
    pub queue: Vec<String>,
    /// Those who may confirm plans.
    pub apply: Vec<String>,
    /// Those who may discard and cancel any run.
    pub stop: Vec<String>,
    /// Those who may release the current lock.
    pub unlock: Vec<String>,
}
