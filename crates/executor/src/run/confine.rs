//! Sandboxes a step's process before its program starts.
//!
//! Restrictions are per thread. As root, a temporary thread restricts itself and spawns the program, so no code runs
//! between fork and exec and the executor stays unrestricted. Other users need a user namespace to mount, which
//! requires a single-threaded process, so this binary is run again ([`confine`]) and then execs the step's program.
//!
//! The sandbox combines three kernel features:
//!
//! - A mount namespace covers each hidden directory with an empty tmpfs, and each replaced one with the step's own. It bind-mounts
//!   visible paths into them.
//! - Landlock restricts file access, and blocks signaling or inspecting outside processes. Without mounts it also hides
//!   paths. Landlock has only allow rules, so a path is hidden by allowing its siblings at every level. Its ancestors
//!   then cannot receive new entries, and those of a directory cannot be listed.
//! - Administrative capabilities (loading modules, mounting, reading raw memory and so on) are dropped.

mod mounts;
mod rules;
mod ssh_config;

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, Stdio};
use std::sync::OnceLock;

use rustix::thread::{CapabilitySet, CapabilitySets};

use self::mounts::resolve_ancestors;
use crate::confinement::{Confinement, Relocation, Replacement};
use crate::record::MARK;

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
    if !privileged && (confinement.is_known_to_mount || user_namespace_works()?) {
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
            let links = mounts::links(confinement);
            let confinement = resolved(confinement);
            start_in_view(&mut command, &confinement)?;
            // In a container, even root may be unable to mount.
            let mounted = privileged && mounts::unshare().is_ok();
            if mounted {
                mounts::build(&confinement, &links)?;
            } else if let Some(Relocation { to, .. }) = &confinement.relocated {
                return Err(io::Error::other(format!(
                    "needs its directory mounted at {}, but mounting is not permitted: allow user and mount namespaces",
                    to.display()
                )));
            }
            rules::restrict(&confinement, mounted)?;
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
        let named = serde_json::from_slice(first.as_encoded_bytes())?;
        let links = mounts::links(&named);
        let confinement = resolved(&named);
        let mut command = Command::new(arguments.next().ok_or_else(missing)?);
        start_in_view(&mut command, &confinement)?;
        let environment = deferred_environment();
        let home = environment.get(OsStr::new("HOME")).map(PathBuf::from).unwrap_or_default();
        command.env_clear().envs(environment);
        let ssh_config = ssh_config::owned_by_root(&home);
        enter_namespaces()?;
        mounts::cover_with_copies(&ssh_config)?;
        mounts::build(&confinement, &links)?;
        rules::restrict(&confinement, true)?;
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
    let Confinement { hidden, visible, unreachable, writable, replaced, relocated, is_known_to_mount } =
        confinement;
    Confinement {
        is_known_to_mount: *is_known_to_mount,
        hidden: resolve(hidden),
        visible: resolve(visible),
        unreachable: resolve(unreachable),
        writable: resolve(writable),
        replaced: Vec::from_iter(replaced.iter().map(|Replacement { shared, own }| Replacement {
            shared: resolve_ancestors(shared),
            own: own.clone(),
        })),
        relocated: relocated.as_ref().map(|Relocation { from, to }| Relocation {
            from: resolve_ancestors(from),
            to: resolve_ancestors(to),
        }),
    }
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
            writable: vec![at("disk/../data")],
            ..Confinement::default()
        };
        let found = resolved(&named);
        assert_eq!((found.hidden, found.writable), (vec![at("disk/data")], vec![at("disk/data")]));
        assert_eq!(found.visible, named.visible);
    }
}
