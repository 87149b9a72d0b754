//! `config diff` predicts what a reload does to stored records.

use serde_json::{Value, json};

use super::{block, config_with, in_conflict, listed, populate, renamed, start};
use crate::manage::{each, ok, piped};
use crate::support::World;

fn diff(world: &World, blocks: &[String]) -> (i32, Value) {
    std::fs::write(world.path().join("copy.hcl"), config_with(world, blocks)).unwrap();
    let (status, stdout, stderr) = piped(world, "owner", "config diff copy.hcl --json", "");
    (status, serde_json::from_str(&stdout).expect(&stderr))
}

#[tokio::test]
async fn diff_previews_workspace_changes_without_applying() {
    let world = start(&["a", "b", "c"].map(|name| block(name, "one", "")));
    populate(&world, "b").await;
    ok(&world, "workspace create api");
    let (status, shown) = diff(&world, &[renamed("a", "z", "one"), block("api", "one", "adopt = true")]);
    assert_eq!(
        (status, each(&shown["changes"], "action")),
        (0, json!(["add", "remove", "remove", "change"]))
    );
    assert_eq!(each(&shown["workspaces"], "action"), json!(["rename", "adopt", "remove", "remove"]));
    assert_eq!(each(&shown["workspaces"], "resource_count"), json!([null, null, 1, 0]));
    for conflicting in [block("api", "one", ""), renamed("a", "b", "one")] {
        let (status, shown) = diff(&world, &[conflicting]);
        assert!(
            status == 2 && shown["valid"] == true && shown.to_string().contains("will be blocked"),
            "{shown}"
        );
    }
    assert_eq!(listed(&world), json!(["a", "api", "b", "c"]));
    assert!(in_conflict(&world, "owner").await.is_empty());
}

#[tokio::test]
async fn diff_predicts_api_object_conflicts() {
    let (shop, url) = ("project \"shop\" { tags = { team = \"shop\" } }\n", "http://127.0.0.1:1/");
    let world = start(&[shop.to_owned(), block("a", "one", "")]);
    for (kind, attributes) in [
        ("projects", json!({ "name": "taken" })),
        ("varsets", json!({ "name": "taken" })),
        ("tasks", json!({ "name": "taken", "url": url, "category": "task", "enabled": false })),
        ("reserved-tag-keys", json!({ "key": "team", "disable-overrides": true })),
    ] {
        world.create(&format!("organizations/acme/{kind}"), attributes).await;
    }
    ok(&world, &format!("notification create taken --workspace a --type slack --url {url} --enabled=false"));
    ok(&world, "workspace edit a --tag tier=1");
    ok(&world, "workspace create api --project shop");
    let notification =
        format!("renamed_from = \"a\"\nnotification \"taken\" {{\ntype = \"slack\"\nurl = {url:?}\n}}");
    for (conflicting, cause) in [
        ("project \"taken\" {}".to_owned(), "the project \"taken\" already exists"),
        ("variable_set \"taken\" {}".to_owned(), "set \"taken\" already exists"),
        (format!("run_task \"taken\" {{ url = {url:?} }}"), "task \"taken\" already exists"),
        (block("b", "one", &notification), "already exists"),
        (block("a", "one", "tags = { tier = \"2\" }"), "has another value"),
        (block("a", "one", "project = \"shop\"\ntags = { team = \"other\" }"), "reserved tag key"),
    ] {
        let (status, shown) = diff(&world, &[shop.to_owned(), conflicting]);
        assert!(status == 2 && shown["errors"][0].as_str().unwrap().contains(cause), "{cause}: {shown}");
    }
    std::fs::write(world.config_file(), config_with(&world, &[])).unwrap();
    crate::manage::fails(&world, "owner", "config diff", 2, "the project \"shop\" was removed");
}
