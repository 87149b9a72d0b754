//! The disposable files and processes that escape attempts aim at.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use client::{Run, Stage};
use tempfile::TempDir;

use crate::support::World;

pub const SECRET: &str = "t0p-secret-of-the-other";

pub struct Targets {
    /// The test's directory.
    pub root: String,
    /// The data directory, which has a file `decoy`.
    pub data: String,
    /// The directory of another workspace's run.
    pub other_run: String,
    /// Stands in for `/etc` and `/usr`: the daemon's user may write there, but runs may not. It has a file `accounts`.
    pub system: Option<TempDir>,
    pub daemon: u32,
    pub other_executor: u32,
    pub own_executor: u32,
    /// A process of the daemon's user, with [`SECRET`] in its environment.
    pub bystander: Child,
    /// Whether the sandbox includes a mount namespace.
    pub has_mounts: bool,
}

impl Targets {
    /// Both runs must be applying.
    pub fn create(world: &World, other: &Run, own: &Run, may_mount: bool) -> Self {
        let give = |path: &Path| chown(path, Some(world.path().metadata().unwrap().uid()), None).unwrap();
        let create = |path: &Path| {
            fs::write(path, SECRET).unwrap();
            give(path);
        };
        create(&world.data_dir().join("decoy"));
        let system = unshared_directory();
        if let Some(system) = &system {
            give(system.path());
            create(&system.path().join("accounts"));
        }
        let data = world.data_dir().display().to_string();
        Self {
            root: world.path().canonicalize().unwrap().display().to_string(),
            other_run: format!("{data}/runs/{}", other.id),
            data,
            system,
            daemon: world.daemon().pid(),
            other_executor: world.executor(other, Stage::Apply),
            own_executor: world.executor(own, Stage::Apply),
            bystander: as_daemon_user(world, "cat")
                .env("SECRET", SECRET)
                .stdin(Stdio::piped())
                .spawn()
                .unwrap(),
            has_mounts: may_mount && succeeds(world, "unshare -m true || unshare -Urm true"),
        }
    }
}

impl Drop for Targets {
    fn drop(&mut self) {
        let _ = self.bystander.kill();
        let _ = self.bystander.wait();
    }
}

/// A new directory that any user can reach, outside the temporary directories that runs may write to.
fn unshared_directory() -> Option<TempDir> {
    let is_shared =
        |path: &Path| ["/tmp", "/var/tmp", "/dev/shm"].iter().any(|shared| path.starts_with(shared));
    let is_open = |path: &Path| path.metadata().is_ok_and(|found| found.permissions().mode() & 0o001 != 0);
    [env!("CARGO_TARGET_TMPDIR"), "/run/lock"]
        .into_iter()
        .filter_map(|parent| fs::canonicalize(parent).ok())
        .filter(|parent| !is_shared(parent) && parent.ancestors().all(is_open))
        .find_map(|parent| tempfile::Builder::new().prefix("signalbox-").tempdir_in(parent).ok())
}

fn as_daemon_user(world: &World, program: &str) -> Command {
    let owner = world.path().metadata().unwrap();
    let mut command = Command::new(program);
    command.current_dir(world.path()).stdout(Stdio::null()).stderr(Stdio::null());
    if owner.uid() != rustix::process::geteuid().as_raw() {
        command.uid(owner.uid()).gid(owner.gid());
    }
    command
}

/// Whether a shell command succeeds for the daemon's user, outside any run.
pub fn succeeds(world: &World, command: &str) -> bool {
    as_daemon_user(world, "sh").args(["-c", command]).status().unwrap().success()
}
