//! A version stands for one data format and one agent protocol.

use std::process::Command;

use serde_json::Value;

use crate::support::{Setup, World, run_with_config, run_with_config_ok};

const VERSION: &str = env!("CARGO_PKG_VERSION");

fn version(world: &World, flags: &[&str]) -> String {
    String::from_utf8(world.cli("owner").arg("version").args(flags).output().unwrap().stdout).unwrap()
}

#[test]
fn new_format_or_protocol_has_a_new_version() {
    let world = Setup::new().build();
    let document: Value = serde_json::from_str(&version(&world, &["--json"])).unwrap();
    let format = &document["data_format"];
    let protocol = runner::protocol::VERSION;
    let text = version(&world, &[]);
    assert!(text.starts_with(&format!("signalbox {VERSION}\n")), "{text}");
    assert!(text.ends_with(&format!("\ndata format {format}\n")), "{text}");

    let mut releases = include_str!("../../../CHANGELOG.md").split("\n## ").skip(1);
    let header = format!("{VERSION}\n\nData format {format}, agent protocol {protocol}.\n");
    assert!(
        releases.next().unwrap().starts_with(&header),
        "a new data format or agent protocol needs a new version (docs/internals/extending.md); CHANGELOG.md must start with\n\n## {header}"
    );
    assert!(releases.all(|release| release.lines().next() != Some(VERSION)), "{VERSION} is already released");
}

#[tokio::test]
async fn restore_names_the_version_of_a_newer_backup() {
    let mut newer = Setup::new().start();
    newer.kill_daemon();
    let backup = newer.path().join("backup.tar.gz");
    run_with_config_ok(&newer, &["backup", backup.to_str().unwrap()]);
    let tar = |arguments: &[&str]| {
        let status = Command::new("tar")
            .arg("-f")
            .arg(&backup)
            .arg("-C")
            .arg(newer.data_dir())
            .args(arguments)
            .status();
        assert!(status.unwrap().success());
    };
    std::fs::remove_dir_all(newer.data_dir()).unwrap();
    std::fs::create_dir(newer.data_dir()).unwrap();
    tar(&["-xz"]);
    newer.sql("INSERT INTO _sqlx_migrations SELECT 9000, 'later', installed_on, success, checksum, 0 FROM _sqlx_migrations LIMIT 1").await;
    let file = newer.data_dir().join("manifest.json");
    let mut manifest: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    manifest["release"] = "99.0.0".into();
    manifest["database"] = Value::Null;
    std::fs::write(file, manifest.to_string()).unwrap();
    tar(&["-cz", "manifest.json", "signalbox.db"]);

    let world = Setup::new().build();
    let output = run_with_config(&world, &["restore", backup.to_str().unwrap()]);

    let error = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && error.contains("install signalbox 99.0.0"), "{error}");
}
