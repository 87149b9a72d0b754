//! The API tokens of runs and run tasks. A run's token reads the states that are shared with its workspace
//! (`terraform_remote_state`), and is revoked when the run ends.

use std::collections::HashMap;
use std::sync::{PoisonError, RwLock};

use authz::{ActingRun, Principal};
use config::TokenDigest;
use lifecycle::id::{RunId, TaskResultId};
use store::{Run, Workspace};

/// The tokens and principals of unfinished runs. Held in memory, and restored at startup.
#[derive(Default)]
pub(crate) struct RunTokens(RwLock<HashMap<TokenDigest, (RunId, String)>>);

impl RunTokens {
    pub(crate) fn register(&self, token: &str, run: &Run, workspace: &Workspace) {
        self.insert(token, Principal::Run(acting(run, workspace)), run);
    }

    /// Registers a run task's callback token.
    pub(crate) fn register_task(&self, token: &str, result: TaskResultId, run: &Run, workspace: &Workspace) {
        self.insert(token, Principal::Task(result, acting(run, workspace)), run);
    }

    fn insert(&self, token: &str, principal: Principal<'_>, run: &Run) {
        let name = principal.name();
        let mut tokens = self.0.write().unwrap_or_else(PoisonError::into_inner);
        tokens.insert(TokenDigest::of(token), (run.id, name));
    }

    /// Returns the run or task principal that owns the token.
    pub(crate) fn authenticate(&self, token: &TokenDigest) -> Option<String> {
        let tokens = self.0.read().unwrap_or_else(PoisonError::into_inner);
        tokens.get(token).map(|(_, name)| name.clone())
    }

    /// Revokes all tokens of a finished run.
    pub(crate) fn revoke(&self, run: RunId) {
        self.0.write().unwrap_or_else(PoisonError::into_inner).retain(|_, (of, _)| *of != run);
    }
}

pub(crate) fn acting<'w>(run: &Run, workspace: &'w Workspace) -> ActingRun<'w> {
    ActingRun {
        run: run.id,
        workspace: workspace.id,
        organization: workspace.organization,
        name: &workspace.name,
    }
}
