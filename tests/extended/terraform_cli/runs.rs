//! Non-interactive plans and applies.

use super::{Block, TerraformClient, shows};
use crate::support::{Setup, World, newest, terraform};

shows! {
    [Cloud Remote] plan_options: "init", "plan", "plan -detailed-exitcode", "plan -target", "plan -destroy", "plan -refresh-only",
        "plan -replace";
    [Cloud Remote] apply_options: "apply -auto-approve", "apply -target", "apply -replace", "apply -refresh-only", "destroy -auto-approve",
        "*.auto.tfvars";
    [Cloud] sets_variables: "plan -var", "apply -var", "apply -var-file";
    [Cloud] saved_plans: "plan -out", "show PLAN", "apply PLAN";
    [Cloud] generates_config: "plan -generate-config-out";
    [Cloud Remote] import_block: "apply, with an import block";
    [Cloud Remote] policy_checks: "plan with a failed policy", "plan without changes, where policies apply";
    [Cloud Remote] reports_errors: "plan with an error", "apply with an error";
}

const TWO: &str = r#"
variable "size" {
  type    = string
  default = "small"
}

resource "terraform_data" "one" {
  input = var.size
}

resource "terraform_data" "two" {
  input = terraform.workspace
}

output "size" {
  value = terraform_data.one.output
}
"#;

fn world() -> World {
    Setup::new().workspace_without_source("net").start()
}

async fn plan_options(block: Block) {
    let world = world();
    let desk = TerraformClient::init_net(&world, block, TWO).await;
    let words = desk.terraform(&["plan"]).await.exits(0);
    assert!(words.contains("Plan: 2 to add, 0 to change, 0 to destroy."), "{words}");
    let run = newest(&world).await;
    assert_eq!(run.state_name(), "Planned and Finished");
    assert!(
        words.contains(&format!("/app/acme/workspaces/net/runs/{}", run.id))
            || words.contains("/app/acme/net/runs/"),
        "{words}"
    );
    let words = desk.terraform(&["plan", "-detailed-exitcode"]).await.exits(2);
    assert!(words.contains("\"net\""), "{words}");
    let words = desk.terraform(&["plan", "-target=terraform_data.one"]).await.exits(0);
    assert!(words.contains("Plan: 1 to add"), "{words}");

    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    desk.terraform(&["plan", "-detailed-exitcode"]).await.exits(0);
    assert_eq!(newest(&world).await.state_name(), "No Changes");
    for (option, says) in [
        ("-destroy", "Plan: 0 to add, 0 to change, 2 to destroy."),
        ("-refresh-only", "No changes."),
        ("-replace=terraform_data.two", "Plan: 1 to add, 0 to change, 1 to destroy."),
    ] {
        let words = desk.terraform(&["plan", option]).await.exits(0);
        assert!(words.contains(says), "{option}: {words}");
    }
    assert_eq!(world.resources("net").await.len(), 2, "plans change nothing");
}

async fn apply_options(block: Block) {
    let world = world();
    let desk = TerraformClient::init_net(&world, block, TWO).await;
    let apply = async |options: &[&str]| {
        let arguments = [&["apply", "-auto-approve"], options].concat();
        let words = desk.terraform(&arguments).await.exits(0);
        (newest(&world).await.state_name().to_owned(), words)
    };
    let (state, words) = apply(&["-target=terraform_data.one"]).await;
    assert!(state == "Applied" && words.contains("Apply complete! Resources: 1 added"), "{words}");
    assert_eq!(world.resources("net").await, ["terraform_data.one"]);
    desk.write("size.auto.tfvars", "size = \"large\"\n");
    let (_, words) = apply(&[]).await;
    assert!(words.contains("size = \"large\""), "{words}");
    let (_, words) = apply(&["-replace=terraform_data.two"]).await;
    assert!(words.contains("1 added, 0 changed, 1 destroyed"), "{words}");
    let (state, _) = apply(&["-refresh-only"]).await;
    assert_eq!(state, "No Changes");
    let words = desk.terraform(&["destroy", "-auto-approve"]).await.exits(0);
    assert!(words.contains("2 destroyed"), "{words}");
    assert_eq!(newest(&world).await.state_name(), "Applied");
    assert!(world.resources("net").await.is_empty());
}

