//! Sandboxes a step's process before its program starts.
//!
//! Restrictions are per thread. As root, a temporary thread restricts itself and spawns the program, so no code runs
//! between fork and exec and the executor stays unrestricted. Other users need a user namespace to mount, which
//! requires a single-threaded process, so this binary is run again ([`confine`]) and then execs the step's program.
//!
//! The sandbox combines three kernel features:
//!
//! - A mount namespace covers each hidden directory with an empty tmpfs, and bind-mounts visible paths into it.
//! - Landlock restricts file access, and blocks signaling or inspecting outside processes. Without mounts it also hides
//!   paths. Landlock has only allow rules, so a path is hidden by allowing its siblings at every level. Its ancestors
//!   then cannot receive new entries, and those of a directory cannot be listed.
//! - Administrative capabilities (loading modules, mounting, reading raw memory and so on) are dropped.

mod mounts;
mod ssh_config;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, Stdio};
use std::sync::OnceLock;

use landlock::{
    ABI, Access as _, AccessFs, BitFlags, CompatLevel, Compatible as _, PathBeneath, PathFd, Ruleset,
    RulesetAttr as _, RulesetCreatedAttr as _, Scope,
};
use rustix::thread::{CapabilitySet, CapabilitySets};

use crate::confinement::{Confinement, Relocation};
use crate::record::MARK;

/// The newest Landlock ABI used for file access. The crate skips features that the kernel lacks.
const LANDLOCK_ABI: ABI = ABI::V5;

/// Devices that steps may use.
const DEVICES: [&str; 7] =
    ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty", "/dev/ptmx"];

/// Directories under `/dev` that steps may use.
const DEVICE_DIRECTORIES: [&str; 3] = ["/dev/pts", "/dev/shm", "/dev/fd"];

/// Capabilities that root retains, so that scripts can manage files, switch users and bind ports without administering
/// the host.
const RETAINED_CAPABILITIES: CapabilitySet = CapabilitySet::CHOWN
    .union(CapabilitySet::DAC_OVERRIDE)
    .union(CapabilitySet::FOWNER)
    .union(CapabilitySet::FSETID)
    .union(CapabilitySet::KILL)
    .union(CapabilitySet::SETGID)
    .union(CapabilitySet::SETUID)
    .union(CapabilitySet::SETPCAP)
    .union(CapabilitySet::NET_BIND_SERVICE)
    .union(CapabilitySet::NET_RAW)
    .union(CapabilitySet::SYS_CHROOT)
    .union(CapabilitySet::AUDIT_WRITE)
    .union(CapabilitySet::SETFCAP);

/// The hidden subcommand of [`confine`].
pub(crate) const CONFINE: &str = "confine";

/// The argument of [`confine`] that only tests whether mounting works.
const PROBE: &str = "probe";

/// The prefix of the variables that [`confine`] passes on to the step.
const DEFERRED: &str = "STEP_";

/// The prefix of the second half of each value. With a prefix, a whole variable could exceed the kernel's size limit.
const DEFERRED_REST: &str = "REST_";

const THIS_PROGRAM: &str = "/proc/self/exe";

/// Starts a program confined, with the arguments, environment and directory that `prepare` gives to a command.
///
/// # Errors
/// If the sandbox cannot be built, or the program cannot be started.
pub fn spawn(
    program: &Path,
    confinement: &Confinement,
    prepare: impl Fn(&mut Command) -> io::Result<()> + Sync,
) -> io::Result<Child> {
    let privileged = may_mount()?;
    if !privileged && user_namespace_works()? {
        let mut command = Command::new(THIS_PROGRAM);
        command.arg(CONFINE).arg(serde_json::to_string(confinement)?).arg(program);
        prepare(&mut command)?;
        defer_environment(&mut command);
        return command.spawn();
    }
    std::thread::scope(|scope| {
        let confined = scope.spawn(|| {
            let mut command = Command::new(program);
            prepare(&mut command)?;
            let confinement = resolved(confinement);
            start_in_view(&mut command, &confinement)?;
            // In a container, even root may be unable to mount.
            let mounted = privileged && mounts::unshare().is_ok();
            if mounted {
                mounts::build(&confinement)?;
            } else if let Some(Relocation { to, .. }) = &confinement.relocated {
                return Err(io::Error::other(format!(
                    "needs its directory mounted at {}, but mounting is not permitted: allow user and mount namespaces",
                    to.display()
                )));
            }
            restrict(&confinement, mounted)?;
            drop_privileges()?;
            command.spawn()
        });
        confined.join().unwrap_or_else(|_| Err(io::Error::other("the thread that starts it panicked")))
    })
}

