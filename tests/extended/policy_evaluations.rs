//! Policy checks through the task stage, policy evaluation and outcome APIs.

use serde_json::{Value, json};

use crate::support::policies::{ADVISORY, SOFT};
use crate::support::{Setup, World, terraform};

async fn read(world: &World, path: &str) -> Value {
    let (status, mut answer) = world.api("reader", "GET", path, Value::Null).await;
    assert_eq!(status, 200, "{path}: {answer}");
    answer["data"].take()
}

fn id(resource: &Value) -> &str {
    resource["id"].as_str().unwrap()
}

/// Collects `attribute` from each resource in `list`.
fn each(list: &Value, attribute: &str) -> Value {
    list.as_array().unwrap().iter().map(|one| one["attributes"][attribute].clone()).collect()
}

#[tokio::test]
async fn task_stage_reports_outcomes_and_accepts_override() {
    let sentinel = [("sentinel.hcl", "policy \"fine\" {}"), ("fine.sentinel", "main = true")];
    let world = Setup::new()
        .workspace("net", terraform::SIMPLE)
        .policy_set("advice", "net", ADVISORY.0, ADVISORY.1)
        .policy_set("rules", "net", SOFT.0, SOFT.1)
        .policy_set_of("others", "net", "", &sentinel)
        .start();
    let run = world.queue("net").await;
    world.reaches(&run, "Policy Override").await;
    let stages = read(&world, &format!("runs/{}/task-stages", run.id)).await;
    assert_eq!(each(&stages, "status"), json!(["awaiting_override"]));
    let stage = format!("task-stages/{}", id(&stages[0]));
    let evaluations = read(&world, &format!("{stage}/policy-evaluations")).await;
    assert_eq!(each(&evaluations, "policy-kind"), json!(["opa", "sentinel"]));
    assert_eq!(each(&evaluations, "status"), json!(["failed", "passed"]));
    let count = json!({ "passed": 0, "advisory-failed": 1, "mandatory-failed": 1, "errored": 0 });
    assert_eq!(evaluations[0]["attributes"]["result-count"], count);

    let opa = format!("policy-evaluations/{}", id(&evaluations[0]));
    for (query, sets) in [
        ("", json!(["advice", "rules"])),
        ("filter[0][status]=passed", json!([])),
        (
            "filter[0][status]=passed&filter[1][status]=failed&filter[1][enforcement_level]=mandatory",
            json!(["rules"]),
        ),
    ] {
        let outcomes = read(&world, &format!("{opa}/policy-set-outcomes?{query}")).await;
        assert_eq!(each(&outcomes, "policy-set-name"), sets, "{query}");
    }
    let outcomes = read(&world, &format!("{opa}/policy-set-outcomes")).await;
    let rules = read(&world, &format!("policy-set-outcomes/{}", id(&outcomes[1]))).await;
    let never = json!({
        "policy_name": "never", "description": null, "enforcement_level": "mandatory", "query": "data.rules.never",
        "status": "failed", "output": [{ "print": "nothing is ever good enough" }],
    });
    assert_eq!(rules["attributes"]["outcomes"], json!([never]));

    // A pending run already has evaluations.
    let behind = world.queue("net").await;
    let waiting = read(&world, &format!("runs/{}", behind.id)).await;
    let waiting = id(&waiting["relationships"]["task-stages"]["data"][0]);
    let evaluations = read(&world, &format!("task-stages/{waiting}/policy-evaluations")).await;
    assert_eq!(each(&evaluations, "status"), json!(["pending", "pending"]));

    let overrides =
        async || world.api("owner", "POST", &format!("{stage}/actions/override"), json!({})).await;
    assert_eq!(overrides().await.1["data"]["attributes"]["status"], "passed");
    assert_eq!(overrides().await.0, 409);
    world.reaches(&run, "Policy Checked").await;
    std::fs::write(world.source("net").join("main.tf"), "# nothing\n").unwrap();
    world.act("operator", &run, client::RunAction::Discard).await.unwrap();
    assert_eq!(read(&world, &opa).await["attributes"]["status"], "overridden", "whatever became of the run");
    world.reaches(&behind, "No Changes").await;
    assert_eq!(read(&world, &format!("task-stages/{waiting}")).await["attributes"]["status"], "unreachable");
}

#[tokio::test]
async fn unloadable_set_fails_evaluation_with_error() {
    let world = Setup::new()
        .workspace("net", terraform::SIMPLE)
        .policy_set("rules", "net", SOFT.0, "package")
        .start();
    let run = world.queue("net").await;
    world.reaches(&run, "Plan Errored").await;
    let stages = read(&world, &format!("runs/{}/task-stages", run.id)).await;
    assert_eq!(each(&stages, "status"), json!(["failed"]));
    let evaluations = read(&world, &format!("task-stages/{}/policy-evaluations", id(&stages[0]))).await;
    assert_eq!(each(&evaluations, "policy-kind"), json!(["opa"]));
    let outcomes =
        read(&world, &format!("policy-evaluations/{}/policy-set-outcomes", id(&evaluations[0]))).await;
    assert_eq!(each(&outcomes, "overridable"), json!([false]));
    assert!(outcomes[0]["attributes"]["error"].is_string(), "{outcomes}");
}
