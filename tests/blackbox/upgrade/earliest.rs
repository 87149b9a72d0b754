//! The data directory of format 1, and two backups from between formats.

use std::process::Command;

use client::{Run, RunFilter, Stage};
use serde_json::Value;

use crate::support::{Setup, World, resume_tokens, run_with_config_ok, terraform};

/// A data directory written by the format 1 binary, without its lock, reserve and log key.
///
/// `net` has the applied runs `first` and `second`, each with a failed advisory policy, and the plan-only run
/// `speculative`. In `waiting`, the run `waiting` needs confirmation and `behind` is pending. `locked` is locked, with
/// the pending run `held`.
const FORMAT_1: &[u8] = include_bytes!("../../kept/format-1.tar.gz");

const CONFIGURATION: &str = r#"
variable "n" { default = "two" }
resource "terraform_data" "a" { input = var.n }
output "n" { value = var.n }
"#;

fn stopped_world() -> World {
    let setup = Setup::new().workspace("net", CONFIGURATION).workspace("waiting", CONFIGURATION);
    setup.workspace("locked", CONFIGURATION).build()
}

fn with_format_1() -> World {
    let world = stopped_world();
    let archive = world.path().join("format-1.tar.gz");
    std::fs::write(&archive, FORMAT_1).unwrap();
    std::fs::create_dir_all(world.data_dir()).unwrap();
    let unpacked = Command::new("tar").arg("-xzf").arg(archive).arg("-C").arg(world.data_dir()).status();
    assert!(unpacked.unwrap().success());
    world
}

async fn run_named(world: &World, message: &str) -> Run {
    let runs = world.client("owner").runs(&RunFilter::default(), 1, 20).await.unwrap().items;
    runs.into_iter().find(|run| run.message == message).unwrap()
}

async fn assert_history_is_intact(world: &World) {
    assert_eq!(run_named(world, "first").await.state_name(), "Applied");
    let second = run_named(world, "second").await;
    assert_eq!(second.variables[0].value.as_deref(), Some("\"two\""));
    assert!(world.log(&second, Stage::Apply).await.contains("0 added, 1 changed"));
    assert!(world.log(&second, Stage::PolicyCheck).await.contains("advisory"));
    assert!(world.events(&second).await.last().unwrap().description.contains("Applied"));
    assert_eq!(world.client("reader").review(&second.id).await.unwrap().unwrap().counts.changes, 1);
    assert!(world.workspace("locked").await.locked);
    let run = world.queue("net").await;
    world.reaches(&run, "No Changes").await;
    assert!(run_with_config_ok(world, &["doctor", "--deep"]).contains("all intact"));
}

#[tokio::test]
async fn format_1_upgrade_preserves_history() {
    let mut world = with_format_1();
    world.start_daemon();
    world.kill_daemon();
    world.start_daemon();
    assert_history_is_intact(&world).await;
}

#[tokio::test]
async fn restores_format_1_backup() {
    let old = with_format_1();
    let backup = old.path().join("backup.tar.gz");
    run_with_config_ok(&old, &["backup", backup.to_str().unwrap()]);
    let mut world = stopped_world();
    run_with_config_ok(&world, &["restore", backup.to_str().unwrap()]);
    world.start_daemon();
    resume_tokens(&world);
    assert_history_is_intact(&world).await;
}

#[tokio::test]
async fn unfinished_format_1_runs_fail_safely() {
    let mut world = with_format_1();
    world.start_daemon();
    let waiting = run_named(&world, "waiting").await;
    // Format 1 did not record the settings that its plan was given.
    assert_eq!(world.ends(&waiting).await.state_name(), "Discarded");
    let events = world.client("owner").run_events(&waiting.id).await.unwrap();
    assert!(events.last().unwrap().description.contains("changed after the plan was made"), "{events:?}");
    let behind = world.ends(&run_named(&world, "behind").await).await;
    assert!(behind.error().unwrap().contains("again"), "{:?}", behind.error());
    assert!(world.state("waiting").await.is_none());
    world.auto_applies("waiting", "Applied").await;
}

