//! The colour of a run's status.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Situation;
use crate::State;
use crate::readiness::Readiness;

/// The display category of a run, which determines its colour in every interface.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Tone {
    /// The run failed.
    Bad,
    /// The run needs user action.
    Waits,
    /// The run is in progress.
    Works,
    /// The run succeeded.
    Good,
    /// The run was discarded or canceled.
    Faint,
    /// The run needs no one, and is not in progress.
    #[default]
    #[serde(other)]
    Plain,
}

impl Tone {
    /// The category of a run about which only its state is known.
    pub const fn of_state(state: State) -> Self {
        match state {
            State::PlanErrored(_) | State::ApplyErrored | State::PolicySoftFailed => Self::Bad,
            State::Discarded(_) | State::Canceled(_) => Self::Faint,
            _ if state.is_final() => Self::Good,
            _ if state.waits_for_person() => Self::Waits,
            State::Pending => Self::Plain,
            _ => Self::Works,
        }
    }

    /// The category of a run in this state and situation.
    pub fn of(state: State, situation: Situation<'_>, readiness: &Readiness) -> Self {
        match situation {
            Situation::HookFailed | Situation::Interrupted => Self::Bad,
            _ if readiness.is_held() => Self::Waits,
            _ if situation.is_queued() => Self::Plain,
            Situation::Blocked(_) if readiness.is_confirmed => Self::Plain,
            _ => Self::of_state(state),
        }
    }
}
