//! Encryption at rest and key rotation.

use std::path::{Path, PathBuf};

use client::Stage;
use encryption::Key;

use crate::support::{Setup, World, auto_apply, wait_for};

/// A marker that appears in the configuration, state, plan and log.
const SECRET: &str = "correct-horse-battery-staple";

fn main_tf() -> String {
    format!(
        "variable \"password\" {{}}\nresource \"terraform_data\" \"thing\" {{\n  input = \"{SECRET}\"\n  provisioner \"local-exec\" {{\n    \
         command = \"echo made {SECRET}\"\n  }}\n}}\noutput \"secret\" {{\n  value = var.password\n}}\n"
    )
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir).into_iter().flatten().map(Result::unwrap) {
        // Skip symlinks, because the walk also visits their targets.
        let kind = entry.file_type().unwrap();
        if kind.is_dir() {
            found.extend(files(&entry.path()));
        } else if kind.is_file() {
            found.push(entry.path());
        }
    }
    found
}

/// The files of the data directory that hold this text.
fn files_containing(world: &World, text: &str) -> Vec<PathBuf> {
    let holds = |file: &PathBuf| {
        let bytes = std::fs::read(file).unwrap_or_default();
        memchr::memmem::find(&bytes, text.as_bytes()).is_some()
    };
    files(&world.data_dir()).into_iter().filter(holds).collect()
}

fn setup(keys: &str) -> Setup {
    Setup::new().server(keys).workspace_with("net", &main_tf(), |workspace| {
        workspace.with("sensitive_variables = { password = \"hidden-in-settings\" }")
    })
}

fn with_keys(world: &World, keys: &str) {
    let text = std::fs::read_to_string(world.config_file()).unwrap();
    let kept: String = text
        .lines()
        .filter(|line| !line.contains("encryption_key"))
        .map(|line| format!("{line}\n"))
        .collect();
    std::fs::write(world.config_file(), kept.replacen("server {\n", &format!("server {{\n{keys}\n"), 1))
        .unwrap();
}

fn rotate(world: &World) -> (Option<i32>, String) {
    let mut command = world.cli("admin");
    let done = command.args(["encryption", "rotate", "--config"]).arg(world.config_file()).output().unwrap();
    let said = String::from_utf8(done.stdout).unwrap() + &String::from_utf8(done.stderr).unwrap();
    (done.status.code(), said)
}

fn key_line(key: &str) -> String {
    format!("  encryption_key = {key:?}")
}

async fn readable(world: &World, run: &client::Run) {
    assert!(world.log(run, Stage::Apply).await.contains(SECRET));
    assert!(world.state("net").await.unwrap().to_string().contains(SECRET));
}

#[tokio::test]
async fn encryption_leaves_no_plaintext() {
    let key = Key::generate().unwrap();
    let mut world = setup(&key_line(&key)).start();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    let run = world.reaches(&run, "Applied").await;
    wait_for("the run is cleaned up", async || files_containing(&world, SECRET).is_empty().then_some(()))
        .await;
    assert_eq!(files_containing(&world, "hidden-in-settings"), Vec::<PathBuf>::new());
    readable(&world, &run).await;

    // A waiting run's working directory is plaintext, but its settings are encrypted.
    let waiting =
        world.queue_as("operator", "net", client::NewRun { is_destroy: true, ..Default::default() }).await;
    let waiting = world.reaches(&waiting, "Needs Confirmation").await;
    let run_dir = world.data_dir().join("runs").join(&waiting.id);
    for file in ["settings.json", "stages.json"] {
        let bytes = std::fs::read(run_dir.join(file)).unwrap();
        assert!(bytes.starts_with(b"signalbox\0"), "{file}");
    }
    // The encrypted settings are still readable after a restart.
    world.kill_daemon();
    world.start_daemon();
    world.confirm(&waiting).await;
    world.reaches(&waiting, "Applied").await;
    wait_for("all of it is cleaned up", async || files_containing(&world, SECRET).is_empty().then_some(()))
        .await;
}

#[tokio::test]
async fn key_can_be_added_rotated_and_removed() {
    let (first, second) = (Key::generate().unwrap(), Key::generate().unwrap());
    let mut world = setup("").start();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    let run = world.reaches(&run, "Applied").await;
    assert!(world.daemon().log().contains("stored unencrypted"));
    assert!(!files_containing(&world, SECRET).is_empty());
    let previous = |key: &str| format!("  previous_encryption_keys = [{key:?}]");
    let steps = [
        (key_line(&first), false),
        (format!("{}\n{}", key_line(&second), previous(&first)), false),
        (previous(&second), true),
    ];
    for (keys, clear) in steps {
        with_keys(&world, &keys);
        if !clear {
            let (status, said) = rotate(&world);
            assert!(status == Some(1) && said.contains("restart it first"), "{said}");
        }
        world.stop_daemon();
        world.start_daemon();
        let (status, said) = rotate(&world);
        assert_eq!(status, Some(0), "{said}");
        assert_eq!(files_containing(&world, SECRET).is_empty(), !clear, "{said}");
        readable(&world, &run).await;
        // The previous keys are no longer needed.
        let alone: String = keys.lines().filter(|line| !line.contains("previous")).collect();
        with_keys(&world, &alone);
        world.stop_daemon();
        world.start_daemon();
        readable(&world, &run).await;
        let next = world.queue_as("operator", "net", auto_apply()).await;
        world.reaches(&next, "No Changes").await;
    }
}

#[tokio::test]
async fn startup_error_names_missing_key() {
    let key = Key::generate().unwrap();
    let id = Key::parse(&key).unwrap().id().to_string();
    let mut world = setup(&key_line(&key)).start();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    world.stop_daemon();
    for keys in [String::new(), key_line(&Key::generate().unwrap())] {
        with_keys(&world, &keys);
        let refused =
            world.cli("admin").args(["serve", "--config"]).arg(world.config_file()).output().unwrap();
        let words = String::from_utf8_lossy(&refused.stderr).into_owned();
        assert_eq!(refused.status.code(), Some(2), "{words}");
        assert!(words.contains(&id) && words.contains("previous_encryption_keys"), "{words}");
        assert!(!words.contains(&key), "{words}");
        let (status, words) = rotate(&world);
        assert!(status == Some(1) && words.contains(&id), "{words}");
    }
    with_keys(&world, "  encryption_key = \"hunter2\"");
    let refused = world.cli("admin").args(["config", "check"]).arg(world.config_file()).output().unwrap();
    let words = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert!(words.contains("signalbox encryption key") && !words.contains("hunter2"), "{words}");
}

#[test]
fn generated_key_is_one_valid_line() {
    let world = Setup::new().workspace("net", "").start();
    let created = world.cli("admin").args(["encryption", "key"]).output().unwrap();
    let text = String::from_utf8(created.stdout).unwrap();
    assert!(Key::parse(&text).is_ok() && text.ends_with('\n') && text.lines().count() == 1, "{text}");
}
