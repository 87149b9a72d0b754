//! Creating, selecting and deleting workspaces with the Terraform CLI.

use super::{Block, TerraformClient, shows};
use crate::support::{Setup, terraform};

shows! {
    [Cloud Remote] init_creates_workspace: "init, of a workspace that is not there yet";
    [Cloud] selects_by_tags_and_project: "init, by tags with values", "init, in a project";
    [Cloud Remote] workspace_subcommands: "init, by tags or a prefix",
        "workspace new", "workspace list", "workspace select", "workspace show", "workspace delete";
    [Cloud Remote] local_execution_mode: "apply, with the execution mode local";
}

async fn init_creates_workspace(block: Block) {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let desk = TerraformClient::new(&world, "owner", block, "name = \"fresh\"", terraform::SIMPLE);
    desk.terraform(&["init"]).await.exits(0);
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    assert_eq!(world.resources("fresh").await, ["terraform_data.thing"]);
    // A user who cannot create workspaces gets an error.
    let desk = TerraformClient::new(&world, "reader", block, "name = \"another\"", terraform::SIMPLE);
    let words = desk.terraform(&["init"]).await.exits(1);
    assert!(words.contains("another"), "{words}");
}

async fn selects_by_tags_and_project(block: Block) {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    // Terraform creates the `shop` project itself. `blog` must already exist, or Terraform would search all projects.
    world.create("organizations/acme/projects", serde_json::json!({ "name": "blog" })).await;
    for (project, stage) in [("shop", "prod"), ("shop", "test"), ("blog", "prod")] {
        let name = format!("{project}-{stage}");
        let workspaces = format!("project = \"{project}\"\n      tags = {{ stage = \"{stage}\" }}");
        let desk = TerraformClient::new(&world, "owner", block, &workspaces, terraform::SIMPLE);
        // Earlier workspaces do not match, because their tag value or project differs.
        let mut terminal = desk.at_terminal(&["init"]);
        terminal.shows("There are no workspaces", 1).await;
        terminal.shows("Enter a value:", 1).await;
        terminal.types(&format!("{name}\n"));
        assert!(terminal.ends().await.success(), "{}", terminal.screen());
        assert_eq!(desk.terraform(&["workspace", "list"]).await.exits(0).trim(), format!("* {name}"));
    }
}

/// Selects workspaces by tag with `cloud`, and by prefix with `backend "remote"`, which strips the prefix from names.
async fn workspace_subcommands(block: Block) {
    let (workspaces, common) = match block {
        Block::Cloud => ("tags = [\"shop\"]", ""),
        Block::Remote => ("prefix = \"shop-\"", "shop-"),
    };
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let desk = TerraformClient::new(&world, "owner", block, workspaces, terraform::SIMPLE);
    let mut terminal = desk.at_terminal(&["init"]);
    if block == Block::Cloud {
        terminal.shows("Enter a value:", 1).await;
        terminal.types("one\n");
    }
    terminal.ends().await;
    if block == Block::Remote {
        desk.terraform(&["workspace", "new", "one"]).await.exits(0);
    }
    desk.terraform(&["workspace", "new", "two"]).await.exits(0);
    let words = desk.terraform(&["workspace", "list"]).await.exits(0);
    assert!(words.contains("one") && words.contains("* two") && !words.contains("net"), "{words}");
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    desk.terraform(&["workspace", "select", "one"]).await.exits(0);
    assert_eq!(desk.terraform(&["workspace", "show"]).await.exits(0).trim(), "one");
    assert_eq!(world.resources(&format!("{common}two")).await, ["terraform_data.thing"]);
    // A workspace that still has resources cannot be deleted.
    let words = desk.terraform(&["workspace", "delete", "two"]).await.exits(1);
    assert!(words.contains("Workspace is not empty"), "{words}");
    desk.terraform(&["workspace", "select", "two"]).await.exits(0);
    desk.terraform(&["destroy", "-auto-approve"]).await.exits(0);
    desk.terraform(&["workspace", "select", "one"]).await.exits(0);
    desk.terraform(&["workspace", "delete", "two"]).await.exits(0);
    let words = desk.terraform(&["workspace", "list"]).await.exits(0);
    assert!(!words.contains("two"), "{words}");
}

async fn local_execution_mode(block: Block) {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let desk = TerraformClient::new(&world, "owner", block, "name = \"mine\"", terraform::SIMPLE);
    desk.terraform(&["init"]).await.exits(0);
    let client = world.client("owner");
    let local = serde_json::json!({ "data": { "attributes": { "execution-mode": "local" } } });
    let (status, answer) = world.api("owner", "PATCH", "organizations/acme/workspaces/mine", local).await;
    assert_eq!(status, 200, "{answer}");
    let words = desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    assert!(!words.contains("To view this run in a browser"), "{words}");
    assert_eq!(world.resources("mine").await, ["terraform_data.thing"]);
    let runs = client.runs(&client::RunFilter::default(), 1, 10).await.unwrap();
    assert!(runs.items.is_empty(), "{runs:?}");
}

#[tokio::test]
async fn destroy_with_auto_apply_does_not_hang() {
    let world = Setup::new().start();
    world
        .create("organizations/acme/workspaces", serde_json::json!({ "name": "auto", "auto-apply": true }))
        .await;
    for (block, status, says) in
        [(Block::Remote, 1, "a destroy needs confirmation"), (Block::Cloud, 0, "1 destroyed")]
    {
        let desk = TerraformClient::new(&world, "owner", block, "name = \"auto\"", terraform::SIMPLE);
        desk.terraform(&["init"]).await.exits(0);
        desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
        let words = desk.terraform(&["destroy", "-auto-approve"]).await.exits(status);
        assert!(words.contains(says), "{words}");
    }
}
