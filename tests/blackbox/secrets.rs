//! Sensitive values appear only where docs/security/secrets.md allows.

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::path::Path;

use client::Stage;
use serde_json::Value;

use crate::support::{Setup, World, auto_apply, processes, wait_for};

const PASSWORD: &str = "pa55-of-the-house";
const LINES: [&str; 2] = ["ada:pa55word1", "bob:hunter22"];
const INSIDE_JSON: &str = "zorro&<27>";
const TOKEN: &str = "t0ken-of-the-cloud";
const PIN: &str = "73519284";

/// A configuration that prints its variables in every possible form and declares none sensitive.
const LEAKY_CONFIG: &str = r#"
variable "password" { type = string }
variable "users" { type = string }
variable "key" { type = string }
variable "pin" { type = number }

resource "terraform_data" "careless" {
  input = {
    password = var.password
    inside   = "begin-${var.password}-end"
    users    = var.users
    key      = var.key
    encoded  = jsonencode({ key = var.key, pin = var.pin })
    pin      = var.pin
  }
  provisioner "local-exec" {
    command = "echo \"$CLOUD_TOKEN\"; printf '%s\n' '${var.users}'; echo '${var.password}' ${var.pin}"
  }
}

output "password" { value = var.password }
output "users" { value = split("\n", var.users) }
output "key" { value = var.key }
output "pin" { value = var.pin }
output "open" { value = "everybody may know" }
"#;

fn assert_hidden(what: &str, text: &str) {
    for secret in [PASSWORD, LINES[0], LINES[1], INSIDE_JSON, "zorro\\u0026\\u003c27\\u003e", TOKEN, PIN] {
        assert!(!text.contains(secret), "{secret:?} is in {what}:\n{text}");
    }
}

fn world() -> World {
    let key = serde_json::to_string(&serde_json::json!({ "user": INSIDE_JSON })).unwrap();
    Setup::new()
        .workspace_with("net", LEAKY_CONFIG, |workspace| {
            workspace
                .with(&format!(
                    "sensitive_variables = {{\n    password = {PASSWORD:?}\n    users = {:?}\n    key = {key:?}\n    pin = {PIN}\n  }}",
                    LINES.join("\n")
                ))
                .with(&format!("sensitive_environment = {{\n    CLOUD_TOKEN = {TOKEN:?}\n  }}"))
        })
        .start()
}

async fn get(world: &World, path: &str) -> String {
    let url = format!("{}{path}", world.daemon().address);
    let request = crate::support::http().build().unwrap().get(url).bearer_auth("token-of-reader");
    request.send().await.unwrap().text().await.unwrap()
}

#[tokio::test]
async fn masks_secrets_in_logs_plans_and_outputs() {
    let world = world();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    let run = world.reaches(&run, "Applied").await;
    for stage in [Stage::Plan, Stage::Apply] {
        let log = world.log(&run, stage).await;
        assert!(log.contains("terraform_data.careless") && log.contains("everybody may know"), "{log}");
        assert_hidden(&format!("the log of the {stage}"), &log);
    }
    let plan = get(&world, &format!("/api/v2/plans/{}/json-output-redacted", run.plan_id().unwrap())).await;
    let document: Value = serde_json::from_str(&plan).expect("it is JSON all the same");
    assert_eq!(document["output_changes"]["open"]["after"], "everybody may know");
    assert_hidden("the redacted plan", &plan);
    let workspace = world.workspace("net").await;
    let outputs =
        get(&world, &format!("/api/v2/workspaces/{}/current-state-version-outputs", workspace.id)).await;
    assert!(outputs.contains("everybody may know"), "{outputs}");
    assert_hidden("the outputs", &outputs);
    for path in [
        format!("/api/v2/runs/{}", run.id),
        format!("/api/v2/runs/{}/run-events", run.id),
        format!("/api/v2/workspaces/{}/runs", workspace.id),
        "/api/v2/organizations/acme/workspaces".to_owned(),
    ] {
        assert_hidden(&path, &get(&world, &path).await);
    }
    assert_hidden("the daemon's own log", &world.daemon().log());
}

/// Canary secrets by source. Each may appear only where docs/security/secrets.md allows.
const CANARIES: [(&str, &str); 9] = [
    ("a sensitive variable", "planted-variable-8f1"),
    ("a sensitive variable from a file", "planted-file-77a"),
    ("a sensitive environment", "planted-environment-c3d"),
    ("a sensitive parameter of a policy", "planted-parameter-19e"),
    ("the password of a git server", "planted-password-b40"),
    ("a token", "token-of-operator"),
    ("the daemon's environment", "not for terraform"),
    // Only encryption and permissions protect these.
    (CONFIGURATION, "planted-configuration-5d2"),
    (PUSHED, "planted-state-e06"),
];
const CONFIGURATION: &str = "a configuration";
const PUSHED: &str = "a state that is pushed";

