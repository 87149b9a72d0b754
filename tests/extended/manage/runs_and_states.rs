//! Retrying and filtering runs, and downloading and comparing states.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use serde_json::{Value, json};

use super::{WITH_SECRET, apply_two_sizes, each, fails, json_of, ok, piped};
use crate::support::{Block, Setup, TerraformClient, newest, terraform};

#[tokio::test]
async fn retry_reuses_inputs_but_requires_confirmation() {
    let world = Setup::new()
        .workspace_with("net", terraform::BROKEN_APPLY, |net| net.with("auto_apply = true"))
        .start();
    let start = "run start net --auto-apply --allow-new-state --target terraform_data.second -m first -f";
    assert_eq!(piped(&world, "operator", start, "").0, 1);
    std::fs::write(world.source("net").join("main.tf"), terraform::SIMPLE).unwrap();
    fails(&world, "reader", "run retry net", 1, "plan access");
    assert_eq!(piped(&world, "operator", "run retry net", "").0, 0);
    let retry = world.reaches(&newest(&world).await, "Needs Confirmation").await;
    assert!(!retry.auto_apply && !retry.allow_new_state && retry.message == "first");
    assert_eq!(retry.options.target_addrs, ["terraform_data.second"]);
    assert!(ok(&world, "run show net").contains("-/+ terraform_data.second"));
    fails(&world, "operator", "run retry net", 1, "has not finished");
}

#[tokio::test]
async fn retry_requires_values_for_hidden_variables() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    ok(&world, "run start net --plan-only --var size=large -m audit -f");
    let first = newest(&world).await;
    fails(&world, "planner", &format!("run retry {}", first.id), 1, "values for size");
    for (user, more, size) in [("planner", " --var size=tiny", "tiny"), ("owner", "", "large")] {
        let (status, stdout, stderr) = piped(&world, user, &format!("run retry {} -f{more}", first.id), "");
        assert!(status == 0 && stdout.contains(size), "{stdout}{stderr}");
    }
    let users = |filter: &str| each(&json_of(&world, &format!("run list {filter}"))["runs"], "created_by");
    assert_eq!(users("--type plan-only"), json!(["owner", "planner", "owner"]));
    assert_eq!(users("--user planner"), json!(["planner"]));
    assert_eq!(users("net --search audit"), json!(["owner", "planner", "owner"]));
    assert_eq!(users("--type destroy"), json!([]));
    assert_eq!(users("--commit abc"), json!([]));
}

#[tokio::test]
async fn retry_uses_original_commit() {
    let setup = Setup::new();
    let repository = setup.path().join("repository");
    std::fs::create_dir(&repository).unwrap();
    let commit = |size: &str| {
        std::fs::write(repository.join("main.tf"), terraform::SIMPLE.replace("small", size)).unwrap();
        let script =
            "git init -qb main && git add . && git -c user.name=t -c user.email=t@example.com commit -qm t";
        assert!(Command::new("sh").args(["-c", script]).current_dir(&repository).status().unwrap().success());
    };
    commit("first");
    let source = format!("source \"git\" {{ url = \"file://{}\" }}", repository.display());
    let world = setup.block(&format!("workspace \"net\" {{\n{source}\n}}")).start();
    ok(&world, "run start net");
    let first = world.reaches(&newest(&world).await, "Needs Confirmation").await;
    ok(&world, "run discard net");
    world.ends(&first).await;
    commit("second");
    ok(&world, "run start net --auto-apply --follow");
    assert_eq!(ok(&world, "output net size --raw"), "second");

    ok(&world, &format!("run retry {}", first.id));
    let retry = world.reaches(&newest(&world).await, "Needs Confirmation").await;
    let sha = |run: &client::Run| run.commit.as_ref().unwrap().commit_sha.clone();
    assert_eq!(sha(&retry), sha(&first));
    ok(&world, &format!("run confirm {} --yes --follow", retry.id));
    assert_eq!(ok(&world, "output net size --raw"), "first");
}

#[tokio::test]
async fn retry_preserves_upload_and_plan_only_flag() {
    let world = Setup::new().workspace_without_source("net").start();
    let desk = TerraformClient::init_net(&world, Block::Cloud, terraform::SIMPLE).await;
    let upload = async |size: &str, arguments: &[&str]| {
        desk.write("main.tf", &terraform::SIMPLE.replace("small", size));
        desk.terraform(arguments).await.exits(0);
        newest(&world).await.id.clone()
    };
    let applied = upload("first", &["apply", "-auto-approve"]).await;
    let speculative = upload("draft", &["plan"]).await;
    upload("second", &["apply", "-auto-approve"]).await;

    assert!(ok(&world, &format!("run retry {speculative} --follow")).contains("draft"));
    assert!(newest(&world).await.plan_only);
    ok(&world, &format!("run retry {applied}"));
    let retry = world.reaches(&newest(&world).await, "Needs Confirmation").await;
    assert_eq!(ok(&world, "output net size --raw"), "second");
    ok(&world, &format!("run confirm {} --yes --follow", retry.id));
    assert_eq!(ok(&world, "output net size --raw"), "first");
}

#[test]
fn state_diff_masks_secrets_but_pull_includes_them() {
    let world = Setup::new().workspace("net", WITH_SECRET).start();
    fails(&world, "owner", "state diff net", 1, "no state");
    apply_two_sizes(&world);
    let history = json_of(&world, "state history net");
    let first = &history["states"].as_array().unwrap().last().unwrap()["serial"];
    let diff = ok(&world, "state diff net");
    assert!(diff.contains("input.size: \"small\" -> \"large\"") && diff.contains("~ output.key"), "{diff}");
    assert!(diff.contains("input.keys[1]: (sensitive value) -> (sensitive value)"), "{diff}");
    let shape = json_of(&world, &format!("state diff net {first}"));
    assert_eq!(
        each(&shape["changes"], "address"),
        json!(["output.key", "terraform_data.copy", "terraform_data.thing"])
    );
    assert!(!format!("{diff}{shape}").contains("hunter"), "{diff}{shape}");
    assert!(ok(&world, &format!("state diff net {first} {first}")).contains("0 differences"));
    fails(&world, "owner", "state diff net 999", 1, "no state with serial");
    fails(&world, "stranger", "state diff net", 1, "error");

    let pull = format!("state pull net {first} -o old.tfstate");
    ok(&world, &pull);
    let file = world.path().join("old.tfstate");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let saved: Value = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
    assert_eq!(saved["outputs"]["key"]["value"], "hunter3-small");
    fails(&world, "owner", &pull, 1, "name a new file");
}
