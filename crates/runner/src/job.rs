//! The input of a runner: everything that a stage needs, wherever it executes.
//!
//! These types hold secrets, so none implements `Debug`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use lifecycle::hook::Hook;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::state_edit::StateEdit;
use lifecycle::upgrade::Upgrade;
use lifecycle::{CommandOptions, Refresh};
pub use module_cache::LoginScope;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use source_fetch::{DetectedStorage, Invocation, Limits};
use url::Url;
use versions::EngineSettings;

use crate::checkouts::{Base, Part, PoolName};
use crate::identity::IssuedToken;
use crate::private_paths::DaemonPath;
use crate::transfer::Snapshot;
use crate::variables::Values;

/// One execution of a run.
#[derive(Clone, Serialize, Deserialize)]
pub struct JobSpec {
    /// The run.
    pub run: RunId,
    /// Its workspace.
    pub workspace: WorkspaceId,
    /// Whether other runs of the workspace may execute at the same time.
    pub beside: bool,
    /// The server's time limits.
    pub limits: TimeLimits,
    /// How missing engine versions are installed.
    pub installation: Installation,
    /// Whether the server's `schema_cache` is on.
    #[serde(default)]
    pub schema_cache: bool,
    /// The stage's workload identity tokens.
    pub identity: Vec<IssuedToken>,
    /// What an agent on the daemon's machine must hide from the run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub daemon_paths: Vec<DaemonPath>,
    /// The data directories of all agents. Those on the same machine are hidden from the run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub agent_dirs: Vec<PathBuf>,
    /// The stage to execute.
    pub work: Work,
}

impl JobSpec {
    /// Returns the digests of the job's input files.
    pub fn inputs(&self) -> Vec<&str> {
        match &self.work {
            Work::Fetch(fetch) => fetch.take.inputs(),
            Work::Plan(plan) => match &plan.configuration {
                Configuration::Take(take) => take.inputs(),
                Configuration::Fetched => Vec::new(),
                Configuration::Snapshot(snapshot) => snapshot.inputs().collect(),
            },
            Work::Apply(Apply { restore: Some(restore), plan_digest, .. }) => {
                restore.snapshot.inputs().chain([plan_digest.as_str()]).collect()
            }
            Work::Apply(_) => Vec::new(),
        }
    }

    /// Has the agent delete its checkout of the configuration soon after the job.
    pub fn make_checkout_temporary(&mut self) {
        if let Some(base) = self.base() {
            base.pool = base.pool.temporary();
        }
    }

    /// The shared files of the job's configuration, if it is large and not yet on the machine.
    fn base(&mut self) -> Option<&mut Base> {
        match &mut self.work {
            Work::Fetch(fetch) => fetch.take.base(),
            Work::Plan(plan) => match &mut plan.configuration {
                Configuration::Take(take) => take.base(),
                Configuration::Fetched => None,
                Configuration::Snapshot(snapshot) => snapshot.base.as_mut(),
            },
            Work::Apply(apply) => apply.restore.as_mut()?.snapshot.base.as_mut(),
        }
    }

    /// Returns the engine command settings, or `None` for a fetch or an apply that reuses its local plan's settings.
    pub fn setup(&self) -> Option<&Setup> {
        match &self.work {
            Work::Fetch(_) => None,
            Work::Plan(plan) => Some(&plan.setup),
            Work::Apply(apply) => apply.restore.as_ref().map(|restore| &restore.setup),
        }
    }
}

/// The time limits from the `server` block.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct TimeLimits {
    /// `fetch_time_limit`.
    pub fetch: Duration,
    /// `plan_time_limit`.
    pub plan: Duration,
    /// `apply_time_limit`.
    pub apply: Duration,
    /// `cancel_grace`.
    pub cancel_grace: Duration,
}

/// The `engine` blocks of the config file.
#[derive(Clone, Serialize, Deserialize)]
pub struct Installation {
    /// Terraform's release settings.
    pub terraform: Releases,
    /// OpenTofu's release settings.
    pub tofu: Releases,
    /// The config file, for error messages.
    pub config_file: PathBuf,
}