const CANARY_CONFIG: &str = r#"
variable "password" { type = string }
variable "from_file" { type = string }

resource "terraform_data" "thing" {
  input = [var.password, var.from_file, sensitive("planted-configuration-5d2")]
  provisioner "local-exec" {
    command = "GATE"
  }
  # a command that a configuration makes of a secret has it in its arguments
  provisioner "local-exec" {
    command = "echo \"$PLACE\" '${var.password}'"
  }
}
"#;

const POLICY: &str = r#"
param token
print("with", token)
main = rule { token is not "" }
"#;

fn planted() -> impl Iterator<Item = &'static str> {
    CANARIES.into_iter().map(|(_, secret)| secret)
}

fn holds(bytes: &[u8], secret: &str) -> bool {
    memchr::memmem::find(bytes, secret.as_bytes()).is_some()
}

/// Finds canary secrets in `directory`, each with the top-level entry that contains it.
fn in_files(directory: &Path) -> BTreeSet<(&'static str, String)> {
    let mut found = BTreeSet::new();
    let mut left = vec![directory.to_owned()];
    while let Some(path) = left.pop() {
        for entry in std::fs::read_dir(&path).into_iter().flatten().flatten() {
            match entry.file_type().unwrap() {
                kind if kind.is_dir() => left.push(entry.path()),
                kind if kind.is_file() => {
                    let bytes = std::fs::read(entry.path()).unwrap_or_default();
                    let path = entry.path();
                    let first = path.strip_prefix(directory).unwrap().iter().next().unwrap();
                    let place = first.to_string_lossy().into_owned();
                    found.extend(
                        CANARIES
                            .iter()
                            .filter(|(_, secret)| holds(&bytes, secret))
                            .map(|(what, _)| (*what, place.clone())),
                    );
                }
                _ => {}
            }
        }
    }
    found
}

/// Finds canary secrets in the arguments and environments of the world's processes, each with the program's name.
fn in_processes(world: &World) -> BTreeSet<(&'static str, &'static str, String)> {
    let mut found = BTreeSet::new();
    for process in processes::alive_below(world.path(), Some(world.daemon().pid())) {
        let read = |name: &str| std::fs::read(format!("/proc/{}/{name}", process.pid)).unwrap_or_default();
        let name = String::from_utf8_lossy(&read("comm")).trim().to_owned();
        for (how, bytes) in [("argument", read("cmdline")), ("environment", read("environ"))] {
            let secrets = CANARIES.iter().filter(|(_, secret)| holds(&bytes, secret));
            found.extend(secrets.map(|(what, _)| (*what, how, name.clone())));
        }
    }
    found
}

