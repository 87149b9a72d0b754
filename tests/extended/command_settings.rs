//! Workspace settings that control how terraform is invoked.

use client::{NewRun, RunVariable, Stage};
use serde_json::{Value, json};

use crate::support::{Block, Setup, TerraformClient, auto_apply, terraform};

#[tokio::test]
async fn var_files_have_correct_precedence() {
    let names = ["a", "b", "c", "d", "e"];
    let main = names.map(|name| format!("variable {name:?} {{}}\n")).concat()
        + "output \"all\" { value = [var.a, var.b, var.c, var.d, var.e] }";
    let world = Setup::new()
        .workspace_with("net", &main, |net| {
            net.with(r#"var_files = ["first.tfvars", "second.tfvars"]"#)
                .with(r#"variables = { d = "workspace", e = "workspace" }"#)
        })
        .start();
    let missing = world.auto_applies("net", "Plan Errored").await;
    assert!(missing.error().unwrap().contains("`var_files` names first.tfvars"), "{:?}", missing.error());

    for (from, file) in ["z.auto", "first", "second"].into_iter().enumerate() {
        let text: String = names[from..].iter().map(|name| format!("{name} = {file:?}\n")).collect();
        std::fs::write(world.source("net").join(format!("{file}.tfvars")), text).unwrap();
    }
    let variables = vec![RunVariable { key: "e".into(), value: "\"run\"".into() }];
    world
        .reaches(&world.queue_as("operator", "net", NewRun { variables, ..auto_apply() }).await, "Applied")
        .await;
    let state = world.state("net").await.unwrap();
    assert_eq!(state["outputs"]["all"]["value"], json!(["z.auto", "first", "second", "workspace", "run"]));
}

#[tokio::test]
async fn options_reach_plan_and_apply() {
    let world = Setup::new()
        .workspace_with_script_and("net", terraform::SIMPLE, "echo \"$*\" >&2", |net| {
            net.with("parallelism = 2")
                .with(r#"lock_timeout = "1m""#)
                .with(r#"environment = { TF_CLI_ARGS = "-compact-warnings", TFE_PARALLELISM = "7" }"#)
        })
        .start();
    let run = world.auto_applies("net", "Applied").await;
    for stage in [Stage::Plan, Stage::Apply] {
        let log = world.log(&run, stage).await;
        assert!(log.contains("-parallelism=7 -compact-warnings -parallelism=2 -lock-timeout=60s"), "{log}");
    }
}

#[tokio::test]
async fn terraform_workspace_is_independent_of_run_source() {
    let main = "output \"name\" { value = terraform.workspace }";
    for (setting, name) in [("", "default"), (r#"terraform_workspace = "prod""#, "prod")] {
        let world = Setup::new().workspace_with("net", main, |net| net.with(setting)).start();
        let desk = TerraformClient::init_net(&world, Block::Cloud, main).await;
        assert!(desk.terraform(&["plan", "-no-color"]).await.exits(0).contains(&format!("name = {name:?}")));
        world.auto_applies("net", "Applied").await;
        assert_eq!(world.state("net").await.unwrap()["outputs"]["name"]["value"], name);
        desk.terraform(&["plan", "-detailed-exitcode"]).await.exits(0);
    }
}

#[tokio::test]
async fn terraform_cli_shows_missing_engine_error() {
    let world = Setup::new()
        .block("engine \"terraform\" { install = false }")
        .workspace_with("net", terraform::SIMPLE, |net| net.with(r#"terraform_version = "1.2.3""#))
        .start();
    let desk = TerraformClient::init_net(&world, Block::Cloud, terraform::SIMPLE).await;
    let output = desk.terraform(&["plan"]).await.exits(1);
    assert!(output.contains("1.2.3 is not installed"), "{output}");
}

#[tokio::test]
async fn api_settings_round_trip_and_are_validated() {
    let world = Setup::new().start();
    let mut given = json!({
        "name": "app", "engine": "tofu", "var-files": ["a.tfvars"], "backend-config-files": ["b.hcl"],
        "backend-config": { "endpoints": { "s3": "x" } }, "sensitive-backend-config": { "token": "hunter2" },
        "terraform-workspace": "prod", "parallelism": 3, "lock-timeout": "30s",
    });
    let path = format!("workspaces/{}", world.create("organizations/acme/workspaces", given.clone()).await);
    let patch = async |attributes: &Value| {
        world.api("owner", "PATCH", &path, json!({ "data": { "attributes": attributes } })).await
    };
    given["sensitive-backend-config"]["token"] = Value::Null;
    assert_eq!(patch(&given).await.0, 200);
    for (name, value) in [
        ("engine", json!("pulumi")),
        ("var-files", json!(["/etc/passwd"])),
        ("backend-config-files", json!(vec!["a"; 101])),
        ("backend-config", json!({ "a = 1\nb": 2 })),
        ("sensitive-backend-config", json!({ "other": null })),
        ("sensitive-backend-config", json!({ "endpoints": "x" })),
        ("terraform-workspace", json!("../x")),
        ("parallelism", json!(0)),
        ("lock-timeout", json!("soon")),
    ] {
        let (status, answer) = patch(&json!({ name: value })).await;
        assert_eq!(status, 422, "{answer}");
        assert_eq!(answer["errors"][0]["source"]["pointer"], format!("/data/attributes/{name}"));
    }
    let (_, read) = world.api("owner", "GET", &path, Value::Null).await;
    for (name, value) in given.as_object().unwrap() {
        assert_eq!(&read["data"]["attributes"][name], value, "{name}");
    }
}

/// Older data records no Terraform workspace. Runs from a source used `default`, and uploads used the workspace's name.
#[tokio::test]
async fn legacy_state_keeps_terraform_workspace_name() {
    let main = "output \"name\" { value = terraform.workspace }";
    for (setup, name) in [
        (Setup::new().workspace("net", main), "default"),
        (Setup::new().workspace_without_source("net"), "net"),
    ] {
        let mut world = setup.start();
        if name == "default" {
            world.auto_applies("net", "Applied").await;
        } else {
            TerraformClient::init_net(&world, Block::Cloud, main)
                .await
                .terraform(&["apply", "-auto-approve"])
                .await
                .exits(0);
        }
        assert_eq!(world.state("net").await.unwrap()["outputs"]["name"]["value"], name);
        world.restart_after_sql("UPDATE workspaces SET terraform_workspace = NULL").await;
        TerraformClient::init_net(&world, Block::Cloud, main)
            .await
            .terraform(&["plan", "-detailed-exitcode"])
            .await
            .exits(0);
        world.auto_applies("net", "No Changes").await;
    }
}
