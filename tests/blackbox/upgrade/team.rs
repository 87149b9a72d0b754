//! A team continues its work on the data of each format from 2 on.

use std::collections::BTreeSet;

use client::RunAction;
use serde_json::Value;

use super::kept::Kept;
use crate::support::{World, auto_apply, run_with_config_ok, token};

/// The parts of the runs that the story leaves unfinished.
pub(super) const UNFINISHED: [&str; 10] = [
    "waiting",
    "approved",
    "frozen",
    "emptied",
    "rejected",
    "undecided",
    "doubting",
    "unrefreshed",
    "claimed",
    "endorsed",
];

/// The archives are embedded, because the test's user may be unable to read the repository.
macro_rules! formats {
    ($($module:ident: $number:literal,)*) => {$(
        pub(super) mod $module {
            pub const ARCHIVE: &[u8] = include_bytes!(concat!("../../kept/format-", $number, ".tar.gz"));

            #[tokio::test]
            async fn data_directory_is_whole_and_its_plans_continue() {
                Box::pin(super::continues($number, super::Kept::unpack(ARCHIVE))).await;
            }

            #[tokio::test]
            async fn backup_is_whole_and_applies_nothing() {
                Box::pin(super::restores($number, super::Kept::unpack(ARCHIVE))).await;
            }
        }
    )*};
}

formats! {
    format_2: 2,
    format_3: 3,
    format_4: 4,
    format_5: 5,
    format_6: 6,
    format_7: 7,
    format_8: 8,
}

async fn continues(format: u8, mut kept: Kept) {
    kept.assert_intact();
    kept.start_daemon();
    kept.world.kill_daemon();
    kept.start_daemon();
    let world = &kept.world;
    cli(world, &["vcs", "sync"]);
    kept.assert_answers(&[]).await;
    assert_no_new_runs(&kept).await;
    assert_access_and_holds(format, &kept).await;
    let applied = cli(world, &["run", "list", "waiting", "--applied"]);
    assert!(applied.contains(" waiting ") && applied.contains(" applied "), "{applied}");

    let waiting = kept.run("waiting").await.unwrap();
    world.act("ada", &waiting, RunAction::Apply).await.unwrap();
    world.reaches(&waiting, "Applied").await;
    assert_eq!(output(world, "waiting", "size").await, "large");
    assert_eq!(output(world, "waiting", "password").await, "password-of-the-workspace");

    if format >= 5 {
        let approved = kept.run("approved").await.unwrap();
        assert!(cli(world, &["--json", "run", "show", &approved.id]).contains("needs-approval"));
        world.act("bob", &approved, RunAction::Apply).await.unwrap();
        world.reaches(&approved, "Applied").await;
        assert_eq!(output(world, "approved", "size").await, "large");

        let frozen = kept.run("frozen").await.unwrap();
        let shown = cli(world, &["run", "show", &frozen.id]);
        assert!(shown.contains("Confirmed, frozen") && shown.contains("Incident 42"), "{shown}");
        assert_eq!(output(world, "frozen", "size").await, "small");
        // The end of the freeze would replace a plan that is more than a day old.
        cli(world, &["run", "override", &frozen.id, "frozen", "--reason", "Resolved", "--yes"]);
        world.reaches(&frozen, "Applied").await;
        assert_eq!(output(world, "frozen", "size").await, "large");
    }
    if format >= 7 {
        for name in ["repaired", "rolled-back"] {
            let run = world.queue_as("ada", name, auto_apply()).await;
            world.reaches(&run, "Needs Confirmation").await;
            assert!(cli(world, &["run", "show", &run.id]).contains("owner r"), "{name}");
        }
        assert_eq!(kept.run("emptied").await.unwrap().state_name(), "Needs Confirmation");
    }
    assert_still_usable(format, &kept).await;

    // A token ends with the configured token that it was made with, which formats up to 6 did not record.
    let digest = store::Digest::of(token("ada").as_bytes()).to_string();
    world.change_config(|config| config.replace(&digest, &"a".repeat(64))).await;
    assert!(!kept.accepts("ada").await && kept.accepts("team").await);
}

/// Format 4 recorded no source for a workspace that had applied only pushes.
#[tokio::test]
async fn source_that_changes_with_the_upgrade_needs_confirmation() {
    let mut kept = Kept::unpack(format_4::ARCHIVE);
    let config = std::fs::read_to_string(kept.world.config_file()).unwrap();
    let changed = config.replace("working_directory = \"pushed\"", "working_directory = \"paused\"");
    std::fs::write(kept.world.config_file(), changed).unwrap();
    kept.start_daemon();
    let run = kept.world.queue_as("ada", "pushed", auto_apply()).await;
    kept.world.reaches(&run, "Needs Confirmation").await;
    let shown = cli(&kept.world, &["run", "show", &run.id]);
    assert!(shown.contains("working_directory was \"pushed\" and is now \"paused\""), "{shown}");
    assert_eq!(output(&kept.world, "pushed", "size").await, "medium");
}

