//! Git modules from the shared cache.

#[path = "../../crates/module-cache/tests/installing/server.rs"]
mod server;

use client::Stage;
use serde_json::json;

pub use self::server::GitServer;
use self::server::{HELPER, PASSWORD};
use crate::support::{Setup, World, hook};

/// Adds a workspace that calls the module `r` on the server, with the server's password.
pub fn calling(setup: Setup, server: &GitServer, name: &str, settings: &str) -> Setup {
    calling_with(setup, server, name, PASSWORD, settings)
}

fn calling_with(setup: Setup, server: &GitServer, name: &str, password: &str, settings: &str) -> Setup {
    let main_tf =
        server.call("m", "r?ref=v1") + "resource \"terraform_data\" \"r\" { input = module.m.value }";
    let environment = format!(
        r#"environment = {{
             GIT_CONFIG_COUNT = "1", GIT_CONFIG_KEY_0 = "credential.helper", GIT_CONFIG_VALUE_0 = {HELPER:?}
             MODULES_PASSWORD = {password:?}, TEAM = {name:?}
           }}"#
    );
    setup.workspace_with(name, &main_tf, |workspace| workspace.with(&environment).with(settings))
}

/// Applies a run, and returns whether its module came from the cache.
pub async fn applies_from_cache(world: &World, workspace: &str) -> bool {
    let run = world.auto_applies(workspace, "Applied").await;
    let log = world.log(&run, Stage::Plan).await;
    let is_cached = log.contains("for m from the module cache");
    assert!(log.contains("\"released\"") && is_cached != log.contains("Downloading git::"), "{log}");
    is_cached
}

#[tokio::test]
async fn workspaces_share_a_module_that_their_credentials_can_fetch() {
    let server = GitServer::start();
    server.release("r", "released");
    let setup = calling(Setup::new(), &server, "first", "");
    let setup = calling(setup, &server, "hooked", &hook("before_init", "echo NAME=value >> $SIGNALBOX_ENV"));
    let world = calling_with(setup, &server, "refused", "wrong", "").start();
    let cached = tokio::join!(applies_from_cache(&world, "first"), applies_from_cache(&world, "hooked"));
    assert_eq!((cached, server.downloads()), ((true, true), 1));
    let run = world.auto_applies("refused", "Plan Errored").await;
    assert!(run.error().unwrap().starts_with("terraform get exited with 1"), "{:?}", run.error());
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn git_settings_from_the_api_bypass_the_cache() {
    let server = GitServer::start();
    server.release("r", "released");
    let setup = calling(Setup::new().server("isolation = \"off\""), &server, "before", "");
    let world = calling(setup, &server, "after", "").start();
    assert!(applies_from_cache(&world, "before").await);
    let set = world.create("organizations/acme/varsets", json!({ "name": "all", "global": true })).await;
    let variable = json!({ "category": "env", "key": "GIT_ASKPASS", "value": "false" });
    world.create(&format!("varsets/{set}/relationships/vars"), variable).await;
    assert!(!applies_from_cache(&world, "after").await);
}
