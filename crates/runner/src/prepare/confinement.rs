//! Defines each step's sandbox (docs/security/isolation.md).
//!
//! A run sees its own files, the system, and what the config file gives it. It does not see the daemon's data and secrets, other
//! workspaces' sources, backups, the machine's cloud identities, or the machine's temporary directories.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};

use cli_config::ReadScope;
use executor::{Confinement, Relocation};

use super::environment::{SSH_AGENT, for_downloads, minimal};
use super::passed;
use crate::clouds::CLOUDS;
use crate::machine::Runner;
use crate::run_dir::RunDir;
use crate::secret_files::whole_volumes;
use crate::stage_settings::{Given, StageSettings};
use crate::temporary;
use crate::workdir::Workdir;

/// Sockets of services that can read files or start processes on a client's behalf, bypassing the sandbox.
const SERVICES: [&str; 13] = [
    "/run/systemd/private",
    "/run/dbus/system_bus_socket",
    "/run/user",
    "/run/docker.sock",
    "/run/docker",
    "/run/containerd",
    "/run/podman",
    "/run/crio",
    "/run/buildkit",
    "/run/libvirt",
    "/run/lxd.socket",
    "/var/lib/lxd/unix.socket",
    "/var/snap/lxd/common/lxd/unix.socket",
];

/// Home directory entries with the settings of Git and the engine.
const SETTINGS: [&str; 4] = [".config/git", ".gitconfig", ".local/share/terraform", ".terraform.d/plugins"];

/// Home directory entries with which sources, modules and providers are downloaded or decrypted.
const LOGINS: [&str; 7] =
    [".config/gh", ".config/sops", ".docker", ".git-credentials", ".gnupg", ".netrc", ".ssh"];

/// Resolves the links in the paths that exist, and omits the others.
fn resolved(paths: impl IntoIterator<Item = impl AsRef<Path>>) -> BTreeSet<PathBuf> {
    paths.into_iter().filter_map(|path| path.as_ref().canonicalize().ok()).collect()
}

fn is_in(path: &Path, places: &BTreeSet<PathBuf>) -> bool {
    path.ancestors().any(|place| places.contains(place))
}

fn in_home(runner: &Runner, entries: &[&str]) -> BTreeSet<PathBuf> {
    resolved(entries.iter().map(|entry| Path::new(&runner.host().home).join(entry)))
}

fn cloud_files(runner: &Runner) -> BTreeSet<PathBuf> {
    resolved(CLOUDS.iter().flat_map(|cloud| cloud.files(&runner.host().variables)))
}

/// The user's own configuration where the data directory would hide it: in the container, `HOME` is the data directory.
fn home_in_data_dir(runner: &Runner) -> BTreeSet<PathBuf> {
    let data_dir = resolved([&runner.data_dir]);
    if !resolved([&runner.host().home]).iter().any(|home| is_in(home, &data_dir)) {
        return BTreeSet::new();
    }
    let mut entries = &(&in_home(runner, &SETTINGS) | &in_home(runner, &LOGINS)) | &cloud_files(runner);
    entries.retain(|entry| is_in(entry, &data_dir));
    entries
}

/// What a step that executes a run's code does.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Download,
    Execute,
}

