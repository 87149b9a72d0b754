//! Runs behave the same on agents as on the daemon.

use client::{NewRun, RunAction, Stage};
use release_mirror::{Mirror, Releases, public_key};
use serde_json::Value;
use toolchain::Engine;

use crate::page::Visitor;
use crate::support::agents::{Agent, IN_POOL, gated, setup, with_workspace};
use crate::support::{World, auto_apply, terraform, wait_for};

fn pools(world: &World) -> Value {
    let output = world.cli("reader").args(["agent-pool", "list", "--json"]).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap()
}

#[tokio::test]
async fn plan_and_apply_can_use_different_agents() {
    let main_tf = r#"
variable "size" {}
resource "terraform_data" "thing" {
  input = "${var.size} ${abspath(path.module)}"
  provisioner "local-exec" { command = "./generated.sh && readlink link" }
}"#;
    let script = "case \" $* \" in *\" plan \"*) echo 'echo made by the plan' > generated.sh; chmod +x generated.sh; ln -s nowhere link;; esac";
    let world = setup()
        .workspace_with_script_and("net", main_tf, script, |workspace| workspace.with(IN_POOL))
        .start();
    std::fs::write(world.source("net").join("terraform.tfvars"), "size = \"large\"").unwrap();
    let mut first = Agent::start(&world, "first").await;
    let run = world.queue("net").await;
    world.reaches(&run, "Needs Confirmation").await;
    assert!(world.log(&run, Stage::Plan).await.contains("Agent: first\n"));
    first.terminate();
    assert!(first.exits().await.success());
    std::fs::remove_dir_all(&first.data_dir).unwrap();

    let elsewhere = Agent::spawn(
        &world,
        "elsewhere",
        "other",
        &world.daemon().address,
        crate::support::agents::POOL_TOKEN,
    );
    elsewhere.logs("connected").await;
    world.confirm(&run).await;
    let waiting = world.run(&run).await;
    assert!(waiting.waits_for().unwrap().contains("pool private with the platform and data directory"));
    let second = Agent::start(&world, "second").await;
    second.logs("cannot apply each other's plans").await;
    world.reaches(&run, "Applied").await;
    drop(elsewhere);
    let log = world.log(&run, Stage::Apply).await;
    assert!(
        log.contains("Agent: second\n") && log.contains("made by the plan") && log.contains("nowhere"),
        "{log}"
    );
    let state = world.state("net").await.unwrap().to_string();
    assert!(state.contains(&format!("large {}/work/", second.data_dir.display())), "{state}");
    second.is_clean().await;
    let left = || std::fs::read_dir(world.data_dir().join("runs").join(&run.id)).unwrap().count();
    wait_for("only the results of the stages are left", async || (left() == 2).then_some(())).await;
}

#[tokio::test]
async fn queued_run_names_pool_without_using_slot() {
    let setup = with_workspace(terraform::SIMPLE).server("max_concurrent_runs = 1");
    let world = setup.workspace("local", terraform::SIMPLE).start();
    let run = world.queue("net").await;
    let queued = async || (pools(&world)[0]["queued_jobs"] == 1).then_some(());
    wait_for("the plan is offered", queued).await;
    assert_eq!(world.run(&run).await.waits_for(), Some("an agent in pool private"));
    world.auto_applies("local", "Applied").await;
    let (_, found) = world
        .api("owner", "GET", "organizations/acme/runs?filter[agent_pool_names]=private", Value::Null)
        .await;
    assert_eq!(
        (found["data"].as_array().unwrap().len(), &found["data"][0]["id"]),
        (1, &Value::from(&*run.id))
    );
    world.cancel(&run).await;
    world.reaches(&run, "Canceled").await;

    let agent = Agent::start(&world, "<b>one</b>").await;
    world.auto_applies("net", "Applied").await;
    world.auto_applies("net", "No Changes").await;
    agent.is_clean().await;
    let pool = &pools(&world)[0];
    assert_eq!((&pool["queued_jobs"], &pool["agents"][0]["status"]), (&0.into(), &"idle".into()));
    let (_, page) = Visitor::sign_in(&world, "reader").await.get("/app/acme/agents").await;
    assert!(page.contains("one") && page.contains("idle") && !page.contains("<b>one"), "{page}");

    world.change_config(|config| config.replace("private", "renamed")).await;
    assert_eq!(pools(&world)[0]["name"], "renamed");
}

