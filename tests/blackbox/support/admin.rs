//! What an operator uses on the daemon's machine: the commands that take `--config`, and the metrics listener.

use std::process::Output;

use super::{World, wait_for};

pub fn run_with_config(world: &World, arguments: &[&str]) -> Output {
    let mut command = world.cli("owner");
    command.args(arguments).arg("--config").arg(world.config_file()).output().unwrap()
}

pub fn run_with_config_ok(world: &World, arguments: &[&str]) -> String {
    let output = run_with_config(world, arguments);
    let said =
        String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{arguments:?}: {said}");
    said
}

pub async fn metrics_url(world: &World) -> String {
    wait_for("the address is told", async || {
        let log = world.daemon().log();
        let line = log.lines().find(|line| line.contains("metrics are served"))?.to_owned();
        let event: serde_json::Value = serde_json::from_str(&line).ok()?;
        event["fields"]["address"].as_str().map(|address| format!("http://{address}/metrics"))
    })
    .await
}

/// Lets the tokens work again that a restore has held.
pub fn resume_tokens(world: &World) {
    assert!(world.cli("owner").args(["token", "resume", "--yes"]).output().unwrap().status.success());
}
