//! Managing workspaces through the CLI and the web UI.

mod api_command;
mod audit;
mod changes;
mod commands;
mod config_file;
mod discovered_changes;
mod drift;
mod effective;
mod evidence;
mod first_plan;
mod home;
mod identity;
mod minimal_refresh;
mod next_steps;
mod overrides;
mod pages;
mod pauses;
mod pull_request_numbers;
mod real_plans;
mod runs_and_states;
mod same_words;
mod team_variables;
mod waiting_plans;

use std::io::Write as _;
use std::process::Stdio;

use serde_json::Value;

use crate::support::World;

/// Runs a command whose arguments are separated by spaces. Returns its exit status, stdout and stderr. `NEWEST` stands for the ID of
/// the newest change.
fn piped(world: &World, user: &str, arguments: &str, stdin: &str) -> (i32, String, String) {
    if arguments.contains("NEWEST") {
        let newest = json_of(world, "change show latest");
        return piped(world, user, &arguments.replace("NEWEST", newest["id"].as_str().unwrap()), stdin);
    }
    let mut command = world.cli(user);
    command.args(arguments.split(' ')).current_dir(world.path());
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // The command may exit without reading stdin.
    let _ = child.stdin.take().unwrap().write_all(stdin.as_bytes());
    let output = child.wait_with_output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

/// The stdout of a command that succeeds for the owner.
fn ok(world: &World, arguments: &str) -> String {
    let (status, stdout, stderr) = piped(world, "owner", arguments, "");
    assert_eq!(status, 0, "{arguments}: {stderr}");
    stdout
}

fn json_of(world: &World, arguments: &str) -> Value {
    serde_json::from_str(&ok(world, &format!("{arguments} --json"))).unwrap()
}

fn fails(world: &World, user: &str, arguments: &str, expected: i32, cause: &str) {
    let (status, _, stderr) = piped(world, user, arguments, "");
    assert!(status == expected && stderr.contains(cause), "{arguments}: {status}: {stderr}");
}

/// One field of each item of a list.
fn each(list: &Value, field: &str) -> Value {
    list.as_array().unwrap().iter().map(|item| item[field].clone()).collect()
}

/// A secret in a resource, in an unmarked copy of it, and in an output.
const WITH_SECRET: &str = r#"
variable "size" { default = "small" }

resource "terraform_data" "thing" {
  input = { size = var.size, keys = ["public", sensitive("hunter2-${var.size}")] }
}

resource "terraform_data" "copy" {
  input = terraform_data.thing.output
}

output "key" {
  value     = "hunter3-${var.size}"
  sensitive = true
}
"#;

fn apply_two_sizes(world: &World) {
    for size in ["small", "large"] {
        ok(world, &format!("run start net --auto-apply --follow --var size={size}"));
    }
}
