//! Exit status 0 of `backup` and `restore` means that nothing is missing.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

use serde_json::{Value, json};

use crate::support::{Setup, World, resume_tokens, run_with_config, run_with_config_ok, terraform};

fn file(world: &World, name: &str) -> String {
    world.path().join(name).to_str().unwrap().to_owned()
}

#[tokio::test]
async fn missing_state_makes_backup_incomplete() {
    let mut world =
        Setup::new().workspace("net", terraform::SIMPLE).workspace("db", terraform::SIMPLE).start();
    world.auto_applies("net", "Applied").await;
    world.auto_applies("db", "Applied").await;
    let state = world.cli("operator").args(["state", "pull", "net"]).output().unwrap().stdout;
    let digest = store::Digest::of(&state).to_string();
    fs::remove_file(world.data_dir().join("blobs").join(&digest[..2]).join(&digest)).unwrap();
    let backup = file(&world, "backup.tar.gz");
    let fails = |world: &World, command: &str| {
        let output = run_with_config(world, &[command, &backup, "--json"]);
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{said}");
        assert!(said.contains(&digest) && said.contains("workspace net) is missing"), "{said}");
        assert_eq!(serde_json::from_slice::<Value>(&output.stdout).unwrap()["complete"], false);
    };
    let misplaced = run_with_config(&world, &["backup", &file(&world, "absent/backup.tar.gz")]);
    assert!(String::from_utf8_lossy(&misplaced.stderr).contains("absent does not exist"));
    fails(&world, "backup");
    world.kill_daemon();
    fs::remove_dir_all(world.data_dir()).unwrap();
    fails(&world, "restore");
    world.start_daemon();
    resume_tokens(&world);
    assert_eq!(world.resources("db").await, ["terraform_data.thing"]);
    // A lost state is never treated as an empty one.
    let run = world.queue("net").await;
    assert_eq!(world.ends(&run).await.state_name(), "Plan Errored");
}

#[tokio::test]
async fn restore_reuses_directory_without_modifying_parent() {
    let mut world = Setup::new().workspace("net", terraform::SIMPLE).start();
    world.auto_applies("net", "Applied").await;
    let backup = file(&world, "backup.tar.gz");
    run_with_config_ok(&world, &["backup", &backup]);
    world.kill_daemon();
    fs::remove_dir_all(world.data_dir()).unwrap();
    let parent = world.path().join("var");
    let volume = parent.join("signalbox");
    fs::create_dir_all(volume.join("lost+found")).unwrap();
    std::os::unix::fs::symlink(&volume, world.data_dir()).unwrap();
    fs::set_permissions(&parent, Permissions::from_mode(0o555)).unwrap();
    // Root ignores permissions, so also check that neither parent is modified.
    let identity = || {
        let modified = [&parent, world.path()].map(|path| fs::metadata(path).unwrap().modified().unwrap());
        (fs::metadata(&volume).unwrap().ino(), modified)
    };
    let before = identity();
    run_with_config_ok(&world, &["restore", &backup]);
    assert_eq!(identity(), before);
    assert_eq!(fs::metadata(&volume).unwrap().mode() & 0o777, 0o700);
    fs::set_permissions(&parent, Permissions::from_mode(0o755)).unwrap();
    world.start_daemon();
    assert_eq!(world.resources("net").await, ["terraform_data.thing"]);
}

#[tokio::test]
async fn doctor_accepts_tokens_and_detects_missing_database() {
    let mut world = Setup::new().workspace("net", terraform::SIMPLE).start();
    world.create("organizations/acme/authentication-token", json!({})).await;
    assert!(run_with_config_ok(&world, &["doctor", "--deep"]).contains("all intact"));
    run_with_config_ok(&world, &["backup", &file(&world, "backup.tar.gz")]);
    world.stop_daemon();
    fs::remove_file(world.data_dir().join("signalbox.db")).unwrap();
    let output = run_with_config(&world, &["doctor"]);
    assert!(!output.status.success() && String::from_utf8_lossy(&output.stdout).contains("no database"));
}

#[tokio::test]
async fn warns_about_plaintext_until_rotation() {
    let mut world = Setup::new().workspace("net", terraform::SIMPLE).start();
    world.auto_applies("net", "Applied").await;
    world.stop_daemon();
    let setting = format!("server {{\n  encryption_key = {:?}\n", encryption::Key::generate().unwrap());
    let config = fs::read_to_string(world.config_file()).unwrap().replacen("server {\n", &setting, 1);
    fs::write(world.config_file(), config).unwrap();
    for (name, warns) in [("before.tar.gz", true), ("after.tar.gz", false)] {
        for said in [
            run_with_config_ok(&world, &["backup", &file(&world, name)]),
            run_with_config_ok(&world, &["doctor"]),
        ] {
            assert_eq!(said.contains("unencrypted") && said.contains("encryption rotate"), warns, "{said}");
        }
        run_with_config_ok(&world, &["encryption", "rotate"]);
    }
}

#[tokio::test]
async fn backs_up_unmigrated_data() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).build();
    let kept = file(&world, "kept.tar.gz");
    fs::write(&kept, include_bytes!("../kept/migration-6.tar.gz")).unwrap();
    fs::create_dir_all(world.data_dir()).unwrap();
    let mut tar = std::process::Command::new("tar");
    assert!(
        tar.args(["-xzf", &kept, "--no-same-owner", "-C"]).arg(world.data_dir()).status().unwrap().success()
    );
    assert!(run_with_config_ok(&world, &["doctor", "--deep"]).contains("14 files"));
    let backup = file(&world, "backup.tar.gz");
    assert!(run_with_config_ok(&world, &["backup", &backup]).contains("14 files"));
    fs::remove_dir_all(world.data_dir()).unwrap();
    run_with_config_ok(&world, &["restore", &backup]);
}
