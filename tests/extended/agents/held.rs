//! Agents get no jobs from a workspace that is blocked by a config conflict.

use crate::support::agents::{Agent, with_workspace};
use crate::support::terraform;

#[tokio::test]
async fn confirmed_apply_waits_for_conflict_resolution() {
    let world = with_workspace(terraform::SIMPLE)
        .workspace_with("other", terraform::SIMPLE, |other| other.with("agent_pool = \"private\""))
        .start();
    let mut agent = Agent::start(&world, "one").await;
    let run = world.reaches(&world.queue("net").await, "Needs Confirmation").await;
    agent.terminate();
    agent.exits().await;
    world.confirm(&run).await;
    let conflict = "workspace \"copy\" { renamed_from = \"net\" }\n";
    world.change_config(|config| config + conflict).await;

    let _agent = Agent::start(&world, "one").await;
    world.auto_applies("other", "Applied").await;
    assert!(world.run(&run).await.waits_for().unwrap().contains("net cannot be renamed to copy"));
    assert_eq!(world.state("net").await, None);
    world.change_config(|config| config.replace(conflict, "")).await;
    world.reaches(&run, "Applied").await;
}
