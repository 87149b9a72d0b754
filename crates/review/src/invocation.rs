//! Provider action invocations.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A provider action that the apply invokes (Terraform 1.14 and later). It has side effects, but changes no managed
/// resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Invocation {
    /// The action's address, such as `action.aws_lambda_invoke.warm_up`.
    pub address: String,
    /// The trigger, such as `after aws_instance.web is created`. Absent if the run invokes the action directly.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub when: Option<String>,
}

/// An action invocation in the plan JSON. Its arguments are skipped, because a review holds no values.
#[derive(Deserialize)]
pub(crate) struct RawInvocation {
    #[serde(default)]
    address: String,
    lifecycle_action_trigger: Option<Trigger>,
}

#[derive(Deserialize)]
struct Trigger {
    #[serde(default)]
    triggering_resource_address: String,
    #[serde(default)]
    action_trigger_event: String,
}

/// An invocation deferred because of unknown values.
#[derive(Deserialize)]
pub(crate) struct Deferred {
    action_invocation: RawInvocation,
}

impl Trigger {
    fn describe(self) -> String {
        let Self { triggering_resource_address: resource, action_trigger_event: event } = self;
        let (moment, what) = match event.as_str() {
            "BeforeCreate" => ("before", "created"),
            "AfterCreate" => ("after", "created"),
            "BeforeUpdate" => ("before", "changed"),
            "AfterUpdate" => ("after", "changed"),
            "BeforeDestroy" => ("before", "destroyed"),
            "AfterDestroy" => ("after", "destroyed"),
            _ => return format!("for {resource}, {event}"),
        };
        format!("{moment} {resource} is {what}")
    }
}

impl From<RawInvocation> for Invocation {
    fn from(raw: RawInvocation) -> Self {
        Self { address: raw.address, when: raw.lifecycle_action_trigger.map(Trigger::describe) }
    }
}

impl From<Deferred> for Invocation {
    fn from(deferred: Deferred) -> Self {
        deferred.action_invocation.into()
    }
}
