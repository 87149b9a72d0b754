//! What the CLI and the web UI say about plans that wait for approvals, or for the end of a freeze.

use std::collections::BTreeSet;

use client::NewRun;
use serde_json::{Value, json};

use super::{each, fails, json_of, ok, piped};
use crate::page::Visitor;
use crate::support::{Forge, Setup, World, auto_apply, terraform, wait_for};

async fn page(world: &World, user: &str, path: &str) -> String {
    Visitor::sign_in(world, user).await.get(&format!("/app/acme/{path}")).await.1
}

/// Starts a change during a freeze. `a` is confirmed, `b` is auto-applied, and `c` is undecided.
async fn frozen_change() -> World {
    let setup = Setup::new().workspace("a", terraform::SIMPLE).workspace("c", terraform::SIMPLE);
    let world = setup.workspace_with("b", terraform::SIMPLE, |b| b.with("auto_apply = true")).start();
    world.workspace("c").await;
    ok(&world, "freeze start * --reason incident");
    assert_eq!(piped(&world, "owner", "run start * --follow", "").0, 4);
    ok(&world, "change confirm NEWEST --only a --yes");
    world
}

#[tokio::test]
async fn confirmed_plan_in_freeze_asks_for_nothing() {
    let world = frozen_change().await;
    for list in ["run list", "workspace list", "change show latest"] {
        let text = ok(&world, list);
        assert_eq!(text.lines().filter(|row| row.contains("  Confirmed, frozen")).count(), 2, "{text}");
    }
    let changes = ok(&world, "change list");
    assert!(changes.contains("2 Confirmed, frozen") && changes.contains("1 Needs Confirmation"), "{changes}");
    let (run, text) = (json_of(&world, "run show a"), ok(&world, "run show a"));
    assert_eq!(
        [&run["status"], &run["state"], &run["label"]],
        ["planned", "Needs Confirmation", "Confirmed, frozen"]
    );
    assert!(!text.contains("run confirm") && text.contains("owner confirmed the plan"), "{text}");
    assert!(each(&run["events"], "action").as_array().unwrap().contains(&json!("approved")));
    fails(&world, "operator", "change confirm NEWEST --only a --yes", 1, "confirmed already");

    let html = page(&world, "operator", &format!("workspaces/a/runs/{}", run["id"].as_str().unwrap())).await;
    assert!(html.contains("Confirmed, frozen") && !html.contains("/apply\""), "{html}");
    for (tab, expected) in [("needs-somebody", [false, false, true]), ("under-way", [true, true, false])] {
        let html = page(&world, "operator", &format!("workspaces?show={tab}")).await;
        assert_eq!(["a", "b", "c"].map(|name| html.contains(&format!("workspaces/{name}\""))), expected);
    }

    let names = |arguments| {
        let applies = json_of(&world, arguments)["applies"].clone();
        BTreeSet::from_iter(applies.as_array().unwrap().iter().map(|run| run["workspace"].to_string()))
    };
    assert_eq!(Vec::from_iter(names("freeze end --dry-run")), ["\"a\"", "\"b\""]);
    ok(&world, "freeze start b --reason another");
    assert_eq!(Vec::from_iter(names("freeze end *")), ["\"a\""]);
    let ended = ok(&world, "freeze end");
    assert!(ended.contains("starts these applies") && ended.contains("  b  "), "{ended}");
}

#[tokio::test]
async fn change_discard_stops_frozen_plans() {
    let world = frozen_change().await;
    assert_eq!(ok(&world, "change discard latest --yes").matches("discarded").count(), 3);
    assert!(!ok(&world, "freeze end").contains("applies"));
    let states = each(&json_of(&world, "change show latest")["runs"], "state_name");
    assert_eq!(states, json!(["Discarded", "Canceled", "Discarded"]));
}

