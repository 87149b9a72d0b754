//! The home page and `signalbox status`.

use client::{NewRun, Stage};
use serde_json::json;

use super::{each, json_of, ok, piped};
use crate::page::Visitor;
use crate::support::{Setup, World, hook, terraform, wait_for};

fn status(world: &World, user: &str) -> String {
    let (code, text, errors) = piped(world, user, "status", "");
    assert_eq!(code, 0, "{errors}");
    text
}

#[tokio::test]
async fn says_who_holds_the_slots() {
    let setup = Setup::new().server("max_concurrent_runs = 1");
    let gate = setup.gate("plan");
    let slow = hook("before_plan", &gate.wait_command());
    let world = ["a", "b", "c"]
        .iter()
        .fold(setup, |setup, name| setup.workspace_with(name, terraform::SIMPLE, |one| one.with(&slow)))
        .start();
    world.workspace("c").await;
    ok(&world, "run start * --message Upgrade");

    let busy = wait_for("one run has the slot, and two wait for it", async || {
        Some(json_of(&world, "status")).filter(|overview| gate.arrivals() == 1 && overview["queued"] == 2)
    })
    .await;

    let item = &busy["in_progress"]["items"][0];
    assert_eq!(
        [&busy["slots_held"], &busy["slots"], &busy["in_progress"]["total"], &item["runs"]],
        [1, 1, 1, 3]
    );
    let holder = item["workspaces"][0].as_str().unwrap();
    assert_eq!(item["detail"], format!("Running in {holder}. 2 queued."));
    let listed = ok(&world, "run list");
    assert_eq!(listed.matches("  Queued  ").count(), 2, "{listed}");
    assert!(
        listed.contains("Queued: next in line for a slot.") && listed.contains("Queued: second in line"),
        "{listed}"
    );
    // Programs get the statuses that they always got.
    let labels = each(&json_of(&world, "run list")["runs"], "label").to_string();
    assert!(labels.contains("Pending") && !labels.contains("Queued"), "{labels}");

    gate.open();
    assert_eq!(piped(&world, "owner", "change show latest --follow", "").0, 4);
    let text = status(&world, "operator");
    assert!(
        text.contains("Waiting for you\n  Needs Confirmation  Upgrade\n    a, b, c · +3 ~0 -0"),
        "{text}"
    );
    assert!(text.contains("signalbox change show chg-") && !text.contains("In progress"), "{text}");
    let text = status(&world, "reader");
    assert!(text.contains("Nothing waits for you") && text.contains("Waiting for others"), "{text}");

    ok(&world, "change confirm NEWEST --yes --follow");
    let done = json_of(&world, "status");
    assert_eq!(each(&done["recently_applied"]["items"], "detail"), json!(["Confirmed by owner."]));
    assert_eq!([&done["recently_applied"]["items"][0]["workspace_count"], &done["for_you"]["total"]], [3, 0]);
}

#[tokio::test]
async fn equal_failures_are_one_item_until_they_are_mended() {
    let world = Setup::new()
        .workspace("a", terraform::BROKEN_PLAN)
        .workspace("b", terraform::BROKEN_PLAN)
        .workspace_with("c", terraform::SIMPLE, |c| c.with("depends_on = [\"a\"]"))
        .start();
    world.workspace("c").await;
    assert_eq!(piped(&world, "owner", "run start * --follow", "").0, 1);

    let text = status(&world, "reader");
    assert!(text.contains("Plan Errored  Run by owner\n    a, b · "), "{text}");
    assert!(
        text.contains("All 2 failed with the same error: ") && text.contains("This holds 1 later run"),
        "{text}"
    );

    for name in ["a", "b"] {
        std::fs::write(world.source(name).join("main.tf"), terraform::SIMPLE).unwrap();
    }
    ok(&world, "change discard latest --yes");
    ok(&world, "run start * --auto-apply --follow");
    assert!(!status(&world, "reader").contains("Needs attention"));
}

#[tokio::test]
async fn shows_nothing_of_workspaces_that_the_viewer_may_not_read() {
    let hidden = |name: &str, source: &str| {
        format!("workspace \"{name}\" {{\nsource \"directory\" {{\npath = \"./sources/{source}\"\n}}\n}}")
    };
    let world = Setup::new()
        .workspace_with("open", terraform::SIMPLE, |open| open.with("depends_on = [\"secret-broken\"]"))
        .workspace("spare", terraform::BROKEN_PLAN)
        .block(
            &[
                hidden("secret-waits", "open"),
                hidden("secret-applied", "open"),
                hidden("secret-broken", "spare"),
            ]
            .join("\n"),
        )
        .start();
    world.workspace("secret-broken").await;
    let run = NewRun { message: Some("secret message".into()), ..NewRun::default() };
    world.reaches(&world.queue_as("owner", "secret-waits", run).await, "Needs Confirmation").await;
    ok(&world, "run start secret-applied --auto-apply --follow --message secret");
    assert_eq!(piped(&world, "owner", "run start *en --follow --message Shared", "").0, 1);

    let all = status(&world, "owner");
    assert!(
        ["secret-waits", "secret-applied", "secret-broken"].iter().all(|name| all.contains(name)),
        "{all}"
    );
    let page = Visitor::sign_in(&world, "reader").await.get("/app/acme").await.1;
    for text in [status(&world, "reader"), piped(&world, "reader", "status --json", "").1, page] {
        assert!(
            text.contains("Held, because a workspace that you may not read")
                && !text.contains("secret")
                && !text.contains("precondition"),
            "{text}"
        );
    }
    assert!(status(&world, "reader").starts_with("acme: 2 workspaces"));
}

