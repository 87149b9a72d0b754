//! Restricts the tokens of runs, run tasks and bots to their purpose, even where a user with the same permissions could see more.
//! Unrelated operations are denied by default.

use authz::Principal;
use axum::http::Method;
use lifecycle::id::RunId;

use super::audit::Actor;
use super::permission::{Action, Permission};
use crate::ApiState;
use crate::jsonapi::{ApiError, Result};
use crate::reader::Reader;

/// The purpose for which a token was issued.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Limited only by the token's permissions.
    Any,
    /// A bot's token, which changes nothing, not even where readers may comment.
    Reading,
    /// A run's token. Any module or provider in the run can use it, so it may only read shared state.
    States,
    /// A run task's token, held by an external service and limited to this run.
    Review(RunId),
}

impl Purpose {
    /// Checks that the token may call an operation that requires this permission. See also
    /// [`Declaration::allow_run_tokens`](super::Declaration::allow_run_tokens).
    pub(super) fn admit(self, method: &Method, permission: Permission, allow_run_tokens: bool) -> Result<()> {
        match (self, permission) {
            (Self::Reading, _) if !method.is_safe() => {
                Err(ApiError::other_purpose("the token of a bot only reads runs, plans and logs"))
            }
            _ if allow_run_tokens => Ok(()),
            (Self::Any | Self::Reading, _)
            | (
                Self::States,
                Permission::Workspace(Action::ReadState | Action::ViewState | Action::ViewOutputs),
            )
            | (Self::Review(_), Permission::Workspace(_) | Permission::RunTaskToken) => Ok(()),
            (Self::States, _) => {
                Err(ApiError::other_purpose("the token of a run reads states and their outputs"))
            }
            (Self::Review(_), _) => Err(ApiError::other_purpose(REVIEW)),
        }
    }

    /// Checks that the token may access the resolved resource, which belongs to `run`, if any.
    pub(super) fn admit_subject(self, run: Option<RunId>, allow_run_tokens: bool) -> Result<()> {
        match self {
            Self::Review(own) if !allow_run_tokens && run != Some(own) => {
                Err(ApiError::other_purpose(REVIEW))
            }
            _ => Ok(()),
        }
    }

    /// Returns whether the token may use this `include`. An included run would expose its signed log URLs.
    pub(super) fn includes(self, name: &str, allow_run_tokens: bool) -> bool {
        let is_harmless =
            ["outputs", "current_state_version", "organization", "entitlement_set"].contains(&name);
        match self {
            Self::Any | Self::Reading => true,
            Self::States => is_harmless,
            // Resources included from the task's own run belong to that run.
            Self::Review(_) => is_harmless || !allow_run_tokens,
        }
    }
}

const REVIEW: &str = "the token of a run task reads only the run that it was issued for";

/// An authenticated caller.
pub(crate) trait Bearer {
    fn purpose(&self) -> Purpose;

    /// Returns the identity to record in the audit log.
    fn actor(&self) -> Actor;
}

impl Bearer for ApiState {
    fn actor(&self) -> Actor {
        Actor { name: "system:signed-url".to_owned(), token: None }
    }

    fn purpose(&self) -> Purpose {
        Purpose::Any
    }
}

impl Bearer for Reader {
    fn actor(&self) -> Actor {
        Actor { name: self.user.name.clone(), token: self.user.token_id() }
    }

    fn purpose(&self) -> Purpose {
        match self.user.principal() {
            Principal::Run(_) => Purpose::States,
            Principal::Task(_, acting) => Purpose::Review(acting.run),
            Principal::Bot(_) => Purpose::Reading,
            Principal::User(_)
            | Principal::Team(_)
            | Principal::Organization(_)
            | Principal::AgentPool(_) => Purpose::Any,
        }
    }
}