#[tokio::test]
async fn change_discard_names_runs_that_it_cannot_stop() {
    let setup = Setup::new();
    let gate = setup.gate("apply");
    let setup = setup.workspace_with("a", &terraform::gated_apply(&gate), |a| a.with("auto_apply = true"));
    let world = setup.workspace_with("b", terraform::SIMPLE, |b| b.with("depends_on = [\"a\"]")).start();
    world.workspace("b").await;
    ok(&world, "run start *");
    gate.reached().await;
    let (status, stdout, stderr) = piped(&world, "owner", "change discard latest --yes", "");
    assert!(status == 1 && stderr.contains("signalbox change cancel chg-"), "{stderr}");
    let outcomes = Vec::from_iter(stdout.lines().map(|line| (&line[..1], line.contains("not discarded"))));
    assert_eq!(outcomes, [("b", false), ("a", true)], "{stdout}");
    assert!(stdout.contains("the workspace is paused"), "{stdout}");
    assert!(ok(&world, "workspace list").contains("a (paused by owner)"));
}

#[tokio::test]
async fn confirmations_cover_only_warnings_that_were_shown() {
    let world = Setup::new()
        .workspace_with("net", terraform::SIMPLE, |net| net.with("confirm_first_plan = true"))
        .start();
    world.workspace("net").await;
    piped(&world, "owner", "run start ne* --follow", "");
    fails(&world, "owner", "change confirm NEWEST --yes", 1, "add --include net");
    let run =
        world.client("owner").run(json_of(&world, "run show net")["id"].as_str().unwrap()).await.unwrap();

    let (visitor, path) =
        (Visitor::sign_in(&world, "owner").await, format!("/app/acme/workspaces/net/runs/{}", run.id));
    let html = visitor.post(&format!("{path}/apply"), "token=0000&applies=true").await.unwrap_err();
    assert!(html.contains("Not done") && html.contains("first plan"), "{html}");

    ok(&world, "freeze start net --reason incident");
    let form = "code.frozen=frozen&reason=x";
    visitor.post(&format!("{path}/override"), form).await.unwrap_err();
    let (status, _, stderr) = piped(&world, "operator", &format!("run confirm {}", run.id), "");
    assert!(status == 0 && stderr.contains("first plan"), "{stderr}");
    let shown = visitor.shown(&path, "/override").await;
    visitor.post(&format!("{path}/override"), &format!("{form}&{shown}")).await.unwrap();
    world.reaches(&run, "Applied").await;
}

#[tokio::test]
async fn authors_are_named_and_owners_see_deadlocks() {
    let rule = "approval \"ops\" {\nworkspaces = [\"net\"]\nteams = [\"operators\"]\n}";
    let world = Setup::new().workspace("net", terraform::SIMPLE).block(rule).start();
    let run =
        world.reaches(&world.queue_as("operator", "net", auto_apply()).await, "Needs Confirmation").await;
    let text = piped(&world, "operator", "run show net", "").1;
    assert!(text.contains("Needs Approval") && text.contains("Authors     operator"), "{text}");
    assert!(!text.contains("apply the plan"), "{text}");
    let html = page(&world, "operator", &format!("workspaces/net/runs/{}", run.id)).await;
    assert!(html.contains("id=\"authors\">operator<") && !html.contains("/apply\""), "{html}");

    assert!(ok(&world, "run waiting").contains(&format!("{} cannot get its approvals", run.id)));
    assert!(page(&world, "owner", "approvals").await.contains("Cannot get its approvals"));
    assert_eq!(piped(&world, "admin", "run waiting", "").1, "");
}

#[tokio::test]
async fn change_of_a_push_includes_the_destroy_of_a_deleted_root() {
    let setup = Setup::new();
    let roots = ["a/main.tf", "b/main.tf", "c/main.tf"].map(|file| (file, terraform::SIMPLE));
    let forge = Forge::start(setup.path(), &roots);
    let block =
        format!("workspace \"live\" {{\n{}\ndiscover = [\"*\"]\nvcs {{ push = true }}\n}}", forge.source());
    let world = setup.block(&forge.connection()).block(&block).start();
    world.workspace("live-a").await;
    let first = world
        .reaches(&world.queue_as("owner", "live-a", NewRun::default()).await, "Needs Confirmation")
        .await;
    ok(&world, &format!("run confirm {} --follow", first.id));
    let commit = forge.push(&[("a/main.tf", ""), ("b/more.tf", "# More.")]);
    ok(&world, "vcs sync");
    let change = wait_for("the change has both runs", async || {
        let change =
            serde_json::from_str::<Value>(&piped(&world, "owner", "change show latest --json", "").1).ok()?;
        (change["runs"].as_array()?.len() == 2).then_some(change)
    })
    .await;
    assert_eq!(each(&change["runs"], "workspace"), json!(["live-b", "live-a"]));
    assert_eq!(
        [&change["cause"], &change["commit"], &change["title"]],
        ["push", &commit, "Edit <a/main.tf>"]
    );
}

