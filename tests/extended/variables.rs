//! API-managed variables, as Terraform receives them.

use serde_json::{Value, json};

use crate::support::{Block, Setup, TerraformClient, World, terraform};

const MAIN: &str = r#"
variable "size" {
  default = "default"
}

variable "zones" {
  type    = list(string)
  default = []
}

variable "secret" {
  default = "none"
}

variable "from_environment" {
  default = "none"
}

resource "terraform_data" "thing" {
  input = [var.size, join("+", var.zones), var.from_environment, length(var.secret), var.secret]
}

output "all" {
  value = terraform_data.thing.output
}
"#;

async fn output(world: &World) -> Value {
    world.state("made").await.expect("a state")["outputs"]["all"]["value"].clone()
}

#[tokio::test]
async fn run_receives_workspace_and_set_variables() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let workspace = world.create("organizations/acme/workspaces", json!({ "name": "made" })).await;
    let variables = format!("workspaces/{workspace}/vars");
    let zones = json!({ "key": "zones", "value": "[\"a\", \"b\"]", "hcl": true });
    world.create(&variables, zones).await;
    let secret = json!({ "key": "secret", "value": "hunter2-of-the-api", "sensitive": true });
    world.create(&variables, secret).await;
    let of_environment = json!({ "key": "TF_VAR_from_environment", "value": "here", "category": "env" });
    world.create(&variables, of_environment).await;
    let everywhere =
        world.create("organizations/acme/varsets", json!({ "name": "all", "global": true })).await;
    let in_set = format!("varsets/{everywhere}/relationships/vars");
    world.create(&in_set, json!({ "key": "size", "value": "of the set" })).await;
    world.create(&in_set, json!({ "key": "zones", "value": "[]", "hcl": true })).await;

    let desk = TerraformClient::new(&world, "owner", Block::Cloud, "name = \"made\"", MAIN);
    desk.terraform(&["init"]).await.exits(0);
    let words = desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    assert!(!words.contains("hunter2"), "{words}");
    assert_eq!(output(&world).await, json!(["of the set", "a+b", "here", 18, "hunter2-of-the-api"]));

    // Run variables override ordinary sets, but not priority sets.
    desk.terraform(&["apply", "-auto-approve", "-var=size=of the run"]).await.exits(0);
    assert_eq!(output(&world).await[0], "of the run");
    let priority = json!({ "data": { "attributes": { "priority": true } } });
    world.api("owner", "PATCH", &format!("varsets/{everywhere}"), priority).await;
    desk.terraform(&["apply", "-auto-approve", "-var=size=of the run"]).await.exits(0);
    assert_eq!(output(&world).await[0], "of the set");
    assert_eq!(output(&world).await[1], "", "the set wins over the workspace too");
}

#[tokio::test]
async fn sensitive_value_persists_outside_database() {
    let mut world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let workspace = world.create("organizations/acme/workspaces", json!({ "name": "made" })).await;
    let secret = json!({ "key": "secret", "value": "hunter2-of-the-api", "sensitive": true });
    world.create(&format!("workspaces/{workspace}/vars"), secret).await;
    world.kill_daemon();
    for file in ["signalbox.db", "signalbox.db-wal"] {
        let bytes = std::fs::read(world.data_dir().join(file)).unwrap_or_default();
        assert!(memchr::memmem::find(&bytes, b"hunter2").is_none(), "{file}");
    }
    world.start_daemon();
    let desk = TerraformClient::new(&world, "owner", Block::Cloud, "name = \"made\"", MAIN);
    desk.terraform(&["init"]).await.exits(0);
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    assert_eq!(output(&world).await[4], "hunter2-of-the-api");
}