/// The paths that a run's code cannot read, and the exceptions inside them and inside the temporary directories.
fn boundary(runner: &Runner, stages: &StageSettings, purpose: Purpose) -> ReadScope {
    let mut withheld = &resolved(&stages.private_paths) | &cloud_files(runner);
    if !stages.has_machine_credentials && purpose == Purpose::Execute {
        withheld.extend(in_home(runner, &LOGINS));
    }
    let Given { paths, inputs } = &stages.given;
    let given = resolved(paths);
    withheld.retain(|path| !given.contains(path));

    let secret = resolved(hidden_files(runner).iter().chain([&runner.data_dir]));
    let home = home_in_data_dir(runner);
    let temporary = resolved(temporary::SHARED);
    let writable = resolved(&runner.settings().writable_paths);
    // The path's own name may be what is covered, if it is a link.
    let needs_exception = |path: &Path, may_be_withheld: bool| {
        path.canonicalize().is_ok_and(|target| {
            let is_covered =
                |path: &Path| is_in(path, &withheld) || is_in(path, &temporary) && !is_in(path, &writable);
            let is_refused = temporary.contains(&target)
                || is_in(&target, &secret) && !is_in(&target, &home)
                || is_in(&target, &withheld) && !may_be_withheld;
            !is_refused && (is_covered(&target) || is_covered(path) && !is_in(&target, &writable))
        })
    };
    let engine = stages.terraform().program.clone();
    let named = paths.iter().chain([&engine]).filter(|path| needs_exception(path, true));
    let named = named.chain(inputs.iter().filter(|path| needs_exception(path, false)));
    let visible = named.chain(home.difference(&withheld)).cloned().collect();
    ReadScope { hidden: Vec::from_iter(&secret | &withheld), visible }
}

/// Builds the sandbox for the engine's commands and for hooks, which run untrusted code.
pub(super) fn for_terraform(
    runner: &Runner,
    run_dir: &RunDir,
    place: &Workdir,
    stages: &StageSettings,
) -> Option<Confinement> {
    for_code(runner, run_dir, place, stages, Purpose::Execute)
}

/// Like [`for_terraform`], with the daemon's SSH agent, and the logins of Git even in a weaker environment.
pub(super) fn for_download(
    runner: &Runner,
    run_dir: &RunDir,
    place: &Workdir,
    stages: &StageSettings,
) -> Option<Confinement> {
    let mut confinement = for_code(runner, run_dir, place, stages, Purpose::Download)?;
    confinement.visible.extend(ssh_agent(&for_downloads(runner.host(), stages.environment.clone())));
    Some(confinement)
}

fn for_code(
    runner: &Runner,
    run_dir: &RunDir,
    place: &Workdir,
    stages: &StageSettings,
    purpose: Purpose,
) -> Option<Confinement> {
    let own = vec![place.directory().to_owned(), run_dir.exchange(), run_dir.temporary()];
    let confinement = confinement(runner, Vec::new(), own)?;
    let ReadScope { mut hidden, mut visible } = boundary(runner, stages, purpose);
    // The Terraform binary may be in one of the toolchain directories.
    visible.extend(runner.programs().toolchain.directories().iter().cloned());
    visible.extend(ssh_agent(&stages.environment).chain([run_dir.providers()]));
    let (used, unused) = passed::files(runner, &stages.operators_environment());
    visible.extend(used.into_iter().filter(|file| file.starts_with(&runner.data_dir)));
    hidden.extend(unused);
    let relocated = stages
        .relocated
        .then(|| Relocation { from: place.directory().to_owned(), to: place.main_directory() });
    let replaced = temporary::replacements(run_dir, &runner.settings().writable_paths);
    Some(Confinement { hidden, visible, replaced, relocated, ..confinement })
}

/// Whether steps are isolated with mounts, which can show a directory at another path.
pub(super) async fn can_mount(runner: &Runner) -> bool {
    let program = runner.program().to_owned();
    let probe =
        async || async_util::spawn_blocking(move || executor::can_mount(&program)).await.unwrap_or(false);
    runner.settings().isolation && *runner.can_mount.get_or_init(probe).await
}

/// Returns the paths that the daemon and its unconfined steps may read on behalf of a run.
pub(super) fn read_scope(
    runner: &Runner,
    run_dir: &RunDir,
    place: &Workdir,
    stages: &StageSettings,
) -> ReadScope {
    let mut scope = boundary(runner, stages, Purpose::Download);
    let (_, tokens) = passed::files(runner, &minimal(runner.host()));
    scope.hidden.extend(resolved(tokens).into_iter().chain(SERVICES.map(PathBuf::from)));
    scope.visible.extend([place.directory().to_owned(), run_dir.exchange()]);
    scope
}

