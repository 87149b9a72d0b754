//! Crash recovery: every run finishes correctly, applies at most once, and stores its state.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::{RunAction, Stage};

use crate::support::{Setup, World, auto_apply, processes, terraform, wait_for};

#[tokio::test]
async fn apply_survives_daemon_crash() {
    let (mut world, run, gate) = Setup::new().applying().await;
    world.kill_daemon();
    assert!(!processes::with_command(world.path(), " apply ").is_empty(), "terraform runs on");
    world.start_daemon();
    assert_eq!(world.run(&run).await.state_name(), "Applying");
    gate.open();
    world.reaches(&run, "Applied").await;
    assert_eq!(gate.arrivals(), 1, "applied once");
    assert_eq!(world.resources("net").await, ["terraform_data.first", "terraform_data.second"]);
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn apply_finished_during_downtime_is_recovered() {
    let (mut world, run, gate) = Setup::new().applying().await;
    world.kill_daemon();
    gate.open();
    wait_for("the apply is over", async || {
        processes::alive_below(world.path(), None).is_empty().then_some(())
    })
    .await;
    world.start_daemon();
    world.reaches(&run, "Applied").await;
    assert_eq!(gate.arrivals(), 1, "applied once");
    assert_eq!(world.resources("net").await, ["terraform_data.first", "terraform_data.second"]);
}

#[tokio::test]
async fn plan_survives_daemon_crash() {
    let setup = Setup::new();
    let gate = setup.gate("plan");
    let script = format!("case \" $* \" in *\" plan \"*) {};; esac", gate.wait_command());
    let mut world = setup.workspace_with_script("net", terraform::SIMPLE, &script).start();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    gate.reached().await;
    world.kill_daemon();
    world.start_daemon();
    gate.open();
    world.reaches(&run, "Applied").await;
    assert_eq!(gate.arrivals(), 1, "planned once");
}

#[tokio::test]
async fn unconfirmed_run_survives_daemon_crash() {
    let mut world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let run = world.queue("net").await;
    world.reaches(&run, "Needs Confirmation").await;
    world.kill_daemon();
    world.start_daemon();
    assert_eq!(world.run(&run).await.state_name(), "Needs Confirmation");
    world.confirm(&run).await;
    world.reaches(&run, "Applied").await;
}

/// The state of an HTTP endpoint that a policy polls until it returns `open`.
#[derive(Default)]
struct PolicyGate {
    reached: AtomicBool,
    open: AtomicBool,
}

fn policy_gate() -> (SocketAddr, Arc<PolicyGate>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (host, gate) = (listener.local_addr().unwrap(), Arc::new(PolicyGate::default()));
    let asked = Arc::clone(&gate);
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let _ = stream.read(&mut [0; 4096]).unwrap();
            asked.reached.store(true, Ordering::Relaxed);
            let answer = match asked.open.load(Ordering::Relaxed) {
                true => "open",
                false => {
                    // Throttle the policy's polling loop.
                    std::thread::sleep(Duration::from_millis(20));
                    "shut"
                }
            };
            let head = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 4\r\n\r\n";
            // The policy may already have exited.
            let _ = write!(stream, "{head}{answer}");
        }
    });
    (host, gate)
}

#[tokio::test]
async fn policy_check_survives_daemon_crash() {
    let (host, gate) = policy_gate();
    let policy = format!(
        "import \"http\"\nwaits = func() {{\n\tfor range(1000000) as _ {{\n\t\tif http.get(\"http://{host}/\").body is \"open\" {{ return false }}\n\t}}\n\treturn true\n}}\nmain = waits()\n"
    );
    let manifest = "policy \"waits\" {\n  enforcement_level = \"soft-mandatory\"\n}\n";
    let settings = format!("http_hosts = [\"{host}\"]\n  time_limit = \"5m\"");
    let files = [("sentinel.hcl", manifest), ("waits.sentinel", policy.as_str())];
    let mut world = Setup::new()
        .workspace("net", terraform::SIMPLE)
        .policy_set_of("rules", "net", &settings, &files)
        .start();
    let run = world.queue("net").await;
    let checks = |world: &World| {
        let found = processes::with_command(world.path(), " policy-check ");
        found.iter().map(|process| process.pid).collect::<Vec<_>>()
    };
    wait_for("the check is at work", async || gate.reached.load(Ordering::Relaxed).then_some(())).await;
    let at_work = checks(&world);
    world.kill_daemon();
    assert_eq!(checks(&world), at_work, "it goes on");
    world.start_daemon();
    assert_eq!(
        (world.run(&run).await.state_name(), checks(&world)),
        ("Policy Check", at_work),
        "and is not begun again"
    );
    gate.open.store(true, Ordering::Relaxed);
    world.reaches(&run, "Policy Override").await;
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn cancel_survives_daemon_crash() {
    let (mut world, run, _gate) = Setup::new().applying().await;
    world.cancel(&run).await;
    world.kill_daemon();
    world.start_daemon();
    world.reaches(&run, "Canceled").await;
    assert!(world.resources("net").await.contains(&"terraform_data.first".to_owned()));
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn graceful_shutdown_leaves_apply_running() {
    let (mut world, run, gate) = Setup::new().applying().await;
    assert!(world.stop_daemon().success());
    assert!(!processes::with_command(world.path(), " apply ").is_empty(), "terraform runs on");
    world.start_daemon();
    gate.open();
    world.reaches(&run, "Applied").await;
}

#[tokio::test]
async fn killed_executor_fails_run_and_stores_state() {
    let (world, run, _gate) = Setup::new().applying().await;
    processes::kill(world.executor(&run, Stage::Apply));
    let run = world.reaches(&run, "Apply Errored").await;
    assert!(run.error().is_some_and(|error| error.contains("ended without a result")), "{:?}", run.error());
    world.assert_no_leaked_processes();
    assert!(world.resources("net").await.contains(&"terraform_data.first".to_owned()));
}

#[tokio::test]
async fn killed_terraform_fails_run_and_stores_state() {
    let (world, run, gate) = Setup::new().applying().await;
    let terraform = processes::with_command(world.path(), " apply ");
    processes::kill(terraform.first().expect("terraform runs").pid);
    let run = world.reaches(&run, "Apply Errored").await;
    assert!(run.error().is_some_and(|error| error.contains("signal 9")), "{:?}", run.error());
    world.assert_no_leaked_processes();
    assert!(world.resources("net").await.contains(&"terraform_data.first".to_owned()));
    // The workspace is usable after a manual unlock, because Terraform's lock file does not outlive the run.
    let id = world.workspace("net").await.resource.id;
    world.client("operator").unlock_workspace(&id).await.unwrap();
    let next = world.queue("net").await;
    gate.open();
    world.reaches(&next, "Needs Confirmation").await;
}

#[tokio::test]
async fn second_daemon_cannot_share_data_directory() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let output = crate::support::command(&world.home())
        .args(["serve", "--config"])
        .arg(world.config_file())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(2));
    let words = String::from_utf8(output.stderr).unwrap();
    assert!(words.contains("is in use by process"), "{words}");
    let run = world.queue("net").await;
    world.reaches(&run, "Needs Confirmation").await;
    world.act("operator", &run, RunAction::Discard).await.unwrap();
}

#[tokio::test]
async fn daemon_survives_closed_log_pipe() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    world.daemon().close_log();
    for last in ["Applied", "No Changes"] {
        let run = world.queue_as("operator", "net", auto_apply()).await;
        world.reaches(&run, last).await;
    }
}
