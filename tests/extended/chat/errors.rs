//! What a message says about failed runs, and what it leaves out about replaced ones.

use client::{NewRun, RunVariable};

use super::stand_in::Chat;
use super::{UNFINISHED, counts, notifying, queue_change};
use crate::run_tasks::{send_result, task};
use crate::support::policies::HARD;
use crate::support::{World, auto_apply, hook, next_request, terraform};

const SECRET: &str = "hunter2-hunter2";
const OWN_SECRET: &str = "Only-0f-This-Run";
const WITH_SECRET: &str = r#"sensitive_environment = { PASSWORD = "hunter2-hunter2" }"#;
const HOUR: u64 = 3600;

const MARKUP: &str = "<!channel> *all* [x](https://example.com)";
const LEAKY_APPLY: &str = r#"
resource "terraform_data" "db" {
  provisioner "local-exec" {
    command = "seq 500; echo refused $PASSWORD; exit 3"
  }
}
"#;

/// Restarts the daemon after Slack has asked for an hour's pause, as if that were over.
async fn restart_after_the_pause(world: &mut World, slack: &Chat) {
    counts(world, "SELECT min(1, count(*)) FROM deliveries WHERE answer LIKE '%\"code\":429%'", 1).await;
    slack.lift_limit();
    world.restart_after_sql("UPDATE deliveries SET answer = NULL").await;
}

#[tokio::test]
async fn message_has_the_masked_error_of_each_stage() {
    let (slack, teams) = (Chat::slack(), Chat::teams());
    let broken = terraform::BROKEN_PLAN.replace("one is not two", &format!("{MARKUP} {SECRET}"));
    let world = notifying(&[("slack", &slack.url), ("microsoft-teams", &teams.url)])
        .workspace_with("plan", &broken, |plan| plan.with(WITH_SECRET))
        .workspace_with("hook", terraform::SIMPLE, |early| {
            early.with(&hook("before_plan", "echo No cake >&2; exit 7"))
        })
        .workspace("policy", terraform::SIMPLE)
        .policy_set("rules", "policy", HARD.0, HARD.1)
        .workspace_with("apply", LEAKY_APPLY, |apply| apply.with(WITH_SECRET))
        .workspace_with("late", terraform::SIMPLE, |late| late.with(&hook("after_apply", "exit 7")))
        .start();
    let expected = [
        (
            "plan",
            vec![
                "plan exited with 1: Resource precondition failed, on main.tf line".to_owned(),
                format!("{MARKUP} ****"),
            ],
        ),
        ("hook", ["before_plan", "exited with 7", "No cake"].map(str::to_owned).into()),
        ("policy", vec!["policy rules/never failed (hard-mandatory)".to_owned()]),
        (
            "apply",
            vec![
                "apply exited with 1: local-exec provisioner error".to_owned(),
                "\n500\nrefused ****\n".to_owned(),
            ],
        ),
        ("late", vec!["the apply succeeded, but".to_owned()]),
    ];
    for (name, _) in &expected {
        world.queue_as("operator", name, auto_apply()).await;
    }

    let unescaped = |text: String| text.replace("&lt;", "<").replace("&gt;", ">");
    let in_slack = Vec::from_iter(slack.shows(5).await.into_iter().map(unescaped));
    for messages in [in_slack, teams.shows(5).await] {
        for (name, parts) in &expected {
            let message = messages.iter().find(|text| text.contains(&format!(" in acme/{name}: "))).unwrap();
            assert!(
                parts.iter().all(|part| message.contains(part)) && !message.contains(SECRET),
                "{message}"
            );
            assert!(message.lines().count() < 20, "{message}");
        }
    }
}

#[tokio::test]
async fn run_tasks_message_is_masked_with_secrets_that_end_with_the_run() {
    let slack = Chat::slack();
    let code = format!("{}\nvariable \"key\" {{ sensitive = true }}", terraform::SIMPLE);
    let mut world =
        notifying(&[("slack", &slack.url)]).workspace_with("net", &code, |net| net.with(WITH_SECRET)).start();
    let requests = task(&world, "costs", &["post_plan"]).await;
    slack.limit_next_request(HOUR);
    let variables = vec![RunVariable { key: "key".to_owned(), value: format!("{OWN_SECRET:?}") }];
    world.queue_as("operator", "net", NewRun { variables, ..NewRun::default() }).await;
    let (question, _) = next_request(requests).await;
    assert_eq!(send_result(&question, "failed", &format!("found {OWN_SECRET} and {SECRET}")).await, 200);

    restart_after_the_pause(&mut world, &slack).await;

    let message = slack.shows(1).await.remove(0);
    assert!(message.contains("the run task costs objects: found **** and ****\n"), "{message}");
}

#[tokio::test]
async fn delayed_messages_say_each_error_once_and_leave_out_replaced_plans() {
    let slack = Chat::slack();
    let setup = notifying(&[("slack", &slack.url)]);
    let mended = setup.shared("mended");
    let flaky = hook("before_plan", &format!("test -e {}", mended.display()));
    let mut world = setup
        .workspace("app", terraform::BROKEN_PLAN)
        .workspace("db", terraform::BROKEN_PLAN)
        .workspace("dns", "resource {")
        .workspace_with("flaky", terraform::SIMPLE, |workspace| workspace.with(&flaky))
        .workspace("net", terraform::SIMPLE)
        .start();
    slack.limit_next_request(HOUR);
    let runs = queue_change(&world, &["app", "db", "dns", "flaky", "net"]).await;
    counts(&world, UNFINISHED, 5).await;
    counts(&world, "SELECT min(1, count(*)) FROM deliveries WHERE answer IS NOT NULL", 1).await;
    std::fs::write(mended, "").unwrap();
    let client = world.client("operator");
    let retried = client.retry_run(&world.run(&runs[3]).await, &[], Vec::new()).await.unwrap();
    let replanned = client.replan_run(&runs[4].id, None).await.unwrap();
    counts(&world, UNFINISHED, 7).await;

    restart_after_the_pause(&mut world, &slack).await;

    let mut messages = slack.shows(2).await;
    messages.sort();
    let [errors, plans] = &messages[..] else { panic!("{messages:#?}") };
    assert!(errors.starts_with("*Run Errored* in 3 workspaces of acme: 3 Plan Errored\n"), "{errors}");
    assert!(errors.contains("\nIn app, db:\n```\n") && errors.contains("\nIn dns:\n```\n"), "{errors}");
    assert_eq!(errors.matches("one is not two").count(), 1, "{errors}");
    assert!(
        plans.starts_with("*Run Needs Attention* in 2 workspaces of acme: 2 Needs Confirmation\n"),
        "{plans}"
    );
    assert!(plans.contains(&retried.id) && plans.contains(&replanned.id), "{plans}");
    assert!(runs[3..].iter().all(|old| !messages.concat().contains(&old.id)), "{messages:#?}");
    counts(&world, UNFINISHED, 0).await;
}
