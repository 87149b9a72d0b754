//! A resource's attributes and history, and the secrets that resources copy from each other.

use client::Stage;
use serde_json::{Value, json};

use crate::support::{Setup, World};

const SECRET: &str = "x7Kq-29fLm";

fn configuration(name: &str, size: &str, more: &str) -> String {
    format!(
        r#"
resource "terraform_data" "secret" {{ input = sensitive("{SECRET}") }}
resource "terraform_data" "{name}" {{
  input = {{ size = "{size}", url = "db://{SECRET}@host" }}
}}
{more}"#
    )
}

fn cli(world: &World, arguments: &[&str]) -> Result<String, String> {
    let output = world.cli("operator").args(arguments).output().unwrap();
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    if output.status.success() { Ok(stdout) } else { Err(stderr) }
}

fn show(world: &World, address: &str) -> Value {
    serde_json::from_str(&cli(world, &["state", "show", "net", address, "--json"]).unwrap()).unwrap()
}

fn actions(resource: &Value) -> Vec<&str> {
    resource["history"].as_array().unwrap().iter().map(|event| event["action"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn history_has_applies_moves_and_rollbacks() {
    let mut world = Setup::new().workspace("net", &configuration("db", "small", "")).start();
    let edit =
        |world: &World, text: String| std::fs::write(world.source("net").join("main.tf"), text).unwrap();
    world.auto_applies("net", "Applied").await;
    let first = world.state("net").await.unwrap()["serial"].to_string();
    edit(&world, configuration("db", "large", ""));
    let grown = world.reaches(&world.queue("net").await, "Needs Confirmation").await;
    world.confirm(&grown).await;
    world.reaches(&grown, "Applied").await;
    assert_eq!(actions(&show(&world, "terraform_data.db")), ["update", "create"]);
    world.kill_daemon();
    world.start_daemon();
    edit(
        &world,
        configuration("main", "large", "moved {\n from = terraform_data.db\n to = terraform_data.main\n}"),
    );
    world.auto_applies("net", "Applied").await;
    let moved = show(&world, "terraform_data.db");
    assert_eq!(actions(&show(&world, "terraform_data.main")), ["move", "update", "create"]);
    cli(&world, &["state", "rollback", "net", &first]).unwrap();

    let resource = show(&world, "terraform_data.db");

    assert_eq!(
        (&moved["attributes"], &moved["history"][0]["moved_to"]),
        (&Value::Null, &json!("terraform_data.main"))
    );
    assert_eq!(actions(&resource), ["added", "move", "update", "create"]);
    assert_eq!(
        resource["attributes"]["input"],
        json!({ "size": "small", "url": "db://(sensitive value)@host" })
    );
    let update = &resource["history"][2];
    assert_eq!((&update["run"], &update["origin"]["approvers"]), (&json!(grown.id), &json!(["operator"])));
    let text = cli(&world, &["state", "show", "net", "terraform_data.db"]).unwrap();
    assert!(
        text.contains("input.size = \"small\"")
            && text.contains("approved by operator")
            && !text.contains(SECRET),
        "{text}"
    );
    let error = cli(&world, &["state", "show", "net", "terraform_data.bd"]).unwrap_err();
    assert!(error.contains("did you mean terraform_data.db"), "{error}");
}

#[tokio::test]
async fn copy_of_a_marked_value_is_hidden_in_review_and_stored_log() {
    let world = Setup::new().workspace("net", &configuration("db", "small", "")).start();

    let run = world.reaches(&world.queue("net").await, "Needs Confirmation").await;

    let (shown, log) =
        (cli(&world, &["run", "show", &run.id, "--json"]).unwrap(), world.log(&run, Stage::Plan).await);
    assert!(shown.contains("small") && !shown.contains(SECRET), "{shown}");
    assert!(log.contains("db://**********@host"), "{log}");
}

#[tokio::test]
async fn followed_logs_mask_copies_of_stored_secret() {
    let world = Setup::new().workspace("net", &configuration("db", "small", "")).start();
    world.auto_applies("net", "Applied").await;

    let followed = cli(&world, &["run", "start", "net", "--destroy", "--auto-apply", "-f"]).unwrap();

    assert!(followed.contains("db://**********@host") && !followed.contains(SECRET), "{followed}");
}

#[tokio::test]
async fn failed_stages_mask_copies_in_their_logs_and_errors() {
    let world = Setup::new().workspace("net", &configuration("db", "small", "")).start();
    world.auto_applies("net", "Applied").await;
    let url = "terraform_data.db.output.url";
    let command = format!("provisioner \"local-exec\" {{ command = \"echo ${{{url}}}; exit 1\" }}");

    for (more, state, stage) in [
        (format!("output \"n\" {{ value = tonumber({url}) }}"), "Plan Errored", Stage::Plan),
        (format!("resource \"terraform_data\" \"job\" {{\n{command}\n}}"), "Apply Errored", Stage::Apply),
    ] {
        std::fs::write(world.source("net").join("main.tf"), configuration("db", "small", &more)).unwrap();
        let run = world.auto_applies("net", state).await;

        for text in [cli(&world, &["run", "show", &run.id]).unwrap(), world.log(&run, stage).await] {
            assert!(text.contains("db://**********@host") && !text.contains(SECRET), "{text}");
        }
    }
}

#[tokio::test]
async fn apply_log_masks_new_secret_and_history_names_rotated_one() {
    let main_tf = r#"
variable "key" {}
resource "terraform_data" "seed" { triggers_replace = var.key }
resource "terraform_data" "copy" { input = "db://${sensitive("pw-${terraform_data.seed.id}")}" }
output "url" { value = terraform_data.copy.output }
"#;
    let variables = r#"sensitive_variables = { key = "first-key" }"#;
    let world = Setup::new().workspace_with("net", main_tf, |net| net.with(variables)).start();
    let run = world.auto_applies("net", "Applied").await;
    let log = world.log(&run, Stage::Apply).await;

    world.change_config(|config| config.replace("first-key", "other-key")).await;
    world.auto_applies("net", "Applied").await;

    assert!(log.contains("url = \"db://*****") && !log.contains("pw-"), "{log}");
    assert_eq!(
        show(&world, "terraform_data.seed")["history"][0]["attributes"],
        json!(["id", "triggers_replace"])
    );
}
