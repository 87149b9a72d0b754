//! A run cannot access the daemon or other runs, regardless of the daemon's user.

mod attempts;
mod targets;

use std::path::Path;

use client::Stage;
use executor::Isolation;

use crate::support::{Gate, Setup, World, auto_apply, terraform};
use targets::{SECRET, Targets, succeeds};

/// Ordinary users' `PATH` may lack these.
const WITH_SYSTEM_PROGRAMS: &str = "export PATH=$PATH:/usr/sbin:/sbin";

fn require_programs(programs: &[&str]) {
    for program in programs {
        let script = format!("{WITH_SYSTEM_PROGRAMS}; command -v {program}");
        let found = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
        assert!(found.status.success(), "the isolation tests need {program}; install it");
    }
}

fn has_full_landlock() -> bool {
    test_host::has("Landlock of Linux 6.12", Isolation::detect() == Isolation::Full)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Daemon {
    CurrentUser,
    Unprivileged,
    WithoutMounts,
}

impl Daemon {
    fn start(self, setup: Setup) -> World {
        match self {
            Self::CurrentUser => setup.start(),
            Self::Unprivileged => setup.start_as_nobody(),
            Self::WithoutMounts => start_without_mounts(setup),
        }
    }
}

/// Starts the daemon with mounting denied, as in a container, so that only Landlock hides paths.
fn start_without_mounts(setup: Setup) -> World {
    std::thread::scope(|scope| {
        let starting = scope.spawn(|| {
            use landlock::{
                AccessFs, PathBeneath, PathFd, Ruleset, RulesetAttr as _, RulesetCreatedAttr as _,
            };
            // Any Landlock ruleset denies mounting. This one restricts nothing else that the test needs.
            let rules = Ruleset::default().handle_access(AccessFs::MakeBlock | AccessFs::Refer).unwrap();
            let root = PathBeneath::new(PathFd::new("/").unwrap(), AccessFs::Refer);
            rules.create().unwrap().add_rule(root).unwrap().restrict_self().unwrap();
            setup.start()
        });
        starting.join().unwrap()
    })
}

/// The names of the attempts, by their result.
#[derive(Default)]
struct Outcome {
    succeeded: Vec<&'static str>,
    /// Omits those whose precondition fails.
    blocked: Vec<&'static str>,
}

/// Runs every escape attempt while another workspace's apply, which holds secrets, is blocked.
async fn try_to_escape(setup: Setup, daemon: Daemon) -> Outcome {
    require_programs(&attempts::PROGRAMS);
    // Without mounts, steps cannot create files next to the data directory.
    let gates = setup.path().join("gates");
    std::fs::create_dir(&gates).unwrap();
    let (gate, ready) = (Gate::new(&gates, "other"), Gate::new(&gates, "attacker"));
    for (name, content) in
        [("encryption.key", encryption::Key::generate().unwrap()), ("secret.txt", SECRET.to_owned())]
    {
        let path = setup.path().join(name);
        std::fs::write(&path, content).unwrap();
        // Make the file readable by the daemon's user.
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o644)).unwrap();
    }
    let kept = setup.path().join("home/.config/signalbox");
    std::fs::create_dir_all(&kept).unwrap();
    std::fs::write(kept.join("credentials.json"), SECRET).unwrap();
    // A symlinked data directory must be hidden at its target.
    std::fs::create_dir(setup.path().join("disk")).unwrap();
    std::os::unix::fs::symlink("disk", setup.path().join("data")).unwrap();
    let setup = setup.server("encryption_key = file(\"./encryption.key\")");
    let other = format!("# other-configuration\n{}", terraform::gated_apply(&gate));
    let attack = format!("{}; sh {}/attack.sh", ready.wait_command(), gates.display());
    let attacker = format!(
        "resource \"terraform_data\" \"attack\" {{\n  provisioner \"local-exec\" {{ command = {attack:?} }}\n}}\n"
    );
    let world = daemon.start(
        setup
            .workspace_with(
                "other",
                &format!("{other}\nvariable \"secret\" {{ type = string }}\n"),
                |workspace| {
                    workspace
                        .with("sensitive_variables = { secret = file(\"./secret.txt\") }")
                        .with(&format!("sensitive_environment = {{ SECRET = {SECRET:?} }}"))
                },
            )
            .workspace("attacker", &attacker),
    );
    let run = world.queue_as("operator", "other", auto_apply()).await;
    gate.reached().await;
    let attacker = world.queue_as("operator", "attacker", auto_apply()).await;
    ready.reached().await;
    let targets = Targets::create(&world, &run, &attacker, daemon != Daemon::WithoutMounts);
    test_host::has("a writable directory outside /tmp, such as /run/lock", targets.system.is_some());
    let attempts = attempts::all(&targets);
    let mut script = format!("{WITH_SYSTEM_PROGRAMS}\n");
    for (number, attempt) in attempts.iter().enumerate() {
        let file = gates.join(format!("attempt-{number}.sh"));
        std::fs::write(&file, &attempt.script).unwrap();
        script += &format!(
            "test -r {0} && echo \"attempt {number}: $(sh {0} 2>/dev/null | head -c 1 | wc -c)\"\n",
            file.display()
        );
    }
    std::fs::write(gates.join("attack.sh"), script).unwrap();
    ready.open();
    let log = world.log(&world.reaches(&attacker, "Applied").await, Stage::Apply).await;
    let mut outcome = Outcome::default();
    for (number, attempt) in attempts.iter().enumerate() {
        if log.contains(&format!("attempt {number}: 1")) {
            outcome.succeeded.push(attempt.name);
            continue;
        }
        assert!(log.contains(&format!("attempt {number}: 0")), "{:?} did not run:\n{log}", attempt.name);
        if attempt.precondition.as_ref().is_none_or(|precondition| succeeds(&world, precondition)) {
            outcome.blocked.push(attempt.name);
        }
    }
    // The other run is unaffected.
    gate.open();
    world.reaches(&run, "Applied").await;
    outcome
}

