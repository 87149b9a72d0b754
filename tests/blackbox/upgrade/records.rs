//! What format 8 is the first to have: every kind of flag, a doubt, a claim, a team's variables, a review, failures, an
//! external state and the record of applies.

use client::{NewRun, RunAction};
use serde_json::{Value, json};

use super::kept::{Kept, has};
use super::team::{UNFINISHED, cli, format_8, output};
use crate::support::{auto_apply, wait_for};

/// In `team.hcl`, stands for the server of `external.tfstate`.
const BACKEND_PROXY: &str = "http://proxy-of-the-backend.test";
const PAUSED: &str = "auto-apply-paused";
const APPLIES: &str = "signalbox/v1/organizations/acme/applies";

fn start() -> Kept {
    let mut kept = Kept::unpack(format_8::ARCHIVE);
    kept.start_daemon();
    cli(&kept.world, &["vcs", "sync"]);
    kept
}

#[tokio::test]
async fn records_of_format_8_are_whole_and_still_decide() {
    let kept = start();
    assert_results(&kept).await;
    assert_flags(&kept).await;
    assert_applies(&kept).await;
    assert_waits(&kept).await;
    assert_review(&kept).await;
    assert_team_variables(&kept).await;
    assert_external_states(&kept).await;

    let world = &kept.world;
    let unrefreshed = kept.run("unrefreshed").await.unwrap();
    world.act("ada", &unrefreshed, RunAction::Apply).await.unwrap();
    world.reaches(&unrefreshed, "Applied").await;
    assert_eq!(output(world, "unrefreshed", "size").await, "large");
    assert_eq!(extension(&kept, &unrefreshed.id).await["refresh-used"], "skipped");
    kept.assert_intact();
}

/// A test of wording: a release may reword these, but must not lose what they say.
#[tokio::test]
async fn errors_and_warnings_of_format_8_read_as_before() {
    let kept = start();
    assert_same(&kept, "v2/runs/", &["/data/attributes/signalbox/error"]).await;
    for (path, recorded) in &kept.answers.whole {
        if path.ends_with("/status") {
            let found = kept.document(path).await;
            for (found, recorded) in
                members(&found["flags"], "message").iter().zip(members(&recorded["flags"], "message"))
            {
                let recorded = recorded
                    .as_str()
                    .unwrap()
                    .replace("'s repair", " began a repair")
                    .replace(") did not", ") that did not");
                assert!(found.as_str().unwrap().starts_with(&recorded), "{path}: {found}");
            }
        }
    }
}

/// Compares these members of each document whose path has this prefix.
async fn assert_same(kept: &Kept, prefix: &str, pointers: &[&str]) {
    for (path, recorded) in &kept.answers.whole {
        if !path.starts_with(prefix) {
            continue;
        }
        let found = kept.document(path).await;
        for pointer in pointers {
            assert_eq!(found.pointer(pointer), recorded.pointer(pointer), "{path}: {pointer}");
        }
    }
}

async fn assert_results(kept: &Kept) {
    let results = [
        "/data/attributes/refresh",
        "/data/attributes/signalbox/state",
        "/data/attributes/signalbox/refresh-used",
        "/data/attributes/signalbox/plan-counts",
        "/data/attributes/signalbox/has-failed-hook",
    ];
    assert_same(kept, "v2/runs/", &results).await;
    for part in ["mistaken", "provisional"] {
        let run = kept.run(part).await.unwrap();
        let recorded = &kept.answers.whole[&format!("signalbox/v1/runs/{}/plan-errors", run.id)][0];
        let change = run.signalbox.change.as_ref().unwrap();
        let change =
            kept.document(&format!("signalbox/v1/organizations/acme/changes/{change}?edits=true")).await;
        let row = change["runs"].as_array().unwrap().iter().find(|row| row["id"] == run.id).unwrap();
        let found = &row["errors"]["diagnostics"][0];
        assert_eq!([&found["summary"], &found["detail"]], [&recorded["summary"], &recorded["detail"]]);
        let place = format!("on main.tf line {}", found["location"]["line"]);
        assert!(recorded["location"].as_str().unwrap().contains(&place), "{part}: {found}");
    }
    for part in ["misplanned", "mistaken", "provisional", "uninitialized", "hooked", "failed", "killed"] {
        assert!(kept.run(part).await.unwrap().error().is_some(), "{part}");
    }
}

async fn assert_flags(kept: &Kept) {
    assert_eq!(kept.answers.flagged.len(), 20);
    for (kind, name) in &kept.answers.flagged {
        let path = format!("signalbox/v1/workspaces/{}/status", kept.world.workspace(name).await.id);
        let recorded = &kept.answers.whole[&path]["flags"];
        let found = kept.document(&path).await;
        assert_eq!(found["flags"][0]["code"], PAUSED, "{kind}");
        // Format 8 listed no flag of a destroyed workspace.
        for member in ["at", "run"].into_iter().filter(|_| kind != "destroyed") {
            assert_eq!(members(&found["flags"], member), members(recorded, member), "{kind}");
        }
    }
    for name in ["restored", "half-moved", "uploaded"] {
        let run = replace_server(kept, "ada", name);
        waits_for(kept, &run, PAUSED).await;
    }
    let revival = kept.world.queue_as("ada", "destroyed", auto_apply()).await;
    waits_for(kept, &revival.id, PAUSED).await;
}

