//! The per-machine [`Runner`] and its settings.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};

use lifecycle::StageError;
use lifecycle::id::RunId;
use tokio::sync::OnceCell;

use crate::backups::Finder;
use crate::host::HostEnvironment;
use crate::private_paths::{DaemonPath, condensed};
use crate::run_dir::RunDir;
use crate::run_files::blocking;
use crate::terraform::{Programs, toolchain};
use crate::workdirs::Workdirs;

/// The settings of a machine that can change while it runs.
#[derive(Debug, Clone)]
pub struct MachineSettings {
    /// Whether steps are isolated.
    pub isolation: bool,
    /// Further paths that runs may write to.
    pub writable_paths: Vec<PathBuf>,
    /// Names and patterns of this process's environment variables that runs receive.
    pub pass_env: Vec<String>,
    /// Files outside the data directory that runs must not read.
    pub hidden: Vec<PathBuf>,
    /// The workspaces' directory sources.
    pub sources: BTreeSet<PathBuf>,
    /// The config file's directory, where backups are often kept.
    pub config_directory: Option<PathBuf>,
    /// The size limit of the provider cache; `None` disables the cache.
    pub provider_cache_bytes: Option<u64>,
}

impl MachineSettings {
    /// A source may be a link that is switched to each release, so it counts under its name and under its target.
    fn resolved(mut self, host: &HostEnvironment) -> Self {
        let targets = Vec::from_iter(self.sources.iter().filter_map(|source| source.canonicalize().ok()));
        self.sources.extend(targets);
        Self { sources: condensed(self.sources, Path::new(&host.home)), ..self }
    }
}

/// The provider cache of a data directory.
pub fn provider_cache_dir(data_dir: &Path) -> PathBuf {
    data_dir.join("providers")
}

/// Turns jobs into executions in one data directory.
pub struct Runner {
    /// The absolute path of the data directory.
    pub(crate) data_dir: PathBuf,
    program: PathBuf,
    host: HostEnvironment,
    programs: Programs,
    settings: RwLock<Arc<MachineSettings>>,
    pub(crate) workdirs: Workdirs,
    /// Whether steps can have their own mounts; probed on first use.
    pub(crate) can_mount: OnceCell<bool>,
    backups: Arc<Finder>,
    /// Whether the disk disappears after one job.
    is_single_use: bool,
}

impl Runner {
    /// Creates a runner. `data_dir` must be absolute, and `program` is the binary that implements the internal steps.
    pub fn new(
        data_dir: PathBuf,
        program: PathBuf,
        host: HostEnvironment,
        settings: MachineSettings,
    ) -> Self {
        Self {
            programs: Programs::new(toolchain(&data_dir, host.toolchain.clone())),
            data_dir,
            program,
            settings: RwLock::new(Arc::new(settings.resolved(&host))),
            host,
            backups: Arc::default(),
            workdirs: Workdirs::default(),
            can_mount: OnceCell::new(),
            is_single_use: false,
        }
    }

    /// Makes this a runner that caches no download for later jobs.
    #[must_use]
    pub fn for_single_job(self) -> Self {
        Self { is_single_use: true, ..self }
    }

    /// Whether runs leave their providers and modules to later ones.
    pub(crate) fn shares_downloads(&self) -> bool {
        !self.is_single_use && self.settings().provider_cache_bytes.is_some()
    }

    /// Replaces the settings for subsequently prepared jobs.
    pub fn reconfigure(&self, settings: MachineSettings) {
        *self.settings.write().unwrap_or_else(PoisonError::into_inner) =
            Arc::new(settings.resolved(&self.host));
    }

    pub(crate) fn settings(&self) -> Arc<MachineSettings> {
        self.settings.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The binary whose hidden subcommands are steps of executions.
    pub fn program(&self) -> &Path {
        &self.program
    }

    /// The environment of the process that owns the runner.
    pub const fn host(&self) -> &HostEnvironment {
        &self.host
    }

    /// The engines on this machine.
    pub const fn programs(&self) -> &Programs {
        &self.programs
    }

    /// The files of a run.
    pub fn run_dir(&self, run: RunId) -> RunDir {
        RunDir::new(&self.data_dir, run)
    }

    /// The directory sources and backups on this machine.
    pub(crate) async fn private_paths(&self) -> Result<Vec<PathBuf>, StageError> {
        let settings = self.settings();
        let home = PathBuf::from(&self.host.home);
        let data_dir = self.data_dir.clone();
        let finder = self.backups.clone();
        let find = move || {
            // `init` puts the data directories of a user's projects side by side.
            let of_projects =
                data_dir.parent().filter(|parent| parent.starts_with(&home)).map(Path::to_owned);
            let usual = [home.clone(), "/var/backups".into()].into_iter().chain(of_projects);
            let mut found = condensed(
                finder.find(&data_dir, usual.chain(settings.config_directory.clone())).into_iter().collect(),
                &home,
            );
            found.extend(settings.sources.iter().filter(|source| source.exists()).cloned());
            Ok(Vec::from_iter(found))
        };
        blocking(find).await
    }

    /// What this daemon hides from its own runs, for the jobs of agents.
    pub async fn daemon_paths(&self) -> Result<Vec<DaemonPath>, StageError> {
        let own = self.settings().hidden.clone().into_iter().chain([self.data_dir.clone()]);
        Ok(self.private_paths().await?.into_iter().chain(own).filter_map(DaemonPath::of).collect())
    }

    /// Releases a finished run's working directory.
    pub async fn release_workdir(&self, run: RunId) {
        self.workdirs.release(self.run_dir(run)).await;
    }
}
