//! Starts the program of one step.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use rustix::process::{Resource, Rlimit, getrlimit, prlimit, setrlimit};

use crate::procfs;
use crate::record::{Claim, MARK};
use crate::run::confine;
use crate::run::diagnostics::write_diagnostic;
use crate::run::log::Log;
use crate::run::program;
use crate::salvage;
use crate::spec::{Spec, Stdout, Step};

/// Address space that this process may need on top of what it has while it starts a child under a memory limit.
const HEADROOM: u64 = 16 << 20;

/// A step whose program is running.
pub(crate) struct Started {
    pub(crate) pid: u32,
    /// The step's stdout file, unless stdout goes to the log.
    pub(crate) output: Option<File>,
    /// The versions of the `must_write` files before the step started.
    before: BTreeMap<PathBuf, Option<Version>>,
}

/// Changes whenever a file is written.
type Version = (u64, i64, i64);

/// Spawns the step's program. Errors are user-facing messages.
pub(crate) fn start(spec: &Spec, claim: &Claim, log: &Log, step: &Step) -> Result<Started, String> {
    let step = &wrapped(spec, step.clone());
    let working_dir = step.working_dir.as_deref().unwrap_or(&spec.working_dir);
    let cannot = |why: String| diagnostics::mark::failed(&step.name, &format!("cannot start: {why}"));
    if !working_dir.is_dir() {
        return Err(cannot(format!("its directory {} does not exist", working_dir.display())));
    }
    for required in &step.require {
        if let Some(why) = salvage::mismatch(&spec.resolve(&required.path), &required.sha256) {
            return Err(diagnostics::mark::not_started(&step.name, &why));
        }
    }
    let program = program::resolve(spec, step).map_err(cannot)?;
    if spec.repeatable {
        clear(spec, step)
            .map_err(|error| cannot(format!("its earlier output cannot be removed: {error}")))?;
    }
    let output = match &step.stdout {
        Stdout::Log => None,
        Stdout::File(path) => {
            let path = spec.resolve(path);
            let opened = files::create_private(&path);
            Some(opened.map_err(|error| cannot(format!("{} cannot be created: {error}", path.display())))?)
        }
    };
    let before =
        step.must_write.iter().map(|path| spec.resolve(path)).map(|path| (path.clone(), version(&path)));
    let before = before.collect();

    let prepare = |command: &mut Command| -> io::Result<()> {
        let stdout = match &output {
            Some(file) => Stdio::from(file.try_clone()?),
            None => log.stdio()?,
        };
        command
            .args(&step.arguments)
            .env_clear()
            .envs(spec.environment_of(step))
            .envs(read_environment(spec, step.exported_environment.as_ref())?)
            .envs(read_environment(spec, step.extra_environment.as_ref()).unwrap_or_default())
            .env(MARK, &claim.token)
            .current_dir(working_dir)
            // Use a new process group, so that signals to the executor's group do not reach the step.
            .process_group(0)
            .stdin(Stdio::null())
            .stdout(stdout)
            .stderr(log.stdio()?);
        Ok(())
    };
    let spawn = || match &step.confinement {
        None => {
            let mut command = Command::new(&program);
            prepare(&mut command)?;
            command.spawn()
        }
        Some(confinement) => confine::spawn(&program, confinement, prepare),
    };
    let spawned = match step.memory_limit {
        None => spawn().map_err(|error| error.to_string()),
        Some(limit) => spawn_limited(spawn, limit),
    };
    // Dropping the handle neither kills nor reaps the child.
    let child = spawned.map_err(|why| cannot(format!("{} {why}", program.display())))?;
    Ok(Started { pid: child.id(), output, before })
}

/// Puts the step's wrapper before its program, if that is needed.
fn wrapped(spec: &Spec, mut step: Step) -> Step {
    if let Some(wrapper) = step.wrapper.take().filter(|wrapper| spec.resolve(&wrapper.needs).exists()) {
        let inner = std::mem::replace(&mut step.program, wrapper.program);
        step.arguments.splice(..0, wrapper.arguments.into_iter().chain([inner.display().to_string()]));
    }
    step
}

/// Unlinks output from an earlier attempt whose claim was lost in a power failure. The files may have been hard-linked
/// since, so they must not be overwritten in place.
fn clear(spec: &Spec, step: &Step) -> io::Result<()> {
    let output = match &step.stdout {
        Stdout::Log => None,
        Stdout::File(path) => Some(path),
    };
    step.must_write.iter().chain(output).try_for_each(|path| files::remove(&spec.resolve(path)))
}

impl Started {
    /// Returns a message naming the first `must_write` file that the step did not write.
    pub(crate) fn unwritten(&self) -> Option<String> {
        let (path, _) = self.before.iter().find(|(path, before)| {
            let after = version(path);
            after.is_none() || after == **before
        })?;
        Some(format!("did not write {}", path.display()))
    }
}

fn version(path: &std::path::Path) -> Option<Version> {
    let metadata = path.metadata().ok()?;
    Some((metadata.ino(), metadata.ctime(), metadata.ctime_nsec()))
}

/// Spawns a child with a memory limit.
///
/// Setting the limit after the spawn would race with the child, and a pre-exec hook is unsafe and slow. The
/// single-threaded executor therefore lowers its own soft limit for the child to inherit, then sets the child's hard
/// limit.
fn spawn_limited(
    spawn: impl FnOnce() -> io::Result<std::process::Child>,
    limit: u64,
) -> Result<std::process::Child, String> {
    let words = |error: io::Error| format!("cannot be started with a memory limit: {error}");
    let needed = procfs::own_address_space().map_err(words)?.saturating_add(HEADROOM);
    if limit < needed {
        return Err(format!(
            "cannot be started with a memory limit of {}: it needs {} at least",
            text::bytes(limit),
            text::bytes(needed)
        ));
    }
    let own = getrlimit(Resource::As);
    let limit = own.maximum.map_or(limit, |maximum| maximum.min(limit));
    let lowered = Rlimit { current: Some(limit), maximum: own.maximum };
    setrlimit(Resource::As, lowered).map_err(|error| words(error.into()))?;
    let spawned = spawn();
    let restored = setrlimit(Resource::As, own);
    let child = spawned.map_err(words)?;
    if let Err(error) = restored {
        write_diagnostic(format_args!("cannot restore the executor's own memory limit: {error}"));
    }
    let fixed = Rlimit { current: Some(limit), maximum: Some(limit) };
    if let Err(error) = prlimit(procfs::raw_pid(child.id()), Resource::As, fixed) {
        // The soft limit still applies.
        write_diagnostic(format_args!("cannot fix the memory limit of process {}: {error}", child.id()));
    }
    Ok(child)
}

fn read_environment(spec: &Spec, file: Option<&PathBuf>) -> io::Result<BTreeMap<String, String>> {
    let Some(path) = file else { return Ok(BTreeMap::new()) };
    match std::fs::read(spec.resolve(path)).and_then(|json| Ok(serde_json::from_slice(&json)?)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(BTreeMap::new()),
        read => read.map_err(|error| io::Error::other(format!("cannot read {}: {error}", path.display()))),
    }
}
