//! Messages to Slack and Microsoft Teams.

mod errors;
mod stand_in;

use std::collections::HashSet;

use serde_json::json;

use self::stand_in::Chat;
use crate::support::{Setup, WAIT_TIMEOUT, World, hook, receiver, terraform, wait_for};

const MESSAGE: &str = "Tag <!channel> [all](https://example.com)";
const UNFINISHED: &str = "SELECT count(*) FROM deliveries WHERE due_at IS NOT NULL";

/// Gives each workspace a notification of its own for each of these types and URLs.
fn notifying(receivers: &[(&str, &str)]) -> Setup {
    let triggers = json!(["run:needs_attention", "run:completed", "run:errored"]);
    let blocks = String::from_iter(receivers.iter().map(|(kind, url)| {
        format!("notification {kind:?} {{\ntype = {kind:?}\nurl = {url:?}\ntriggers = {triggers}\n}}\n")
    }));
    Setup::new().block(&format!("workspace_defaults {{\n{blocks}}}"))
}

async fn queue_change(world: &World, workspaces: &[impl AsRef<str>]) -> Vec<client::Run> {
    let new = client::NewRun {
        message: Some(MESSAGE.into()),
        change_key: Some("wide".into()),
        ..client::NewRun::default()
    };
    let mut runs = Vec::new();
    for name in workspaces {
        let id = world.workspace(name.as_ref()).await.resource.id;
        runs.push(world.client("operator").create_run(&id, &new).await.unwrap());
    }
    runs
}

async fn counts(world: &World, query: &'static str, expected: i64) {
    wait_for(query, async || (world.count(query).await == expected).then_some(())).await;
}

#[tokio::test]
async fn wide_change_is_one_message_and_survives_a_rate_limit_and_a_crash() {
    let (slack, teams, (generic, requests)) = (Chat::slack(), Chat::teams(), receiver(&[200]));
    let names = Vec::from_iter((0..12).map(|number| format!("w{number:02}")));
    let setup = notifying(&[("slack", &slack.url), ("microsoft-teams", &teams.url), ("generic", &generic)]);
    let setup = names.iter().fold(setup, |setup, name| setup.workspace(name, terraform::SIMPLE));
    let mut world = setup.server("max_concurrent_runs = 2").start();
    slack.limit_next_request(20);
    let runs = queue_change(&world, &names).await;

    let card = teams.shows(1).await.remove(0);
    let link = format!("/app/acme/changes/{}|View the change>", runs[0].signalbox.change.as_deref().unwrap());
    let heading = "Run Needs Attention in 12 workspaces of acme: 12 Needs Confirmation";
    assert!(card.starts_with(&format!("{heading}\n{MESSAGE}\nQueued by operator\n")), "{card}");
    let told = names.iter().map(|_| requests.recv_timeout(*WAIT_TIMEOUT).unwrap().0["run_id"].clone());
    assert_eq!(HashSet::<_>::from_iter(told), runs.iter().map(|run| json!(run.id)).collect());

    counts(&world, "SELECT count(*) FROM deliveries WHERE answer LIKE '%\"code\":429%'", 12).await;
    counts(&world, UNFINISHED, 12).await;
    world.kill_daemon();
    world.start_daemon();
    world.confirm(&runs[11]).await;
    assert!(teams.shows(2).await[1].starts_with("Run Completed in acme/w11: Applied\n"));

    let messages = slack.shows(2).await;
    assert!(messages[0].contains("in 11 workspaces of acme: 11 Needs Confirmation\nTag &lt;!channel&gt;"));
    assert!(messages[1].starts_with("*Run Completed* in acme/w11: Applied\n"), "{messages:#?}");
    for (text, more) in [(&card, 2), (&messages[0], 1)] {
        let listed =
            format!("/runs/{}|w09>: 1 to add, 0 to change, 0 to destroy\nand {more} more\n", runs[9].id);
        assert!(text.contains(&listed) && text.ends_with(&link), "{text}");
    }
    counts(&world, UNFINISHED, 0).await;
    assert_eq!(slack.shows(2).await, messages);
    assert!(!world.daemon().log().contains(&slack.url) && !world.database_contains(&slack.url));
}

#[tokio::test]
async fn stuck_workspace_holds_back_neither_errors_nor_old_news() {
    let slack = Chat::slack();
    let setup = notifying(&[("slack", &slack.url)]);
    let gate = setup.gate("plan");
    let stuck = hook("before_plan", &gate.wait_command());
    let mut world = setup
        .workspace_with("stuck", terraform::SIMPLE, |workspace| workspace.with(&stuck))
        .workspace("app", terraform::SIMPLE)
        .workspace("net", terraform::SIMPLE)
        .workspace("broken", terraform::BROKEN_PLAN)
        .start();
    queue_change(&world, &["stuck", "app", "net", "broken"]).await;
    assert!(slack.shows(1).await[0].starts_with("*Run Errored* in acme/broken"));

    counts(&world, "SELECT count(*) FROM deliveries WHERE event LIKE '%needs-attention%'", 2).await;
    counts(&world, UNFINISHED, 2).await;
    // Leave a few seconds of the minute that the two events wait.
    let older = "strftime('%Y-%m-%dT%H:%M:%SZ', 'now', '-55 seconds')";
    world.restart_after_sql(&format!("UPDATE deliveries SET event = json_set(event, '$.at', {older})")).await;
    assert!(slack.shows(2).await[1].starts_with("*Run Needs Attention* in 2 workspaces of acme"));
    gate.open();
    assert!(slack.shows(3).await[2].starts_with("*Run Needs Attention* in acme/stuck"));
}

#[tokio::test]
async fn teams_notification_is_created_with_the_cli() {
    let (teams, world) = (Chat::teams(), Setup::new().workspace("net", terraform::SIMPLE).start());
    let create =
        ["--json", "notification", "create", "ops", "-w", "net", "--type", "microsoft-teams", "--url"];
    let output = world.cli("admin").args(create).arg(&teams.url).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("\"microsoft-teams\""), "{output:?}");
    assert_eq!(teams.shows(1).await, ["Verification of the notification"]);
}
