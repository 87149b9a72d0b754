//! The files of a run: `<data_dir>/runs/<run>/…`.

mod cleanup;

use std::fs::DirEntry;
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use checkout::{Lease, Pool, PoolName, Replaced};
use lifecycle::hook::HookPoint;
use lifecycle::id::RunId;
use lifecycle::{Stage, StageError};

use crate::workdir::{self, Workdir};

/// The file name prefix of workload identity tokens.
const IDENTITY: &str = "identity-";

/// Paths of one run. Absolute, since plan and apply have to run in the same absolute path.
#[derive(Debug, Clone)]
pub struct RunDir {
    run: RunId,
    data_dir: PathBuf,
    root: PathBuf,
}

impl RunDir {
    /// The directory of this run below the (absolute) data directory.
    pub fn new(data_dir: &Path, run: RunId) -> Self {
        Self { run, data_dir: data_dir.to_owned(), root: data_dir.join("runs").join(run.to_string()) }
    }

    /// The run's ID.
    pub const fn run(&self) -> RunId {
        self.run
    }

    /// The containing data directory.
    pub fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    /// The run's working directory.
    pub fn workdir(&self) -> Result<Workdir, StageError> {
        Workdir::of(&self.data_dir, &self.work(), self.run)
    }

    /// The root of the run's directory.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The run's settings, snapshotted when it is queued.
    pub fn settings(&self) -> PathBuf {
        self.root.join("settings.json")
    }

    /// The stage settings, fixed when the plan starts.
    pub fn stage_settings(&self) -> PathBuf {
        self.root.join("stages.json")
    }

    /// The files that are encrypted if the daemon has a key.
    pub fn sealed(&self) -> [PathBuf; 4] {
        [self.settings(), self.stage_settings(), self.job(Stage::Plan), self.job(Stage::Apply)]
    }

    /// A symlink to the run's working directory under `<data_dir>/work`. After the run finishes, the directory is moved
    /// here, and is retained if it holds the only copy of a state.
    pub fn work(&self) -> PathBuf {
        self.root.join("work")
    }

    /// The temporary path of the working directory while it replaces the `work` symlink.
    fn moved(&self) -> PathBuf {
        self.root.join("work.moved")
    }

    /// Moves the working directory into the run's directory and releases its claim. Idempotent.
    pub fn release_workdir(&self) -> io::Result<()> {
        workdir::move_out(&self.data_dir, &self.work(), self.run, &self.moved())?;
        match std::fs::rename(self.moved(), self.work()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            renamed => renamed,
        }
    }

    /// Maps a path in the working directory to its location after the run finishes.
    pub fn final_path(&self, path: &Path) -> PathBuf {
        let inside = std::fs::read_link(self.work()).ok();
        let inside = inside.and_then(|place| path.strip_prefix(place).ok().map(Path::to_owned));
        inside.map_or_else(|| path.to_owned(), |inside| self.work().join(inside))
    }

    /// The directory that records what the working directory holds. See [`checkout::Lease`].
    pub(crate) fn lease(&self) -> PathBuf {
        self.root.join("checkout")
    }

    /// Returns what the run has not touched in `work` to the pool. `None` if `work` stays complete. Blocks.
    pub(crate) fn park(&self, work: &Path) -> Result<Option<(PoolName, Replaced)>, checkout::Error> {
        let (lease, pool) = (Lease::open(self.lease(), work)?, pool(&self.data_dir));
        let Some(replaced) = lease.park(&pool)? else { return Ok(None) };
        pool.trim(SystemTime::now());
        Ok(Some((lease.pool_name()?, replaced)))
    }

    /// Returns what a finished run has not touched to the pool. Blocks.
    fn give_back(&self) -> Result<(), checkout::Error> {
        let pool = pool(&self.data_dir);
        Lease::open(self.lease(), &self.work())?.give_back(&pool)?;
        pool.trim(SystemTime::now());
        Ok(())
    }

    /// Lists the parts of a large configuration. Absent for any other.
    pub fn revision(&self) -> PathBuf {
        self.root.join("revision.json")
    }

    /// The directory for Terraform's input and output files, which it can read and write.
    pub fn exchange(&self) -> PathBuf {
        self.root.join("terraform")
    }

    /// The job that an agent received for this stage. Holds secrets.
    pub fn job(&self, stage: Stage) -> PathBuf {
        self.root.join(format!("{stage}-job.json"))
    }

    /// Files on their way between the daemon and agents, and parts of the configuration, each named by its digest.
    pub fn transfers(&self) -> PathBuf {
        self.root.join("transfers")
    }

    /// Describes the snapshot of a fetched configuration, in a cluster.
    pub fn fetched(&self) -> PathBuf {
        self.root.join("fetched.json")
    }

    /// The request for the step that fetches the configuration.
    pub fn fetch_request(&self) -> PathBuf {
        self.root.join("take.json")
    }

