//! The interface of a build without a Kubernetes client.

use config::{AgentPoolConfig, Config};
use engine::Engine;

use crate::error::Error;

/// Refuses Kubernetes pools.
///
/// # Errors
/// A pool has a `kubernetes` block.
pub async fn check(config: &mut Config, _running: Option<&Config>) -> Result<(), Error> {
    config.agent_pools.values().try_for_each(check_offline)
}

/// Refuses a Kubernetes pool.
///
/// # Errors
/// The pool has a `kubernetes` block.
pub fn check_offline(pool: &AgentPoolConfig) -> Result<(), Error> {
    if pool.kubernetes.is_none() {
        return Ok(());
    }
    let problem = "this build has no Kubernetes support; build Signalbox with `--features kubernetes`, or remove the block";
    Err(Error { pool: pool.name.clone(), setting: "kubernetes", problem: problem.to_owned() })
}

/// Returns at once, because [`check`] admits no pool.
pub async fn run(_engine: Engine) {}