#[tokio::test]
async fn waiting_plan_follows_its_workspace() {
    let world = with_workspace(terraform::SIMPLE).start();
    let run = world.queue_as("operator", "net", crate::support::auto_apply()).await;
    let offered = async || (pools(&world)[0]["queued_jobs"] == 1).then_some(());
    wait_for("the plan is offered", offered).await;

    world.change_config(|config| config.replace("private", "renamed")).await;
    wait_for("the plan is offered to the other pool", offered).await;
    assert_eq!(world.run(&run).await.waits_for(), Some("an agent in pool renamed"));
    let mut agent = Agent::start(&world, "one").await;
    world.reaches(&run, "Applied").await;

    agent.terminate();
    agent.exits().await;
    let run = world.queue("net").await;
    wait_for("the next plan is offered", offered).await;
    world.change_config(|config| config.replace(r#"agent_pool = "renamed""#, "")).await;
    world.reaches(&run, "No Changes").await;
    assert_eq!(pools(&world)[0]["queued_jobs"], 0);
}

#[tokio::test]
async fn agent_masks_secrets_and_saves_canceled_state() {
    let setup = setup();
    let gate = setup.gate("apply");
    let main_tf = terraform::gated_apply(&gate)
        .replace("command = \"", "command = \"echo said $PASSWORD $TFC_WORKLOAD_IDENTITY_TOKEN.; ");
    let world = setup
        .workspace_with("net", &main_tf, |workspace| {
            let workspace =
                workspace.with(IN_POOL).with("environment = { TFC_WORKLOAD_IDENTITY_AUDIENCE = \"vault\" }");
            workspace.with("sensitive_environment = { PASSWORD = \"correct-horse\" }")
        })
        .start();
    let agent = Agent::start(&world, "one").await;
    let run = world.queue_as("operator", "net", auto_apply()).await;
    let received = world.data_dir().join("runs").join(&run.id).join("apply/log");
    let read = async || std::fs::read_to_string(&received).ok().filter(|log| log.contains("*.\n"));
    let log = wait_for("the live log arrives", read).await;
    assert!(
        log.contains("said ************* ****") && !log.contains("correct-horse") && !log.contains("eyJ"),
        "{log}"
    );
    assert_eq!(pools(&world)[0]["agents"][0]["status"], "busy");
    world.cancel(&run).await;
    world.reaches(&run, "Canceled").await;
    assert!(world.resources("net").await.contains(&"terraform_data.first".to_owned()));
    assert!(world.workspace("net").await.locked_by.is_none());
    agent.is_clean().await;
}

#[tokio::test]
async fn force_cancel_kills_unresponsive_plan() {
    let setup = setup();
    let gate = setup.gate("plan");
    let script = format!("case \" $* \" in *\" plan \"*) trap '' INT; {};; esac", gate.wait_command());
    let world = setup
        .workspace_with_script_and("net", terraform::SIMPLE, &script, |workspace| workspace.with(IN_POOL))
        .start();
    let agent = Agent::start(&world, "one").await;
    let run = world.queue("net").await;
    gate.reached().await;
    world.cancel(&run).await;
    wait_for("force-cancel is available", async || {
        world.act("admin", &run, RunAction::ForceCancel).await.ok()
    })
    .await;
    world.reaches(&run, "Canceled").await;
    agent.is_clean().await;
    assert!(crate::support::processes::with_command(world.path(), " plan ").is_empty());
}

#[tokio::test]
async fn failures_report_errors_and_store_state() {
    let setup =
        with_workspace(terraform::BROKEN_APPLY)
            .workspace_with("bad", terraform::BROKEN_PLAN, |workspace| workspace.with(IN_POOL));
    let absent =
        |workspace: crate::support::Workspace| workspace.with(IN_POOL).with("terraform_version = \"0.1.0\"");
    let world = setup
        .workspace_with("old", terraform::SIMPLE, absent)
        .block("engine \"terraform\" {\n  install = false\n}")
        .start();
    let agent = Agent::start(&world, "one").await;
    for (workspace, state, error) in [
        ("net", "Apply Errored", "about to fail"),
        ("bad", "Plan Errored", "one is not two"),
        ("old", "Plan Errored", "is not installed here"),
    ] {
        let run = world.auto_applies(workspace, state).await;
        let (_, document) = world.api("owner", "GET", &format!("runs/{}", run.id), Value::Null).await;
        assert!(document.to_string().contains(error), "{document}");
    }
    assert!(world.resources("net").await.contains(&"terraform_data.first".to_owned()));
    agent.is_clean().await;
}

#[tokio::test]
async fn encrypted_saved_plan_applies_after_restart() {
    if !test_host::has_namespaces() {
        return;
    }
    let key = encryption::Key::generate().unwrap();
    let main_tf = "resource \"terraform_data\" \"thing\" { input = abspath(path.module) }";
    let setup = with_workspace(main_tf).server(&format!("encryption_key = {key:?}"));
    let mut world = setup
        .policy_set_of(
            "rules",
            "*",
            "",
            &[
                ("sentinel.hcl", "policy \"all\" {\n  source = \"all.sentinel\"\n}"),
                (
                    "all.sentinel",
                    "import \"tfrun\"\nmain = rule { tfrun.workspace.execution_mode is \"agent\" }",
                ),
            ],
        )
        .start();
    let agent = Agent::start(&world, "one").await;
    world.auto_applies("net", "Applied").await;
    std::fs::write(world.source("net").join("more.tf"), "resource \"terraform_data\" \"more\" {}").unwrap();
    let run = world.queue_as("operator", "net", NewRun { save_plan: true, ..NewRun::default() }).await;
    world.reaches(&run, "Planned and Saved").await;
    assert!(world.log(&run, Stage::Plan).await.contains("1 to add, 0 to change"));
    drop(agent);
    world.kill_daemon();
    world.start_daemon();
    let _agent = Agent::start(&world, "restarted").await;
    world.confirm(&run).await;
    world.reaches(&run, "Applied").await;
    assert_eq!(world.resources("net").await.len(), 2);
}

#[tokio::test]
async fn agent_installs_required_engine() {
    let (program, version) = crate::versions::real();
    let releases =
        Releases::of(Engine::Terraform).with(&version.parse().unwrap(), &[("terraform", &program)]);
    let mirror = Mirror::start(releases.unwrap()).unwrap();
    let setup = setup();
    std::fs::write(setup.path().join("key.asc"), public_key().unwrap()).unwrap();
    let engine = format!(
        "engine \"terraform\" {{\n  mirror = \"{}\"\n  key = file(\"key.asc\")\n}}",
        mirror.url().unwrap()
    );
    let world = setup
        .block(&engine)
        .workspace_with("net", terraform::SIMPLE, |workspace| workspace.with(IN_POOL))
        .start();
    let path = crate::versions::path_without_terraform(world.path());
    let agent = Agent::spawn_with(
        &world,
        "one",
        "agent",
        &world.daemon().address,
        crate::support::agents::POOL_TOKEN,
        Some(&path),
    );
    world.auto_applies("net", "Applied").await;
    assert!(agent.data_dir.join("toolchain/terraform").join(&version).join("terraform").exists());
    assert!(!world.data_dir().join("toolchain/terraform").exists());
}

#[tokio::test]
async fn draining_agent_finishes_only_current_job() {
    let (world, gate) = gated();
    let mut agent = Agent::start(&world, "one").await;
    let run = world.queue_as("operator", "net", auto_apply()).await;
    gate.reached().await;
    agent.terminate();
    wait_for("it drains", async || (pools(&world)[0]["agents"][0]["status"] == "draining").then_some(()))
        .await;
    let other =
        world.queue_as("operator", "net", NewRun { plan_only: Some(true), ..NewRun::default() }).await;
    wait_for("the next plan is offered", async || (pools(&world)[0]["queued_jobs"] == 1).then_some(())).await;
    gate.open();
    assert!(agent.exits().await.success());
    world.reaches(&run, "Applied").await;
    assert_eq!(world.run(&other).await.waits_for(), Some("an agent in pool private"));
    assert_eq!(pools(&world)[0]["agents"][0]["status"], "exited");
}

#[tokio::test]
async fn queued_drift_check_does_not_block_others() {
    const DRIFT: &str = "drift_detection {}";
    let setup = setup().workspace_with("net", terraform::SIMPLE, |net| net.with(IN_POOL).with(DRIFT));
    let world = setup.workspace_with("local", terraform::SIMPLE, |local| local.with(DRIFT)).start();
    let mut agent = Agent::start(&world, "one").await;
    world.auto_applies("net", "Applied").await;
    world.auto_applies("local", "Applied").await;
    agent.terminate();
    agent.exits().await;
    let client = world.client("owner");
    let (net, local) = (world.workspace("net").await.id.clone(), world.workspace("local").await.id.clone());
    let checked = async |id: &str| {
        Some(client.drift(Some(id)).await.unwrap().remove(0).check).filter(|check| check.checked_at.is_some())
    };
    client.check_for_drift(&net).await.unwrap();
    wait_for("the check is offered", async || (pools(&world)[0]["queued_jobs"] == 1).then_some(())).await;
    client.check_for_drift(&local).await.unwrap();
    wait_for("the other check ends", async || checked(&local).await).await;
    let _agent = Agent::start(&world, "two").await;
    let result = wait_for("the check ends", async || checked(&net).await).await;
    assert_eq!(result.status, client::DriftStatus::Clean);
}

#[tokio::test]
async fn agent_runs_hooks() {
    let hooks = crate::hooks::every_hook();
    let world =
        setup().workspace_with("net", crate::hooks::MAIN_TF, |net| net.with(IN_POOL).with(&hooks)).start();
    let _agent = Agent::start(&world, "one").await;
    crate::hooks::runs_every_hook(&world).await;
}
