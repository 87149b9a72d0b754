//! The CLI flags, JSON fields and API operations that the manual shows must not disappear.
//!
//! `just snapshots` updates the lists in `tests/interface`. It removes a line only if the manual does not show its item.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use crate::support::{Setup, World, terraform};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The pages under `docs` that promise nothing.
const OUTSIDE_MANUAL: [&str; 2] = ["docs/internals", "docs/operations/upgrading.md"];

fn manual(path: &Path) -> String {
    if OUTSIDE_MANUAL.iter().any(|outside| path.ends_with(outside)) {
        String::new()
    } else if path.is_dir() {
        path.read_dir().unwrap().map(|entry| manual(&entry.unwrap().path())).collect()
    } else if path.extension().is_some_and(|extension| extension == "md") {
        std::fs::read_to_string(path).unwrap()
    } else {
        String::new()
    }
}

fn is_in_manual(line: &str) -> bool {
    ["README.md", "docs"].iter().any(|part| shows(&manual(&Path::new(ROOT).join(part)), line))
}

fn is_separator(character: char) -> bool {
    !character.is_alphanumeric() && !matches!(character, '-' | '_')
}

/// Whether the text has the last name of a field or a route as code. It abbreviates paths, so the rest is not compared.
fn shows(text: &str, line: &str) -> bool {
    // A fence has an odd number of backticks too.
    let code = text.split('`').skip(1).step_by(2);
    let words = BTreeSet::from_iter(code.flat_map(|code| code.split(is_separator)));
    let name = match line.split_once(' ') {
        Some((route, _)) if route.starts_with('/') => route.rsplit('/').find(|part| !part.starts_with('{')),
        _ => line.rsplit(is_separator).find(|part| !part.is_empty()),
    };
    name.is_none_or(|name| name.split(is_separator).all(|word| words.contains(word)))
}

fn assert_stable(name: &str, listed: &str, current: &BTreeSet<String>, is_promised: fn(&str) -> bool) {
    let listed: BTreeSet<String> = listed.lines().map(str::to_owned).collect();
    let broken: Vec<_> = listed.difference(current).filter(|line| is_promised(line)).collect();
    assert!(broken.is_empty(), "the manual shows these, so they must keep working: {broken:#?}");
    if std::env::var("INSTA_UPDATE").is_ok_and(|mode| mode == "always") {
        let file = Path::new(ROOT).join("tests/interface").join(name);
        std::fs::write(file, current.iter().map(|line| format!("{line}\n")).collect::<String>()).unwrap();
    } else {
        let changed: Vec<_> = current.symmetric_difference(&listed).collect();
        assert!(changed.is_empty(), "run `just snapshots` to update these in {name}: {changed:#?}");
    }
}

#[test]
fn only_what_the_manual_shows_is_promised() {
    let text = "`…/actions/withdraw` and `runs/{run}` are never-shown\n```json\n{\"cursor\": 1}\n```";
    for line in
        ["/api/signalbox/v1/runs/{run}/actions/withdraw POST", "/api/v2/runs/{run} GET", "audit: .cursor"]
    {
        assert!(shows(text, line), "{line}");
    }
    for line in ["/api/v2/runs/{run}/never-shown GET", "run list: .runs[].never_shown"] {
        assert!(!shows(text, line), "{line}");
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
    // The CLI reference is generated from `--help`, so it shows each line that gets listed, and forgets a removed one.
    assert_stable("cli.txt", released, &found, |_| true);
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
    assert_stable("json.txt", include_str!("../interface/json.txt"), &found, is_in_manual);
}

#[tokio::test]
async fn api_operations_are_stable() {
    let (_, document) = Setup::new().start().api("owner", "GET", "openapi.json", Value::Null).await;
    let routes = manual(&Path::new(ROOT).join("docs/reference/api.md"));
    let mut found = BTreeSet::new();
    for (path, methods) in document["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            if operation["x-internal"] == true {
                let name = path.rsplit('/').next().unwrap();
                assert!(
                    !routes.contains(&format!("/{name}`")),
                    "{path} is internal, so keep it out of the manual"
                );
            } else {
                found.insert(format!("{path} {}", method.to_uppercase()));
            }
        }
    }
    assert_stable("api.txt", include_str!("../interface/api.txt"), &found, is_in_manual);
}
