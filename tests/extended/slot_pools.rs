//! Separate slot pools and time limits prevent slow external services from blocking runs.

use std::net::TcpListener;

use client::{RunAction, Stage};

use crate::support::{Setup, auto_apply, terraform, wait_for};

/// Starts a Git server that accepts connections but never responds.
fn silent_server() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        let taken: Vec<_> = listener.incoming().collect();
        drop(taken);
    });
    format!("git://{address}/infra.git")
}

/// A commit is not polled, so only runs fetch it.
const COMMIT: &str = "0123456789012345678901234567890123456789";

fn workspace(name: &str, url: &str) -> String {
    format!(
        "workspace {name:?} {{\n  source \"git\" {{\nurl = {url:?}\nref = {COMMIT:?}\n}}\n  access = {{ operators = \"write\" }}\n}}"
    )
}

#[tokio::test]
async fn hung_fetches_do_not_block_other_runs() {
    let url = silent_server();
    let mut setup = Setup::new().server("max_concurrent_runs = 2").workspace("net", terraform::SIMPLE);
    let names: Vec<String> = (0..6).map(|n| format!("silent-{n}")).collect();
    for name in &names {
        setup = setup.block(&workspace(name, &url));
    }
    let world = setup.start();
    let run = world.queue("net").await;
    world.reaches(&run, "Needs Confirmation").await;
    let mut strangers = Vec::new();
    for name in &names {
        strangers.push(world.queue(name).await);
    }
    for stranger in &strangers[..4] {
        wait_for("it is fetched", async || {
            world.log(stranger, Stage::Plan).await.contains("Configuration: git://").then_some(())
        })
        .await;
    }
    world.confirm(&run).await;
    world.reaches(&run, "Applied").await;
    let next = world.queue("net").await;
    world.reaches(&next, "No Changes").await;
    // Further fetches wait for a fetch slot and report that.
    let waiting = world.run(&strangers[5]).await;
    assert_eq!(waiting.state_name(), "Pending");
    let reason = waiting.waits_for().unwrap();
    assert!(reason.starts_with("a free slot to fetch its configuration: 4 of 4 are in use"), "{reason}");
    for stranger in &strangers {
        world.cancel(stranger).await;
        world.reaches(stranger, "Canceled").await;
    }
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn stage_timeouts_fail_run_and_store_state() {
    let setup = Setup::new().server("plan_time_limit = \"1s\"").server("apply_time_limit = \"2s\"");
    let slow = "case \" $* \" in *\" plan \"*) sleep 60;; esac";
    let world = setup
        .workspace_with_script("plan", terraform::SIMPLE, slow)
        .workspace(
            "apply",
            &terraform::SIMPLE.replace(
                "  input = var.size\n",
                "  input = var.size\n  provisioner \"local-exec\" {\n    command = \"sleep 60\"\n  }\n",
            ),
        )
        .start();
    let plan = world.queue("plan").await;
    let apply = world.queue_as("operator", "apply", auto_apply()).await;
    let plan = world.reaches(&plan, "Plan Errored").await;
    assert!(plan.error().unwrap_or_default().contains("time limit"), "{:?}", plan.error());
    let apply = world.reaches(&apply, "Apply Errored").await;
    assert!(apply.error().unwrap_or_default().contains("time limit"), "{:?}", apply.error());
    assert_eq!(world.resources("apply").await, ["terraform_data.thing"]);
    assert!(world.act("operator", &apply, RunAction::Discard).await.is_err(), "it is over");
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn fetch_timeout_error_names_setting() {
    let url = silent_server();
    let world = Setup::new().server("fetch_time_limit = \"1s\"").block(&workspace("silent", &url)).start();
    let run = world.queue("silent").await;
    let run = world.reaches(&run, "Plan Errored").await;
    let error = run.error().unwrap_or_default();
    assert!(error.contains("time limit") && error.contains("fetch_time_limit"), "{error}");
    world.assert_no_leaked_processes();
}
