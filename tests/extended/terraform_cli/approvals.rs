//! `terraform apply` under approval rules and freezes.

use client::RunAction;

use super::{Block, TerraformClient, shows};
use crate::support::{Setup, World, newest, terraform};

shows! {
    [Cloud Remote] confirmed_plan_needs_approval: "apply, answered yes, under an approval rule";
    [Cloud Remote] unattended_apply_needs_approval: "apply -auto-approve, under an approval rule";
    [Cloud Remote] frozen_apply: "apply -auto-approve, during a freeze";
}

async fn with_rule(block: Block) -> (World, TerraformClient) {
    let world = Setup::new()
        .workspace_without_source("net")
        .block(r#"approval "two" { workspaces = ["net"] }"#)
        .start();
    let desk = TerraformClient::init_net(&world, block, terraform::SIMPLE).await;
    (world, desk)
}

async fn confirmed_plan_needs_approval(block: Block) {
    let (world, desk) = with_rule(block).await;
    let mut terminal = desk.at_terminal(&["apply"]);
    terminal.shows("Enter a value:", 1).await;
    terminal.shows("0 of 1 approval", 1).await;
    terminal.types("yes\n");
    assert!(!terminal.ends().await.success(), "{}", terminal.screen());
    let run = newest(&world).await;
    assert!(terminal.screen().contains("signalbox run confirm"), "{}", terminal.screen());
    world.act("admin", &run, RunAction::Apply).await.unwrap();
    world.reaches(&run, "Applied").await;
}

async fn unattended_apply_needs_approval(block: Block) {
    let (world, desk) = with_rule(block).await;
    for (action, resources) in [(RunAction::Discard, 0), (RunAction::Apply, 1)] {
        let mut terminal = desk.at_terminal(&["apply", "-auto-approve"]);
        terminal.shows("0 of 1 approval", 1).await;
        let (run, waits) = (newest(&world).await, matches!(block, Block::Cloud));
        if !waits {
            terminal.ends().await;
        }
        world.reaches(&run, "Needs Confirmation").await;
        world.act("admin", &run, action).await.unwrap();
        assert_eq!(terminal.ends().await.success(), waits && resources == 1, "{}", terminal.screen());
        world.ends(&run).await;
        assert_eq!(world.resources("net").await.len(), resources);
    }
}

async fn frozen_apply(block: Block) {
    let world = Setup::new().workspace_without_source("net").start();
    let desk = TerraformClient::init_net(&world, block, terraform::SIMPLE).await;
    let freeze = |arguments: &[&str]| {
        assert!(world.cli("owner").arg("freeze").args(arguments).output().unwrap().status.success())
    };
    freeze(&["start", "*", "--reason", "Incident 42"]);
    let mut terminal = desk.at_terminal(&["apply", "-auto-approve"]);
    terminal.shows("Incident 42", 1).await;
    if matches!(block, Block::Cloud) {
        world.cancel(&world.reaches(&newest(&world).await, "Applying").await).await;
    }
    assert!(!terminal.ends().await.success(), "{}", terminal.screen());
    freeze(&["end"]);
    assert_eq!(world.resources("net").await.len(), 0);
}
