//! The fixed properties of a run that affect its transitions.

use serde::{Deserialize, Serialize};

use crate::consent::Decision;
use crate::{Consent, RunCause, State, TaskStages};

/// The properties of a run that affect its transitions, fixed when it is queued.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub struct Facts {
    /// What queued the run.
    pub cause: RunCause,
    /// A speculative run: never holds the queue, never applied.
    pub plan_only: bool,
    /// A destroy run, which workspace settings never auto-apply.
    pub destroy: bool,
    /// The authorization to apply without confirmation.
    pub consent: Consent,
    /// Whether the creator had permission to apply when queueing the run. It is checked again before applying: see
    /// [`Facts::under`].
    pub queued_with_apply_right: bool,
    /// Whether a plan without changes may be applied, for example to upgrade the state format.
    pub allow_empty_apply: bool,
    /// Whether the configuration must first be fetched from a remote source, which may be slow.
    #[serde(default)]
    pub fetches: bool,
    /// Whether the run specified no configuration and uses the workspace's latest upload.
    #[serde(default)]
    pub reuses_upload: bool,
    /// Whether this is a saved plan, which bypasses the queue and holds the workspace only once confirmed.
    #[serde(default)]
    pub save_plan: bool,
    /// The stages at which run tasks are called.
    #[serde(default)]
    pub tasks: TaskStages,
    /// Whether the plan and apply execute on agents.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_agent: bool,
    /// The run's priority when waiting for a slot.
    #[serde(default, skip_serializing_if = "Priority::is_interactive")]
    pub priority: Priority,
}

/// The scheduling priority of a plan, highest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Priority {
    /// A user queued the run.
    #[default]
    Interactive,
    /// The daemon queued the run.
    Automatic,
    /// The run repeats a pull request's plan.
    Background,
}

impl Priority {
    /// Whether a user queued the run.
    pub const fn is_interactive(&self) -> bool {
        matches!(self, Self::Interactive)
    }
}

impl Facts {
    /// Whether a removed workspace accepts the run: a destroy, or the plan of a pull request that restores its root.
    pub fn may_follow_removal(&self) -> bool {
        self.destroy || self.cause == RunCause::PullRequest
    }

    /// Returns every combination, for exhaustive tests. Task stages are either all enabled or all disabled.
    pub fn all() -> impl Iterator<Item = Self> {
        let tasks = [TaskStages::NONE, TaskStages::ALL];
        tasks.into_iter().flat_map(|tasks| (0..=u8::MAX).map(move |bits| (tasks, bits))).map(
            |(tasks, bits)| Self {
                cause: RunCause::User,
                plan_only: bits & 1 != 0,
                destroy: bits & 2 != 0,
                consent: Consent::ALL[usize::from(bits >> 6)],
                queued_with_apply_right: bits & 8 != 0,
                allow_empty_apply: bits & 16 != 0,
                fetches: bits & 32 != 0,
                reuses_upload: false,
                save_plan: bits & 4 != 0,
                tasks,
                on_agent: false,
                priority: Priority::Interactive,
            },
        )
    }

    /// Whether the run is eligible for auto-apply.
    pub const fn can_be_auto_applied(self) -> bool {
        let wanted = match self.consent {
            Consent::None => false,
            Consent::Creator => true,
            Consent::WorkspaceSetting | Consent::TriggerSetting => !self.destroy,
        };
        wanted && self.queued_with_apply_right && !self.plan_only && !self.save_plan
    }

    /// Whether a run in this state is outside of its workspace's queue: it waits for no other run, and none waits for it.
    pub const fn bypasses_queue(self, state: State) -> bool {
        self.plan_only || (self.save_plan && !state.is_in_apply_phase())
    }

    /// The facts for a transition now: a run whose auto-apply is withheld takes the path of one without consent.
    #[must_use]
    pub const fn under(self, decision: &Decision) -> Self {
        match decision {
            Decision::Allowed => self,
            Decision::Withheld(_) => Self { consent: Consent::None, ..self },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn destroy_auto_applies_only_with_creator_consent() {
        let by_setting = Facts {
            consent: Consent::WorkspaceSetting,
            queued_with_apply_right: true,
            destroy: true,
            ..Facts::default()
        };
        assert!(!by_setting.can_be_auto_applied());
        let asked = Facts { consent: Consent::Creator, ..by_setting };
        assert!(asked.can_be_auto_applied());
        assert!(!Facts { queued_with_apply_right: false, ..asked }.can_be_auto_applied());
    }

    #[test]
    fn auto_apply_requires_apply_permission() {
        let facts = Facts { consent: Consent::WorkspaceSetting, ..Facts::default() };
        assert!(!facts.can_be_auto_applied());
    }

    #[test]
    fn auto_apply_needs_permission_when_queued_and_decision_now() {
        let queued = |then| Facts {
            consent: Consent::WorkspaceSetting,
            queued_with_apply_right: then,
            ..Facts::default()
        };
        let table = [
            (true, Decision::Allowed, true),
            (true, Decision::OFF, false),
            (false, Decision::Allowed, false),
        ];
        for (then, now, applied) in table {
            assert_eq!(queued(then).under(&now).can_be_auto_applied(), applied, "{then} {now:?}");
        }
    }

    #[test]
    fn workspace_setting_enables_auto_apply() {
        let facts =
            Facts { consent: Consent::WorkspaceSetting, queued_with_apply_right: true, ..Facts::default() };
        assert!(facts.can_be_auto_applied());
    }
}
