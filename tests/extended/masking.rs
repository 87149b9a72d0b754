//! Masking hides credentials, and leaves the rest of a plan as Terraform shows it.

use client::Stage;
use serde_json::Value;

use crate::page::Visitor;
use crate::support::{Setup, World};

fn cli(world: &World, arguments: &[&str]) -> String {
    let output = world.cli("operator").args(arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn edit(world: &World, text: &str) {
    std::fs::write(world.source("net").join("main.tf"), text).unwrap();
}

async fn page(world: &World, run: &client::Run) -> String {
    let visitor = Visitor::sign_in(world, "operator").await;
    let (status, page) = visitor.get(&format!("/app/acme/workspaces/net/runs/{}", run.id)).await;
    assert!(status.is_success(), "{page}");
    page
}

#[tokio::test]
async fn ordinary_words_are_hidden_only_as_values() {
    let main =
        r#"resource "terraform_data" "postgres" { input = { user = "postgres", engine = "postgresql" } }"#;
    let secrets = r#"sensitive_environment = { VSPHERE_USER = "terraform", PGUSER = "postgres", A = "delete", B = "destroy" }"#;
    let world = Setup::new().workspace_with("net", main, |net| net.with(secrets)).start();
    world.auto_applies("net", "Applied").await;
    edit(&world, "");

    let run = world.reaches(&world.queue("net").await, "Needs Confirmation").await;

    let shown = cli(&world, &["run", "show", &run.id]);
    for expected in ["terraform_data.postgres", "user = (sensitive value)", "engine = \"postgresql\""] {
        assert!(shown.contains(expected), "{shown}");
    }
    assert!(page(&world, &run).await.contains("<li>terraform_data.postgres</li>"));
    let log = text::without_colours(&world.log(&run, Stage::Plan).await);
    for expected in
        ["terraform_data.postgres will be destroyed", "1 to destroy", "\"********\"", "\"postgresql\""]
    {
        assert!(log.contains(expected), "{log}");
    }
}

fn firewall(cidr: &str, owner: &str) -> String {
    format!(
        r#"
resource "terraform_data" "vpn" {{ input = sensitive("10.30.8.0/21") }}
resource "terraform_data" "firewall" {{
  triggers_replace = {{ cidr = "{cidr}", owner = nonsensitive(sensitive("{owner}")), http_tokens = "required" }}
}}
"#
    )
}

#[tokio::test]
async fn copies_of_other_marked_values_are_shown() {
    let before = firewall("10.30.8.0/21", "platform");
    let world = Setup::new().workspace("net", &before).start();
    world.auto_applies("net", "Applied").await;
    edit(&world, &firewall("0.0.0.0/0", "network"));

    let run = world.reaches(&world.queue("net").await, "Needs Confirmation").await;

    let shown = cli(&world, &["run", "show", &run.id]);
    assert!(
        shown.contains(r#""10.30.8.0/21" -> "0.0.0.0/0""#) && shown.contains(r#""platform" -> "network""#),
        "{shown}"
    );
    assert!(world.log(&run, Stage::Plan).await.contains("10.30.8.0/21"));
    let state = cli(&world, &["state", "show", "net", "terraform_data.firewall"]);
    assert!(state.contains(r#"http_tokens = "required""#) && state.contains("10.30.8.0/21"), "{state}");
}

#[tokio::test]
async fn plan_without_a_review_shows_terraforms_text() {
    let main = r#"resource "terraform_data" "db" { input = "hunter2-hunter2" }"#;
    let secrets = r#"sensitive_environment = { PASSWORD = "hunter2-hunter2" }"#;
    let mut world = Setup::new().workspace_with("net", main, |net| net.with(secrets)).start();
    world.auto_applies("net", "Applied").await;
    edit(&world, "");
    let run = world.reaches(&world.queue("net").await, "Needs Confirmation").await;
    world.kill_daemon();
    damage_masked_plans(&world.data_dir().join("blobs"));
    world.start_daemon();

    let (shown, page) = (cli(&world, &["run", "show", &run.id]), page(&world, &run).await);

    for text in [&shown, &page] {
        assert!(
            text.contains("cannot build a review") && text.contains("will perform the following"),
            "{text}"
        );
        assert!(!text.contains("hunter2"), "{text}");
    }
    assert!(page.contains("Apply, and destroy 1"), "{page}");
    let json: Value = serde_json::from_str(&cli(&world, &["run", "show", &run.id, "--json"])).unwrap();
    assert!(json["review"].is_null() && json["review_error"].is_string(), "{json}");
}

/// Masks a key in each masked plan, as releases up to format 6 could.
fn damage_masked_plans(directory: &std::path::Path) {
    for path in std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            damage_masked_plans(&path);
        } else if let Ok(text) = std::fs::read_to_string(&path)
            && text.contains("resource_changes")
            && text.contains("*******")
        {
            std::fs::remove_file(&path).unwrap();
            std::fs::write(path, text.replace("terraform_version", "*********_version")).unwrap();
        }
    }
}
