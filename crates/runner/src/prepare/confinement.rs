//! What of the machine the code of a run sees (docs/security/isolation.md): all that its user may read, but for the daemon's data,
//! of which it sees what is its own run's, the config file, the files that its secrets come from, and the tokens of its user; and
//! it writes where its configuration lies, to what terraform is handed, and to what belongs to everybody.

use std::collections::BTreeMap;
use std::os::unix::fs::FileTypeExt as _;
use std::path::PathBuf;

use cli_config::ReadScope;
use executor::{Confinement, Relocation};

use super::environment::{SSH_AGENT, minimal};
use super::passed;
use crate::machine::Runner;
use crate::place::Place;
use crate::run_dir::RunDir;
use crate::secret_files::whole_volumes;

/// Where everybody may write.
const OF_EVERYBODY: [&str; 2] = ["/tmp", "/var/tmp"];

/// Who can talk to one of these services can have it read and start anything, as root or as its own user.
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

/// What git, ssh, the engine and the common providers read in a home directory.
const HOME_ENTRIES: [&str; 12] = [
    ".aws",
    ".azure",
    ".config/gcloud",
    ".config/git",
    ".docker",
    ".git-credentials",
    ".gitconfig",
    ".kube",
    ".local/share/terraform",
    ".netrc",
    ".ssh",
    ".terraform.d/plugins",
];

/// The user's own configuration where the data directory would hide it: in the container, `HOME` is the data directory.
fn home_in_data_dir(runner: &Runner) -> Vec<PathBuf> {
    match (std::fs::canonicalize(&runner.host().home), std::fs::canonicalize(&runner.data_dir)) {
        (Ok(home), Ok(data_dir)) if home.starts_with(&data_dir) => {
            HOME_ENTRIES.iter().map(|entry| home.join(entry)).filter(|path| path.exists()).collect()
        }
        _ => Vec::new(),
    }
}

/// For commands of terraform, which run what the configuration says. `relocated`: they see `place` at the workspace's usual path.
pub(super) fn of_terraform(
    runner: &Runner,
    run_dir: &RunDir,
    place: &Place,
    environment: &BTreeMap<String, String>,
    relocated: bool,
) -> Option<Confinement> {
    let own = vec![place.directory().to_owned(), run_dir.exchange(), run_dir.temporary()];
    // terraform itself may be one of those that are installed
    let installed = runner.programs().toolchain.places().iter().cloned();
    let visible = installed.chain([run_dir.providers()]).chain(ssh_agent(environment)).collect();
    let relocated =
        relocated.then(|| Relocation { from: place.directory().to_owned(), to: place.usual_directory() });
    let mut confinement = Confinement { relocated, ..confinement(runner, visible, own)? };
    let (used, unused) = passed::files(runner, environment);
    confinement.visible.extend(used.into_iter().filter(|file| file.starts_with(&runner.data_dir)));
    confinement.hidden.extend(unused);
    Some(confinement)
}

/// Whether a directory can be shown to terraform at another path.
pub(super) async fn can_relocate(runner: &Runner) -> bool {
    let program = runner.program().to_owned();
    let probe = async || tasks::spawn_blocking(move || executor::can_mount(&program)).await.unwrap_or(false);
    runner.settings().isolation && *runner.can_mount.get_or_init(probe).await
}

/// What the daemon and its unconfined steps may read on behalf of a run.
pub(super) fn read_scope(runner: &Runner, run_dir: &RunDir, place: &Place) -> ReadScope {
    let hidden =
        [runner.data_dir.clone()].into_iter().chain(hidden_files(runner)).chain(SERVICES.map(PathBuf::from));
    let mut visible = home_in_data_dir(runner);
    visible.extend([place.directory().to_owned(), run_dir.exchange()]);
    let (_, tokens) = passed::files(runner, &minimal(runner.host()));
    let tokens = tokens.into_iter().filter_map(|path| path.canonicalize().ok());
    ReadScope { hidden: hidden.chain(tokens).collect(), visible }
}

/// What git and ssh are let in with, where the settings of a workspace name it.
pub(super) fn ssh_agent(environment: &BTreeMap<String, String>) -> impl Iterator<Item = PathBuf> {
    // anything but a socket would expose files that the run must not see
    let is_socket = |path: &PathBuf| path.metadata().is_ok_and(|found| found.file_type().is_socket());
    environment.get(SSH_AGENT).map(PathBuf::from).filter(is_socket).into_iter()
}

/// For what we run ourselves, with files of this run alone: `visible` are those of it that lie elsewhere in the data
/// directory.
pub(super) fn of_our_own(
    runner: &Runner,
    run_dir: &RunDir,
    place: Option<&Place>,
    visible: Vec<PathBuf>,
) -> Option<Confinement> {
    let place = place.map(|place| place.directory().to_owned());
    confinement(runner, visible, place.into_iter().chain([run_dir.root().to_owned()]).collect())
}

/// For installing a version into these places.
pub(super) fn of_installing(runner: &Runner, run_dir: &RunDir, places: Vec<PathBuf>) -> Option<Confinement> {
    let own = places.into_iter().chain([run_dir.root().to_owned()]).collect();
    confinement(runner, runner.programs().toolchain.places().to_vec(), own)
}

/// The config file, and those that its secrets and keys come from, as the kernel sees them: links are followed. What lies in
/// the directory of a configuration is no part of it.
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
    let of_everybody = OF_EVERYBODY.into_iter().map(PathBuf::from);
    let unreachable = SERVICES.into_iter().map(PathBuf::from).collect();
    let writable = own.into_iter().chain(of_everybody).chain(settings.writable_paths.clone()).collect();
    Some(Confinement { hidden, visible, unreachable, writable, relocated: None })
}