/// Returns the SSH agent socket named in `environment`, if any.
pub(super) fn ssh_agent(environment: &BTreeMap<String, String>) -> impl Iterator<Item = PathBuf> {
    // Anything but a socket would expose files that the run must not see.
    let is_socket = |path: &PathBuf| path.metadata().is_ok_and(|found| found.file_type().is_socket());
    environment.get(SSH_AGENT).map(PathBuf::from).filter(is_socket).into_iter()
}

/// Builds the sandbox for Signalbox's internal steps. `visible` lists their inputs elsewhere in the data directory.
pub(super) fn for_internal_step(
    runner: &Runner,
    run_dir: &RunDir,
    place: Option<&Workdir>,
    visible: Vec<PathBuf>,
) -> Option<Confinement> {
    let place = place.map(|place| place.directory().to_owned());
    confinement(runner, visible, place.into_iter().chain([run_dir.root().to_owned()]).collect())
}

/// Builds the sandbox for installing an engine into the given directories.
pub(super) fn for_install(runner: &Runner, run_dir: &RunDir, places: Vec<PathBuf>) -> Option<Confinement> {
    let own = places.into_iter().chain([run_dir.root().to_owned()]).collect();
    confinement(runner, runner.programs().toolchain.directories().to_vec(), own)
}

/// Builds the sandbox for reading a provider's schemas, which other workspaces will use. It has none of the run's files.
pub(super) fn for_schema_reader(
    runner: &Runner,
    run_dir: &RunDir,
    stages: &StageSettings,
) -> Option<Confinement> {
    let mut confinement = without_run(runner, vec![run_dir.providers()], run_dir.schema_reader())?;
    let ReadScope { hidden, visible } = boundary(runner, stages, Purpose::Execute);
    confinement.hidden.extend(hidden.into_iter().chain(cloud_files(runner)));
    confinement.visible.extend(visible.into_iter().filter(|path| path == runner.program()));
    Some(confinement)
}

/// Builds the sandbox for an engine's self-test, on whose verdict other workspaces will rely.
pub(super) fn for_self_test(runner: &Runner, run_dir: &RunDir) -> Option<Confinement> {
    let engines = runner.programs().toolchain.directories().iter().cloned();
    without_run(runner, engines.chain(runner.program().canonicalize()).collect(), run_dir.self_test())
}

fn without_run(runner: &Runner, visible: Vec<PathBuf>, writable: PathBuf) -> Option<Confinement> {
    let mut confinement = confinement(runner, Vec::new(), Vec::new())?;
    confinement.hidden.extend(passed::files(runner, &minimal(runner.host())).1);
    Some(Confinement { visible, writable: vec![writable], ..confinement })
}

/// Returns the canonical paths of the config file and of secret, key and token files. They are also excluded from
/// fetched configurations.
pub(super) fn hidden_files(runner: &Runner) -> Vec<PathBuf> {
    let settings = runner.settings();
    let volumes = whole_volumes(&settings.hidden);
    let files = settings.hidden.iter().chain(&volumes);
    let tokens = cli_config::token_files(&runner.host().variables);
    files.filter_map(|file| std::fs::canonicalize(file).ok()).chain(tokens).collect()
}

fn confinement(runner: &Runner, mut visible: Vec<PathBuf>, own: Vec<PathBuf>) -> Option<Confinement> {
    let settings = runner.settings();
    if !settings.isolation {
        return None;
    }
    let hidden = [runner.data_dir.clone()].into_iter().chain(hidden_files(runner)).collect();
    visible.extend(home_in_data_dir(runner));
    let unreachable = SERVICES.into_iter().map(PathBuf::from).collect();
    let writable = own.into_iter().chain(settings.writable_paths.clone()).collect();
    let is_known_to_mount = runner.can_mount.get() == Some(&true);
    Some(Confinement { hidden, visible, unreachable, writable, is_known_to_mount, ..Confinement::default() })
}