#[tokio::test]
async fn run_show_says_each_thing_once() {
    let rule = "approval \"two\" {\nworkspaces = [\"net\"]\ncount = 1\n}";
    let world = Setup::new().workspace("net", terraform::SIMPLE).block(rule).start();
    assert_eq!(piped(&world, "planner", "run start net", "").0, 0);
    let for_author = wait_for("the plan waits for approvals", async || {
        Some(piped(&world, "planner", "run show net", "").1)
            .filter(|text| text.contains("Waiting for 2 approvals"))
    })
    .await;
    assert_eq!(
        for_author.matches("Waiting for 2 approvals from admin, operator or owner.").count(),
        1,
        "{for_author}"
    );
    assert!(!for_author.contains("run confirm"), "{for_author}");

    let text = ok(&world, "run show net");

    assert!(
        text.contains("Next\n  This plan needs 2 approvals. You can give one.\n  signalbox run confirm"),
        "{text}"
    );
    assert_eq!((text.matches("run confirm").count(), text.contains("needs-approval")), (1, false), "{text}");
    assert!(ok(&world, "run show net --verbose").contains("[needs-approval]"));
    assert_eq!(json_of(&world, "run show net")["next_step"]["offer"], "approve");
}

async fn status_of(world: &World, workspace: &str) -> &'static str {
    world.workspace(workspace).await;
    world.client("reader").workspace_with_status(workspace).await.unwrap().status.summary.label()
}

#[tokio::test]
async fn failed_apply_needs_attention_until_a_whole_run_succeeds() {
    let world = Setup::new().workspace("net", terraform::BROKEN_APPLY).start();
    assert_eq!(status_of(&world, "net").await, "Unknown");
    world.auto_applies("net", "Apply Errored").await;

    let dropped = world.reaches(&world.queue("net").await, "Needs Confirmation").await;
    ok(&world, &format!("run discard {}", dropped.id));
    ok(&world, "workspace resume net");
    ok(&world, "run start net --target terraform_data.first --auto-apply --follow");

    assert_eq!(status_of(&world, "net").await, "Partly applied");
    assert!(status(&world, "reader").contains("Needs attention\n  Apply Errored"));

    std::fs::write(world.source("net").join("main.tf"), terraform::SIMPLE).unwrap();
    ok(&world, "run start net --auto-apply --follow");
    assert_eq!(status_of(&world, "net").await, "Up to date");
    assert!(!status(&world, "reader").contains("Needs attention"));

    std::fs::write(world.source("net").join("more.tf"), "resource \"terraform_data\" \"more\" {}").unwrap();
    let waiting = world.reaches(&world.queue("net").await, "Needs Confirmation").await;
    assert_eq!(status_of(&world, "net").await, "Behind");
    ok(&world, &format!("run discard {}", waiting.id));
    assert_eq!(status_of(&world, "net").await, "Paused");
    ok(&world, "workspace resume net");
    ok(&world, "run start net --auto-apply --follow");
    ok(&world, "run start net --destroy --auto-apply --follow");
    assert_eq!(status_of(&world, "net").await, "Destroyed");
    assert!(status(&world, "reader").contains("Applied  Destroy: Run by owner"));
}

#[tokio::test]
async fn interrupted_apply_needs_attention() {
    let (world, run, gate) = Setup::new().applying().await;
    world.cancel(&run).await;
    wait_for("Terraform is interrupted", async || {
        world.log(&run, Stage::Apply).await.contains("Interrupt received").then_some(())
    })
    .await;
    gate.open();
    world.reaches(&run, "Canceled").await;

    assert_eq!(status_of(&world, "net").await, "Partly applied");
    assert!(status(&world, "reader").contains("Needs attention\n  Canceled"));
}

#[tokio::test]
async fn failed_hook_is_no_success() {
    let world = Setup::new()
        .workspace_with("net", terraform::SIMPLE, |net| net.with(&hook("after_apply", "exit 1")))
        .start();
    world.auto_applies("net", "Applied").await;

    let text = status(&world, "reader");

    assert!(text.contains("Needs attention") && !text.contains("Recently applied"), "{text}");
    assert_eq!(status_of(&world, "net").await, "Hook failed");
}

#[tokio::test]
async fn run_behind_another_change_is_listed() {
    let world = Setup::new().workspace("a", terraform::SIMPLE).workspace("b", terraform::SIMPLE).start();
    world.reaches(&world.queue("a").await, "Needs Confirmation").await;
    assert_eq!(piped(&world, "owner", "run start * --follow --message Later", "").0, 4);

    let text = status(&world, "owner");

    assert!(
        text.contains("Needs Confirmation  Later\n    b · ") && text.contains("Pending  Later\n    a · "),
        "{text}"
    );
}

#[tokio::test]
async fn paused_workspace_and_pool_without_agents_need_attention() {
    let pool = format!("agent_pool \"edge\" {{\ntoken_sha256 = \"{}\"\n}}", "a".repeat(64));
    let world = Setup::new()
        .block(&pool)
        .workspace_with("far", terraform::SIMPLE, |far| far.with("agent_pool = \"edge\""))
        .workspace_with("net", terraform::SIMPLE, |net| net.with("auto_apply = true"))
        .start();
    let manual = NewRun { auto_apply: Some(false), ..NewRun::default() };
    let run = world.reaches(&world.queue_as("operator", "net", manual).await, "Needs Confirmation").await;
    ok(&world, &format!("run discard {}", run.id));
    world.queue("far").await;

    let text = wait_for("the run is offered to the pool", async || {
        Some(status(&world, "reader")).filter(|text| text.contains("start an agent in the pool edge"))
    })
    .await;

    assert!(text.contains("Paused  owner stopped") && !text.contains("In progress"), "{text}");
    assert_eq!(status_of(&world, "net").await, "Paused");
}