    /// The request for the step that installs the engine.
    pub fn install_request(&self) -> PathBuf {
        self.root.join("install.json")
    }

    /// The report from the step that fetches the configuration.
    pub fn fetch_report(&self) -> PathBuf {
        self.root.join("taken.json")
    }

    /// Plaintext copies of encrypted blobs, for the run's processes.
    pub fn plaintext_copies(&self) -> PathBuf {
        self.root.join("in-clear")
    }

    /// The archive of the fetched configuration, or the list of its parts.
    pub fn archive(&self) -> PathBuf {
        self.root.join("configuration.tar.gz")
    }

    /// The values of terraform's variables.
    pub fn variables(&self) -> PathBuf {
        self.exchange().join("variables.tfvars.json")
    }

    /// The values that the workspace's variable files override.
    pub fn team_variables(&self) -> PathBuf {
        self.exchange().join("team.tfvars.json")
    }

    /// The run's own variables that terraform evaluates.
    pub fn run_variables(&self) -> PathBuf {
        self.exchange().join("run.tfvars")
    }

    /// The request for the step that writes [`run_variables`](Self::run_variables).
    pub fn variables_request(&self) -> PathBuf {
        self.root.join("variables-request.json")
    }

    /// The backend arguments from the workspace's settings.
    pub fn backend_config(&self) -> PathBuf {
        self.exchange().join("settings.tfbackend")
    }

    /// The request for the step that installs providers.
    pub fn providers_request(&self) -> PathBuf {
        self.root.join("providers.json")
    }

    /// The request for the steps of a provider upgrade.
    pub(crate) fn upgrade_request(&self) -> PathBuf {
        self.root.join("upgrade-request.json")
    }

    /// What a provider upgrade has installed.
    pub fn upgrade_report(&self) -> PathBuf {
        self.root.join("upgrade.json")
    }

    /// Hard links to the cached providers that the run uses. Read-only to terraform.
    pub fn providers(&self) -> PathBuf {
        self.root.join("providers")
    }

    /// The working directory of the process that reads a provider's schemas. Terraform cannot access it.
    pub(crate) fn schema_reader(&self) -> PathBuf {
        self.root.join("schema-reader")
    }

    /// The directory of the engine's self-test. The run's own commands cannot access it.
    pub(crate) fn self_test(&self) -> PathBuf {
        self.root.join("self-test")
    }

    /// The run's `TMPDIR`.
    pub fn temporary(&self) -> PathBuf {
        self.root.join("tmp")
    }

    /// A short path of [`temporary`](Self::temporary), for sockets. It exists only if the run needs it.
    pub(crate) fn temporary_link(&self) -> PathBuf {
        Path::new("/tmp").join(format!("signalbox-{}", self.run))
    }

    /// Holds what the run sees as `/tmp`, `/var/tmp` and `/dev/shm`.
    pub(crate) fn replacements(&self) -> PathBuf {
        self.root.join("own")
    }

    /// Exists if the configuration has no modules to download.
    pub fn no_modules_marker(&self) -> PathBuf {
        self.root.join("no-modules")
    }

    /// A link to the root module of a Terragrunt unit, whose path is not known in advance.
    pub(crate) fn unit_module(&self) -> PathBuf {
        self.root.join("unit")
    }

    /// Exists if a unit's options of `init` rule out the provider cache.
    pub(crate) fn no_cache_marker(&self) -> PathBuf {
        self.root.join("no-provider-cache")
    }

    /// Exists if the daemon stores the state.
    pub fn no_backend_marker(&self) -> PathBuf {
        self.root.join("no-backend")
    }

    /// Locked while the run plans, or while its slot is lent to an apply.
    pub fn slot_lock(&self) -> PathBuf {
        self.root.join("slot.lock")
    }

    /// The output of `terraform state pull` after the apply.
    pub fn pulled_state(&self) -> PathBuf {
        self.root.join("pulled.tfstate")
    }

    /// The output of `terraform state pull` after a plan that OpenTofu has encrypted.
    pub fn prior_state(&self) -> PathBuf {
        self.root.join("prior.tfstate")
    }

    /// Exists if OpenTofu has not encrypted the plan.
    pub(crate) fn readable_plan_marker(&self) -> PathBuf {
        self.exchange().join("plan-is-readable")
    }

    /// OpenTofu's method of encryption and its fallback, as a JSON list. Exists while the state may need to be rewritten.
    pub fn encryption_methods(&self) -> PathBuf {
        self.exchange().join("encryption-methods.json")
    }

    /// The names of the variables that OpenTofu's encryption depends on, as a JSON list.
    pub fn key_variables(&self) -> PathBuf {
        self.root.join("key-variables.json")
    }

    /// The latest state that an agent uploaded during the apply.
    pub fn checkpoint(&self) -> PathBuf {
        self.root.join("checkpoint.tfstate")
    }