/// Renames the step's variables until [`confine`] has done its work: `LD_PRELOAD` must not load code into that process.
fn defer_environment(command: &mut Command) {
    let variables = command.get_envs().filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())));
    let variables: Vec<_> = variables.collect();
    command.env_clear();
    for (name, value) in variables {
        if name == MARK {
            command.env(&name, &value);
        }
        let (start, rest) = value.as_bytes().split_at(value.len() / 2);
        command.env(prefixed(DEFERRED, &name), OsStr::from_bytes(start));
        command.env(prefixed(DEFERRED_REST, &name), OsStr::from_bytes(rest));
    }
}

fn prefixed(prefix: &str, name: &OsStr) -> OsString {
    [OsStr::new(prefix), name].into_iter().collect()
}

fn deferred_environment() -> BTreeMap<OsString, OsString> {
    let original = |(name, mut value): (OsString, OsString)| {
        let name = OsStr::from_bytes(name.as_bytes().strip_prefix(DEFERRED.as_bytes())?).to_owned();
        value.extend(std::env::var_os(prefixed(DEFERRED_REST, &name)));
        Some((name, value))
    };
    std::env::vars_os().filter_map(original).collect()
}

/// Whether confined steps get a mount namespace on this machine. `program` must pass its `confine` subcommand to [`confine`].
///
/// Starts a process and waits for it, so cache the result.
pub fn can_mount(program: &Path) -> bool {
    probe(program).unwrap_or(false)
}

/// A process cannot leave a user namespace. AppArmor can permit creating one and then deny the ID mapping, which would leave
/// the step running as `nobody`, so a disposable process tries first.
fn user_namespace_works() -> io::Result<bool> {
    static WORKS: OnceLock<bool> = OnceLock::new();
    if let Some(works) = WORKS.get() {
        return Ok(*works);
    }
    let works = probe(Path::new(THIS_PROGRAM))?;
    Ok(*WORKS.get_or_init(|| works))
}

