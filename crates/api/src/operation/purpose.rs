//! Tokens that the daemon hands out by itself are good for their purpose alone, whatever else the same rights would let a person
//! see. An operation that is added later is closed to them, unless it is about what they were given for.

use engine::Who;
use lifecycle::id::RunId;

use super::audit::Actor;
use super::right::{Action, Right};
use crate::ApiState;
use crate::jsonapi::{ApiError, Result};
use crate::reader::Reader;

/// What a token was given for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// All that its rights allow.
    Any,
    /// A run's: any module and provider in it has the token, and who shares a state with it shares no more than that.
    States,
    /// A run task's, for this run: another system has it.
    Review(RunId),
}

impl Purpose {
    /// Lets it on to an operation that takes this right; `on_the_way`: see [`Declaration::on_the_way`](super::Declaration::on_the_way).
    pub(super) fn admit(self, right: Right, on_the_way: bool) -> Result<()> {
        match (self, right) {
            _ if on_the_way => Ok(()),
            (Self::Any, _)
            | (Self::States, Right::In(Action::ReadState | Action::ReadOutputs))
            | (Self::Review(_), Right::In(_) | Right::Asked) => Ok(()),
            (Self::States, _) => {
                Err(ApiError::other_purpose("the token of a run reads states and their outputs"))
            }
            (Self::Review(_), _) => Err(ApiError::other_purpose(REVIEW)),
        }
    }

    /// Checks what the request turned out to be about: `run` is the run that it belongs to, if any.
    pub(super) fn admit_subject(self, run: Option<RunId>, on_the_way: bool) -> Result<()> {
        match self {
            Self::Review(own) if !on_the_way && run != Some(own) => Err(ApiError::other_purpose(REVIEW)),
            _ => Ok(()),
        }
    }

    /// Whether this may come along with what it reads. A run would bring the addresses of its logs.
    pub(super) fn includes(self, name: &str, on_the_way: bool) -> bool {
        let is_harmless =
            ["outputs", "current_state_version", "organization", "entitlement_set"].contains(&name);
        match self {
            Self::Any => true,
            Self::States => is_harmless,
            // what its own run includes belongs to that run
            Self::Review(_) => is_harmless || !on_the_way,
        }
    }
}

const REVIEW: &str = "the token of a run task reads only the run that it was issued for";

/// A caller who was let in.
pub(crate) trait Bearer {
    fn purpose(&self) -> Purpose;

    /// Who the audit log names.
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
        match Who::of(&self.user.name) {
            Who::Run(_) => Purpose::States,
            Who::Task(_, acting) => Purpose::Review(acting.run),
            Who::User(_) | Who::Team(_) | Who::Organization(_) | Who::AgentPool(_) => Purpose::Any,
        }
    }
}
