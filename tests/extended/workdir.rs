//! Terraform's working directory has a stable path and contains only the configuration.

use client::NewRun;
use serde_json::json;

use crate::support::{Setup, auto_apply};

/// Depends on every path that a configuration can see.
const PATHS: &str = r#"
    resource "terraform_data" "paths" {
      input = [path.cwd, path.root, path.module, abspath("."), abspath(path.module)]
    }
    output "hook" { value = file("${path.cwd}/hook.sh") }
    output "files" { value = sort(fileset(path.cwd, "**.{sh,tf,json}")) }
    output "above" { value = sort(fileset("${path.cwd}/..", "*")) }
"#;

#[tokio::test]
async fn working_directory_is_stable_and_clean() {
    let world = Setup::new().workspace("net", PATHS).start();
    std::fs::write(world.source("net").join("hook.sh"), "echo hello").unwrap();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    let outputs = world.state("net").await.unwrap()["outputs"].clone();
    assert_eq!(outputs["hook"]["value"], "echo hello");
    assert_eq!(outputs["files"]["value"], json!(["hook.sh", "main.tf"]), "what the user wrote");
    assert_eq!(outputs["above"]["value"], json!([]));

    // The path is stable, so later runs have no changes.
    for _ in 0..2 {
        let again = world.queue("net").await;
        world.reaches(&again, "No Changes").await;
    }
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn path_dependent_saved_plan_requires_mounts() {
    let main = r#"resource "terraform_data" "a" { input = abspath(path.module) }"#;
    let world = Setup::new().server("isolation = \"off\"").workspace("net", main).start();
    let run = world.queue_as("operator", "net", NewRun { save_plan: true, ..NewRun::default() }).await;
    let run = world.reaches(&run, "Plan Errored").await;
    assert!(run.error().unwrap().contains("absolute path"), "{:?}", run.error());
}