fn probe(program: &Path) -> io::Result<bool> {
    let mut command = Command::new(program);
    command.args([CONFINE, PROBE]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    Ok(command.status()?.success())
}

/// Implements the hidden subcommand `confine CONFINEMENT PROGRAM ARGUMENT…`, which sandboxes this single-threaded
/// process and execs `PROGRAM`. On failure it returns 126, the shell's code for "cannot execute".
///
/// `confine probe` only creates the namespaces, and exits with 0 if that works.
pub fn confine(mut arguments: impl Iterator<Item = OsString>) -> ExitCode {
    use std::os::unix::process::CommandExt as _;
    let mut become_program = || -> io::Result<()> {
        let missing =
            || io::Error::other("confine CONFINEMENT PROGRAM ARGUMENT… is not to be started by hand");
        let first = arguments.next().ok_or_else(missing)?;
        if first == PROBE {
            return enter_namespaces();
        }
        let confinement = resolved(&serde_json::from_slice(first.as_encoded_bytes())?);
        let mut command = Command::new(arguments.next().ok_or_else(missing)?);
        start_in_view(&mut command, &confinement)?;
        let environment = deferred_environment();
        let home = environment.get(OsStr::new("HOME")).map(PathBuf::from).unwrap_or_default();
        command.env_clear().envs(environment);
        let ssh_config = ssh_config::owned_by_root(&home);
        enter_namespaces()?;
        mounts::cover_with_copies(&ssh_config)?;
        mounts::build(&confinement)?;
        restrict(&confinement, true)?;
        drop_privileges()?;
        Err(command.args(&mut arguments).exec())
    };
    let Err(error) = become_program() else { return ExitCode::SUCCESS };
    eprintln!("cannot start confined: {error}");
    ExitCode::from(126)
}

/// Makes `command` enter its working directory by the path that it has after mounting. An inherited working directory
/// would stay underneath the mounts.
fn start_in_view(command: &mut Command, confinement: &Confinement) -> io::Result<()> {
    let directory = fs::canonicalize(command.get_current_dir().unwrap_or(Path::new(".")))?;
    let relocated = confinement
        .relocated
        .as_ref()
        .and_then(|Relocation { from, to }| Some(to.join(directory.strip_prefix(from).ok()?)));
    command.current_dir(relocated.unwrap_or(directory));
    Ok(())
}

fn enter_namespaces() -> io::Result<()> {
    if !may_mount()? {
        enter_user_namespace()?;
    }
    mounts::unshare()
}

fn may_mount() -> io::Result<bool> {
    Ok(rustix::thread::capabilities(None)?.effective.contains(CapabilitySet::SYS_ADMIN))
}

/// Enters a user namespace that preserves the UID and GID and permits mounting.
fn enter_user_namespace() -> io::Result<()> {
    let (user, group) = (rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
    nix::sched::unshare(nix::sched::CloneFlags::CLONE_NEWUSER)?;
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
    fs::write("/proc/self/gid_map", format!("{group} {group} 1"))
}

/// Canonicalizes all paths, so that a rule for a symlink such as `/var/run` applies to its target. Missing paths are
/// left unchanged.
fn resolved(confinement: &Confinement) -> Confinement {
    let resolve = |paths: &[PathBuf]| {
        paths.iter().map(|path| fs::canonicalize(path).unwrap_or_else(|_| path.clone())).collect()
    };
    let Confinement { hidden, visible, unreachable, writable, relocated } = confinement;
    Confinement {
        hidden: resolve(hidden),
        visible: resolve(visible),
        unreachable: resolve(unreachable),
        writable: resolve(writable),
        relocated: relocated.as_ref().map(|Relocation { from, to }| Relocation {
            from: resolve_ancestors(from),
            to: resolve_ancestors(to),
        }),
    }
}

/// Resolves symbolic links in the part of `path` that exists.
fn resolve_ancestors(path: &Path) -> PathBuf {
    fs::canonicalize(path).unwrap_or_else(|_| match (path.parent(), path.file_name()) {
        (Some(parent), Some(name)) => resolve_ancestors(parent).join(name),
        _ => path.to_owned(),
    })
}

/// Applies the Landlock rules. `hidden` indicates that mounts already cover the hidden paths.
fn restrict(confinement: &Confinement, hidden: bool) -> io::Result<()> {
    let refused = |error: &dyn std::fmt::Display| io::Error::other(format!("can't be confined: {error}"));
    let (read, all) = (AccessFs::from_read(LANDLOCK_ABI), AccessFs::from_all(LANDLOCK_ABI));
    let mut rules = Ruleset::default()
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(all)
        .and_then(|rules| rules.scope(Scope::Signal | Scope::AbstractUnixSocket))
        .and_then(Ruleset::create)
        .map_err(|error| refused(&error))?;
    for (path, access) in allowed(confinement, hidden, read, all) {
        // Skip paths that no longer exist.
        let Ok(handle) = PathFd::new(&path) else { continue };
        let of_file = AccessFs::from_file(LANDLOCK_ABI);
        let access = if path.is_dir() { access } else { access & of_file };
        rules = rules.add_rule(PathBeneath::new(handle, access)).map_err(|error| refused(&error))?;
    }
    rules.restrict_self().map(drop).map_err(|error| refused(&error))
}

/// Builds the Landlock rules as `(path, access)` pairs.
fn allowed(
    confinement: &Confinement,
    hidden: bool,
    read: BitFlags<AccessFs>,
    all: BitFlags<AccessFs>,
) -> Vec<(PathBuf, BitFlags<AccessFs>)> {
    // Paths that no mount covers are excluded by allowing only their siblings.
    let mut left_out: Vec<&Path> = vec![Path::new("/dev")];
    if !hidden {
        left_out.extend(confinement.hidden.iter().map(PathBuf::as_path));
    }
    let mut rules = Vec::new();
    let mut allow = |path: &Path, access| {
        for beside in paths_excluding(path, &left_out) {
            rules.push((beside, access));
        }
    };
    allow(Path::new("/"), read);
    confinement.writable.iter().for_each(|path| allow(path, all));
    // Writable paths inside a hidden directory need their own rules.
    for path in &confinement.writable {
        rules.push((
            path.clone(),
            if left_out.iter().any(|left| left.starts_with(path)) { read } else { all },
        ));
    }
    rules.retain(|(path, _)| !left_out.iter().any(|left| left.starts_with(path) && *left != path.as_path()));
    for path in &confinement.visible {
        let is_inside = |left: &&Path| left.starts_with(path) && (*left != path || path.is_file());
        let inside: Vec<&Path> = left_out.iter().copied().filter(is_inside).collect();
        rules.extend(paths_excluding(path, &inside).into_iter().map(|part| (part, read)));
    }
    rules.extend(listable(&left_out).map(|directory| (directory.to_owned(), AccessFs::ReadDir.into())));
    let device = AccessFs::ReadFile | AccessFs::WriteFile | AccessFs::IoctlDev | AccessFs::Truncate;
    rules.extend(DEVICES.map(|path| (PathBuf::from(path), device)));
    rules.extend(DEVICE_DIRECTORIES.map(|path| (PathBuf::from(path), all)));
    rules
}

/// Returns the directories that contain only excluded files, and no excluded directory. Listing them reveals no content, and a
/// source directory that holds the config file cannot be copied otherwise.
fn listable<'a>(left_out: &[&'a Path]) -> impl Iterator<Item = &'a Path> {
    // A path that does not exist may become a directory.
    let (files, directories): (Vec<&Path>, Vec<&Path>) = left_out.iter().partition(|path| path.is_file());
    // A rule applies to everything below its directory.
    let is_apart =
        |path: &&Path| directories.iter().all(|other| !other.starts_with(path) && !path.starts_with(other));
    let outermost = files.into_iter().filter_map(|file| file.ancestors().skip(1).take_while(is_apart).last());
    BTreeSet::from_iter(outermost).into_iter()
}

