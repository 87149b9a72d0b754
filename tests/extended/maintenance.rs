//! Backup, restore and `doctor`.

use std::os::unix::fs::PermissionsExt as _;

use serde_json::Value;

use crate::support::{
    Setup, auto_apply, resume_tokens, run_with_config, run_with_config_ok, terraform, wait_for,
};

#[tokio::test]
async fn live_backup_restores_without_reapplying() {
    let key = encryption::Key::generate().unwrap();
    for setting in ["".to_owned(), format!("encryption_key = {key:?}")] {
        let setup = Setup::new().server(&setting);
        let gate = setup.gate("apply");
        let mut world = setup
            .workspace("net", terraform::SIMPLE)
            .workspace("waiting", terraform::SIMPLE)
            .workspace("applying", &terraform::gated_apply(&gate))
            .start();
        let applied = world.queue_as("operator", "net", auto_apply()).await;
        let applied = world.reaches(&applied, "Applied").await;
        let waiting = world.queue("waiting").await;
        world.reaches(&waiting, "Needs Confirmation").await;
        let applying = world.queue_as("operator", "applying", auto_apply()).await;
        gate.reached().await;

        let backup = world.path().join("backup.tar.gz");
        let file = backup.to_str().unwrap().to_owned();
        let said = run_with_config_ok(&world, &["backup", &file]);
        assert_eq!(said.contains("in it unencrypted"), setting.is_empty(), "{said}");
        assert!(!run_with_config(&world, &["backup", &file]).status.success(), "what is there stays");
        let occupied = run_with_config(&world, &["restore", &file]);
        assert!(String::from_utf8_lossy(&occupied.stderr).contains("is not empty"));
        gate.open();
        world.reaches(&applying, "Applied").await;

        // Simulate the loss of the machine.
        world.kill_daemon();
        std::fs::remove_dir_all(world.data_dir()).unwrap();
        let said = run_with_config_ok(&world, &["restore", &file]);
        assert!(said.contains(&waiting.id) && said.contains(&applying.id), "{said}");
        world.start_daemon();
        resume_tokens(&world);
        assert!(world.log(&applied, client::Stage::Apply).await.contains("Apply complete!"));
        assert_eq!(world.resources("net").await, ["terraform_data.thing"]);
        for run in [&waiting, &applying] {
            let ended = world.reaches(run, "Canceled").await;
            assert!(
                ended.error().unwrap_or_default().contains("restored from a backup"),
                "{:?}",
                ended.error()
            );
        }
        let locked = world.workspace("applying").await;
        assert!(locked.locked && locked.locked_reason.contains(&applying.id), "{}", locked.locked_reason);
        assert!(!world.workspace("waiting").await.locked);
        let next = world.queue("net").await;
        world.reaches(&next, "No Changes").await;
        // Applies since the backup are unknown, so the first run needs confirmation.
        let next = world.queue_as("operator", "waiting", auto_apply()).await;
        world.reaches(&next, "Needs Confirmation").await;
        world.confirm(&next).await;
        world.reaches(&next, "Applied").await;
        std::fs::write(world.source("waiting").join("main.tf"), terraform::SIMPLE.replace("small", "large"))
            .unwrap();
        let next = world.queue_as("operator", "waiting", auto_apply()).await;
        world.reaches(&next, "Applied").await;
        assert!(run_with_config_ok(&world, &["doctor", "--deep"]).contains("all intact"));
        world.assert_no_leaked_processes();
    }
}