    /// A state that was rescued from the log of the apply.
    pub fn printed_state(&self) -> PathBuf {
        self.root.join("printed.tfstate")
    }

    /// The Terraform CLI configuration, which holds the run's API token.
    pub fn cli_config(&self) -> PathBuf {
        self.exchange().join("terraform.rc")
    }

    /// The path of a workload identity token.
    pub fn identity_token(&self, phase: &'static str, index: usize) -> PathBuf {
        self.exchange().join(format!("{IDENTITY}{phase}-{index}"))
    }

    /// The path of the settings with which a provider uses a workload identity token. They are no secret.
    pub(crate) fn identity_settings(&self, index: usize) -> PathBuf {
        self.exchange().join(format!("account-{index}"))
    }

    /// Lists the run's workload identity token files.
    pub fn identity_tokens(&self) -> Vec<DirEntry> {
        let files = std::fs::read_dir(self.exchange()).into_iter().flatten().flatten();
        files.filter(|file| file.file_name().to_string_lossy().starts_with(IDENTITY)).collect()
    }

    /// See [`crate::secret_files`].
    pub(crate) fn secrets(&self) -> PathBuf {
        self.root.join("secrets")
    }

    /// The variables that the hooks of a stage have exported so far. Absent if there are none.
    pub(crate) fn exports(&self, stage: Stage) -> PathBuf {
        self.root.join(format!("{stage}-exports.json"))
    }

    /// The directory in which a hook may write its report.
    pub(crate) fn hook_report(&self, point: HookPoint, name: &str) -> PathBuf {
        self.root.join("reports").join(format!("{}-{name}", point.as_str()))
    }

    /// The reports that an agent sent with its latest result.
    pub(crate) fn received_reports(&self) -> PathBuf {
        self.root.join("reports.json")
    }

    /// The private key that git uses.
    pub fn ssh_key(&self) -> PathBuf {
        self.exchange().join("ssh-key")
    }

    /// The saved plan.
    pub fn plan(&self) -> PathBuf {
        self.exchange().join("plan.tfplan")
    }

    /// The saved plan as JSON.
    pub fn plan_json(&self) -> PathBuf {
        self.root.join("plan.json")
    }

    /// The refresh that the engine was asked for, if the run wanted a minimal one.
    pub(crate) fn refresh(&self) -> PathBuf {
        self.root.join("refresh.json")
    }

    /// The output of `terraform providers schema -json`.
    pub fn provider_schemas(&self) -> PathBuf {
        self.root.join("provider-schemas.json")
    }

    /// The configuration that Terraform generated for imports.
    pub fn generated(&self) -> PathBuf {
        self.exchange().join("generated.tf")
    }

    /// The ID of the state version that the plan is based on.
    pub fn planned_on(&self) -> PathBuf {
        self.root.join("planned-on.json")
    }

    /// API-managed policy sets, one per subdirectory.
    pub fn policy_sets(&self) -> PathBuf {
        self.root.join("policy-sets")
    }

    /// The policy check's request.
    pub fn policy_request(&self) -> PathBuf {
        self.root.join("policy-request.json")
    }

    /// The digests of the policy sets that the check reads.
    pub fn policy_versions(&self) -> PathBuf {
        self.root.join("policy-versions.json")
    }

    /// The policy check's report.
    pub fn policy_report(&self) -> PathBuf {
        self.root.join("policy-report.json")
    }

    /// The execution directory of a stage.
    pub fn execution(&self, stage: Stage) -> PathBuf {
        self.root.join(stage.as_str())
    }

    /// The execution directory of fetching the configuration, which comes before the plan of some runs.
    pub fn fetch(&self) -> PathBuf {
        self.root.join("fetch")
    }

    /// The raw log of an unfinished stage, created at launch. Read it through [`Log`](crate::Log), which masks secrets.
    pub fn log(&self, stage: Stage) -> PathBuf {
        self.execution(stage).join("log")
    }
}

/// The idle checkouts of a data directory.
pub(crate) fn pool(data_dir: &Path) -> Pool {
    Pool::new(data_dir.join("checkouts"))
}

/// Lists the run files in `data_dir` that are encrypted when blob encryption is enabled.
pub fn sealed_files(data_dir: &Path) -> io::Result<Vec<PathBuf>> {
    let runs = match std::fs::read_dir(data_dir.join("runs")) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        runs => runs?,
    };
    let mut files = Vec::new();
    for run in runs {
        let name = run?.file_name();
        if let Some(id) = name.to_str().and_then(|name| name.parse().ok()) {
            files.extend(RunDir::new(data_dir, id).sealed().into_iter().filter(|file| file.exists()));
        }
    }
    Ok(files)
}

/// Opens a run's file on the blocking pool. The run's code may have replaced it with any file type.
pub async fn open_file(path: &Path) -> io::Result<files::Found> {
    let path = path.to_owned();
    async_util::spawn_blocking(move || files::open(&path)).await.map_err(io::Error::other)?
}
