//! The execution mode and the agent pool of a workspace.

use store::ExecutionMode;
use wire::{Patch, WorkspaceSettings};

use super::organizations::{execution_mode, invalid_attribute};
use crate::jsonapi::Result;

const POOL: &str = "agent-pool-id";

/// Returns the workspace's execution mode after the update, or `None` if it is inherited.
pub(super) fn changed(
    body: &WorkspaceSettings,
    current: Option<ExecutionMode>,
) -> Result<Option<ExecutionMode>> {
    let named = match &body.agent_pool_id {
        Patch::Set(id) if !id.is_empty() => {
            Some(id.parse().map_err(|_| invalid_attribute(POOL, "this is not the ID of an agent pool"))?)
        }
        _ => None,
    };
    let inherits = matches!(&body.setting_overwrites, Patch::Set(overwrites) if overwrites.execution_mode == Some(false));
    let current_pool = current.and_then(ExecutionMode::agent_pool);
    let without_agents = match (&body.execution_mode, &body.operations) {
        (Patch::Set(mode), _) if mode != "agent" => {
            let mode = execution_mode("execution-mode", mode)?;
            (!inherits).then_some(mode)
        }
        _ if inherits => None,
        (Patch::Keep | Patch::Clear, Patch::Set(false)) => Some(ExecutionMode::Local),
        (Patch::Keep | Patch::Clear, Patch::Set(true)) if current_pool.is_none() => {
            Some(ExecutionMode::Remote)
        }
        (Patch::Clear, _) => None,
        (Patch::Keep, _) if current_pool.is_none() => current,
        _ => {
            let pool = named.or(current_pool.filter(|_| body.agent_pool_id.is_kept()));
            let place = if body.execution_mode.is_kept() { POOL } else { "execution-mode" };
            let missing = || {
                invalid_attribute(
                    place,
                    "the execution mode agent needs a pool; set `agent-pool-id`, or choose another mode",
                )
            };
            return Ok(Some(ExecutionMode::Agent(pool.ok_or_else(missing)?)));
        }
    };
    match named {
        Some(_) if !inherits => {
            Err(invalid_attribute(POOL, "a pool needs the execution mode agent; set `execution-mode`"))
        }
        _ => Ok(without_agents),
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::id::AgentPoolId;
    use serde_json::json;

    use super::*;

    #[test]
    fn agent_mode_and_pool_require_each_other() {
        let (old, new) = (AgentPoolId::generate(), AgentPoolId::generate());
        let (remote, on_old) = (Some(ExecutionMode::Remote), Some(ExecutionMode::Agent(old)));
        for (current, body, expected) in [
            (
                remote,
                json!({ "execution-mode": "agent", "agent-pool-id": new }),
                Some(Some(ExecutionMode::Agent(new))),
            ),
            (remote, json!({ "execution-mode": "agent" }), None),
            (remote, json!({ "agent-pool-id": new }), None),
            (remote, json!({ "agent-pool-id": "" }), Some(remote)),
            (on_old, json!({ "agent-pool-id": new }), Some(Some(ExecutionMode::Agent(new)))),
            (on_old, json!({ "description": "x" }), Some(on_old)),
            (on_old, json!({ "operations": true }), Some(on_old)),
            (on_old, json!({ "agent-pool-id": null }), None),
            (on_old, json!({ "execution-mode": "remote", "agent-pool-id": "" }), Some(remote)),
            (on_old, json!({ "setting-overwrites": { "execution-mode": false } }), Some(None)),
            (
                on_old,
                json!({ "execution-mode": "x", "setting-overwrites": { "execution-mode": false } }),
                None,
            ),
        ] {
            assert_eq!(
                changed(&serde_json::from_value(body.clone()).unwrap(), current).ok(),
                expected,
                "{body}"
            );
        }
    }
}