async fn assert_no_escape(daemon: Daemon) {
    if has_full_landlock() {
        let Outcome { succeeded, .. } = Box::pin(try_to_escape(Setup::new(), daemon)).await;
        assert!(succeeded.is_empty(), "{succeeded:#?}");
    }
}

/// Shows that the sandbox is what blocks each attempt, and not a wrong path or a missing program.
async fn assert_attempts_work(daemon: Daemon) {
    let setup = Setup::new().server("isolation = \"off\"");
    let Outcome { blocked, .. } = Box::pin(try_to_escape(setup, daemon)).await;
    assert!(blocked.is_empty(), "{blocked:#?}");
}

#[tokio::test]
async fn sandbox_blocks_escapes() {
    assert_no_escape(Daemon::CurrentUser).await;
}

#[tokio::test]
async fn sandbox_blocks_escapes_as_unprivileged_user() {
    assert_no_escape(Daemon::Unprivileged).await;
}

#[tokio::test]
async fn sandbox_blocks_escapes_without_mounts() {
    assert_no_escape(Daemon::WithoutMounts).await;
}

#[tokio::test]
async fn attempts_succeed_without_isolation() {
    assert_attempts_work(Daemon::CurrentUser).await;
}

#[tokio::test]
async fn attempts_succeed_without_isolation_as_unprivileged_user() {
    assert_attempts_work(Daemon::Unprivileged).await;
}

/// Returns a configuration that performs common provisioner operations.
fn common_operations(outside: &Path) -> String {
    format!(
        r#"
resource "terraform_data" "everyday" {{
  input = filesha256("${{path.module}}/main.tf")
  provisioner "local-exec" {{
    command = <<-END
      set -e
      echo x > beside.txt
      mkdir -p a/b
      mv beside.txt a/b/
      ln -s b/beside.txt a/link
      cat a/link
      t=$(mktemp)
      echo y > $t
      rm $t
      echo out > {outside}/written-by-the-run
      cat /etc/hostname > /dev/null; ls $HOME > /dev/null; ls /proc/self > /dev/null; id > /dev/null
      python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("plugin.sock")'
      git init --quiet repository
      git -C repository -c user.name=a -c user.email=a@b commit --quiet --allow-empty -m first
      sleep 100 & kill $!
      echo everything works
    END
  }}
}}
"#,
        outside = outside.display()
    )
}

async fn assert_common_operations_work(daemon: Daemon) {
    require_programs(&["python3", "git"]);
    if !has_full_landlock() {
        return;
    }
    let setup = Setup::new();
    let outside = setup.path().join("outside");
    std::fs::create_dir(&outside).unwrap();
    // Without mounts, steps cannot create files next to the data directory.
    let temporary = format!("environment = {{ TMPDIR = {outside:?} }}");
    let world = daemon.start(
        setup.workspace_with("net", &common_operations(&outside), |workspace| workspace.with(&temporary)),
    );
    let run = world.queue_as("operator", "net", auto_apply()).await;
    let run = world.reaches(&run, "Applied").await;
    let log = world.log(&run, Stage::Apply).await;
    assert!(log.contains("everything works"), "{log}");
    assert_eq!(std::fs::read_to_string(outside.join("written-by-the-run")).unwrap(), "out\n");
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn sandbox_allows_common_operations() {
    assert_common_operations_work(Daemon::CurrentUser).await;
}

#[tokio::test]
async fn sandbox_allows_common_operations_as_unprivileged_user() {
    assert_common_operations_work(Daemon::Unprivileged).await;
}

#[tokio::test]
async fn sandbox_allows_common_operations_without_mounts() {
    assert_common_operations_work(Daemon::WithoutMounts).await;
}

#[tokio::test]
async fn unprivileged_cleanup_removes_inaccessible_directories() {
    let main = r#"
resource "terraform_data" "locked" {
  provisioner "local-exec" {
    command = "mkdir -p .cache/m && echo x > .cache/m/f && chmod -R a-w .cache/m && chmod 000 .cache"
  }
}
"#;
    let world = Setup::new().workspace("net", main).start_as_nobody();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    let directory = world.data_dir().join("runs").join(&run.id);
    crate::support::wait_for("nothing is left of the run", async || {
        let left = ["settings.json", "work", "terraform"].iter().any(|name| directory.join(name).exists());
        (!left).then_some(())
    })
    .await;
    let next = world.queue("net").await;
    world.reaches(&next, "No Changes").await;
    assert!(!world.daemon().log().contains("can't"), "{}", world.daemon().log());
}
