//! `signalbox sentinel mocks`, over plans of the real terraform.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::{CliOutput, PolicyDir};
use crate::support::{Setup, World};

const MAIN: &str = r#"
variable "size" {
  default = "small"
}

variable "password" {
  default   = "hunter2-hunter2"
  sensitive = true
}

variable "is_secret" {
  type      = bool
  default   = true
  sensitive = true
}

resource "terraform_data" "server" {
  count = 2
  input = {
    size     = var.size
    password = var.password
    secret   = var.is_secret
  }
}

output "password" {
  value     = var.password
  sensitive = true
}

output "address" {
  value = nonsensitive("https://user:${var.password}@example.com")
}
"#;

/// A policy that checks server sizes and the masking of sensitive values.
const SIZES: &str = r#"import "tfplan/v2" as tfplan
import "tfconfig/v2" as tfconfig
import "tfrun"

servers = filter tfplan.resource_changes as _, rc {
	rc.type is "terraform_data" and rc.change.actions contains "create"
}

small = rule { all servers as _, s { s.change.after.input.size is "small" } }
counted = rule { length(servers) is 2 and length(tfconfig.resources) is 1 }
masked = rule {
	all servers as _, s {
		s.change.after.input.password is "(sensitive value)" and
			s.change.after.input.secret is "(sensitive value)"
	} and
		tfplan.variables.is_secret.value is "(sensitive value)" and
		tfplan.planned_values.outputs.password.value is "(sensitive value)"
}
known = rule { tfrun.variables.password.sensitive and not tfrun.variables.size.sensitive }
main = rule { small and counted and masked and known }
"#;

fn terraform(folder: &Path, arguments: &[&str]) -> Vec<u8> {
    let output = Command::new("terraform")
        .args(arguments)
        .current_dir(folder)
        .env_remove("TF_CLI_CONFIG_FILE")
        .env("CHECKPOINT_DISABLE", "1")
        .output()
        .expect("terraform is on the path");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

#[track_caller]
fn assert_masked(folder: &Path) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(!text.contains("hunter2"), "{}", path.display());
    }
}

#[test]
fn plan_mocks_work_with_apply_and_test() {
    let desk = PolicyDir::new(&[("main.tf", MAIN), ("sizes.sentinel", SIZES)]);
    terraform(&desk.path(""), &["init", "-input=false"]);
    terraform(&desk.path(""), &["plan", "-input=false", "-out=plan"]);
    std::fs::write(desk.path("plan.json"), terraform(&desk.path(""), &["show", "-json", "plan"])).unwrap();

    desk.run("mocks plan.json -o mocks")
        .assert_code(0)
        .assert_stdout("mocks/sentinel.hcl\n")
        .assert_stderr("sensitive values are masked")
        .assert_stderr("texts that the plan does not mark are masked too")
        .assert_stderr("tfrun has only the plan's");
    assert_masked(&desk.path("mocks"));
    desk.run("apply -config=mocks/sentinel.hcl sizes.sentinel").assert_code(0);
    let mock = |import: &str, file: &str| {
        format!(
            "mock \"{import}\" {{\n  module {{\n    source = \"../../mocks/mock-{file}.sentinel\"\n  }}\n}}\n"
        )
    };
    let mocks =
        ["tfplan-v2", "tfconfig-v2", "tfrun"].map(|file| mock(&file.replace("-v2", "/v2"), file)).concat();
    desk.write("test/sizes/real.hcl", &mocks);
    desk.write("test/sizes/not.hcl", &(mocks + "test {\n  rules = { small = false }\n}\n"));
    desk.run("test")
        .assert_code(1)
        .assert_stdout("PASS - test/sizes/real.hcl")
        .assert_stdout("FAIL - test/sizes/not.hcl");
    // Generated mocks are formatted, so they can be committed with the policy.
    let files = desk.run("mocks --json plan.json -o again").assert_code(0).json()["files"].clone();
    for file in
        files.as_array().unwrap().iter().filter_map(Value::as_str).filter(|file| file.ends_with("sentinel"))
    {
        desk.run(&format!("fmt -check {file}")).assert_code(0);
    }

    std::fs::write(desk.path("mocks/mock-tfrun.sentinel"), "changed by hand").unwrap();
    desk.run("mocks plan.json -o mocks")
        .assert_code(2)
        .assert_stderr("already exists")
        .assert_stderr("--force");
    assert_eq!(desk.read("mocks/mock-tfrun.sentinel"), "changed by hand");
    desk.run("mocks plan.json -o mocks --force").assert_code(0);
    desk.run("apply -config=mocks sizes.sentinel").assert_code(0);
}

#[test]
fn rejects_invalid_plan_input() {
    let desk = PolicyDir::new(&[
        ("state.json", "{\"format_version\": \"1.0\"}"),
        ("broken.json", "{"),
        ("large.json", "{\"planned_values\": {},\n\"variables\": {\"n\": {\"value\": 1e400}}}"),
    ]);
    desk.run("mocks gone.json -o m")
        .assert_code(2)
        .assert_stderr("gone.json is not a plan: No such file")
        .assert_stderr("terraform show -json");
    desk.run("mocks broken.json -o m").assert_code(2).assert_stderr("broken.json is not a plan: EOF");
    desk.run("mocks large.json -o m")
        .assert_code(2)
        .assert_stderr("the number at line 2 column 30 is too large");
    desk.run("mocks state.json -o m").assert_code(2).assert_stderr("it has no `planned_values`");
    desk.run("mocks run-4444444444444444 -o m").assert_code(2).assert_stderr("no token for");
    assert!(!desk.path("m").exists());
}

fn mocks_of(world: &World, user: &str, run: &str, desk: &PolicyDir) -> CliOutput {
    tokio::task::block_in_place(|| {
        CliOutput::of(
            world.cli(user).current_dir(desk.path("")).args(["sentinel", "mocks", run, "-o", "mocks"]),
        )
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn run_mocks_match_run_and_require_admin() {
    let world = Setup::new()
        .workspace("net", MAIN)
        .workspace("broken", crate::support::terraform::BROKEN_PLAN)
        .start();
    let new_run = client::NewRun { message: Some("by hand".to_owned()), ..client::NewRun::default() };
    let run = world.queue_as("operator", "net", new_run).await;
    world.reaches(&run, "Needs Confirmation").await;
    let desk =
        PolicyDir::new(&[("sizes.sentinel", &SIZES.replace("known = rule { ", "known = rule { true or "))]);

    mocks_of(&world, "operator", &run.id, &desk)
        .assert_code(1)
        .assert_stderr("admin access to its workspace");
    mocks_of(&world, "stranger", &run.id, &desk)
        .assert_code(1)
        .assert_stderr("admin access to its workspace");
    assert!(!desk.path("mocks").exists());
    mocks_of(&world, "admin", &run.id, &desk).assert_code(0).assert_stderr("sensitive values are masked");
    assert_masked(&desk.path("mocks"));
    desk.run("apply -config=mocks sizes.sentinel").assert_code(0);
    let rule = format!(
        "import \"tfrun\"\nmain = rule {{ tfrun.id is \"{}\" and tfrun.workspace.name is \"net\" and tfrun.message is \"by hand\" and tfrun.organization.name is \"acme\" and not tfrun.is_destroy }}\n",
        run.id
    );
    desk.write("run.sentinel", &rule);
    desk.run("apply -config=mocks run.sentinel").assert_code(0);

    let broken = world.queue("broken").await;
    world.reaches(&broken, "Plan Errored").await;
    mocks_of(&world, "admin", &broken.id, &desk).assert_code(1).assert_stderr("the run needs a plan");
}
