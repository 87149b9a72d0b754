//! Terraform's interactive prompts.

use super::{Block, TerraformClient, shows};
use crate::support::{Setup, newest, policies, terraform};

shows! {
    [Cloud Remote] confirmation_prompt: "apply, answered yes", "apply, answered no", "destroy, answered yes", "apply -input=false";
    [Cloud Remote] interrupt_during_apply: "apply, Ctrl-C once", "apply, Ctrl-C twice";
    [Cloud Remote] unattended_apply_says_how_to_confirm: "apply -auto-approve, of a plan that needs confirmation";
    [Cloud Remote] unattended_apply_cannot_confirm_after_state_rm: "apply -auto-approve after state rm, left waiting";
    [Cloud Remote] policy_override_prompt: "apply with a failed policy, answered override";
}

async fn confirmation_prompt(block: Block) {
    let world = Setup::new().workspace_without_source("net").start();
    let desk = TerraformClient::init_net(&world, block, terraform::SIMPLE).await;
    for (command, answer, state, resources) in
        [("apply", "no", "Discarded", 0), ("apply", "yes", "Applied", 1), ("destroy", "yes", "Applied", 0)]
    {
        let mut terminal = desk.at_terminal(&[command]);
        terminal.shows("Enter a value:", 1).await;
        assert_eq!(newest(&world).await.state_name(), "Needs Confirmation");
        terminal.types(&format!("{answer}\n"));
        let status = terminal.ends().await;
        assert_eq!(status.success(), answer == "yes", "{}", terminal.screen());
        assert_eq!(newest(&world).await.state_name(), state, "{command}: {answer}");
        assert_eq!(world.resources("net").await.len(), resources, "{command}: {answer}");
    }
    // With input disabled, the run is left awaiting confirmation.
    let words = desk.terraform(&["apply", "-input=false"]).await.exits(1);
    assert!(words.contains("-auto-approve") || words.contains("input"), "{words}");
    assert_eq!(newest(&world).await.state_name(), "Needs Confirmation");
}

async fn unattended_apply_says_how_to_confirm(block: Block) {
    let world =
        Setup::new().block("workspace \"net\" {\nauto_apply = true\nconfirm_first_plan = true\n}").start();
    let desk = TerraformClient::new(&world, "owner", block, "name = \"net\"", terraform::SIMPLE);
    desk.terraform(&["init"]).await.exits(0);
    let mut terminal = desk.at_terminal(&["apply", "-auto-approve", "-input=false"]);
    terminal.shows("this plan needs confirmation", 1).await;
    let run = newest(&world).await;
    terminal.shows(&format!("signalbox run confirm {}", run.id), 1).await;
    world.act("owner", &run, client::RunAction::Apply).await.unwrap();
    assert!(terminal.ends().await.success(), "{}", terminal.screen());
}

async fn unattended_apply_cannot_confirm_after_state_rm(block: Block) {
    let world = Setup::new().workspace_without_source("net").start();
    let desk = TerraformClient::init_net(&world, block, terraform::SIMPLE).await;
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    desk.terraform(&["state", "rm", "terraform_data.thing"]).await.exits(0);
    let mut terminal = desk.at_terminal(&["apply", "-auto-approve"]);
    terminal.shows("this plan needs confirmation", 1).await;
    if matches!(block, Block::Remote) {
        terminal.shows("cannot confirm this plan", 1).await;
    }
    let run = newest(&world).await;
    assert_eq!(run.state_name(), "Needs Confirmation");
    world.act("owner", &run, client::RunAction::Discard).await.unwrap();
    terminal.ends().await;
    assert_eq!(world.resources("net").await.len(), 0);
}

async fn interrupt_during_apply(block: Block) {
    let setup = Setup::new().workspace_without_source("net");
    let gate = setup.gate("apply");
    let world = setup.start();
    let desk = TerraformClient::init_net(&world, block, &terraform::gated_apply(&gate)).await;
    let mut terminal = desk.at_terminal(&["apply"]);
    terminal.shows("Enter a value:", 1).await;
    terminal.types("yes\n");
    gate.reached().await;
    terminal.shows("terraform_data.second: Creating...", 1).await;
    terminal.interrupts();
    terminal.shows("Enter a value:", 2).await;
    terminal.types("yes\n");
    terminal.ends().await;
    world.ends(&newest(&world).await).await;
    assert_eq!(newest(&world).await.state_name(), "Canceled", "{}", terminal.screen());
    assert!(
        world.resources("net").await.contains(&"terraform_data.first".to_owned()),
        "what was made is known"
    );

    // A second interrupt exits the local Terraform without waiting for the run.
    let mut terminal = desk.at_terminal(&["apply", "-auto-approve"]);
    terminal.shows("terraform_data.second: Creating...", 1).await;
    terminal.interrupts();
    terminal.interrupts();
    terminal.ends().await;
    gate.open();
    let run = world.ends(&newest(&world).await).await;
    assert!(["Applied", "Canceled"].contains(&run.state_name()), "{}", run.state_name());
}

async fn policy_override_prompt(block: Block) {
    let (set, rego) = policies::SOFT;
    let world = Setup::new().workspace_without_source("net").policy_set("rules", "net", set, rego).start();
    let desk = TerraformClient::new(&world, "owner", block, "name = \"net\"", terraform::SIMPLE);
    desk.terraform(&["init"]).await.exits(0);
    let mut terminal = desk.at_terminal(&["apply"]);
    terminal.shows("Enter a value:", 1).await;
    assert_eq!(newest(&world).await.state_name(), "Policy Override");
    terminal.types("override\n");
    terminal.shows("Enter a value:", 2).await;
    terminal.types("yes\n");
    assert!(terminal.ends().await.success(), "{}", terminal.screen());
    assert_eq!(newest(&world).await.state_name(), "Applied");
}
