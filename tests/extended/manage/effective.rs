//! A workspace's effective settings and their change history.

use serde_json::json;

use super::{each, json_of, ok, piped};
use crate::page::Visitor;
use crate::support::{Setup, terraform};

const MAIN: &str = "variable \"size\" { default = \"none\" }\nresource \"terraform_data\" \"it\" { input = var.size }\noutput \"size\" { value = var.size }";
const NET: &str = "/app/acme/workspaces/net";

#[tokio::test]
async fn effective_variables_match_run() {
    let world = Setup::new()
        .block("workspace_defaults {\n variables = { size = \"default\" }\n}")
        .workspace("net", MAIN)
        .start();
    world
        .create("organizations/acme/varsets", json!({ "name": "all", "global": true, "priority": true }))
        .await;
    ok(&world, "variable set size fixed -s all");
    ok(&world, "variable set TOKEN hunter2 -s all --env --sensitive");
    let listed = &json_of(&world, "variable list -w net --effective")["variables"];
    assert_eq!(each(listed, "value"), json!(["default", null]));
    assert_eq!(each(listed, "overrides"), json!([["priority set all"], []]));
    assert!(listed[0]["source"].as_str().unwrap().starts_with("workspace_defaults at "), "{listed}");
    ok(&world, "run start net --var size=mine --auto-apply --follow");
    assert_eq!(ok(&world, "output net size --raw"), "default");
}

#[tokio::test]
async fn file_settings_and_audit_facts_are_shown() {
    let blocks = "hook \"lint\" {\n when = \"before_plan\"\n command = \"lint hunter2\"\n}\nschedule \"nightly\" {\n cron = \"0 3 29 2 *\"\n}";
    let world = Setup::new().workspace_with("net", terraform::SIMPLE, |net| net.with(blocks)).start();
    assert!(
        ok(&world, "team-access list net")
            .lines()
            .any(|row| row.split_whitespace().take(2).eq(["planners", "plan"]))
    );
    let page = Visitor::sign_in(&world, "reader").await.get(&format!("{NET}/settings")).await.1;
    for text in [page, piped(&world, "reader", "workspace show net", "").1] {
        assert!(
            ["planners", "before_plan", "0 3 29 2 *"].iter().all(|part| text.contains(part))
                && !text.contains("hunter2"),
            "{text}"
        );
    }
    ok(&world, "workspace create app");
    ok(&world, "team-access set app readers write");
    assert!(ok(&world, "audit").lines().last().unwrap().contains(r#""facts":{"access":"write"}"#));
    world.change_config(|config| config.replace("\"plan\"", "\"admin\"")).await;
    assert!(ok(&world, "audit").contains(r#""facts":{"access.planners":"admin"}"#));
}

#[tokio::test]
async fn state_diffs_hide_former_secrets_and_show_taints() {
    const SECRET: &str = "sensitive_variables = { size = \"hunter2-old\" }";
    let world = Setup::new().workspace_with("net", MAIN, |net| net.with(SECRET)).start();
    world.auto_applies("net", "Applied").await;
    world.change_config(|config| config.replace(SECRET, "")).await;
    let run = world.auto_applies("net", "Applied").await;
    world.auto_applies("net", "No Changes").await;
    let diff = ok(&world, "state diff net");
    assert!(diff.contains("input") && !diff.contains("hunter2"), "{diff}");

    let mut state = world.state("net").await.unwrap();
    (state["serial"], state["resources"][0]["instances"][0]["status"]) = (json!(99), json!("tainted"));
    assert_eq!(piped(&world, "admin", "state push net -", &state.to_string()).0, 0);
    assert!(ok(&world, "state diff net").contains("(status): (not set) -> \"tainted\""));
    let history = &json_of(&world, "state history net")["states"];
    assert_eq!(
        json!([history[0]["created_by"], history[0]["run"], history[1]["run"]]),
        json!(["admin", null, run.id])
    );
}

#[tokio::test]
async fn forms_check_locks_and_preserve_input() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let (owner, planner) =
        (Visitor::sign_in(&world, "owner").await, Visitor::sign_in(&world, "planner").await);
    let id = &world.workspace("net").await.resource.id;
    world.client("operator").lock_workspace(id, "moving \u{202e}state").await.unwrap();
    let page = owner.get(NET).await.1;
    assert!(
        page.contains("Force unlock") && page.contains(r"moving \u{202e}state") && !page.contains('\u{202e}')
    );
    owner.post(&format!("{NET}/unlock"), "").await.unwrap_err();
    owner.post(&format!("{NET}/force-unlock"), "shown=another-lock").await.unwrap_err();
    owner.post(&format!("{NET}/force-unlock"), &owner.shown(NET, "/force-unlock").await).await.unwrap();

    let page =
        planner.post(&format!("{NET}/runs"), "message=Why&kind=refresh-only&replace=a.b").await.unwrap_err();
    for part in ["value=\"Why\"", "value=\"refresh-only\" checked", ">a.b</textarea>", "value=\"apply\""] {
        assert!(page.contains(part), "{part}: {page}");
    }
    let page = Visitor::sign_in(&world, "stranger").await.get("/app/acme/workspaces").await.1;
    assert!(page.contains("no workspaces that you have access to"), "{page}");
}
