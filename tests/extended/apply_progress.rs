//! The progress of an apply in the API, the CLI and the web UI.

use client::Stage;
use serde_json::{Value, json};

use crate::page::Visitor;
use crate::support::{Setup, Terminal, auto_apply, wait_for};

#[tokio::test]
async fn partial_failure_is_reported_live_and_after_restart() {
    let setup = Setup::new();
    let gate = setup.gate("apply");
    let main_tf = format!(
        r#"
        resource "terraform_data" "first" {{ for_each = toset(["a: <b>"]) }}
        resource "terraform_data" "fails" {{
          depends_on = [terraform_data.first]
          provisioner "local-exec" {{ command = "echo 'terraform_data.never: Creating...'; {}; exit 1" }}
        }}
        resource "terraform_data" "never" {{ depends_on = [terraform_data.fails] }}
        "#,
        gate.wait_command()
    );
    let mut world = setup.workspace("net", &main_tf).start();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    let path = format!("/app/acme/workspaces/net/runs/{}", run.id);
    gate.reached().await;

    let live = "1 of 3 done, 1 running, 1 waiting";
    let client = world.client("reader");
    wait_for(live, async || {
        client.apply_progress(&run.id, None).await.unwrap().filter(|progress| progress.in_one_line() == live)
    })
    .await;
    let visitor = Visitor::sign_in(&world, "reader").await;
    for url in [path.clone(), format!("{path}/progress/part")] {
        let (_, page) = visitor.get(&url).await;
        assert!(page.contains(live) && page.contains("data-poll") && !page.contains("a: <b>"), "{page}");
    }
    let mut follow = world.cli("reader");
    follow.args(["logs", &run.id, "--follow"]);
    let mut terminal = Terminal::start(follow);
    terminal.shows("1 of 3 done, 1 running", 1).await;

    gate.open();
    let ended = "1 of 3 done, 1 failed, 1 never started";
    terminal.shows(ended, 1).await;
    assert!(!terminal.ends().await.success());
    world.stop_daemon();
    world.start_daemon();

    let cli = |arguments: &[&str]| {
        let output = world.cli("reader").args(arguments).output().unwrap();
        (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
    };
    let failed = "+ terraform_data.fails  creating failed: local-exec provisioner error";
    let (shown, _) = cli(&["run", "show", &run.id]);
    assert!(shown.contains(ended) && shown.contains(failed), "{shown}");
    let (log, notes) = cli(&["logs", &run.id, "--follow"]);
    assert!(notes.contains(failed) && !log.contains("of 3 done"), "{log}{notes}");
    assert!(!world.log(&run, Stage::Apply).await.contains("of 3 done"));
    let document: Value = serde_json::from_str(&cli(&["run", "show", &run.id, "--json"]).0).unwrap();
    let progress = &document["apply_progress"];
    let resources = progress["resources"].as_array().unwrap().iter();
    let statuses: Value =
        resources.map(|resource| json!([resource["address"], resource["status"]])).collect();
    let expected = json!([
        ["terraform_data.fails", "failed"],
        ["terraform_data.never", "not-started"],
        ["terraform_data.first[\"a: <b>\"]", "done"],
    ]);
    assert_eq!((statuses, &progress["has_gaps"]), (expected, &json!(false)));

    let visitor = Visitor::sign_in(&world, "reader").await;
    let (_, page) = visitor.get(&path).await;
    assert!(page.contains(ended) && page.contains("apply errored") && !page.contains("data-poll"), "{page}");
    assert!(visitor.get(&format!("{path}/progress")).await.1.contains("terraform_data.never"));
    let stranger = Visitor::sign_in(&world, "stranger").await;
    assert_eq!(stranger.get(&format!("{path}/progress")).await.0, 404);
}
