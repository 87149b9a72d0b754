//! Released CLI flags, JSON fields and API operations must not disappear.
//!
//! The lists in `tests/interface` only grow. `just snapshots` appends to them, and never removes a line.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use crate::support::{Setup, World, terraform};

fn assert_stable(name: &str, released: &str, current: &BTreeSet<String>) {
    let released: BTreeSet<String> = released.lines().map(str::to_owned).collect();
    let removed: Vec<_> = released.difference(current).collect();
    assert!(removed.is_empty(), "these are released, and must keep working: {removed:#?}");
    if std::env::var("INSTA_UPDATE").is_ok_and(|mode| mode == "always") {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/interface").join(name);
        std::fs::write(file, current.iter().map(|line| format!("{line}\n")).collect::<String>()).unwrap();
    } else {
        let added: Vec<_> = current.difference(&released).collect();
        assert!(added.is_empty(), "run `just snapshots` to record these in {name}: {added:#?}");
    }
}

fn stdout(world: &World, arguments: &str) -> String {
    let mut command = world.cli("owner");
    command.env("SIGNALBOX_CONFIG", world.config_file()).current_dir(world.path());
    let output = command.args(arguments.split_whitespace()).output().unwrap();
    assert!(output.status.success(), "{arguments}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn collect_flags(world: &World, command: &str, found: &mut BTreeSet<String>) {
    let help = stdout(world, &format!("{command} --help"));
    let mut section = "";
    for line in help.lines() {
        let indent = line.len() - line.trim_start().len();
        let mut words = line.split([' ', ',', '[', '=']).filter(|word| !word.is_empty()).peekable();
        match (indent, words.peek()) {
            (_, None) => {}
            (0, _) => section = line,
            (2, Some(&name)) if section.ends_with("ommands:") && name != "help" => {
                let subcommand = format!("{command} {name}");
                found.insert(format!("signalbox{subcommand}"));
                collect_flags(world, &subcommand, found);
            }
            (2 | 6, _) if section != "Global options:" || command.is_empty() => {
                let flags = words.take_while(|word| word.starts_with('-'));
                let flags = flags.filter(|flag| !["-h", "--help"].contains(flag));
                found.extend(flags.map(|flag| format!("signalbox{command} {flag}")));
            }
            _ => {}
        }
    }
}

/// Whether a command or flag exists, although `--help` may omit it.
fn is_accepted(world: &World, line: &str) -> bool {
    let output = world.cli("owner").args(line.split(' ').skip(1)).arg("--help").output().unwrap();
    output.status.success() || String::from_utf8_lossy(&output.stderr).contains("a value is required")
}

#[test]
fn cli_commands_and_flags_are_stable() {
    let (world, released, mut found) =
        (Setup::new().build(), include_str!("../interface/cli.txt"), BTreeSet::new());
    collect_flags(&world, "", &mut found);
    let hidden =
        Vec::from_iter(released.lines().filter(|line| !found.contains(*line) && is_accepted(&world, line)));
    found.extend(hidden.into_iter().map(str::to_owned));
    assert_stable("cli.txt", released, &found);
}

fn collect_fields(path: &str, value: &Value, found: &mut BTreeSet<String>) {
    match value {
        Value::Array(items) => {
            items.iter().for_each(|item| collect_fields(&format!("{path}[]"), item, found))
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                let path = format!("{path}.{name}");
                collect_fields(&path, field, found);
                found.insert(path);
            }
        }
        _ => {}
    }
}

#[tokio::test]
async fn json_fields_are_stable() {
    let policies = [("sentinel.hcl", "policy \"p\" {}\n"), ("p.sentinel", "main = true\n")];
    let world =
        Setup::new().workspace("net", terraform::SIMPLE).policy_set_of("rules", "net", "", &policies).start();
    let mut found = BTreeSet::new();
    for arguments in [
        "run start net --auto-apply --follow --var size=large",
        "run show net",
        "run list",
        "logs net",
        "output net",
        "state list net",
        "state show net terraform_data.thing",
        "state history net",
        "state diff net",
        "state pull net --output net.tfstate",
        "workspace create app",
        "variable set size large --workspace app",
        "variable list --workspace app",
        "variable-set create shared",
        "variable-set list",
        "notification create ci --workspace app --type slack --url http://127.0.0.1/ --enabled=false",
        "notification list --workspace app",
        "team-access set app readers read",
        "team-access list app",
        "workspace delete app --yes",
        "workspace lock net --reason test",
        "workspace show net",
        "workspace list",
        "run start net",
        "audit",
        "config check",
        "config diff",
        "doctor",
        "token new someone",
        "encryption key",
        "login-config",
        "open net",
        "whoami",
        "version",
        "backup backup.tar.gz",
        "sentinel apply policies/rules/p.sentinel",
    ] {
        let text = stdout(&world, &format!("{arguments} --json"));
        for document in serde_json::Deserializer::from_str(&text).into_iter::<Value>() {
            collect_fields(&format!("{arguments}: "), &document.unwrap(), &mut found);
        }
    }
    assert_stable("json.txt", include_str!("../interface/json.txt"), &found);
}

#[tokio::test]
async fn api_operations_are_stable() {
    let (_, document) = Setup::new().start().api("owner", "GET", "openapi.json", Value::Null).await;
    let paths = document["paths"].as_object().unwrap().iter();
    let found = paths.flat_map(|(path, methods)| {
        methods.as_object().unwrap().keys().map(move |method| format!("{path} {}", method.to_uppercase()))
    });
    assert_stable("api.txt", include_str!("../interface/api.txt"), &found.collect());
}
