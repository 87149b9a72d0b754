//! A minimal refresh, on an engine that has it and on one that lacks it.

use client::{NewRun, PlanOptions, Refresh, Run, Stage};
use serde_json::json;

use super::{each, fails, json_of, ok};
use crate::page::Visitor;
use crate::support::agents::{self, Agent, IN_POOL};
use crate::support::{Setup, World, auto_apply, terraform};

const AS_1_17: &str = include_str!("../../real/harness/as_terraform_1_17.sh");
const RECEIVED: &str = "engine: minimal";
const WARNING: &str = "Minimal refresh: changes made outside Terraform";
const FALLBACK: &str = "Every resource is refreshed: only Terraform 1.17";

fn minimal(run: NewRun) -> NewRun {
    NewRun { options: PlanOptions { refresh: Refresh::Minimal, ..PlanOptions::default() }, ..run }
}

/// `new` has the option, and `old` lacks it.
fn both(setup: Setup, settings: &str) -> Setup {
    setup
        .workspace_with_script_and("new", terraform::SIMPLE, AS_1_17, |workspace| workspace.with(settings))
        .workspace_with("old", terraform::SIMPLE, |workspace| workspace.with(settings))
}

async fn newest(world: &World, workspace: &str) -> Run {
    let id = json_of(world, &format!("run list {workspace}"))["runs"][0]["id"].take();
    world.client("owner").run(id.as_str().unwrap()).await.unwrap()
}

async fn page_of(world: &World, workspace: &str, run: &Run) -> String {
    let path = format!("/app/acme/workspaces/{workspace}/runs/{}", run.id);
    Visitor::sign_in(world, "reader").await.get(&path).await.1
}

#[tokio::test]
async fn minimal_refresh_is_labelled_and_kept_by_a_retry() {
    let world = both(Setup::new(), "").start();

    ok(&world, "run start new --minimal-refresh --auto-apply --follow");

    let run = newest(&world, "new").await;
    let log = world.log(&run, Stage::Plan).await;
    assert!(log.contains(RECEIVED) && log.contains(WARNING), "{log}");
    assert!(!world.log(&run, Stage::Apply).await.contains(RECEIVED));
    assert!(ok(&world, &format!("run show {}", run.id)).contains("minimal refresh, auto-apply"));
    let page = page_of(&world, "new", &run).await;
    assert!(page.contains("minimal refresh, auto-apply") && page.contains(WARNING), "{page}");
    let shown = json_of(&world, &format!("run show {}", run.id));
    assert_eq!(
        json!([shown["state"], shown["minimal_refresh"], shown["refresh_used"]]),
        json!(["Applied", true, "minimal"])
    );

    ok(&world, &format!("run retry {} --follow", run.id));
    assert!(world.log(&newest(&world, "new").await, Stage::Plan).await.contains(RECEIVED));

    ok(&world, "run start new --minimal-refresh --destroy --plan-only --follow");
    let destroy = newest(&world, "new").await;
    assert_eq!(destroy.modes(), "plan-only, destroy, without refresh");
    assert!(world.log(&destroy, Stage::Plan).await.contains("Not refreshed"));
}

#[tokio::test]
async fn only_a_refresh_of_false_excludes_a_minimal_one() {
    let world = both(Setup::new(), "").start();

    fails(&world, "owner", "run start new -minimal-refresh -refresh=false", 2, "choose one of the two");
    ok(&world, "run start new -refresh=true -minimal-refresh --plan-only --follow");

    assert_eq!(each(&json_of(&world, "run list new")["runs"], "minimal_refresh"), json!([true]));
}

#[tokio::test]
async fn older_engine_refreshes_everything_and_says_so() {
    let world = both(Setup::new(), "").workspace("broken", "resource {").start();
    world.auto_applies("old", "Applied").await;
    let owner = Visitor::sign_in(&world, "owner").await;

    owner.post("/app/acme/workspaces/old/runs", "kind=apply&refresh=minimal").await.unwrap();

    let run = world.reaches(&newest(&world, "old").await, "No Changes").await;
    let log = world.log(&run, Stage::Plan).await;
    assert!(log.contains(FALLBACK) && log.contains("Refreshing state") && !log.contains(WARNING), "{log}");
    assert_eq!((run.options.refresh, run.signalbox.refresh_used), (Refresh::Minimal, Some(Refresh::Full)));
    assert_eq!(run.modes(), "");
    let page = page_of(&world, "old", &run).await;
    assert!(page.contains(FALLBACK) && !page.contains(WARNING), "{page}");

    let failed = world.ends(&world.queue_as("operator", "broken", minimal(NewRun::default())).await).await;
    assert_eq!((failed.modes(), failed.signalbox.refresh_used), (String::new(), None));

    ok(&world, "run start old --no-refresh --follow");
    let log = world.log(&newest(&world, "old").await, Stage::Plan).await;
    assert!(log.contains("Not refreshed") && !log.contains("Refreshing state"), "{log}");
}