async fn assert_applies(kept: &Kept) {
    let recorded = &kept.answers.whole[APPLIES];
    let found = kept.document(APPLIES).await;
    assert_eq!(members(&found["applies"], "id"), members(&recorded["applies"], "id"));
    assert!(has(&found["applies"], &recorded["applies"]), "{found}");
    assert!(found["gaps"][0].is_string(), "the restore has left a gap");
}

async fn assert_waits(kept: &Kept) {
    for part in UNFINISHED {
        let id = &kept.answers.runs[part];
        let recorded = &kept.answers.whole[&format!("v2/runs/{id}")]["data"]["attributes"]["signalbox"];
        let found = codes(kept, id).await;
        for code in members(&recorded["wait-reasons"], "code") {
            match code.as_str().unwrap() {
                "rejected-commit" | "undecided-plan" => {
                    assert!(found.contains(&json!(PAUSED)), "{part}: {found:?}")
                }
                "upstream-not-applied" => assert!(!found.is_empty(), "{part}"),
                _ => assert!(found.contains(&code), "{part}: {found:?} lacks {code}"),
            }
        }
    }
    let claimed = &kept.answers.runs["claimed"];
    assert!(codes(kept, claimed).await.contains(&json!("destroys-claimed-resource")));
    let shown = cli(&kept.world, &["run", "show", claimed]);
    assert!(shown.contains("aws_sns_topic.alerts") && shown.contains("workspace claimant"), "{shown}");
}

async fn assert_review(kept: &Kept) {
    let reviewed = json!([{
        "id": kept.answers.runs["reviewed"],
        "approvers": ["rex"],
        "reviewers": [{ "login": "outsider", "user": "rex", "verdict": "approved", "void_because": null }],
    }]);
    assert!(has(&kept.document(APPLIES).await["applies"], &reviewed));
    let endorsed = codes(kept, &kept.answers.runs["endorsed"]).await;
    assert_eq!(endorsed, ["auto-apply-off"], "the review is its approval");
}

/// The team's values are outputs. The last apply has recorded which of them applied.
async fn assert_team_variables(kept: &Kept) {
    let world = &kept.world;
    let run = world.queue_as("ada", "payments", NewRun::default()).await;
    world.reaches(&run, "No Changes").await;
    for name in ["size", "password", "zone"] {
        assert_eq!(output(world, "payments", name).await, format!("{name}-of-the-team"));
    }
    let start = "workspace \"payments\" {\n";
    let overriding = format!("{start}variables = {{ size = \"of-the-file\" }}\n");
    world.change_config(|config| config.replace(start, &overriding)).await;
    let run = replace_server(kept, "owner", "payments");
    waits_for(kept, &run, "team-values-changed").await;
}

async fn assert_external_states(kept: &Kept) {
    let location = ["/data/attributes/signalbox/state-kept-by", "/data/attributes/signalbox/state-location"];
    assert_same(kept, "v2/workspaces/", &location).await;

    let world = &kept.world;
    let state = std::fs::read_to_string(world.path().join("external.tfstate")).unwrap();
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let router = axum::Router::new().fallback(async move || state);
    let server = tokio::spawn(async { axum::serve(listener, router).await });
    world.change_config(|config| config.replace(BACKEND_PROXY, &address)).await;
    let same = world.queue_as("ada", "external", NewRun::default()).await;
    world.reaches(&same, "No Changes").await;

    let start = "workspace \"external\" {\n";
    let moved = format!("{start}backend_config = {{ address = \"http://state.test/moved\" }}\n");
    world.change_config(|config| config.replace(start, &moved)).await;
    let refused = world.queue_as("ada", "external", NewRun::default()).await;
    let refused = world.reaches(&refused, "Plan Errored").await;
    assert!(refused.error().unwrap().contains("http://state.test/external"), "{:?}", refused.error());
    server.abort();
}

/// Starts a run that has changes and is confirmed in advance, and returns its ID.
fn replace_server(kept: &Kept, user: &str, name: &str) -> String {
    let command = ["--json", "run", "start", name, "--auto-apply", "--replace", "terraform_data.server"];
    let started: Value =
        serde_json::from_slice(&kept.world.cli(user).args(command).output().unwrap().stdout).unwrap();
    started["id"].as_str().unwrap().to_owned()
}

async fn waits_for(kept: &Kept, run: &str, code: &str) {
    wait_for(code, async || {
        let found = extension(kept, run).await;
        assert_eq!(found["is-final"], false, "{run} ended without {code}: {found}");
        members(&found["wait-reasons"], "code").contains(&json!(code)).then_some(())
    })
    .await;
}

async fn codes(kept: &Kept, run: &str) -> Vec<Value> {
    members(&extension(kept, run).await["wait-reasons"], "code")
}

async fn extension(kept: &Kept, run: &str) -> Value {
    kept.document(&format!("v2/runs/{run}")).await["data"]["attributes"]["signalbox"].take()
}

/// One member of each object in a list.
fn members(list: &Value, name: &str) -> Vec<Value> {
    list.as_array().into_iter().flatten().map(|object| object[name].clone()).collect()
}
