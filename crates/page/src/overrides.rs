//! The override form of the run page.

use client::{Client, ClientError, Run};
use wire::{RunOverride, UnappliedCommits};

/// What the user can override in a run.
#[derive(Default)]
pub(crate) struct OverrideForm {
    pub(crate) choices: Vec<RunOverride>,
    /// What the choices would ship.
    pub(crate) commits: UnappliedCommits,
}

impl OverrideForm {
    pub(crate) async fn of(client: &Client, run: &Run) -> Result<Self, ClientError> {
        if !run.may_have_overrides() {
            return Ok(Self::default());
        }
        let mut choices = client.overrides(&run.id).await?;
        choices.retain(|one| one.refusal.is_none());
        // The run must stay readable while its repository is not.
        let ships = choices.iter().any(|one| one.ships);
        let commits = if ships { client.unapplied_commits(&run.id).await.ok() } else { None };
        Ok(Self { choices, commits: commits.unwrap_or_default() })
    }

    /// Whether a choice also confirms the plan.
    pub(crate) fn confirms(&self) -> bool {
        self.choices.iter().any(|one| one.confirms)
    }
}
