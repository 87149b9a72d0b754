//! Run variables and secret rotation.

use client::{NewRun, Run, RunVariable, Stage};
use serde_json::{Value, json};

use crate::support::{Setup, World, auto_apply, wait_for};

const MAIN: &str = r#"
variable "size" {}
variable "password" { sensitive = true }
variable "session" {
  ephemeral = true
  default   = "none"
}

resource "terraform_data" "thing" {
  input = [var.size, var.password]
  provisioner "local-exec" { command = "cat $(dirname $TF_CLI_CONFIG_FILE)/variables*" }
}
"#;
const VALUES: [(&str, &str); 3] =
    [("size", "planted-size"), ("password", "planted-password"), ("session", "planted-session")];

fn variables() -> Vec<RunVariable> {
    VALUES.map(|(key, value)| RunVariable { key: key.into(), value: format!("{value:?}") }).into()
}

async fn shown(world: &World, run: &Run) -> Vec<Option<String>> {
    world.run(run).await.variables.iter().map(|variable| variable.value.clone()).collect()
}

async fn assert_only_the_plain_value_is_shown(world: &World, run: &Run) {
    assert_eq!(shown(world, run).await, [Some("\"planted-size\"".to_owned()), None, None]);
    assert!(!world.database_contains("planted-"));
}

#[tokio::test]
async fn run_variable_secrets_do_not_leak() {
    let mut world = Setup::new().workspace("net", MAIN).start();
    let (operator, id) = (world.client("operator"), world.workspace("net").await.resource.id);
    operator.lock_workspace(&id, "hold the run").await.unwrap();
    let run = world.queue_as("operator", "net", NewRun { variables: variables(), ..auto_apply() }).await;
    assert_eq!(
        run.variables[0].value.as_deref(),
        Some("\"planted-size\""),
        "the response repeats the request"
    );
    assert_eq!(shown(&world, &run).await, [None, None, None]);
    world.kill_daemon();
    world.start_daemon();
    world.client("operator").unlock_workspace(&id).await.unwrap();
    world.reaches(&run, "Applied").await;

    assert_only_the_plain_value_is_shown(&world, &run).await;
    let log = world.log(&run, Stage::Apply).await;
    assert!(
        log.contains("planted-size") && !log.contains("planted-password") && !log.contains("planted-session"),
        "{log}"
    );
    wait_for("no file has the ephemeral value", async || {
        let mut grep = std::process::Command::new("grep");
        (grep.args(["-rqs", "planted-session"]).arg(world.data_dir()).status().unwrap().code() == Some(1))
            .then_some(())
    })
    .await;
}

#[tokio::test]
async fn migration_removes_plaintext_values_from_database() {
    let mut world = Setup::new().workspace("net", MAIN).start();
    let applied = world.queue_as("operator", "net", NewRun { variables: variables(), ..auto_apply() }).await;
    world.reaches(&applied, "Applied").await;
    let id = world.workspace("net").await.resource.id;
    world.client("operator").lock_workspace(&id, "hold the run").await.unwrap();
    // This run gets its values only from the database row.
    let pending = world.queue("net").await;
    let stored = serde_json::to_string(&variables()).unwrap();
    world
        .restart_after_sql(&format!(
            "INSERT INTO runs_with_plaintext SELECT id FROM runs;
             INSERT INTO upgrades_due VALUES (3);
             UPDATE runs SET plan = json_remove(plan, '$.\"plain-variables\"'),
               options = json_set(json_remove(options, '$.\"variable-names\"'), '$.variables', json('{stored}'))"
        ))
        .await;
    assert_only_the_plain_value_is_shown(&world, &applied).await;
    world.client("operator").unlock_workspace(&id).await.unwrap();
    world.reaches(&pending, "No Changes").await;
    assert_only_the_plain_value_is_shown(&world, &pending).await;
}

#[tokio::test]
async fn former_secret_in_state_stays_masked() {
    let main = r#"
variable "password" { default = "no secret" }
resource "terraform_data" "thing" { input = var.password }
output "password" { value = var.password }
"#;
    let setting = r#"sensitive_variables = { password = "first-secret" }"#;
    let mut world = Setup::new().workspace_with("net", main, |net| net.with(setting)).start();
    world.auto_applies("net", "Applied").await;
    world.change_config(|config| config.replace("first-secret", "second-secret")).await;
    world.kill_daemon();
    world.start_daemon();
    let outputs = format!("workspaces/{}/current-state-version-outputs", world.workspace("net").await.id);
    assert!(!world.api("reader", "GET", &outputs, Value::Null).await.1.to_string().contains("first-secret"));
    let changed = world.auto_applies("net", "Applied").await;
    world.change_config(|config| config.replace(r#"password = "second-secret""#, "")).await;
    let removed = world.auto_applies("net", "Applied").await;

    for run in [changed, removed] {
        let redacted = format!("plans/{}/json-output-redacted", run.plan_id().unwrap());
        let plan = world.api("reader", "GET", &redacted, Value::Null).await.1.to_string();
        let seen = world.log(&run, Stage::Plan).await + &plan;
        assert!(seen.contains("\"************") && plan.contains("resource_changes"), "{seen}");
        assert!(!seen.contains("first-secret") && !seen.contains("second-secret"), "{seen}");
    }
}

#[tokio::test]
async fn sensitive_value_survives_api_round_trip() {
    let main = "variable \"password\" {}\noutput \"length\" { value = length(var.password) }";
    let world = Setup::new().workspace("net", main).start();
    let set = world.create("organizations/acme/varsets", json!({ "name": "all", "global": true })).await;
    let path = format!("varsets/{set}/relationships/vars");
    let new =
        json!({ "category": "terraform", "key": "password", "value": "twelve bytes", "sensitive": true });
    let path = format!("{path}/{}", world.create(&path, new).await);
    let (_, mut document) = world.api("owner", "GET", &path, Value::Null).await;
    assert_eq!(document["data"]["attributes"]["value"], Value::Null);
    document["data"]["attributes"]["description"] = "changed".into();
    assert_eq!(world.api("owner", "PATCH", &path, document).await.0, 200);
    world.auto_applies("net", "Applied").await;
    assert_eq!(world.state("net").await.unwrap()["outputs"]["length"]["value"], 12);
}
