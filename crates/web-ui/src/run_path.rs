//! The URL path shared by all pages of a run.

use serde::Deserialize;

/// The path parameters of a run.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct RunPath {
    pub(crate) organization: String,
    pub(crate) workspace: String,
    pub(crate) run: String,
}

impl RunPath {
    /// The URL path of the run's workspace.
    pub(crate) fn of_workspace(&self) -> String {
        format!("/app/{}/workspaces/{}", self.organization, self.workspace)
    }

    /// The URL path of the run.
    pub(crate) fn address(&self) -> String {
        format!("{}/runs/{}", self.of_workspace(), self.run)
    }
}
