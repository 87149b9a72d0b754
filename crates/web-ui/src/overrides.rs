//! The override form of the run page.

use client::{Client, ClientError, Run};
use wire::{RunOverride, UnappliedCommits};

/// What the user can override in a run.
#[derive(Default)]
pub(crate) struct OverrideForm {
    pub(crate) choices: Vec<RunOverride>,
    /// The choices, and the overrides that the user cannot make.
    pub(crate) all: Vec<RunOverride>,
    /// What an override or an approval would ship.
    pub(crate) commits: UnappliedCommits,
}

impl OverrideForm {
    pub(crate) async fn of(client: &Client, run: &Run) -> Result<Self, ClientError> {
        if !run.may_have_overrides() {
            return Ok(Self::default());
        }
        let all = client.overrides(&run.id).await?;
        let choices = Vec::from_iter(all.iter().filter(|one| one.refusal.is_none()).cloned());
        // The run must stay readable while its repository is not.
        let ships = all.iter().any(|one| one.ships);
        let commits = if ships { client.unapplied_commits(&run.id).await.ok() } else { None };
        Ok(Self { choices, all, commits: commits.unwrap_or_default() })
    }

    /// What only other users can override.
    pub(crate) fn of_others(&self) -> Vec<&RunOverride> {
        self.all.iter().filter(|one| one.refusal.is_some() && !one.permitted.is_empty()).collect()
    }

    /// Whether a choice also confirms the plan.
    pub(crate) fn confirms(&self) -> bool {
        self.choices.iter().any(|one| one.confirms)
    }
}
