//! `config diff` and the audit log, for the workspaces that a real daemon discovers.

use std::fs;

use serde_json::{Value, json};

use super::{ok, piped};
use crate::support::{Forge, Setup, World, terraform, wait_for};

const MARK: &str = "# Settings.";

fn start(directories: &[String]) -> (World, Forge) {
    let setup = Setup::new();
    let files = Vec::from_iter(directories.iter().map(|directory| format!("{directory}/main.tf")));
    let forge =
        Forge::start(setup.path(), &Vec::from_iter(files.iter().map(|file| (&**file, terraform::SIMPLE))));
    let blocks = format!(
        "team \"shop\" {{ members = [\"reader\"] }}\nworkspace \"prod\" {{\n{}\ndiscover = [\"*\"]\n{MARK}\n}}",
        forge.source()
    );
    (setup.block(&forge.connection()).block(&blocks).start(), forge)
}

/// The exit status and the output of `config diff` for a copy in which `from` is replaced.
fn diff(world: &World, from: &str, to: &str) -> (i32, String) {
    let text = fs::read_to_string(world.config_file()).unwrap();
    fs::write(world.path().join("copy.hcl"), text.replace(from, to)).unwrap();
    let (status, stdout, stderr) = piped(world, "owner", "config diff copy.hcl", "");
    (status, stdout + &stderr)
}

/// The entries about one workspace, without those of requests.
fn entries(world: &World, name: &str) -> Vec<Value> {
    let lines = ok(world, "audit");
    let all = lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    all.filter(|entry| entry["target"] == format!("workspace.{name}")).collect()
}

#[tokio::test]
async fn a_grant_to_one_root_is_previewed_and_recorded() {
    let (mut world, forge) = start(&["app", "db"].map(str::to_owned));
    world.workspace("prod-db").await;
    let grant = r#"access = each.key == "db" ? { shop = "admin" } : {}"#;

    let expected =
        "~ workspace.prod-db\n    + access.shop = \"admin\"\n\n0 to add, 1 to change, 0 to remove.\n";
    assert_eq!(diff(&world, MARK, grant), (0, expected.to_owned()));
    let (status, shown) = diff(&world, MARK, &grant.replace("shop", "nobody"));
    assert!(status == 2 && shown.contains("prod-db is invalid"), "{shown}");

    world.change_config(|text| text.replace(MARK, grant)).await;
    world.kill_daemon();
    let text = fs::read_to_string(world.config_file()).unwrap();
    fs::write(world.config_file(), text.replace(r#"each.key == "db""#, r#"each.key == "dns""#)).unwrap();
    world.start_daemon();
    let changes = entries(&world, "prod-db");
    let changes = changes
        .iter()
        .map(|entry| json!([entry["action"], entry["facts"].get("access.shop").map(Value::to_string)]));
    assert_eq!(
        Value::from_iter(changes),
        json!([["discovery.add", null], ["config.change", "\"admin\""], ["config.change", "null"]])
    );
    assert_eq!(entries(&world, "prod-app").len(), 1);

    let commit = forge.push(&[("dns/main.tf", terraform::SIMPLE)]);
    ok(&world, "vcs sync");
    let added = wait_for("the root is discovered", async || entries(&world, "prod-dns").pop()).await;
    assert_eq!(
        [&added["actor"], &added["facts"]["access.shop"], &added["facts"]["commit"]],
        ["system:discovery", "admin", &commit]
    );
}

#[tokio::test]
async fn diff_sums_up_many_workspaces_and_shows_the_exception() {
    let (world, _forge) = start(&Vec::from_iter((10..22).map(|key| key.to_string())));
    world.workspace("prod-21").await;

    let edit = "tags = { root = each.key }\naccess = { shop = each.key == \"15\" ? \"admin\" : \"read\" }";
    let expected = r#"~ workspace.prod-*
    + access.shop = "read"
    + tags.root = "example"
~ 11 workspaces: prod-10, prod-11, prod-12 and 8 others
    + access.shop = "read"
    + tags.root = (varies; see --json)
~ workspace.prod-15
    + access.shop = "admin"
    + tags.root = "15"

0 to add, 13 to change, 0 to remove.
"#;
    assert_eq!(diff(&world, MARK, edit), (0, expected.to_owned()));
}

#[tokio::test]
async fn diff_checks_the_pod_template_of_a_new_pool() {
    let world = Setup::new().start();
    fs::write(world.path().join("pod.yaml"), "[").unwrap();
    let pool = r#"agent_pool "pods" {
      kubernetes {
        namespace    = "runs"
        pod_template = "pod.yaml"
        kubeconfig   = "absent"
        address      = "https://signalbox.example"
      }
    }
    team "owners""#;

    let (status, shown) = diff(&world, "team \"owners\"", pool);

    assert!(status == 2 && shown.contains("agent_pool.pods.kubernetes"), "{shown}");
}
