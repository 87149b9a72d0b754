//! The daemon as PID 1 in a container, simulated with a PID namespace.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use crate::support::{Setup, auto_apply, binary, processes, terraform, wait_for};

/// `signalbox serve` as PID 1 of its own namespace, logging to a file. Dropping it kills every process in the
/// namespace.
struct Container(Child);

impl Container {
    fn start(directory: &Path) -> Self {
        let log = std::fs::File::options().append(true).create(true).open(directory.join("container.log"));
        let mut command = Command::new("unshare");
        if !rustix::process::geteuid().is_root() {
            command.args(["--user", "--map-current-user"]);
        }
        command.args(["--pid", "--fork", "--mount-proc", "--kill-child=KILL"]).arg(binary());
        command.args(["serve", "--log-format", "json", "--config"]).arg(directory.join("signalbox.hcl"));
        command.env_clear().env("PATH", std::env::var_os("PATH").unwrap());
        command.env("HOME", directory.join("home")).env("RUST_LOG", "info");
        let child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log.unwrap()).spawn();
        Self(child.expect("util-linux is here"))
    }

    /// Returns the host PID of the container's init process.
    fn init_pid(&self) -> u32 {
        only_child(self.0.id()).expect("it has a first process")
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn only_child(pid: u32) -> Option<u32> {
    let children = std::fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).unwrap_or_default();
    children.split_whitespace().next()?.parse().ok()
}

/// Waits until the daemon has started `times` times, and returns its URL.
async fn ready(directory: &Path, times: usize) -> String {
    wait_for("the daemon is ready", async || {
        let log = std::fs::read_to_string(directory.join("container.log")).ok()?;
        let line = log.lines().filter(|line| line.contains("is ready")).nth(times - 1)?;
        let event: serde_json::Value = serde_json::from_str(line).ok()?;
        Some(format!("http://{}", event["fields"]["address"].as_str()?))
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn container_shutdown_waits_for_apply() {
    if !test_host::has_namespaces() {
        return;
    }
    let setup = Setup::new();
    let gate = setup.gate("apply");
    let mut world = setup.workspace("net", &terraform::gated_apply(&gate)).build();
    let mut container = Container::start(world.path());
    let address = ready(world.path(), 1).await;
    let client = client::Client::new(&address, &crate::support::token("operator")).unwrap();
    let workspace = wait_for("it is there", async || client.workspace("net").await.ok()).await;
    let run = client.create_run(&workspace.id, &auto_apply()).await.unwrap();
    gate.reached().await;

    // A killed daemon is restarted and reattaches to the apply.
    processes::kill(only_child(container.init_pid()).unwrap());
    ready(world.path(), 2).await;

    let first = Pid::from_raw(container.init_pid().cast_signed()).unwrap();
    kill_process(first, Signal::TERM).unwrap();
    wait_for("the daemon has stopped", async || {
        let log = std::fs::read_to_string(world.path().join("container.log")).unwrap();
        log.contains("the container exits when the runs in progress have finished").then_some(())
    })
    .await;
    assert!(container.0.try_wait().unwrap().is_none(), "it waits");
    gate.open();
    let status = wait_for("it ends", async || container.0.try_wait().unwrap()).await;
    assert!(status.success(), "{status}");
    world.start_daemon();
    let run = world.reaches(&run, "Applied").await;
    assert_eq!(world.resources("net").await.len(), 2, "{run:?}");
}