/// Where the releases of one engine come from.
#[derive(Clone, Serialize, Deserialize)]
pub struct Releases {
    /// Whether a missing version is installed.
    pub install: bool,
    /// Overrides the publisher's download URL.
    pub mirror: Option<Url>,
    /// A replacement for the publisher's OpenPGP key.
    pub key: Option<String>,
}

/// The kinds of job.
#[derive(Clone, Serialize, Deserialize)]
pub enum Work {
    /// Fetches the configuration ahead of the plan.
    Fetch(Box<Fetch>),
    /// Creates a plan.
    Plan(Box<Plan>),
    /// Applies the approved plan.
    Apply(Apply),
}

/// See [`Work::Fetch`].
#[derive(Clone, Serialize, Deserialize)]
pub struct Fetch {
    /// The engine, which the log names.
    pub engine: EngineSettings,
    /// The workspace's environment.
    pub access: Access,
    /// The configuration to fetch.
    pub take: Checkout,
}

/// See [`Work::Plan`].
#[derive(Clone, Serialize, Deserialize)]
pub struct Plan {
    /// Settings shared by all engine commands.
    pub setup: Setup,
    /// Where the configuration is.
    pub configuration: Configuration,
    /// The run's own arguments for `terraform plan`.
    pub arguments: Vec<String>,
    /// Whether it plans to destroy everything.
    #[serde(default)]
    pub is_destroy: bool,
    /// Whether the plan is made outside the workspace's queue, and may never be applied.
    #[serde(default)]
    pub bypasses_queue: bool,
    /// The refresh that the run asks for.
    #[serde(default)]
    pub refresh: Refresh,
    /// The ID of a backend lock to release first.
    pub force_unlock: Option<String>,
    /// The command to try on a copy of the state, instead of `terraform plan`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_edit: Option<StateEdit>,
    /// The provider upgrade to rehearse.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<Upgrade>,
    /// Whether to generate configuration for imports.
    pub generate_configuration: bool,
    /// Whether to record provider schemas, which clients need to show a saved plan.
    pub provider_schemas: bool,
    /// Whether a missing Terraform workspace may be created in an external backend.
    pub may_create_workspace: bool,
    /// Whether a Terragrunt unit may use mock outputs, because nothing relies on the plan.
    #[serde(default)]
    pub allows_mock_outputs: bool,
    /// Whether a user started this one run. Like a command in one unit, it ignores an `exclude` block without `no_run`.
    #[serde(default)]
    pub is_single: bool,
    /// The engine version that wrote the current state.
    pub state_written_by: Option<String>,
    /// Lines for the start of the log.
    pub notes: String,
    /// Without this, modules are downloaded with the run's own credentials alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub module_login: Option<ModuleLogin>,
}

/// A forge's read-only token, for the step that installs git modules and for no other.
#[derive(Clone, Serialize, Deserialize)]
pub struct ModuleLogin {
    /// The forge's URL, with the user and the token.
    pub url: String,
    /// The repositories that it may be used for.
    pub scope: LoginScope,
}

/// Where a plan finds its configuration.
#[derive(Clone, Serialize, Deserialize)]
pub enum Configuration {
    /// The plan's first step fetches the configuration.
    Take(Box<Checkout>),
    /// The configuration is already in the working directory.
    Fetched,
    /// Another machine fetched and archived the configuration.
    Snapshot(Box<Snapshot>),
}

/// See [`Work::Apply`].
#[derive(Clone, Serialize, Deserialize)]
pub struct Apply {
    /// The SHA-256 of the approved plan file.
    pub plan_digest: String,
    /// The engine version that created the plan.
    pub engine_version: String,
    /// The command to run instead of `terraform apply`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_edit: Option<StateEdit>,
    /// `None` if the plan's working directory is still on this machine.
    pub restore: Option<Box<Restore>>,
}

/// The inputs for rebuilding a plan's working directory.
#[derive(Clone, Serialize, Deserialize)]
pub struct Restore {
    /// Settings shared by all engine commands.
    pub setup: Setup,
    /// The working directory as of the end of the plan.
    pub snapshot: Snapshot,
    /// Lines for the start of the log.
    pub notes: String,
}