#[tokio::test]
async fn agent_reports_which_refresh_its_engine_did() {
    let world = both(agents::setup(), IN_POOL).start();
    let _agent = Agent::start(&world, "first").await;
    for (name, used, line) in [("new", Refresh::Minimal, RECEIVED), ("old", Refresh::Full, FALLBACK)] {
        let run = world.queue_as("operator", name, minimal(auto_apply())).await;
        assert_eq!(world.reaches(&run, "Applied").await.signalbox.refresh_used, Some(used));
        assert!(world.log(&run, Stage::Plan).await.contains(line));
    }
}

#[tokio::test]
async fn api_takes_what_a_cloud_block_sends_and_refuses_conflicts() {
    let world = both(Setup::new(), "").start();
    let workspace = json!({ "workspace": { "data": { "id": world.workspace("new").await.id } } });
    let create = async |attributes| {
        let body = json!({ "data": { "attributes": attributes, "relationships": workspace } });
        world.api("operator", "POST", "runs", body).await
    };
    for conflict in [
        json!({ "minimal-refresh": true, "refresh": false }),
        json!({ "minimal-refresh": true, "refresh-only": true }),
    ] {
        let (status, answer) = create(conflict).await;
        let pointer = answer["errors"][0]["source"]["pointer"].as_str();
        assert_eq!((status, pointer), (422, Some("/data/attributes/minimal-refresh")), "{answer}");
    }
    fails(&world, "owner", "run start new --minimal-refresh --no-refresh", 2, "--no-refresh");

    let (status, answer) = create(json!({ "minimal-refresh": true, "refresh": true })).await;

    assert_eq!((status, &answer["data"]["attributes"]["minimal-refresh"]), (201, &json!(true)));
    let run = world.reaches(&newest(&world, "new").await, "Needs Confirmation").await;
    assert!(world.log(&run, Stage::Plan).await.contains(RECEIVED));
}

#[tokio::test]
async fn approval_rules_and_policies_hold_a_minimal_refresh() {
    let policy =
        "policy \"refreshed\" {\n query = \"data.p.deny\"\n enforcement_level = \"soft-mandatory\"\n}\n";
    let rego = "package p\nimport rego.v1\ndeny contains \"stale\" if {\n not input.run.refresh\n input.run.minimal_refresh\n}\n";
    let world = both(Setup::new(), "")
        .policy_set("rules", "*", policy, rego)
        .block(r#"approval "two" { workspaces = ["new"] }"#)
        .start();
    let old = world.queue_as("operator", "old", minimal(auto_apply())).await;
    let new = world.queue_as("operator", "new", minimal(auto_apply())).await;
    world.reaches(&old, "Applied").await;
    world.reaches(&new, "Policy Override").await;

    world.override_policies("owner", &new).await.unwrap();

    let waiting = world.run(&new).await;
    assert!(waiting.waits_for().is_some_and(|what| what.contains("approval")), "{:?}", waiting.waits_for());
    for user in ["admin", "owner"] {
        world.client(user).confirm_run(&new.id, None, None).await.unwrap();
    }
    world.reaches(&new, "Applied").await;
}

#[tokio::test]
async fn only_a_plan_with_a_full_refresh_ends_a_pause() {
    let world = both(Setup::new(), "").start();
    for (name, stays) in [("new", true), ("old", false)] {
        world.workspace(name).await;
        ok(&world, &format!("workspace pause {name}"));

        let run = world.queue_as("operator", name, minimal(auto_apply())).await;
        world.confirm(&world.reaches(&run, "Needs Confirmation").await).await;
        world.reaches(&run, "Applied").await;

        let reasons = &json_of(&world, &format!("workspace show {name}"))["status"]["flags"];
        assert_eq!(reasons[0].is_object(), stays, "{name}");
    }
}

#[tokio::test]
async fn drift_check_after_a_minimal_refresh_reads_everything() {
    let world = both(Setup::new(), "drift_detection {}").start();
    world.reaches(&world.queue_as("operator", "new", minimal(auto_apply())).await, "Applied").await;

    ok(&world, "drift check new");

    let drift = world.client("owner").drift(Some(&world.workspace("new").await.id)).await.unwrap();
    let check = world.client("owner").run(drift[0].check.run.as_ref().unwrap()).await.unwrap();
    assert_eq!(check.signalbox.refresh_used, Some(Refresh::Full));
    let log = world.log(&check, Stage::Plan).await;
    assert!(log.contains("Refreshing state") && !log.contains(RECEIVED), "{log}");
}
