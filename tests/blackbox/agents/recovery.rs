//! Copied agents, lost agents, and proxies that refuse requests.

use client::Run;

use super::faults::{BOTH, force_cancel};
use crate::support::agents::{Agent, Network, POOL_TOKEN, gated};
use crate::support::{World, auto_apply, http, metrics_url, processes, run_with_config_ok, wait_for};

/// Asserts that the run, `doctor` and the metrics all name the agent `one` and `cause`.
async fn assert_stalled(world: &World, run: &Run, cause: &str) {
    let reason =
        wait_for("the run says why it waits", async || world.run(run).await.waits_for().map(str::to_owned))
            .await;
    assert!(reason.contains("agent one") && reason.contains(cause), "{reason}");
    let metrics =
        http().build().unwrap().get(metrics_url(world).await).send().await.unwrap().text().await.unwrap();
    for report in [run_with_config_ok(world, &["doctor"]), metrics] {
        assert!(
            report.lines().any(|line| [&run.id, "agent one", cause].iter().all(|part| line.contains(part))),
            "{report}"
        );
    }
}

fn unlock(world: &World) {
    assert!(world.cli("operator").args(["workspace", "unlock", "net"]).output().unwrap().status.success());
}

#[tokio::test]
async fn cloned_agent_does_not_repeat_apply() {
    let (world, gate) = gated();
    let original = Agent::start(&world, "one").await;
    let run = world.queue_as("operator", "net", auto_apply()).await;
    gate.reached().await;
    let (image, claim) = (world.path().join("copy"), format!("jobs/{}.apply.1", run.id));
    std::fs::create_dir_all(image.join("jobs")).unwrap();
    for file in ["agent.key", &claim] {
        std::fs::copy(original.data_dir.join(file), image.join(file)).unwrap();
    }
    let _copy = Agent::spawn(&world, "copy", "copy", &world.daemon().address, POOL_TOKEN);
    wait_for("the copy has decided", async || {
        (gate.arrivals() > 1 || !image.join(&claim).exists()).then_some(())
    })
    .await;
    assert_eq!((gate.arrivals(), world.run(&run).await.state_name()), (1, "Applying"));
    gate.open();
    world.reaches(&run, "Applied").await;
    assert_eq!(world.resources("net").await, BOTH);
}

/// Follows docs/guides/agents.md, "Recover from a lost agent".
#[tokio::test]
async fn lost_agent_state_is_recovered_from_checkpoint() {
    let (world, gate) = gated();
    let mut agent = Agent::start(&world, "one").await;
    let run = world.queue_as("operator", "net", auto_apply()).await;
    gate.reached().await;
    let log = world.data_dir().join("runs").join(&run.id).join("apply/log");
    wait_for("the log has arrived", async || {
        std::fs::read_to_string(&log).ok().filter(|log| log.contains("second: Creating"))
    })
    .await;
    agent.terminate();
    agent.logs("draining").await;
    agent.terminate();
    agent.exits().await;
    for process in processes::alive_below(&agent.data_dir, None) {
        let pid = rustix::process::Pid::from_raw(process.pid.cast_signed()).unwrap();
        // It may have exited with its parent.
        let _ = rustix::process::kill_process(pid, rustix::process::Signal::KILL);
    }
    wait_for("its disk is gone", async || std::fs::remove_dir_all(&agent.data_dir).ok()).await;

    assert_stalled(&world, &run, "stopped reporting").await;
    let error = force_cancel(&world, &run).await.error().unwrap().to_owned();
    assert!(
        error.contains("on agent one")
            && error.ends_with("in progress when the log ended: terraform_data.second"),
        "{error}"
    );
    assert_eq!(world.resources("net").await, BOTH[..1]);
    let first = world.state("net").await.unwrap()["resources"][0].clone();
    unlock(&world);
    gate.open();
    let _replacement = Agent::start(&world, "two").await;
    let next = world.waits_for_review(auto_apply(), &format!("{} was incomplete", run.id)).await;
    world.confirm(&next).await;
    world.reaches(&next, "Applied").await;
    assert_eq!(world.resources("net").await, BOTH);
    assert_eq!(world.state("net").await.unwrap()["resources"][0], first);
}

#[tokio::test]
async fn proxy_401_is_retried() {
    let (world, gate) = gated();
    gate.open();
    let network = Network::to(&world);
    network.reject(Some(("POST ", 401)));
    let agent = Agent::spawn(&world, "one", "agent", &network.address, POOL_TOKEN);
    let log = wait_for("the agent has polled", async || {
        Some(agent.log()).filter(|log| log.contains("retrying") || log.contains("revoked"))
    })
    .await;
    assert!(log.contains("401") && !log.contains("revoked"), "{log}");
    network.reject(None);
    world.auto_applies("net", "Applied").await;
}

#[tokio::test]
async fn proxy_413_is_reported_and_retried() {
    let (world, gate) = gated();
    let network = Network::to(&world);
    let agent = Agent::via(&world, "one", &network.address).await;
    let run = world.queue_as("operator", "net", auto_apply()).await;
    gate.reached().await;
    network.reject(Some(("PUT /api/signalbox/v1/agent/file", 413)));
    gate.open();
    assert_stalled(&world, &run, "413").await;
    drop(agent);
    network.reject(None);
    let agent = Agent::via(&world, "one", &network.address).await;
    assert_eq!(world.reaches(&run, "Applied").await.waits_for(), None);
    assert_eq!(world.resources("net").await, BOTH);
    agent.is_clean().await;
}
