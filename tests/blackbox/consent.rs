//! Nothing is applied without consent. `lifecycle::consent` tests the decision table, and these tests cover its inputs.

use client::{NewRun, Run, RunAction, RunVariable};
use serde_json::json;

use crate::support::{Block, Setup, TerraformClient, World, auto_apply, newest, terraform, wait_for};

const CHANGED: &str = "resource \"terraform_data\" \"changed\" {}";

/// Starts a world in which `net` has auto-apply on and a run trigger from `base`.
fn following(setup: Setup, source: Option<&str>) -> World {
    let source = source
        .map(|name| format!("source \"directory\" {{ path = \"./sources/{name}\" }}"))
        .unwrap_or_default();
    let access = r#"access = { operators = "write", planners = "plan" }"#;
    let net = format!(
        "workspace \"net\" {{\n{source}\nauto_apply = true\nconfirm_first_plan = false\nrun_triggers = [\"base\"]\n{access}\n}}"
    );
    setup.workspace("base", terraform::SIMPLE).block(&net).start()
}

/// Applies a change in `base`, and returns the run that this triggers.
async fn trigger(world: &World) -> Run {
    let size = RunVariable { key: "size".into(), value: format!("\"{}\"", fastrand::u64(..)) };
    let cause = world.queue_as("operator", "base", NewRun { variables: vec![size], ..auto_apply() }).await;
    world.reaches(&cause, "Applied").await;
    let is_triggered =
        |run: &Run| run.message.starts_with("Triggered by") && run.created_at > cause.created_at;
    wait_for("a triggered run", async || Some(newest(world).await).filter(is_triggered)).await
}

/// Uploads a configuration to `net`, without queueing a run.
async fn upload(world: &World, user: &str, main_tf: &str) {
    let path = format!("workspaces/{}/configuration-versions", world.workspace("net").await.id);
    let announce = json!({ "data": { "attributes": { "auto-queue-runs": false } } });
    let (_, version) = world.api(user, "POST", &path, announce).await;
    std::fs::write(world.path().join("main.tf"), main_tf).unwrap();
    let mut tar = std::process::Command::new("tar");
    let archive = tar.args(["cz", "main.tf"]).current_dir(world.path()).output().unwrap().stdout;
    let url = version["data"]["attributes"]["upload-url"].as_str().unwrap();
    let sent = crate::support::http().build().unwrap().put(url).body(archive).send().await.unwrap();
    assert!(sent.status().is_success());
}

async fn assert_timeline(world: &World, run: &Run, state: &str, note: &str) {
    world.reaches(run, state).await;
    let events: Vec<_> = world.events(run).await.iter().map(|event| event.description.clone()).collect();
    assert!(events.iter().any(|event| event.contains(note)), "{events:?}");
}

async fn assert_waits_and_discard(world: &World, run: &Run, reason: &str) {
    assert_timeline(world, run, "Needs Confirmation", reason).await;
    world.act("operator", run, RunAction::Discard).await.unwrap();
}

#[tokio::test]
async fn trigger_auto_applies_unless_destroying_everything() {
    let world = following(Setup::new().workspace("files", terraform::SIMPLE), Some("files"));
    assert_timeline(&world, &trigger(&world).await, "Applied", "setting for triggered runs").await;
    std::fs::write(world.source("files").join("main.tf"), "").unwrap();
    assert_waits_and_discard(&world, &trigger(&world).await, "destroys every resource").await;
    assert_waits_and_discard(&world, &world.queue("net").await, "destroys every resource").await;
    world.client("operator").resume_workspace(&world.workspace("net").await.id).await.unwrap();
    let confirmed = world.queue_as("operator", "net", auto_apply()).await;
    assert_timeline(&world, &confirmed, "Applied", "confirmed in advance by operator").await;
}

#[tokio::test]
async fn rejected_upload_is_never_auto_applied() {
    let mut world = following(Setup::new(), None);
    let desk = TerraformClient::init_net(&world, Block::Cloud, terraform::SIMPLE).await;
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    desk.write("more.tf", CHANGED);
    let mut apply = desk.at_terminal(&["apply", "-no-color"]);
    apply.shows("Enter a value:", 1).await;
    let queued_meanwhile = trigger(&world).await;
    apply.types("no\n");
    assert!(!apply.ends().await.success());
    world.kill_daemon();
    world.start_daemon();

    assert_waits_and_discard(&world, &queued_meanwhile, "has accepted").await;
    assert_waits_and_discard(&world, &trigger(&world).await, "has accepted").await;
    assert_waits_and_discard(&world, &world.queue("net").await, "has accepted").await;
    assert_eq!(world.resources("net").await, ["terraform_data.thing"]);
}

#[tokio::test]
async fn new_upload_resumes_auto_apply() {
    let world = following(Setup::new(), None);
    let run = async |main_tf: &str| {
        upload(&world, "operator", main_tf).await;
        world.queue("net").await
    };
    world.reaches(&run(terraform::SIMPLE).await, "Applied").await;
    assert_waits_and_discard(&world, &run("").await, "destroys every resource").await;
    let pause =
        async || world.client("operator").workspace_with_status("net").await.unwrap().conditions.pause;
    assert_eq!(pause().await.unwrap().by, "operator");
    assert!(world.client("stranger").workspace_with_status("net").await.is_err());

    world.reaches(&run(&format!("{}{CHANGED}", terraform::SIMPLE)).await, "Applied").await;

    assert_eq!(pause().await, None);
}

#[tokio::test]
async fn trigger_requires_fully_accepted_upload() {
    let world = following(Setup::new(), None);
    let always = "resource \"terraform_data\" \"always\" { input = timestamp() }";
    let desk = TerraformClient::init_net(&world, Block::Cloud, &format!("{always}\n{CHANGED}")).await;
    desk.terraform(&["apply", "-auto-approve", "-target=terraform_data.always"]).await.exits(0);
    let triggered = trigger(&world).await;
    assert_timeline(&world, &triggered, "Needs Confirmation", "has accepted").await;
    world.confirm(&triggered).await;
    world.reaches(&triggered, "Applied").await;
    world.reaches(&trigger(&world).await, "Applied").await;
}

#[tokio::test]
async fn planner_upload_needs_confirmation() {
    let world = following(Setup::new(), None);
    upload(&world, "planner", CHANGED).await;
    assert_waits_and_discard(&world, &world.queue("net").await, "has accepted").await;
}

#[tokio::test]
async fn disabling_auto_apply_affects_queued_runs() {
    let setup = Setup::new().workspace_with("net", terraform::SIMPLE, |net| net.with("auto_apply = true"));
    let world = setup.start();
    let (operator, id) = (world.client("operator"), world.workspace("net").await.resource.id);
    operator.lock_workspace(&id, "hold the run").await.unwrap();
    let run = world.queue("net").await;
    world.change_config(|config| config.replace("auto_apply = true", "")).await;
    operator.unlock_workspace(&id).await.unwrap();
    assert_waits_and_discard(&world, &run, "auto-apply is off").await;
}

#[tokio::test]
async fn undecodable_policy_set_fails_run() {
    let mut world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let set =
        world.create("organizations/acme/policy-sets", json!({ "name": "rules", "global": true })).await;
    world.restart_after_sql(&format!("UPDATE objects SET data = '{{' WHERE id = '{set}'")).await;
    let run = world.auto_applies("net", "Plan Errored").await;
    assert!(run.error().unwrap().contains(&set), "{:?}", run.error());
    assert!(world.state("net").await.is_none());
}