/// A backup by commit 2521ad9, whose last migration is 16.
///
/// `stranger` is in a team that has write access to the workspace `direct`, read access to the project of `inherited`, and none to
/// `hidden`. `direct` has a sensitive variable, the tag `cdn` and the tag binding `env=prod`. The digests of the team's, the user's
/// and the organization's tokens were replaced with those of `kept-team`, `kept-user` and `kept-organization`.
const MIGRATION_16: &[u8] = include_bytes!("../../kept/migration-16.tar.gz");

#[tokio::test]
async fn old_backup_preserves_tokens_and_team_access() {
    let mut world = Setup::new().build();
    let backup = world.path().join("backup.tar.gz");
    std::fs::write(&backup, MIGRATION_16).unwrap();
    run_with_config_ok(&world, &["restore", backup.to_str().unwrap()]);
    world.start_daemon();
    resume_tokens(&world);
    let read = async |user: &str, name: &str| {
        let (status, body) =
            world.api(user, "GET", &format!("organizations/acme/workspaces/{name}"), Value::Null).await;
        (status, body["data"]["attributes"].clone())
    };
    for user in ["stranger", "kept-user", "kept-team"] {
        assert_eq!(read(user, "direct").await.1["permissions"]["can-queue-apply"], true, "{user}");
        assert_eq!(read(user, "inherited").await.1["permissions"]["can-queue-apply"], false, "{user}");
        assert_eq!(read(user, "hidden").await.0, 404, "{user}");
    }
    assert_eq!(read("kept-organization", "hidden").await.0, 200);
    assert_eq!(read("owner", "direct").await.1["tag-names"], serde_json::json!(["cdn"]));
    let tagged = "organizations/acme/workspaces?filter[tagged][0][key]=env&filter[tagged][0][value]=prod";
    assert_eq!(
        world.api("owner", "GET", tagged, Value::Null).await.1["data"][0]["attributes"]["name"],
        "direct"
    );

    let revoked = world.api("owner", "DELETE", "organizations/acme/authentication-token", Value::Null).await;
    assert_eq!((revoked.0, read("kept-organization", "hidden").await.0), (204, 401));
    assert_eq!(read("kept-team", "direct").await.0, 200);
    assert!(run_with_config_ok(&world, &["doctor", "--deep"]).contains("all intact"));
}

/// A backup whose last migration is 6. It has `net` (`terraform::SIMPLE`) applied as small and then large, a discarded run, and
/// a state pushed to `pushed`.
const MIGRATION_6: &[u8] = include_bytes!("../../kept/migration-6.tar.gz");

#[tokio::test]
async fn old_backup_preserves_runs_and_states() {
    let large = terraform::SIMPLE.replace("\"small\"", "\"large\"");
    let mut world = Setup::new().workspace("net", &large).workspace("pushed", &large).build();
    let backup = world.path().join("kept.tar.gz");
    std::fs::write(&backup, MIGRATION_6).unwrap();
    run_with_config_ok(&world, &["restore", backup.to_str().unwrap()]);
    world.start_daemon();
    resume_tokens(&world);
    let runs = world.client("owner").runs(&client::RunFilter::default(), 1, 20).await.unwrap().items;
    let states: Vec<_> = runs.iter().map(|run| run.state_name().to_owned()).collect();
    assert_eq!(states, ["Discarded", "Applied", "Applied"]);
    assert_eq!(runs[1].variables[0].value.as_deref(), Some("\"large\""));
    assert!(!world.database_contains("huge"), "the values of run variables have left the database");
    assert!(world.log(&runs[1], client::Stage::Apply).await.contains("Apply complete!"));
    let review = world.client("reader").review(&runs[1].id).await.unwrap().unwrap();
    assert_eq!(review.counts.changes, 1);
    assert!(world.events(&runs[2]).await.last().unwrap().description.contains("Applied"));
    assert_eq!(world.resources("pushed").await, ["terraform_data.thing"]);
    for workspace in ["net", "pushed"] {
        let run = world.queue(workspace).await;
        world.reaches(&run, "No Changes").await;
    }
    assert!(run_with_config_ok(&world, &["doctor", "--deep"]).contains("all intact"));
}
