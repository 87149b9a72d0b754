//! `doctor` names the format of data that it has yet to convert, and the changelog's steps that it can detect.

use std::process::Command;

use serde_json::Value;

use crate::support::{Setup, World, run_with_config, terraform};

/// From format 1 on.
const ARCHIVES: [&[u8]; 8] = [
    include_bytes!("../../kept/format-1.tar.gz"),
    include_bytes!("../../kept/format-2.tar.gz"),
    include_bytes!("../../kept/format-3.tar.gz"),
    include_bytes!("../../kept/format-4.tar.gz"),
    include_bytes!("../../kept/format-5.tar.gz"),
    include_bytes!("../../kept/format-6.tar.gz"),
    include_bytes!("../../kept/format-7.tar.gz"),
    include_bytes!("../../kept/format-8.tar.gz"),
];

const WAITING: &str = "upgrade: plans are waiting in waiting";

fn with_format(setup: Setup, format: usize) -> World {
    let world = setup.build();
    let archive = world.path().join("kept.tar.gz");
    std::fs::write(&archive, ARCHIVES[format - 1]).unwrap();
    std::fs::create_dir_all(world.data_dir()).unwrap();
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(archive).arg("-C");
    if format == 1 {
        tar.arg(world.data_dir())
    } else {
        tar.arg(world.path()).arg("./data")
    };
    assert!(tar.status().unwrap().success());
    world
}

/// What `doctor` has found about these subjects.
fn findings(world: &World, subjects: &[&str]) -> Vec<String> {
    let output = run_with_config(world, &["doctor", "--json"]);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(output.status.success(), "{report:#}");
    let mut found = Vec::new();
    for finding in report["findings"].as_array().unwrap() {
        let what = finding["what"].as_str().unwrap();
        if subjects.contains(&what) {
            found.push(format!("{what}: {}", finding["found"].as_str().unwrap()));
        }
    }
    found
}

fn steps(world: &World) -> Vec<String> {
    findings(world, &["security", "upgrade"])
}

#[test]
fn names_each_format_without_converting_it() {
    for format in 1..=ARCHIVES.len() {
        let world = with_format(Setup::new(), format);
        for _ in 0..2 {
            let found = findings(&world, &["format"]);
            let expected = format!("format: the data has format {format},");
            assert!(found.len() == 1 && found[0].starts_with(&expected), "{found:?}");
        }
    }
}

#[test]
fn reports_nothing_after_the_conversion() {
    let mut world = with_format(Setup::new(), 1);
    assert_eq!(
        steps(&world),
        ["security: runs were given n with --var", "upgrade: runs are unfinished in locked and waiting"]
    );

    world.start_daemon();

    assert_eq!(findings(&world, &["format", "security", "upgrade"]), [""; 0]);
}

#[test]
fn names_run_variables_without_their_values() {
    let world = with_format(Setup::new(), 2);
    assert_eq!(steps(&world), ["security: runs were given password and size with --var", WAITING]);
}

#[tokio::test]
async fn failed_applies_matter_until_format_3() {
    let fail = "UPDATE runs SET state = 'apply-errored', final = 1, holds = 0 WHERE final = 0";
    for (format, expected) in [(3, &["security: applies have failed in waiting"][..]), (4, &[])] {
        let world = with_format(Setup::new(), format);
        assert_eq!(steps(&world), [WAITING]);
        world.sql(fail).await;
        assert_eq!(steps(&world), expected);
    }
}

#[tokio::test]
async fn reports_applies_on_agents() {
    let world = with_format(Setup::new(), 4);
    world.sql("INSERT INTO jobs (run, stage, pool, state, epoch) SELECT id, 'apply', 'pool', 'started', 1 FROM runs WHERE final = 0").await;
    assert_eq!(steps(&world), ["upgrade: agents are applying in waiting", WAITING]);
}

#[test]
fn settings_matter_only_for_their_formats() {
    let environment = r#"environment = { TMPDIR = "/tmp", TFC_VAULT_ADDR = "https://vault.test" }"#;
    let temporary = "upgrade: TMPDIR is /tmp in net";
    let identity = "upgrade: the variables of workload identity are unsupported or incomplete in net";
    for (format, expected) in [(6, &[temporary, identity][..]), (7, &[temporary]), (8, &[])] {
        let setup = Setup::new().workspace("plain", terraform::SIMPLE);
        let setup = setup.workspace_with("net", terraform::SIMPLE, |workspace| workspace.with(environment));
        let mut found = steps(&with_format(setup, format));
        found.retain(|step| step.ends_with(" net") || step.contains("plain"));
        assert_eq!(found, expected, "format {format}");
    }
}
