//! Commands that read and write the state.

use super::{Block, TerraformClient, shows};
use crate::support::{Setup, terraform};

shows! {
    [Cloud Remote] reads_state: "output", "output -json", "show", "state list", "state show", "state pull", "console";
    [Cloud Remote] modifies_state: "state mv", "state rm", "state push", "import", "taint", "untaint";
    [Cloud Remote] force_unlock: "force-unlock";
    [Remote] force_pushes_older_state: "state push -force";
    [Cloud Remote] migrates_local_state: "init, with a local state to migrate";
}

async fn reads_state(block: Block) {
    let world = Setup::new().workspace_without_source("net").start();
    let desk = TerraformClient::init_net(&world, block, terraform::SIMPLE).await;
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    for (arguments, says) in [
        (vec!["output"], "size = \"small\""),
        (vec!["output", "-json"], "\"value\": \"small\""),
        (vec!["output", "-raw", "size"], "small"),
        (vec!["show"], "resource \"terraform_data\" \"thing\""),
        (vec!["state", "list"], "terraform_data.thing"),
        (vec!["state", "show", "terraform_data.thing"], "input  = \"small\""),
        (vec!["state", "pull"], "\"lineage\""),
    ] {
        let words = desk.terraform(&arguments).await.exits(0);
        assert!(words.contains(says), "{arguments:?}: {words}");
    }
    let mut terminal = desk.at_terminal(&["console"]);
    terminal.shows("> ", 1).await;
    terminal.types("terraform_data.thing.output\n");
    terminal.shows("\"small\"", 1).await;
    terminal.types("exit\n");
    assert!(terminal.ends().await.success(), "{}", terminal.screen());
}

async fn modifies_state(block: Block) {
    let world = Setup::new().workspace_without_source("net").start();
    let desk = TerraformClient::init_net(&world, block, terraform::SIMPLE).await;
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    let resources = async || world.resources("net").await;
    desk.terraform(&["state", "mv", "terraform_data.thing", "terraform_data.moved"]).await.exits(0);
    assert_eq!(resources().await, ["terraform_data.moved"]);
    desk.terraform(&["state", "rm", "terraform_data.moved"]).await.exits(0);
    assert!(resources().await.is_empty());
    desk.terraform(&["import", "terraform_data.thing", "an-old-one"]).await.exits(0);
    assert_eq!(resources().await, ["terraform_data.thing"]);
    desk.terraform(&["taint", "terraform_data.thing"]).await.exits(0);
    let words = desk.terraform(&["plan"]).await.exits(0);
    assert!(words.contains("is tainted, so must be replaced"), "{words}");
    desk.terraform(&["untaint", "terraform_data.thing"]).await.exits(0);
    if block == Block::Cloud {
        desk.terraform(&["refresh"]).await.exits(0);
    }

    let mut state = world.state("net").await.unwrap();
    state["serial"] = (state["serial"].as_u64().unwrap() + 1).into();
    state["resources"] = serde_json::json!([]);
    desk.write("pushed.tfstate", &state.to_string());
    desk.terraform(&["state", "push", "pushed.tfstate"]).await.exits(0);
    assert!(resources().await.is_empty());
}

async fn force_pushes_older_state(block: Block) {
    let world = Setup::new().workspace_without_source("net").start();
    let desk = TerraformClient::init_net(&world, block, terraform::SIMPLE).await;
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    desk.write("old.tfstate", &desk.terraform(&["state", "pull"]).await.exits(0));
    for command in [["taint"].as_slice(), &["untaint"], &["state", "rm"]] {
        desk.terraform(&[command, &["terraform_data.thing"]].concat()).await.exits(0);
    }
    let serial = async || world.state("net").await.unwrap()["serial"].as_u64().unwrap();
    let before = serial().await;
    desk.terraform(&["state", "push", "old.tfstate"]).await.exits(1);
    desk.terraform(&["state", "push", "-force", "old.tfstate"]).await.exits(0);
    assert_eq!(world.resources("net").await, ["terraform_data.thing"]);
    assert_eq!(serial().await, before + 1);
    assert!(!world.workspace("net").await.locked);
}

async fn force_unlock(block: Block) {
    let world = Setup::new().workspace_without_source("net").start();
    let desk = TerraformClient::new(&world, "admin", block, "name = \"net\"", terraform::SIMPLE);
    desk.terraform(&["init"]).await.exits(0);
    let workspace = world.workspace("net").await;
    world.client("operator").lock_workspace(&workspace.id, "by hand").await.unwrap();
    let words = desk.terraform(&["import", "terraform_data.thing", "an-old-one"]).await.exits(1);
    assert!(words.contains("locked"), "{words}");
    desk.terraform(&["force-unlock", "-force", "acme/net"]).await.exits(0);
    desk.terraform(&["import", "terraform_data.thing", "an-old-one"]).await.exits(0);
}

async fn migrates_local_state(block: Block) {
    let world = Setup::new().workspace_without_source("net").start();
    let desk = TerraformClient::new(&world, "operator", block, "name = \"net\"", terraform::SIMPLE);
    let cloud = desk.read("backend.tf");
    desk.write("backend.tf", "");
    desk.terraform(&["init"]).await.exits(0);
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    desk.write("backend.tf", &cloud);
    let mut terminal = desk.at_terminal(&["init"]);
    terminal.shows("Enter a value:", 1).await;
    terminal.types("yes\n");
    assert!(terminal.ends().await.success(), "{}", terminal.screen());
    assert_eq!(world.resources("net").await, ["terraform_data.thing"]);
    let words = desk.terraform(&["plan", "-detailed-exitcode"]).await.exits(0);
    assert!(words.contains("No changes."), "{words}");
}