async fn assert_no_leaks(keys: &str) {
    let git = TcpListener::bind("127.0.0.1:0").unwrap();
    let git_host = git.local_addr().unwrap();
    let setup = Setup::new().server(keys);
    let gate = setup.gate("apply");
    let secret_file = setup.path().join("secret.txt");
    std::fs::write(&secret_file, "planted-file-77a\n").unwrap();
    let mut world = setup
        .workspace_with("net", &CANARY_CONFIG.replace("GATE", &gate.wait_command()), |workspace| {
            workspace
                .with("sensitive_variables = {\n    password = \"planted-variable-8f1\"\n    from_file = file(\"./secret.txt\")\n  }")
                .with("sensitive_environment = { PLACE = \"planted-environment-c3d\" }")
        })
        .workspace("pushed", "")
        .block(&format!(
            "workspace \"git\" {{\n  source \"git\" {{ url = \"http://ada:planted-password-b40@{git_host}/infra.git\" }}\n  \
             access = {{ operators = \"write\", readers = \"read\" }}\n}}"
        ))
        .policy_set_of(
            "rules",
            "net",
            "sensitive_parameters = { token = \"planted-parameter-19e\" }",
            &[("sentinel.hcl", "policy \"one\" {\n  enforcement_level = \"hard-mandatory\"\n}\n"), ("one.sentinel", POLICY)],
        )
        .start();
    let owner = world.client("owner");

    let state = world.path().join("planted.tfstate");
    let content = serde_json::json!({
        "version": 4, "terraform_version": "1.11.4", "serial": 1, "lineage": "planted", "outputs": {},
        "resources": [{
            "mode": "managed", "type": "terraform_data", "name": "old", "provider": "provider[\"terraform.io/builtin/terraform\"]",
            "instances": [{ "schema_version": 0, "attributes": { "id": "planted-state-e06", "input": null, "output": null, "triggers_replace": null } }]
        }]
    });
    std::fs::write(&state, content.to_string()).unwrap();
    let pushed = world.workspace("pushed").await;
    owner.lock_workspace(&pushed.id, "to push").await.unwrap();
    owner.push_state(&pushed.id, &state, false).await.unwrap();

    // Check the arguments and environments of running Git and Terraform processes.
    let fetched = world.queue("git").await;
    let run = world.queue_as("operator", "net", auto_apply()).await;
    let (connection, _) = tokio::task::spawn_blocking(move || git.accept().unwrap()).await.unwrap();
    gate.reached().await;
    let found = in_processes(&world);
    let environments =
        ["terraform", "sh", "sleep"].map(|name| ("a sensitive environment", "environment", name.to_owned()));
    let password = ("the password of a git server", "environment");
    let other: Vec<_> = found
        .iter()
        .filter(|one| {
            !environments.contains(one) && ((one.0, one.1) != password || !one.2.starts_with("git"))
        })
        .collect();
    assert!(other.is_empty(), "{other:?}");
    assert!(found.iter().any(|one| (one.0, one.1) == password), "git is asked: {found:?}");
    assert!(found.contains(&environments[0]), "so is terraform: {found:?}");
    drop(connection);
    gate.open();
    let run = world.reaches(&run, "Applied").await;
    let fetched = world.ends(&fetched).await;
    assert_eq!(fetched.state_name(), "Plan Errored");

    // At rest, no secret is readable with a key. Without one, only Terraform's own files in blobs contain secrets.
    let blobs = |what| (what, "blobs".to_owned());
    let kept = match keys {
        "" => BTreeSet::from([CANARIES[0].0, CANARIES[1].0, CONFIGURATION, PUSHED].map(blobs)),
        _ => BTreeSet::new(),
    };
    wait_for("both runs are cleaned up after", async || {
        (!in_files(&world.data_dir()).iter().any(|(_, place)| place != "blobs")).then_some(())
    })
    .await;
    assert_eq!(in_files(&world.data_dir()), kept);
    let (backup, unpacked) = (world.path().join("backup.tar.gz"), world.path().join("unpacked"));
    let created =
        world.cli("owner").arg("backup").arg(&backup).arg("--config").arg(world.config_file()).output();
    assert!(created.unwrap().status.success());
    std::fs::create_dir(&unpacked).unwrap();
    assert!(
        std::process::Command::new("tar")
            .arg("xzf")
            .arg(backup)
            .current_dir(&unpacked)
            .status()
            .unwrap()
            .success()
    );
    assert_eq!(in_files(&unpacked), kept);

    // Check API responses for a reader, except the states and raw plans that docs/security/secrets.md exempts.
    let workspace = world.workspace("net").await;
    let plan = run.plan_id().unwrap();
    let mut served = vec![("the daemon's own log".to_owned(), world.daemon().log())];
    for path in [
        "/api/v2/organizations/acme/workspaces".to_owned(),
        format!("/api/v2/workspaces/{}", workspace.id),
        format!("/api/v2/workspaces/{}/runs", workspace.id),
        format!("/api/v2/workspaces/{}/current-state-version-outputs", workspace.id),
        format!("/api/v2/workspaces/{}/current-state-version", pushed.id),
        format!("/api/v2/runs/{}", run.id),
        format!("/api/v2/runs/{}/run-events", run.id),
        format!("/api/v2/runs/{}/policy-checks", run.id),
        format!("/api/v2/runs/{}", fetched.id),
        format!("/api/v2/plans/{plan}"),
        format!("/api/v2/plans/{plan}/json-output-redacted"),
        "/".to_owned(),
    ] {
        served.push((path.clone(), get(&world, &path).await));
    }
    for (run, stage) in
        [(&run, Stage::Plan), (&run, Stage::PolicyCheck), (&run, Stage::Apply), (&fetched, Stage::Plan)]
    {
        served.push((format!("the {stage} log of {}", run.id), world.log(run, stage).await));
    }
    for (what, text) in &served {
        assert!(!text.is_empty(), "{what} is empty");
        for secret in planted() {
            assert!(!text.contains(secret), "{secret:?} is in {what}:\n{text}");
        }
    }
    assert!(served.iter().any(|(_, text)| text.contains("with (sensitive value)")), "the policy saw it");
    // Check config file diagnostics.
    world.stop_daemon();
    let broken = std::fs::read_to_string(world.config_file())
        .unwrap()
        .replace("sensitive_variables", "sensitive_variable");
    std::fs::write(world.config_file(), broken).unwrap();
    let checked = world.cli("admin").args(["config", "check"]).arg(world.config_file()).output().unwrap();
    let said = String::from_utf8(checked.stdout).unwrap() + &String::from_utf8(checked.stderr).unwrap();
    assert!(!checked.status.success() && said.contains("sensitive_variable"), "{said}");
    assert!(planted().all(|secret| !said.contains(secret)), "{said}");
}

