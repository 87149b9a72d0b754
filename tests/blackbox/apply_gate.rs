//! A plan that may not match its workspace's resources requires confirmation and reports the reason.

use client::{NewRun, RunAction};

use crate::support::{Setup, auto_apply, hook, terraform};

fn resource(name: &str) -> String {
    format!("resource \"terraform_data\" {name:?} {{}}\n")
}

#[tokio::test]
async fn reused_name_with_new_source_needs_confirmation() {
    let mut world =
        Setup::new().workspace_with("net", terraform::SIMPLE, |net| net.with("auto_apply = true")).start();
    world.auto_applies("net", "Applied").await;
    std::fs::create_dir(world.source("other")).unwrap();
    std::fs::write(world.source("other").join("main.tf"), resource("a")).unwrap();
    world
        .change_config(|file| {
            file.replace("workspace \"net\"", "workspace \"unused\"").replace("sources/net", "sources/other")
        })
        .await;
    world.change_config(|file| file.replace("workspace \"unused\"", "workspace \"net\"")).await;

    // Neither a discarded plan nor a restart accepts the change.
    let first = world.waits_for_review(NewRun::default(), "source").await;
    world.act("operator", &first, RunAction::Discard).await.unwrap();
    world.kill_daemon();
    world.start_daemon();
    let second = world.waits_for_review(auto_apply(), "source").await;
    assert_eq!(world.resources("net").await, ["terraform_data.thing"]);
    world.confirm(&second).await;
    world.reaches(&second, "Applied").await;

    std::fs::write(world.source("other").join("more.tf"), resource("b")).unwrap();
    world.reaches(&world.queue("net").await, "Applied").await;
}

#[tokio::test]
async fn unexpected_backend_state_blocks_auto_apply() {
    let setup = Setup::new().server("isolation = \"off\"");
    let path = setup.shared("external.tfstate");
    let backend = format!("terraform {{\nbackend \"local\" {{ path = {path:?} }}\n}}\n");
    let world = setup.workspace("net", &(backend + &resource("a"))).start();
    let mut states = Vec::new();
    for next in ["b", "c"] {
        world.auto_applies("net", "Applied").await;
        states.push(std::fs::read_to_string(&path).unwrap());
        std::fs::write(world.source("net").join(format!("{next}.tf")), resource(next)).unwrap();
    }
    let unrelated = states[1].replace("\"lineage\": \"", "\"lineage\": \"other-");
    for (state, reason) in
        [("", "an empty state"), (&unrelated, "an unrelated state"), (&states[0], "an older state")]
    {
        std::fs::write(&path, state).unwrap();
        let run = world.waits_for_review(auto_apply(), reason).await;
        world.act("operator", &run, RunAction::Discard).await.unwrap();
    }
    std::fs::write(&path, &states[1]).unwrap();
    world.auto_applies("net", "Applied").await;
}

#[tokio::test]
async fn hook_modifying_state_fails_plan() {
    let command =
        "if [ -e terraform.tfstate ]; then $SIGNALBOX_ENGINE state mv terraform_data.a terraform_data.b; fi";
    let world = Setup::new()
        .workspace_with("net", &resource("a"), |net| net.with(&hook("before_plan", command)))
        .start();
    world.auto_applies("net", "Applied").await;
    std::fs::write(world.source("net").join("main.tf"), resource("b")).unwrap();
    let run = world.auto_applies("net", "Plan Errored").await;
    assert!(run.error().unwrap().contains("terraform.tfstate"), "{:?}", run.error());
    assert_eq!(world.resources("net").await, ["terraform_data.a"]);
}