/// Returns paths that together cover all of `directory` except `left_out`.
fn paths_excluding(directory: &Path, left_out: &[&Path]) -> Vec<PathBuf> {
    if left_out.iter().any(|left| directory.starts_with(left)) {
        return Vec::new();
    }
    let inside: BTreeSet<&Path> =
        left_out.iter().copied().filter(|left| left.starts_with(directory)).collect();
    if inside.is_empty() {
        return vec![directory.to_owned()];
    }
    // Skip symlinks: each target either has its own rule or is excluded.
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let entries = entries.filter(|entry| entry.file_type().is_ok_and(|found| !found.is_symlink()));
    entries.flat_map(|entry| paths_excluding(&entry.path(), left_out)).collect()
}

/// Drops all capabilities except [`RETAINED_CAPABILITIES`], for this thread and its children.
fn drop_privileges() -> io::Result<()> {
    rustix::thread::set_no_new_privs(true)?;
    let own = rustix::thread::capabilities(None)?;
    if own.permitted.is_empty() {
        return Ok(());
    }
    if own.effective.contains(CapabilitySet::SETPCAP) {
        for capability in CapabilitySet::all().difference(RETAINED_CAPABILITIES).iter() {
            // This fails for capabilities that the kernel does not know.
            let _ = rustix::thread::remove_capability_from_bounding_set(capability);
        }
    }
    let kept = own.permitted.intersection(RETAINED_CAPABILITIES);
    let sets = CapabilitySets { effective: kept, permitted: kept, inheritable: CapabilitySet::empty() };
    Ok(rustix::thread::set_capabilities(None, sets)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resolves_symlinks_in_paths() {
        let directory = tempfile::tempdir().unwrap();
        let at = |path: &str| directory.path().join(path);
        fs::create_dir_all(at("disk/data")).unwrap();
        std::os::unix::fs::symlink("disk/data", at("data")).unwrap();
        let named = Confinement {
            hidden: vec![at("data")],
            visible: vec![at("data/not-there-yet")],
            unreachable: Vec::new(),
            writable: vec![at("disk/../data")],
            relocated: None,
        };
        let found = resolved(&named);
        assert_eq!((found.hidden, found.writable), (vec![at("disk/data")], vec![at("disk/data")]));
        assert_eq!(found.visible, named.visible);
    }

    /// Checks the rules, because no test may attempt these accesses.
    #[test]
    fn no_rule_grants_host_devices_or_system_writes() {
        let (read, all) = (AccessFs::from_read(LANDLOCK_ABI), AccessFs::from_all(LANDLOCK_ABI));
        let confinement = Confinement { writable: vec!["/tmp".into()], ..Confinement::default() };
        for has_mounts in [true, false] {
            let rules = allowed(&confinement, has_mounts, read, all);
            let granted = |path: &str| -> BitFlags<AccessFs> {
                rules
                    .iter()
                    .filter(|(rule, _)| Path::new(path).starts_with(rule))
                    .map(|(_, access)| *access)
                    .collect()
            };
            for device in ["/dev/sda", "/dev/nvme0n1", "/dev/mem"] {
                assert!(granted(device).is_empty(), "{device}");
            }
            for file in
                ["/etc/passwd", "/usr/bin/env", "/proc/sysrq-trigger", "/proc/sys/kernel/core_pattern"]
            {
                assert_eq!(granted(file), read, "{file}");
            }
        }
    }

    #[test]
    fn excludes_path_by_listing_siblings() {
        let directory = tempfile::tempdir().unwrap();
        let at = |path: &str| directory.path().join(path);
        for path in ["a/data/x", "a/b", "c"] {
            fs::create_dir_all(at(path)).unwrap();
        }
        fs::write(at("file"), "").unwrap();
        std::os::unix::fs::symlink("a/data", at("link")).unwrap();
        let hidden = at("a/data");
        let mut found = paths_excluding(directory.path(), &[&hidden]);
        found.sort();
        assert_eq!(found, [at("a/b"), at("c"), at("file")]);
        assert_eq!(paths_excluding(&at("c"), &[&hidden]), [at("c")]);
        assert!(paths_excluding(&at("a/data/x"), &[&hidden]).is_empty());
    }
}
