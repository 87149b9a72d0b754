//! Multi-workspace changes, workspace lists and search.

use client::Decision;
use serde_json::json;

use super::{each, fails, json_of, ok, piped};
use crate::page::Visitor;
use crate::support::{Setup, World, terraform};

const APP: &str = r#"
variable "image" { default = "v1" }
variable "name" {}
variable "key" {}

resource "terraform_data" "app" {
  input = { image = var.image, host = "${var.name}-${var.image}", url = "${var.key}@${var.image}" }
}

resource "terraform_data" "db" {
  triggers_replace = var.name == "c" ? var.image : ""
}
"#;

fn states(world: &World) -> serde_json::Value {
    each(&json_of(world, "change show latest")["runs"], "state_name")
}

#[tokio::test]
async fn destructive_plan_needs_explicit_selection() {
    let setup = [("a", "hunter2-short"), ("b", "hunter2-much-longer"), ("c", "hunter2-short")].iter().fold(Setup::new(), |setup, (name, key)| {
setup.workspace_with(&format!("app-{name}"), APP, |app| {
app.with(&format!("variables = {{ name = {name:?} }}\nsensitive_variables = {{ key = {key:?} }}\ntags = {{ tier = \"web\" }}"))
})
});
    let mut world = setup.workspace("other", terraform::SIMPLE).start();
    fails(&world, "owner", "run start --tag=", 2, "the tag is empty");
    fails(&world, "owner", "run start x* --tag tier=web", 1, "no workspace matches");
    ok(&world, "run start app-* --auto-apply --follow");
    let (status, text, _) =
        piped(&world, "planner", "run start --tag tier=web --var image=v2 --auto-apply --follow", "");
    assert_eq!(status, 4, "{text}");
    assert!(text.contains(r#"input.host = "b-v1" -> "b-v2"  (in app-b)"#), "{text}");
    assert!(text.contains(r#""(sensitive value)@v2"  (sensitive values are not compared)"#), "{text}");
    assert!(!text.contains("hunter2") && !text.contains('*'), "{text}");
    let shown = json_of(&world, "change show latest");
    assert_eq!(
        each(&shown["groups"], "summary"),
        json!(["1 workspace also replaces terraform_data.db", "2 workspaces update terraform_data.app"])
    );

    let listed = ok(&world, "workspace list --sort plan");
    assert!(
        listed.lines().nth(1).is_some_and(|row| row.starts_with("app-c") && row.contains("+1 ~1 -1")),
        "{listed}"
    );
    let page = Visitor::sign_in(&world, "reader").await.get("/app/acme/workspaces?sort=-plan").await.1;
    assert!(["app-c", "app-a", "other"].map(|name| page.find(&format!(">{name}<")).unwrap()).is_sorted());

    let id = shown["id"].as_str().unwrap();
    let mut selected = world.client("operator").change(id, false).await.unwrap().runs[2].select();
    selected.explicit = false;
    for (user, why) in
        [("operator", "selected explicitly"), ("planner", "requires"), ("stranger", "not found")]
    {
        let results = world
            .client(user)
            .decide_change(id, Decision::Confirm, &[selected.clone()], None, |_| ())
            .await
            .unwrap();
        assert!(results[0].error.as_ref().unwrap().contains(why), "{results:?}");
    }
    fails(&world, "operator", "change confirm NEWEST", 2, "--yes");
    fails(&world, "operator", "change confirm NEWEST --yes --include db-*", 2, "matches no workspace");

    world.kill_daemon();
    world.start_daemon();
    let confirm = format!("change confirm {id} --shown {} --follow --logs", shown["shown"].as_str().unwrap());
    let (status, logs, _) = piped(&world, "owner", &confirm, "");
    assert_eq!(status, 4, "a plan is left out");
    assert!(logs.contains("app-a | Apply complete!") && logs.contains("app-b | Apply complete!"), "{logs}");
    assert_eq!(states(&world), json!(["Applied", "Applied", "Needs Confirmation"]));
    ok(&world, "change confirm NEWEST --yes --include app-c --include *-c --follow");
    assert_eq!(
        ok(&world, "audit")
            .lines()
            .filter(|entry| entry.contains(id) && entry.contains("actions/apply"))
            .count(),
        3
    );
}

#[tokio::test]
async fn bulk_confirm_skips_unreviewed_plan() {
    let world = Setup::new().workspace("a", terraform::SIMPLE).workspace("b", terraform::SIMPLE).start();
    ok(&world, "workspace lock b");
    fails(&world, "owner", "run start * --follow", 4, "--shown");
    let confirm = format!(
        "change confirm latest --follow --shown {}",
        json_of(&world, "change show latest")["shown"].as_str().unwrap()
    );
    ok(&world, "workspace unlock b");
    fails(&world, "owner", "change show latest --follow", 4, "b: Needs Confirmation");
    fails(&world, "owner", &confirm, 4, "b: left out, because it was not shown");
    fails(&world, "owner", &confirm, 1, "nothing was confirmed");
    ok(&world, "change discard latest --yes");
    fails(&world, "owner", "change show latest --follow", 3, "b: Discarded");
    ok(&world, "run retry b");
    fails(&world, "owner", "change show latest --follow", 4, "b: Needs Confirmation");
    assert_eq!(states(&world), json!(["Applied", "Needs Confirmation"]));
}

#[tokio::test]
async fn bulk_confirm_names_missing_approvals() {
    let setup = Setup::new().workspace("a", terraform::SIMPLE).workspace("b", terraform::SIMPLE);
    let world = setup.block(r#"approval "two" { workspaces = ["b"] }"#).start();
    fails(&world, "owner", "run start * --follow", 4, "b: Needs Approval");
    let (status, text, _) = piped(&world, "owner", "change confirm NEWEST --yes --follow", "");
    let line = |name| text.lines().find(|line| line.starts_with(name)).unwrap();
    assert!(
        line("a: run-").ends_with(" confirmed") && line("b: run-").contains("1 of 2 approvals"),
        "{text}"
    );
    assert_eq!((status, states(&world)), (4, json!(["Applied", "Needs Confirmation"])));
}

#[tokio::test]
async fn change_respects_ordering_policies_and_visibility() {
    let policy = "policy \"never\" {\n query = \"data.p.deny\"\n enforcement_level = \"soft-mandatory\"\n}\n";
    let world = Setup::new()
        .workspace_with("app", terraform::SIMPLE, |app| app.with(r#"run_triggers = ["vault"]"#))
        .block("workspace \"vault\" {\n source \"directory\" { path = \"sources/app\" }\n}")
        .policy_set("rules", "app", policy, "package p\nimport rego.v1\ndeny contains \"no\"\n")
        .start();
    fails(&world, "owner", "run start * --follow", 4, "app: Pending");
    let (_, seen, _) = piped(&world, "reader", "change show latest --json", "");
    assert!(
        seen.contains("\"app\"") && !seen.contains("vault") && !seen.contains("Needs Confirmation"),
        "{seen}"
    );
    fails(&world, "stranger", "change list", 0, "no changes");

    ok(&world, "change confirm NEWEST --yes");
    fails(&world, "owner", "change show latest --follow", 4, "app: Policy Override");
    let client = world.client("owner");
    let id = client.list_changes(1, 1).await.unwrap().changes.remove(0).id;
    let selected = client.change(&id, true).await.unwrap().runs[1].select();
    assert!(
        client.decide_change(&id, Decision::Confirm, &[selected], None, |_| ()).await.unwrap()[0]
            .error
            .is_some()
    );
    assert_eq!(states(&world), json!(["Applied", "Policy Override"]));

    assert_eq!(each(&json_of(&world, "search terraform_data")["workspaces"], "workspace"), json!(["vault"]));
    fails(&world, "reader", "search terraform", 0, "no workspaces match");
}

#[tokio::test]
async fn change_lists_each_distinct_error_once() {
    let misspelled = "resource \"terraform_data\" \"a\" {\n  inptu = 1\n  outptu = 2\n}\n";
    let setup = Setup::new().workspace("app-a", misspelled).workspace("app-b", misspelled);
    let world =
        setup.workspace("app-c", terraform::BROKEN_APPLY).workspace("app-d", terraform::SIMPLE).start();
    let (status, text, _) = piped(&world, "owner", "run start app-* --auto-apply --follow", "");
    assert_eq!(status, 1, "{text}");

    let errors = json_of(&world, "change show latest")["errors"].take();
    assert_eq!(each(&errors, "file"), json!(["main.tf", "main.tf", "main.tf"]));
    assert_eq!(each(&errors, "line"), json!([2, 3, 8]));
    assert_eq!(each(&errors, "workspaces"), json!([["app-a", "app-b"], ["app-a", "app-b"], ["app-c"]]));
    assert_eq!(errors[0]["summary"], "Unsupported argument");
    assert!(errors[2]["detail"].as_str().unwrap().contains("about to fail"), "{errors}");
}
