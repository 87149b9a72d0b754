//! Upgrades from format 1 (commit 0b2d881) and format 2 (commit d2c3dcb).

use std::process::Command;

use client::{Run, RunFilter, Stage};
use serde_json::Value;

use crate::maintenance::run_with_config_ok;
use crate::support::{Setup, World, auto_apply, terraform};

/// A data directory written by the format 1 binary, without its lock, reserve and log key.
///
/// `net` has the applied runs `first` and `second`, each with a failed advisory policy, and the plan-only run
/// `speculative`. In `waiting`, the run `waiting` needs confirmation and `behind` is pending. `locked` is locked, with
/// the pending run `held`.
const FORMAT_1: &[u8] = include_bytes!("../kept/format-1.tar.gz");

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
    assert_history_is_intact(&world).await;
}

#[tokio::test]
async fn unfinished_format_1_runs_fail_safely() {
    let mut world = with_format_1();
    world.start_daemon();
    let waiting = run_named(&world, "waiting").await;
    world.confirm(&waiting).await;
    for run in [waiting, run_named(&world, "behind").await] {
        let ended = world.ends(&run).await;
        assert!(ended.error().unwrap().contains("again"), "{:?}", ended.error());
    }
    assert!(world.state("waiting").await.is_none());
    world.auto_applies("waiting", "Applied").await;
}

/// A backup by commit 2521ad9, whose last migration is 16.
///
/// `stranger` is in a team that has write access to the workspace `direct`, read access to the project of `inherited`, and none to
/// `hidden`. `direct` has a sensitive variable, the tag `cdn` and the tag binding `env=prod`. The digests of the team's, the user's
/// and the organization's tokens were replaced with those of `kept-team`, `kept-user` and `kept-organization`.
const MIGRATION_16: &[u8] = include_bytes!("../kept/migration-16.tar.gz");

#[tokio::test]
async fn old_backup_preserves_tokens_and_team_access() {
    let mut world = Setup::new().build();
    let backup = world.path().join("backup.tar.gz");
    std::fs::write(&backup, MIGRATION_16).unwrap();
    run_with_config_ok(&world, &["restore", backup.to_str().unwrap()]);
    world.start_daemon();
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

#[tokio::test]
#[ignore = "needs the binary of format 2: run .ci/tests/upgrade"]
async fn format_2_upgrades_live_and_rejects_downgrade() {
    let old = std::path::PathBuf::from(std::env::var_os("SIGNALBOX_OLD").unwrap());
    let setup = Setup::new();
    let gate = setup.gate("apply");
    let mut world =
        setup.workspace("net", CONFIGURATION).workspace("slow", &terraform::gated_apply(&gate)).build();
    world.start_daemon_of(&old);
    let applied = world.auto_applies("net", "Applied").await;
    let variables = vec![client::RunVariable { key: "n".into(), value: "\"three\"".into() }];
    let waiting = world.queue_as("operator", "net", client::NewRun { variables, ..Default::default() }).await;
    world.reaches(&waiting, "Needs Confirmation").await;
    let pending = world.queue("net").await;
    let applying = world.queue_as("operator", "slow", auto_apply()).await;
    gate.reached().await;

    world.stop_daemon();
    world.start_daemon();
    gate.open();
    world.reaches(&applying, "Applied").await;
    assert_eq!((gate.arrivals(), world.resources("slow").await.len()), (1, 2));
    world.confirm(&waiting).await;
    world.reaches(&waiting, "Applied").await;
    assert_eq!(world.state("net").await.unwrap()["outputs"]["n"]["value"], "three");
    world.reaches(&pending, "Needs Confirmation").await;
    assert!(world.log(&applied, Stage::Apply).await.contains("1 added"));
    assert!(run_with_config_ok(&world, &["doctor", "--deep"]).contains("all intact"));

    world.stop_daemon();
    let refused = Command::new(old).args(["serve", "--config"]).arg(world.config_file()).output().unwrap();
    let message = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && message.contains("newer"), "{message}");
}