#[tokio::test]
async fn interrupted_backup_and_restore_can_be_retried() {
    let mut world = Setup::new().workspace("net", terraform::SIMPLE).start();
    for _ in 0..3 {
        let run = world.queue_as("operator", "net", auto_apply()).await;
        world.ends(&run).await;
    }
    let backup = world.path().join("backup.tar.gz");
    // These delays vary the time of the kill. They are not waits for a condition.
    for pause in [0, 2, 5, 10, 20, 40] {
        let mut command = world.cli("admin");
        command.arg("backup").arg(&backup).arg("--config").arg(world.config_file());
        let mut child =
            command.stdout(std::process::Stdio::null()).stderr(std::process::Stdio::null()).spawn().unwrap();
        tokio::time::sleep(std::time::Duration::from_millis(pause)).await;
        child.kill().unwrap();
        child.wait().unwrap();
        if backup.exists() {
            std::fs::remove_file(&backup).unwrap();
        }
    }
    run_with_config_ok(&world, &["backup", backup.to_str().unwrap()]);
    world.kill_daemon();
    std::fs::remove_dir_all(world.data_dir()).unwrap();
    for pause in [0, 2, 5, 10] {
        let mut command = world.cli("admin");
        command.arg("restore").arg(&backup).arg("--config").arg(world.config_file());
        let mut child =
            command.stdout(std::process::Stdio::null()).stderr(std::process::Stdio::null()).spawn().unwrap();
        tokio::time::sleep(std::time::Duration::from_millis(pause)).await;
        child.kill().unwrap();
        child.wait().unwrap();
        // Start each attempt without a data directory.
        if world.data_dir().exists() {
            std::fs::remove_dir_all(world.data_dir()).unwrap();
        }
    }
    // A truncated backup is rejected.
    let whole = std::fs::read(&backup).unwrap();
    let half = world.path().join("half.tar.gz");
    std::fs::write(&half, &whole[..whole.len() / 2]).unwrap();
    let refused = run_with_config(&world, &["restore", half.to_str().unwrap()]);
    let words = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert!(!refused.status.success() && words.contains("not a complete backup"), "{words}");
    assert!(!world.data_dir().exists());
    run_with_config_ok(&world, &["restore", backup.to_str().unwrap()]);
    world.start_daemon();
    assert_eq!(world.resources("net").await, ["terraform_data.thing"]);
}

#[tokio::test]
async fn doctor_reports_corruption_and_missing_source() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    let well = run_with_config_ok(&world, &["doctor"]);
    for line in ["ok    config", "ok    terraform", "ok    data", "ok    git", "warn  encryption"] {
        assert!(well.contains(line), "{line:?} is not in:\n{well}");
    }
    // Corrupt one blob, delete another, and remove a source directory.
    let state = world.state("net").await.unwrap().to_string();
    let mut blobs = Vec::new();
    for shard in std::fs::read_dir(world.data_dir().join("blobs")).unwrap().flatten() {
        blobs.extend(std::fs::read_dir(shard.path()).unwrap().flatten().map(|blob| blob.path()));
    }
    let damaged =
        blobs.iter().find(|blob| std::fs::read(blob).unwrap().starts_with(b"{\n  \"version\": 4")).unwrap();
    std::fs::write(damaged, "no state").unwrap();
    let gone = blobs.iter().find(|blob| *blob != damaged).unwrap();
    std::fs::remove_file(gone).unwrap();
    std::fs::rename(world.source("net"), world.path().join("elsewhere")).unwrap();
    let ill = run_with_config(&world, &["doctor", "--deep", "--json"]);
    assert_eq!(ill.status.code(), Some(1), "{state}");
    let document: Value = serde_json::from_slice(&ill.stdout).unwrap();
    let text = document.to_string();
    for name in [damaged, gone] {
        assert!(text.contains(name.file_name().unwrap().to_str().unwrap()), "{text}");
    }
    assert!(text.contains("is not a directory"), "{text}");
    wait_for("it is a warning of a check too", async || {
        let checked = world.cli("admin").args(["config", "check"]).arg(world.config_file()).output().unwrap();
        (checked.status.success() && String::from_utf8_lossy(&checked.stderr).contains("is not a directory"))
            .then_some(())
    })
    .await;
}

#[tokio::test]
async fn doctor_reports_world_readable_secrets() {
    let setup = Setup::new();
    let key = setup.path().join("key");
    std::fs::write(&key, "s3cr3t-of-a-provider").unwrap();
    let setting = format!("sensitive_variables = {{ key = file({:?}) }}", key.display().to_string());
    let world = setup.workspace_with("net", terraform::SIMPLE, |net| net.with(&setting)).start();
    for (mode, is_named) in [(0o644, true), (0o640, false)] {
        std::fs::set_permissions(&key, std::fs::Permissions::from_mode(mode)).unwrap();
        let said = run_with_config_ok(&world, &["doctor"]);
        assert_eq!(said.contains("key can be read by every user"), is_named, "{said}");
    }
}