#[tokio::test]
async fn secrets_do_not_leak_without_encryption() {
    Box::pin(assert_no_leaks("")).await;
}

#[tokio::test]
async fn secrets_do_not_leak_with_encryption() {
    let key = encryption::Key::generate().unwrap();
    let setting = format!("encryption_key = {key:?}");
    Box::pin(assert_no_leaks(&setting)).await;
}

/// Stores a secret through each API, asserts that none is in the database, and returns a decompressed backup.
async fn backup_with_api_secrets(server: &str) -> String {
    use serde_json::json;
    let main = "variable \"a\" { sensitive = true }\nvariable \"b\" {}\nvariable \"c\" {}\noutput \"b\" { value = var.b }";
    let world = Setup::new().server(server).workspace("net", main).start();
    let (hook, _requests) = crate::support::receiver(&[200]);
    let variable = |category: &str, key: &str, value: &str| json!({ "category": category, "key": key, "value": value, "sensitive": true });
    let organization =
        async |kind: &str, attributes| world.create(&format!("organizations/acme/{kind}"), attributes).await;
    let backend = json!({ "name": "api", "sensitive-backend-config": { "password": "planted-backend" } });
    let workspace = organization("workspaces", backend).await;
    let set = organization("varsets", json!({ "name": "all", "global": true })).await;
    let policies = organization("policy-sets", json!({ "name": "rules" })).await;
    organization("ssh-keys", json!({ "name": "deploy", "value": "-----BEGIN OPENSSH PRIVATE KEY-----\nplanted-ssh\n-----END OPENSSH PRIVATE KEY-----" })).await;
    organization(
        "tasks",
        json!({ "name": "scan", "url": format!("{hook}/planted-task-url"), "hmac-key": "planted-hmac" }),
    )
    .await;
    let notification = json!({
        "name": "chat", "destination-type": "generic", "enabled": true,
        "url": format!("{hook}/planted-hook-url"), "token": "planted-hook-token",
    });
    for (path, attributes) in [
        (format!("workspaces/{workspace}/vars"), variable("terraform", "a", "planted-workspace-variable")),
        (format!("workspaces/{workspace}/vars"), variable("env", "A", "planted-workspace-environment")),
        (format!("workspaces/{workspace}/notification-configurations"), notification),
        (format!("varsets/{set}/relationships/vars"), variable("terraform", "c", "planted-set-variable")),
        (format!("policy-sets/{policies}/parameters"), variable("policy-set", "p", "planted-parameter")),
    ] {
        world.create(&path, attributes).await;
    }
    let mut start = world.cli("operator");
    start.args([
        "run",
        "start",
        "net",
        "--auto-apply",
        "--follow",
        "--var",
        "a=planted-run-secret",
        "--var",
        "b=planted-run-value",
    ]);
    assert!(start.output().unwrap().status.success());
    assert!(!world.database_contains("planted-"));

    let backup = world.path().join("backup.tar.gz");
    let created = world
        .cli("owner")
        .arg("backup")
        .arg(&backup)
        .arg("--config")
        .arg(world.config_file())
        .output()
        .unwrap();
    assert!(created.status.success(), "{created:?}");
    let unpacked = std::process::Command::new("gzip").arg("-dc").arg(backup).output().unwrap().stdout;
    String::from_utf8_lossy(&unpacked).into_owned()
}

#[tokio::test]
async fn encryption_protects_api_secrets_in_backup() {
    assert!(backup_with_api_secrets("").await.contains("planted-ssh"));
    let setting = format!("encryption_key = {:?}", encryption::Key::generate().unwrap());
    let backup = backup_with_api_secrets(&setting).await;
    assert!(backup.contains("SQLite format") && !backup.contains("planted-"));
}

/// A quadratic mask would block the daemon for longer than the test waits.
#[tokio::test]
async fn long_repetitive_secret_is_masked() {
    let main_tf = r#"
variable "key" {}
output "key" { value = var.key }
"#;
    let secret = format!("sensitive_variables = {{ key = {:?} }}", "z".repeat(70_000));
    let world = Setup::new().workspace_with("net", main_tf, |net| net.with(&secret)).start();
    let run = world.auto_applies("net", "Applied").await;
    for stage in [Stage::Plan, Stage::Apply] {
        let log = world.log(&run, stage).await;
        assert!(log.contains(&"*".repeat(70_000)) && !log.contains("zzzzzz"), "{stage}");
    }
}