#[tokio::test]
async fn page_of_waiting_plans_counts_only_those_that_wait_for_the_user() {
    let world = frozen_change().await;
    let client = world.client("owner");
    for (first, count, expected) in [(0, 1, &["c"][..]), (0, 0, &[]), (1, 50, &[])] {
        let found = client.awaited_approvals_from(first, count).await.unwrap();
        assert_eq!(Vec::from_iter(found.iter().map(|run| run.workspace.as_str())), expected);
    }
    let html = page(&world, "owner", "approvals").await;
    assert!(html.contains("workspaces/c/runs") && !html.contains("rel=\"next\""), "{html}");
    let html = page(&world, "owner", "approvals?page=2").await;
    assert!(html.contains("No further plan") && html.contains("href=\"?page=1\""), "{html}");
}

#[tokio::test]
async fn stored_diff_is_masked_and_replaced_if_it_is_lost() {
    let main = |index: u8| {
        format!(
            "variable \"texts\" {{}}\nresource \"terraform_data\" \"login\" {{ input = var.texts[{index}] }}"
        )
    };
    let secrets = r#"sensitive_variables = { texts = ["SECRET-1", "SECRET-2"] }"#;
    let mut world = Setup::new().workspace_with("net", &main(0), |net| net.with(secrets)).start();
    world.auto_applies("net", "Applied").await;
    std::fs::write(world.source("net").join("main.tf"), main(1)).unwrap();
    assert_eq!(piped(&world, "owner", "run start net* --follow", "").0, 4);
    let entries = |path| std::fs::read_dir(path).into_iter().flatten().map(|entry| entry.unwrap().path());
    let blobs = entries(world.data_dir().join("blobs")).flat_map(entries);
    let texts = blobs.filter_map(|path| Some((std::fs::read_to_string(&path).ok()?, path)));
    let diffs =
        Vec::from_iter(texts.filter(|(text, _)| review::stored_diff::read(text.as_bytes()).is_some()));
    let [(text, path)] = &diffs[..] else { panic!("{diffs:?}") };
    assert!(text.contains("input") && !text.contains("SECRET"), "{text}");

    let shown = json_of(&world, "change show latest");
    assert!(shown["edits"].to_string().contains("terraform_data.login"), "{shown}");
    world.stop_daemon();
    std::fs::remove_file(path).unwrap();
    world.start_daemon();
    let again = json_of(&world, "change show latest");
    assert_eq!([&again["edits"], &again["groups"]], [&shown["edits"], &shown["groups"]]);
}

#[tokio::test]
async fn change_outlives_the_workspace_of_its_first_run() {
    let world = Setup::new().workspace("a", terraform::SIMPLE).workspace("b", terraform::SIMPLE).start();
    world.workspace("b").await;
    assert_eq!(piped(&world, "owner", "run start * --follow", "").0, 4);
    let runs = world.client("owner").awaited_approvals().await.unwrap();
    let [first, second] = &runs[..] else { panic!("{runs:?}") };
    let old = format!("workspace \"{}\"", first.workspace);
    world.change_config(|text| text.replace(&old, "workspace \"c\"")).await;
    ok(&world, &format!("workspace delete {} --force --yes", first.workspace));

    assert!(ok(&world, "change list").contains("1 Needs Confirmation"));
    assert_eq!(each(&json_of(&world, "change show latest")["runs"], "id"), json!([second.run]));
    ok(&world, "change discard latest --yes");
}

#[tokio::test]
async fn followed_confirmation_names_the_runs_that_it_leaves_out() {
    let world = Setup::new().workspace("a", terraform::SIMPLE).workspace("b", "invalid").start();
    world.workspace("b").await;
    assert_eq!(piped(&world, "owner", "run start * --follow", "").0, 1);
    let (status, _, notes) = piped(&world, "owner", "change confirm NEWEST --yes --follow", "");
    assert!(status == 0 && notes.contains("this result leaves out 1 other run;"), "{notes}");
}