/// The workspace's settings that the engine's commands need.
#[derive(Clone, Serialize, Deserialize)]
pub struct Setup {
    /// The engine to use.
    pub engine: EngineSettings,
    /// The directory of the configuration in which the engine runs.
    pub working_directory: String,
    /// The workspace's environment.
    pub access: Access,
    /// `TFC_RUN_ID` and similar variables.
    pub run_environment: Vec<(String, String)>,
    /// Options of the engine's commands.
    pub command_options: CommandOptions,
    /// Secret backend arguments.
    pub sensitive_backend_config: BTreeMap<String, Value>,
    /// Terraform variables.
    pub values: Values,
    /// The daemon's public URL.
    pub address: String,
    /// The `hostname_aliases` server setting.
    #[serde(default)]
    pub hostname_aliases: Vec<String>,
    /// The run's API token.
    pub token: String,
    /// The workspace's hooks.
    #[serde(default)]
    pub hooks: Vec<Hook>,
    /// The workspace's directory source, which is the only one that the run may read.
    #[serde(default)]
    pub source: Option<PathBuf>,
    /// The absolute paths among the config file's variables and arguments for the workspace.
    #[serde(default)]
    pub named_paths: BTreeSet<String>,
}

/// The workspace's environment variables and SSH key.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Access {
    /// Plain and sensitive variables, with `TF_WORKSPACE` if the workspace has a `terraform_workspace`.
    pub environment: BTreeMap<String, String>,
    /// The names of the variables that were set through the API rather than the config file.
    pub api_environment: BTreeSet<String>,
    /// Those of them that a project's team set in a workspace of the config file. Hooks and isolation ignore them.
    #[serde(default)]
    pub team_environment: BTreeSet<String>,
    /// Whether this is the weaker environment for pull requests. The run then gets none of the variables that the machine
    /// passes to other runs, and its hooks cannot override the environment.
    #[serde(default)]
    pub withholds_machine_credentials: bool,
    /// The names of the workspace's variables that the weaker environment replaces or removes.
    #[serde(default)]
    pub withheld_environment: BTreeSet<String>,
    /// The key that git uses.
    pub ssh_private_key: Option<String>,
}

/// How a configuration is put into the working directory. See [`source_fetch::FetchRequest`].
#[derive(Clone, Serialize, Deserialize)]
pub struct Checkout {
    /// The configuration's source.
    pub source: CheckoutSource,
    /// The directory in which the engine runs.
    pub working_directory: String,
    /// The digest of the current state, if the daemon stores one.
    pub state: Option<String>,
    /// The workspace's name.
    pub workspace: String,
    /// Where the state was stored before.
    pub kept: Option<DetectedStorage>,
    /// Whether the run may start a new state.
    pub allow_new_state: bool,
    /// The configuration's size limits.
    pub limits: Limits,
    /// How the engine will be called. The runner adds the marker paths.
    pub invocation: Invocation,
}

impl Checkout {
    const fn base(&mut self) -> Option<&mut Base> {
        match &mut self.source {
            CheckoutSource::Revision(base) => Some(base),
            CheckoutSource::Upload(_) | CheckoutSource::Workspace { .. } => None,
        }
    }

    fn inputs(&self) -> Vec<&str> {
        let mut inputs = match &self.source {
            CheckoutSource::Upload(digest) => vec![digest.as_str()],
            CheckoutSource::Revision(base) => base.digests().collect(),
            CheckoutSource::Workspace { .. } => Vec::new(),
        };
        inputs.extend(self.state.as_deref());
        inputs
    }
}

/// Where a configuration comes from.
#[derive(Clone, Serialize, Deserialize)]
pub enum CheckoutSource {
    /// An upload, by digest.
    Upload(String),
    /// A large configuration that an earlier run fetched.
    Revision(Base),
    /// The workspace's directory or repository, which only the daemon fetches. The fetched files are also archived.
    Workspace {
        /// Where the files are.
        source: source_fetch::Source,
        /// The checkouts that the fetch may update.
        pool: PoolName,
        /// The parts that need not be archived again.
        stored: Vec<Part>,
    },
}
