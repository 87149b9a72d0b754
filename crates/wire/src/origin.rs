//! Why a run exists, and who is responsible for it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A run's cause, code and people.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct RunOrigin {
    /// What queued the run, such as `Push to main`.
    pub cause: String,
    /// The ID of the earlier run that it replaces, retries or undoes.
    pub follows: Option<String>,
    /// The commit's hash.
    pub commit: Option<String>,
    /// The first line of the commit's message.
    pub commit_subject: Option<String>,
    /// The commit's page on its forge.
    pub commit_url: Option<String>,
    /// The users that an approval rule counts as authors. Without a rule, those whose commits, upload or variables are new.
    pub authors: Vec<String>,
    /// Those whose confirmation or review counts for an approval rule. If none applies, everyone who has confirmed the plan.
    pub approvers: Vec<String>,
    /// Those who have confirmed the plan without counting for a rule, such as its author.
    pub uncounted_confirmers: Vec<String>,
    /// Those who have reviewed the pull requests that the run puts into effect.
    pub reviewers: Vec<Reviewer>,
    /// The users who have overridden a freeze or an approval rule.
    pub overridden_by: Vec<String>,
    /// Whether the apply started without a confirmation.
    pub is_auto_applied: bool,
    /// `Terraform` or `OpenTofu`.
    pub engine: String,
}

/// Someone who has reviewed a pull request on its forge.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct Reviewer {
    /// The account's name on the forge.
    pub login: String,
    /// The user that the account is linked to.
    pub user: Option<String>,
    /// `approved`, `requested changes` or `dismissed`.
    pub verdict: String,
    /// Why the approval cannot count for a rule with `forge_reviews`, if that is settled.
    pub void_because: Option<String>,
}

impl RunOrigin {
    /// Who has reviewed, such as `bob (approved), cy (requested changes)`.
    pub fn reviews(&self) -> String {
        let describe = |Reviewer { login, user, verdict, void_because }: &Reviewer| {
            let why = void_because.as_ref().map(|why| format!("; does not count, because {why}"));
            format!("{} ({verdict}{})", user.as_ref().unwrap_or(login), why.unwrap_or_default())
        };
        self.reviewers.iter().map(describe).collect::<Vec<_>>().join(", ")
    }

    /// Who let the plan through, such as `ada, grace (override)` or `auto-apply`.
    pub fn approval(&self) -> String {
        let others = self.overridden_by.iter().filter(|user| !self.approvers.contains(user));
        let named = self.approvers.iter().chain(others).map(|user| match self.overridden_by.contains(user) {
            true => format!("{user} (override)"),
            false => user.clone(),
        });
        named.chain(self.is_auto_applied.then(|| "auto-apply".to_owned())).collect::<Vec<_>>().join(", ")
    }
}
