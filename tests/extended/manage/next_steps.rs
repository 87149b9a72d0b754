//! Jobs that must not end nowhere.

use serde_json::json;

use super::{each, fails, json_of, ok, piped};
use crate::page::Visitor;
use crate::support::{Forge, Setup, auto_apply, terraform, wait_for};

#[tokio::test]
async fn new_workspace_takes_a_git_url_and_follows_pushes() {
    let setup = Setup::new().server("vcs_poll_interval = \"1s\"");
    let forge = Forge::start(setup.path(), &[("main.tf", terraform::SIMPLE)]);
    let world = setup.block(&forge.connection()).start();
    let url = format!("{}/acme/infra.git", forge.address());
    let owner = Visitor::sign_in(&world, "owner").await;
    let project = world.client("owner").projects().await.unwrap().remove(0).id;

    let form = format!("name=by-page&project={project}&identifier={url}&connection=");
    owner.post("/app/acme/new-workspace", &form).await.unwrap();
    ok(&world, "workspace create by-name --repository acme/infra --connection gitea");
    fails(
        &world,
        "owner",
        "workspace create lost --repository acme/infra --connection other",
        2,
        "choose gitea",
    );

    for name in ["by-page", "by-name"] {
        world.reaches(&world.queue_as("owner", name, auto_apply()).await, "Applied").await;
    }
    forge.push(&[("more.tf", "resource \"terraform_data\" \"more\" {}")]);
    for name in ["by-page", "by-name"] {
        let waits =
            async || ok(&world, &format!("run list {name}")).contains("Needs Confirmation").then_some(());
        wait_for("the push is planned", waits).await;
    }
}

#[tokio::test]
async fn change_names_its_failed_policy_and_overrides_it_for_all() {
    let soft = "policy \"cheap\" {\n  query = \"data.p.deny\"\n  enforcement_level = \"soft-mandatory\"\n}\n";
    let deny = "package p\nimport rego.v1\ndeny contains \"too dear\"\n";
    let world = Setup::new()
        .workspace("asks", terraform::SIMPLE)
        .workspace_with("applies", terraform::SIMPLE, |workspace| workspace.with("auto_apply = true"))
        .policy_set("rules", "*", soft, deny)
        .start();
    let asks = world.reaches(&world.queue("asks").await, "Policy Override").await;
    let applies = world.auto_applies("applies", "Policy Override").await;
    let owner = Visitor::sign_in(&world, "owner").await;
    let change = "/app/acme/changes/waiting";
    let page = owner.get(change).await.1;
    assert!(page.contains("cheap") && page.contains("Override, and apply where stated"), "{page}");
    assert!(!Visitor::sign_in(&world, "reader").await.get(change).await.1.contains("/override"));

    let shown = owner.shown(change, "/override").await;
    owner.post(&format!("{change}/override"), &format!("{shown}&comment=agreed")).await.unwrap();

    world.reaches(&asks, "Policy Checked").await;
    world.reaches(&applies, "Applied").await;
}

#[tokio::test]
async fn own_backend_lists_what_exists_with_addresses_that_commands_accept() {
    let keys = r#"["plain", "a \"b\"", "$${c}", "d\\e", "ü"]"#;
    let code = format!(
        "terraform {{\n  backend \"local\" {{}}\n}}\nresource \"terraform_data\" \"keyed\" {{\n  for_each = toset({keys})\n}}\n{}",
        terraform::BROKEN_APPLY
    ) + "resource \"terraform_data\" \"never\" {\n  depends_on = [terraform_data.second]\n}\n";
    let setup = Setup::new();
    let state = setup.shared("own.tfstate");
    let backend = format!("backend_config = {{ path = {state:?} }}");
    let world = setup.workspace_with("own", &code, |own| own.with(&backend)).start();
    world.reaches(&world.queue_as("operator", "own", auto_apply()).await, "Apply Errored").await;

    let lists = async || Some(ok(&world, "state list own")).filter(|listed| listed.contains("first"));
    let listed = wait_for("the resources are listed", lists).await;
    assert!(!listed.contains("never"), "{listed}");
    let keyed = Vec::from_iter(listed.lines().filter(|line| line.contains("keyed")));
    assert_eq!(keyed.len(), 5, "{listed}");

    let output = world.cli("owner").args(["state", "rm", "own", "--yes"]).args(keyed).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let left: serde_json::Value = serde_json::from_slice(&std::fs::read(state).unwrap()).unwrap();
    assert_eq!(each(&left["resources"], "name"), json!(["first", "second"]));
}

#[tokio::test]
async fn reading_pages_adds_nothing_to_the_audit_log() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let run = world.reaches(&world.queue("net").await, "Needs Confirmation").await;
    let owner = Visitor::sign_in(&world, "owner").await;
    let before = ok(&world, "audit --json");

    for path in
        ["", "/drift", "/changes/waiting", "/workspaces/net", &format!("/workspaces/net/runs/{}", run.id)]
    {
        assert_eq!(owner.get(&format!("/app/acme{path}")).await.0, 200, "{path}");
    }

    assert_eq!(ok(&world, "audit --json"), before);
}

#[tokio::test]
async fn form_from_before_a_restart_is_not_repeated() {
    let mut world = Setup::new().workspace("net", terraform::SIMPLE).start();
    world.workspace("net").await;
    let owner = Visitor::sign_in(&world, "owner").await;
    let page = owner.get("/app/acme/workspaces/net").await.1;
    let key = page.split_once(r#"name="once" value=""#).unwrap().1.split_once('"').unwrap().0;
    let form = format!("once={key}");
    owner.post("/app/acme/workspaces/net/lock", &form).await.unwrap();
    ok(&world, "workspace unlock net");
    world.kill_daemon();
    world.start_daemon();

    let refused = Visitor::sign_in(&world, "owner").await.post("/app/acme/workspaces/net/lock", &form).await;

    assert!(refused.unwrap_err().contains("has restarted since this form was loaded"));
    assert!(!world.workspace("net").await.locked);
}

#[tokio::test]
async fn run_of_a_change_is_retried_once() {
    let world =
        Setup::new().workspace("a", terraform::BROKEN_PLAN).workspace("b", terraform::BROKEN_PLAN).start();
    world.workspace("b").await;
    piped(&world, "owner", "run start * --follow", "");
    let change =
        format!("/app/acme/changes/{}", json_of(&world, "change show latest")["id"].as_str().unwrap());
    let owner = Visitor::sign_in(&world, "owner").await;
    let shown = owner.shown(&change, "/retry").await;
    owner.post(&format!("{change}/retry"), &shown).await.unwrap();
    let have_failed = async || (ok(&world, "run list").matches("Plan Errored").count() == 4).then_some(());
    wait_for("the retries fail", have_failed).await;

    let refused = owner.post(&format!("{change}/retry"), &shown).await.unwrap_err();

    assert!(refused.contains("has taken its place"), "{refused}");
}
