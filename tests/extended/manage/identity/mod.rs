//! A workspace keeps its identity across edits of the config file.

mod adoption;
mod diff;
mod removal;
mod renames;

use client::WorkspaceFilter;
use serde_json::{Value, json};

use super::{each, json_of, ok};
use crate::support::{Setup, World, terraform, wait_for};

const MARKER: &str = "# workspaces\n";

/// A block with auto-apply, whose source is the directory `one` or `two`.
fn block(name: &str, source: &str, settings: &str) -> String {
    format!(
        "workspace {name:?} {{\nsource \"directory\" {{ path = \"sources/{source}\" }}\nauto_apply = true\n\
         access = {{ operators = \"write\" }}\n{settings}\n}}\n"
    )
}

fn renamed(old: &str, name: &str, source: &str) -> String {
    block(name, source, &format!("renamed_from = {old:?}"))
}

fn start(blocks: &[String]) -> World {
    let mut world = Setup::new().block(&(MARKER.to_owned() + &blocks.concat())).build();
    for source in ["one", "two"].map(|name| world.source(name)) {
        std::fs::create_dir_all(&source).unwrap();
        std::fs::write(source.join("main.tf"), terraform::SIMPLE).unwrap();
    }
    world.start_daemon();
    world
}

fn config_with(world: &World, blocks: &[String]) -> String {
    let config = std::fs::read_to_string(world.config_file()).unwrap();
    format!("{}{MARKER}{}", config.split(MARKER).next().unwrap(), blocks.concat())
}

async fn reload(world: &World, blocks: &[String]) {
    world.change_config(|_| config_with(world, blocks)).await;
}

fn restart(world: &mut World, blocks: &[String]) {
    world.kill_daemon();
    std::fs::write(world.config_file(), config_with(world, blocks)).unwrap();
    world.start_daemon();
}

fn back_up_and_restore(world: &mut World) {
    ok(world, "backup backup.tar.gz --config signalbox.hcl");
    world.kill_daemon();
    std::fs::remove_dir_all(world.data_dir()).unwrap();
    ok(world, "restore backup.tar.gz --config signalbox.hcl");
    world.start_daemon();
}

/// Gives the workspace a resource without running Terraform, and returns the workspace's ID.
async fn populate(world: &World, name: &str) -> String {
    let resource = json!({
        "mode": "managed", "type": "terraform_data", "name": name,
        "provider": "provider[\"terraform.io/builtin/terraform\"]",
        "instances": [{ "schema_version": 0, "attributes": { "id": name } }],
    });
    let state = json!({
        "version": 4, "terraform_version": "1.5.0", "serial": 1, "lineage": name, "outputs": {}, "resources": [resource],
    });
    std::fs::write(world.path().join("pushed.tfstate"), state.to_string()).unwrap();
    ok(world, &format!("workspace lock {name}"));
    ok(world, &format!("state push {name} pushed.tfstate"));
    ok(world, &format!("workspace unlock {name}"));
    id(world, name).await
}

async fn id(world: &World, name: &str) -> String {
    world.workspace(name).await.resource.id
}

fn listed(world: &World) -> Value {
    each(&json_of(world, "workspace list")["workspaces"], "name")
}

fn assert_held(world: &World, name: &str, cause: &str) {
    let shown = json_of(world, &format!("workspace show {name}"));
    assert!(shown["held"] == true && shown["notice"].as_str().unwrap().contains(cause), "{shown}");
}

/// The names of the workspaces that the user sees to be held, or to have orphaned resources.
async fn in_conflict(world: &World, user: &str) -> Vec<String> {
    let filter = WorkspaceFilter { with_labels: true, ..WorkspaceFilter::default() };
    let listed = world.client(user).workspaces(&filter, 1, 100).await.unwrap().items;
    listed.into_iter().filter_map(|workspace| Some(workspace.conditions.conflict?.name)).collect()
}

/// Waits until no workspace is held or has orphaned resources.
async fn settled(world: &World) {
    wait_for("no notice is left", async || in_conflict(world, "owner").await.is_empty().then_some(())).await;
}