async fn sets_variables(block: Block) {
    let world = world();
    let desk = TerraformClient::init_net(&world, block, TWO).await;
    desk.write("large.tfvars", "size = \"large\"\n");
    let words = desk.terraform(&["plan", "-var", "size=huge"]).await.exits(0);
    assert!(words.contains("\"huge\""), "{words}");
    for (option, value) in
        [("-var-file=large.tfvars", "large"), ("-var=size=it's \"odd\"", "it's \\\"odd\\\"")]
    {
        let words = desk.terraform(&["apply", "-auto-approve", option]).await.exits(0);
        assert!(words.contains(&format!("size = \"{value}\"")), "{words}");
    }
}

async fn saved_plans(block: Block) {
    let world = world();
    let desk = TerraformClient::init_net(&world, block, TWO).await;
    let words = desk.terraform(&["plan", "-out=my.plan"]).await.exits(0);
    assert!(words.contains("terraform apply \"my.plan\""), "{words}");
    assert_eq!(newest(&world).await.state_name(), "Planned and Saved");
    let words = desk.terraform(&["show", "my.plan"]).await.exits(0);
    assert!(words.contains("# terraform_data.one will be created") && words.contains("2 to add"), "{words}");
    let words = desk.terraform(&["apply", "my.plan"]).await.exits(0);
    assert!(words.contains("Apply complete! Resources: 2 added"), "{words}");
    assert_eq!(newest(&world).await.state_name(), "Applied");

    // A stale saved plan is never applied.
    desk.write("size.auto.tfvars", "size = \"large\"\n");
    desk.terraform(&["plan", "-out=stale.plan"]).await.exits(0);
    let saved = newest(&world).await;
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    desk.terraform(&["apply", "stale.plan"]).await.exits(1);
    assert_eq!(world.ends(&saved).await.state_name(), "Discarded");
}

async fn generates_config(block: Block) {
    let world = world();
    let import = "import {\n  to = terraform_data.old\n  id = \"an-old-one\"\n}\n";
    let desk = TerraformClient::init_net(&world, block, import).await;
    desk.terraform(&["plan", "-generate-config-out=generated.tf"]).await.exits(0);
    let generated = desk.read("generated.tf");
    assert!(generated.contains("resource \"terraform_data\" \"old\""), "{generated}");
    let words = desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    assert!(words.contains("1 imported"), "{words}");
    assert_eq!(world.resources("net").await, ["terraform_data.old"]);
}

async fn import_block(block: Block) {
    let world = world();
    let main = "import {\n  to = terraform_data.old\n  id = \"an-old-one\"\n}\nresource \"terraform_data\" \"old\" {}\n";
    let desk = TerraformClient::init_net(&world, block, main).await;
    let words = desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    assert!(words.contains("1 imported"), "{words}");
    assert_eq!(newest(&world).await.state_name(), "Applied");
    assert_eq!(world.resources("net").await, ["terraform_data.old"]);
}

async fn policy_checks(block: Block) {
    let (set, rego) = crate::support::policies::SOFT;
    let world = Setup::new().workspace_without_source("net").policy_set("rules", "net", set, rego).start();
    let desk = TerraformClient::init_net(&world, block, "# nothing\n").await;
    desk.terraform(&["plan"]).await.exits(0);
    assert_eq!(newest(&world).await.state_name(), "No Changes");
    desk.write("main.tf", TWO);
    let words = desk.terraform(&["plan"]).await.exits(1);
    assert_eq!(newest(&world).await.state_name(), "Policy Soft Failed");
    assert_eq!(words.matches("nothing is ever good enough").count(), 1, "{words}");
    assert!(!words.contains("the run waits"), "{words}");
}

async fn reports_errors(block: Block) {
    let world = world();
    let desk = TerraformClient::init_net(&world, block, terraform::BROKEN_PLAN).await;
    let words = desk.terraform(&["plan"]).await.exits(1);
    assert!(words.contains("Error:"), "{words}");
    assert_eq!(newest(&world).await.state_name(), "Plan Errored");
    desk.write("main.tf", terraform::BROKEN_APPLY);
    let words = desk.terraform(&["apply", "-auto-approve"]).await.exits(1);
    assert!(words.contains("about to fail"), "{words}");
    assert_eq!(newest(&world).await.state_name(), "Apply Errored");
    assert_eq!(world.resources("net").await, ["terraform_data.first", "terraform_data.second"]);
}