async fn restores(format: u8, mut kept: Kept) {
    std::fs::remove_dir_all(kept.world.data_dir()).unwrap();
    let backup = kept.world.path().join("backup.tar.gz");
    run_with_config_ok(&kept.world, &["restore", backup.to_str().unwrap()]);
    kept.start_daemon();
    let mut ended = Vec::new();
    for part in UNFINISHED {
        ended.extend(kept.run(part).await);
    }
    assert!(!kept.accepts("team").await, "a restore holds API tokens");
    cli(&kept.world, &["token", "resume", "--yes"]);
    kept.assert_answers(&ended).await;
    assert_access_and_holds(format, &kept).await;
    for run in &ended {
        let state = kept.world.ends(run).await.state_name().to_owned();
        assert!(["Discarded", "Canceled"].contains(&state.as_str()), "{state}");
    }
    assert_eq!(output(&kept.world, "waiting", "size").await, "small");
    assert_still_usable(format, &kept).await;
}

/// The upgrade must neither repeat a push nor plan the pull request again.
async fn assert_no_new_runs(kept: &Kept) {
    let mut paths = Vec::new();
    let workspaces =
        kept.world.api("owner", "GET", "organizations/acme/workspaces?page[size]=100", Value::Null).await.1;
    for workspace in ids(&workspaces) {
        let query = "page[size]=100&filter[operation]=plan_only,plan_and_apply,refresh_only,destroy";
        let runs = kept
            .world
            .api("owner", "GET", &format!("workspaces/{workspace}/runs?{query}"), Value::Null)
            .await
            .1;
        paths.extend(ids(&runs).map(|run| format!("v2/runs/{run}")));
    }
    let is_run = |path: &&String| path.strip_prefix("v2/runs/").is_some_and(|id| !id.contains('/'));
    let recorded = kept.answers.documents.keys().filter(is_run).cloned();
    assert_eq!(BTreeSet::from_iter(paths), BTreeSet::from_iter(recorded));
}

fn ids(list: &Value) -> impl Iterator<Item = &str> {
    list["data"].as_array().unwrap().iter().map(|one| one["id"].as_str().unwrap())
}

async fn assert_access_and_holds(format: u8, kept: &Kept) {
    assert!(kept.accepts("ada").await && kept.accepts("team").await);
    assert!(!kept.accepts("sam").await, "the removed user has no access");
    assert!(kept.world.workspace("locked").await.locked);
    let list: Value = serde_json::from_str(&cli(&kept.world, &["--json", "workspace", "list"])).unwrap();
    let with = |start: &str| {
        let starts = |reason: &Value| reason["message"].as_str().unwrap().starts_with(start);
        let has_reason = |one: &&Value| one["status"]["flags"].as_array().unwrap().iter().any(starts);
        let paused = list["workspaces"].as_array().unwrap().iter().filter(has_reason);
        Vec::from_iter(paused.map(|one| one["name"].as_str().unwrap()))
    };
    let expected: &[(&str, &[&str])] = match format {
        ..=6 => &[("owner stopped", &["paused"])],
        7 => &[
            ("owner stopped", &["paused", "stopped"]),
            ("owner applied older code", &["undone"]),
            ("owner repaired", &["repaired"]),
            ("owner rolled the state back", &["rolled-back"]),
            ("owner applied a value", &["hotfixed"]),
        ],
        _ => &[
            ("owner stopped", &["change-stopped", "paused", "spared", "stopped", "withdrawn"]),
            ("owner undid", &["undone"]),
            ("owner applied older code", &["older-code"]),
            ("owner repaired", &["repaired"]),
            ("owner rolled the state back", &["rolled-back"]),
            ("owner pushed", &["state-pushed"]),
            ("owner destroyed", &["destroyed", "half-destroyed"]),
            ("owner applied a value", &["hotfixed"]),
            ("owner applied code", &["uploaded"]),
        ],
    };
    for (start, names) in expected {
        assert_eq!(with(start), *names, "{start}");
    }
    if format >= 7 {
        assert_eq!(output(&kept.world, "undone", "size").await, "small");
        assert_eq!(kept.world.resources("repaired").await, ["terraform_data.host"]);
    }
}

/// A new plan agrees with the stored state, and the daemon finds no damage.
async fn assert_still_usable(format: u8, kept: &Kept) {
    let world = &kept.world;
    for name in ["app"].into_iter().chain((format >= 5).then_some("found-web-big")) {
        let run = world.queue_as("ada", name, client::NewRun::default()).await;
        world.reaches(&run, "No Changes").await;
    }
    assert!(!world.database_contains("password-of-a-run"));
    kept.assert_intact();
}

pub(super) async fn output(world: &World, workspace: &str, name: &str) -> Value {
    world.state(workspace).await.unwrap()["outputs"][name]["value"].take()
}

pub(super) fn cli(world: &World, arguments: &[&str]) -> String {
    let output = world.cli("owner").args(arguments).output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}
