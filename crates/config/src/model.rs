use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use indexmap::IndexMap;
use lifecycle::hook::Hook;
use lifecycle::retention::Retention;
use lifecycle::{AccessLevel, CommandOptions};
use seal::Keyring;
use url::Url;
use versions::{Constraint, Engine, EngineSettings, Version};

use crate::automation::{DriftConfig, ForgeLink, ScheduleConfig, VcsConfig};
use crate::identities::{AgentPoolConfig, Index, OWNERS, TeamConfig, UserConfig};
use crate::isolation::IsolationMode;
use crate::objects::{AttachedTask, NotificationConfig, ProjectConfig, RunTaskConfig, VariableSetConfig};
use crate::sensitive::Sensitive;
use crate::source::DefinedAt;
use crate::storage::{BucketConfig, ClusterConfig};
use crate::values::{HttpHost, Pattern, TokenDigest};

/// A whole configuration. Every map is in the order of the file.
///
/// Two are equal if they say the same, wherever in their files they say it.
#[derive(Debug, Clone, PartialEq)]
pub struct Config {
    /// The absolute path of the file; relative paths in it are resolved against its directory.
    pub file: PathBuf,
    /// The daemon's own settings.
    pub server: ServerConfig,
    /// The `engine` blocks.
    pub engines: BTreeMap<Engine, EngineConfig>,
    /// The organization that all workspaces belong to.
    pub organization: String,
    /// Who may come in, by name.
    pub users: IndexMap<String, UserConfig>,
    /// Teams by name.
    pub teams: IndexMap<String, TeamConfig>,
    /// Agent pools by name.
    pub agent_pools: IndexMap<String, AgentPoolConfig>,
    /// The top-level `vcs` blocks by name.
    pub connections: IndexMap<String, vcs::Connection>,
    /// Policy sets by name.
    pub policy_sets: IndexMap<String, PolicySetConfig>,
    /// The modules of the private registry, by name.
    pub modules: IndexMap<String, ModuleConfig>,
    /// Projects by name.
    pub projects: IndexMap<String, ProjectConfig>,
    /// Variable sets by name.
    pub variable_sets: IndexMap<String, VariableSetConfig>,
    /// Run tasks by name.
    pub run_tasks: IndexMap<String, RunTaskConfig>,
    /// Workspaces by name.
    pub workspaces: IndexMap<String, WorkspaceConfig>,
    /// The absolute paths of the files that `include` names.
    pub included_files: BTreeSet<PathBuf>,
    /// The included files, and those that sensitive values and keys were read from: no code of a run is to see them.
    pub secret_files: BTreeSet<PathBuf>,
    pub(crate) index: Index,
}

/// The `server` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerConfig {
    /// Where to listen; port 0 picks a free one.
    pub listen: SocketAddr,
    /// The directory of all that the daemon keeps, absolute.
    pub data_dir: PathBuf,
    /// A PostgreSQL database for the records, instead of SQLite in the data directory.
    pub database_url: Option<Sensitive<String>>,
    /// A bucket for the blobs, instead of the data directory.
    pub bucket: Option<BucketConfig>,
    /// Set if this daemon is one of several.
    pub cluster: Option<ClusterConfig>,
    /// How many stages of terraform may run at once.
    pub max_concurrent_runs: usize,
    /// How many configurations may be fetched from elsewhere at once.
    pub max_concurrent_fetches: usize,
    /// How many policy checks may run at once.
    pub max_concurrent_policy_checks: usize,
    /// How many drift checks may run at once.
    pub max_concurrent_drift_checks: usize,
    /// How often repositories without webhooks are fetched.
    pub vcs_poll_interval: Duration,
    /// How long each command of a plan may take, `terraform init` included.
    pub plan_time_limit: Duration,
    /// How long `terraform apply` may take.
    pub apply_time_limit: Duration,
    /// How long the fetching of a configuration may take.
    pub fetch_time_limit: Duration,
    /// How long an upload may take.
    pub upload_time_limit: Duration,
    /// The most bytes of a configuration, unpacked.
    pub max_configuration_size: u64,
    /// The most files and directories of a configuration.
    pub max_configuration_files: u64,
    /// Where Prometheus reads how the daemon is, without a token; nowhere if it is not set.
    pub metrics_listen: Option<SocketAddr>,
    /// What is kept of workspaces that say nothing else.
    pub retention: Retention,
    /// Below so many bytes of free space no run starts.
    pub min_free_space: u64,
    /// The most bytes of a state that is uploaded. What an apply leaves is kept, whatever its size.
    pub max_state_size: u64,
    /// Whether runs install providers through the shared cache.
    pub provider_cache: bool,
    /// The size in bytes above which unused providers are evicted.
    pub provider_cache_size: u64,
    /// How many connections there may be from one address.
    pub max_connections_per_address: usize,
    /// How often one token may ask.
    pub max_requests_per_second: u32,
    /// What is kept is encrypted with the first of these, if there is one, and read with any.
    pub encryption: Keyring,
    /// Whether the code of runs is kept from what is not theirs.
    pub isolation: IsolationMode,
    /// What the code of runs may write to, beside its own.
    pub writable_paths: Vec<PathBuf>,
    /// Names and patterns of the daemon's environment variables that its local runs receive.
    pub pass_env: Vec<String>,
    /// The program of runs whose workspace says nothing else.
    pub engine: EngineChoice,
    /// From the interrupt that a cancel sends to the kill of what is still alive.
    pub cancel_grace: Duration,
    /// From a cancel to the moment when a force-cancel becomes legal.
    pub force_cancel_after: Duration,
    /// The address under which clients reach the daemon, if it is not the one it listens on. See
    /// [`public_url`](Self::public_url).
    pub public_url: Option<Url>,
    /// Other hostnames that mean this daemon in Terraform configurations.
    pub hostname_aliases: Vec<String>,
    /// With what it speaks HTTPS; `None` for HTTP.
    pub tls: Option<TlsConfig>,
    /// Where people have the accounts with which they sign in to the page.
    pub oidc: Option<OidcConfig>,
}

/// What a block says of the program that carries out runs.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct EngineChoice {
    /// Terraform or OpenTofu.
    pub engine: Option<Engine>,
    /// Which versions will do.
    pub terraform_version: Option<Constraint>,
    /// The program itself, a bare name to be looked up in `PATH` or an absolute path; never beside a version.
    pub terraform: Option<PathBuf>,
}

/// An `engine` block: how versions of it that are missing get here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EngineConfig {
    /// Whether a version is installed when a run needs it.
    pub install: bool,
    /// Where the same files are as at the publisher's.
    pub mirror: Option<Url>,
    /// The OpenPGP key that releases are signed with, if not the publisher's.
    pub key: Option<String>,
}

impl Default for EngineConfig {
    fn default() -> Self {
        Self { install: true, mirror: None, key: None }
    }
}

/// A `policy_set` block.
#[derive(Debug, Clone, PartialEq)]
pub struct PolicySetConfig {
    /// Unique.
    pub name: String,
    /// The folder that holds it and all that it uses.
    pub source: PolicySource,
    /// Where in that folder the set is, with `/` between its parts and no `..`; empty for the folder itself.
    pub policies_path: String,
    /// The workspaces it applies to: those that match any.
    pub workspaces: Vec<Pattern>,
    /// Wall time for each of its policies.
    pub time_limit: Duration,
    /// The `opa` executable that evaluates it: an absolute path, or a name to look up in `PATH`.
    pub opa: Option<PathBuf>,
    /// Parameters of its Sentinel policies; they win over those of the set's own files.
    pub parameters: IndexMap<String, serde_json::Value>,
    /// Parameters that must not be seen. No name is in both maps.
    pub sensitive_parameters: IndexMap<String, Sensitive<serde_json::Value>>,
    /// The hosts that its policies may reach over HTTP; none is the default.
    pub http_hosts: Vec<HttpHost>,
    /// The block's header.
    pub defined_at: DefinedAt,
}

/// Where a policy set's files are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PolicySource {
    /// An absolute path on this machine.
    Directory(PathBuf),
    /// A directory in a repository.
    Git {
        /// The repository and its ref.
        repository: GitSource,
        /// Empty for the repository's root.
        path: String,
    },
}

/// A `module` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ModuleConfig {
    /// `NAME/PROVIDER`, in lower case.
    pub name: String,
    /// The repository. Its `reference` is empty, because tags select the commits.
    pub repository: GitSource,
    /// The module's directory; empty for the repository's root.
    pub path: String,
    /// Patterns of paths in that directory that are not published.
    pub exclude: Vec<String>,
    /// The text before the version in its tags.
    pub tag_prefix: String,
    /// Versions that are neither published nor served.
    pub withdrawn_versions: BTreeSet<Version>,
    /// Whether plans of untrusted pull requests may download it.
    pub allow_untrusted_plans: bool,
}

/// A `workspace` block.
#[derive(Debug, Clone)]
pub struct WorkspaceConfig {
    /// Unique.
    pub name: String,
    /// A line for people.
    pub description: Option<String>,
    /// Where its terraform configuration comes from; `None` where it is uploaded.
    pub source: Option<Source>,
    /// The folder of the source in which terraform runs, with `/` between its parts and no `..`; empty for its root.
    /// The whole source is taken, so that modules may lie beside it.
    pub working_directory: String,
    /// The program of its runs, as far as it is not the server's.
    pub engine: EngineChoice,
    /// The pool whose agents execute its runs, which is defined; `None` if the daemon executes them.
    pub agent_pool: Option<String>,
    /// Whether runs that can be auto-applied are.
    pub auto_apply: bool,
    /// Terraform variables.
    pub variables: IndexMap<String, serde_json::Value>,
    /// Terraform variables that must not be seen. No name is in both maps.
    pub sensitive_variables: IndexMap<String, Sensitive<serde_json::Value>>,
    /// Environment variables for terraform.
    pub environment: IndexMap<String, String>,
    /// Environment variables that must not be seen. No name is in both maps.
    pub sensitive_environment: IndexMap<String, Sensitive<String>>,
    /// The definitions of each variable, sensitive or not, by `(is_environment, name)`: the effective one, then the defaults
    /// that it overrides. A variable that only the workspace's own block defines is omitted; use `defined_at` for it.
    pub variable_origins: BTreeMap<(bool, String), Vec<VariableOrigin>>,
    /// Options of terraform commands.
    pub command_options: CommandOptions,
    /// Secret backend arguments.
    pub sensitive_backend_config: IndexMap<String, Sensitive<serde_json::Value>>,
    /// What each team may do here; the teams are defined.
    pub access: IndexMap<String, AccessLevel>,
    /// The name that it had in this file before: its state, its runs and its lock are those.
    pub renamed_from: Option<String>,
    /// Whether it takes over an API-managed workspace that has its name, or its previous name.
    pub adopt: bool,
    /// The workspaces whose applies queue a run here. None of them is led to by its own.
    pub run_triggers: Vec<String>,
    /// The workspaces that are applied first, in addition to those of `run_triggers`.
    pub depends_on: Vec<String>,
    /// The workspaces whose runs may read the state of this one.
    pub remote_state_consumers: Vec<Pattern>,
    /// What is kept of it.
    pub retention: Retention,
    /// How it follows its git source.
    pub vcs: Option<Box<VcsConfig>>,
    /// Its scheduled runs.
    pub schedules: Vec<ScheduleConfig>,
    /// When it is checked for drift.
    pub drift_detection: Option<Box<DriftConfig>>,
    /// Its project, which is defined; `None` leaves that to the API.
    pub project: Option<String>,
    /// Its tag bindings.
    pub tags: BTreeMap<String, String>,
    /// Its tag names.
    pub tag_names: BTreeSet<String>,
    /// The variable sets that are attached to it. They are defined.
    pub variable_sets: BTreeSet<String>,
    /// Its own notifications.
    pub notifications: Vec<NotificationConfig>,
    /// The run tasks that are attached to it.
    pub run_tasks: Vec<AttachedTask>,
    /// Its hooks, inherited ones first.
    pub hooks: Vec<Hook>,
    /// The block's header.
    pub defined_at: DefinedAt,
}

/// Ignores where settings are defined, so an inherited variable equals one in the workspace's own block.
impl PartialEq for WorkspaceConfig {
    fn eq(&self, other: &Self) -> bool {
        // The pattern is exhaustive, so a new field must be added to the list.
        macro_rules! equal {
            ($($field:ident),*) => {{
                let Self { $($field,)* variable_origins: _, defined_at: _ } = self;
                $(*$field == other.$field)&&*
            }};
        }
        equal! {
            name, description, source, working_directory, engine, agent_pool, auto_apply, variables,
            sensitive_variables, environment, sensitive_environment, command_options,
            sensitive_backend_config, access, renamed_from, adopt, run_triggers, depends_on,
            remote_state_consumers, retention, vcs, schedules, drift_detection, project, tags, tag_names,
            variable_sets, notifications, run_tasks, hooks
        }
    }
}

/// One definition of a workspace's Terraform variable or environment variable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VariableOrigin {
    /// Whether it is in a `workspace_defaults` block.
    pub is_default: bool,
    /// The block's header.
    pub defined_at: DefinedAt,
}

/// A `source` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// A commit of a Git repository.
    Git(GitSource),
    /// A directory on this machine.
    Directory {
        /// Absolute. Whether it is there is found out when a run takes it.
        path: PathBuf,
    },
}

/// The `tls` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsConfig {
    /// The file with the certificate, and those that lead from it to one that clients know.
    pub cert: PathBuf,
    /// The file with its private key.
    pub key: PathBuf,
}

/// The `oidc` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OidcConfig {
    /// The provider, exactly as it calls itself.
    pub issuer: String,
    /// What it calls the daemon.
    pub client_id: String,
    /// With what the daemon shows that it is the one; none if the provider asks for nothing.
    pub client_secret: Option<Sensitive<String>>,
    /// Whether an address counts of which the provider does not say that it has verified it.
    pub trust_email: bool,
    /// Requested in addition to `openid` and `email`.
    pub scopes: Vec<String>,
    /// The claim with the user's groups.
    pub groups_claim: String,
    /// Audiences that an ID token may have in addition to the client ID.
    pub extra_audiences: Vec<String>,
}

/// `source "git"`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GitSource {
    /// What `git clone` takes; never begins with `-`. A relative path is made absolute.
    pub url: String,
    /// A branch, tag, full ref or commit; a legal ref name that never begins with `-`. The attribute is `ref`.
    pub reference: String,
    /// Set for a watched repository that has a connection.
    pub forge: Option<ForgeLink>,
}

impl ServerConfig {
    /// The base of the URLs that are given to clients, once the daemon knows where it listens.
    ///
    /// Without a `public_url`, an address that stands for all (`0.0.0.0`, `::`) becomes the loopback one: it is the
    /// only one known to lead here.
    pub fn public_url(&self, bound: SocketAddr) -> Url {
        if let Some(url) = &self.public_url {
            return url.clone();
        }
        let ip = match bound.ip() {
            ip if !ip.is_unspecified() => ip,
            IpAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
            IpAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
        };
        let reachable = SocketAddr::new(ip, bound.port());
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        #[expect(clippy::expect_used, reason = "an IP address with a port is a URL's authority")]
        Url::parse(&format!("{scheme}://{reachable}/")).expect("a URL")
    }
}

impl PolicySetConfig {
    /// Its folder, if that is on this machine.
    pub fn directory(&self) -> Option<&std::path::Path> {
        match &self.source {
            PolicySource::Directory(path) => Some(path),
            PolicySource::Git { .. } => None,
        }
    }

    /// Whether its policies are checked for runs of that workspace.
    pub fn applies_to(&self, workspace: &str) -> bool {
        self.workspaces.iter().any(|pattern| pattern.matches(workspace))
    }
}

impl Config {
    /// `file:line`, without revealing the directory of the configuration. A snapshot's outline has no lines.
    pub fn short_place(&self, DefinedAt(location, path): &DefinedAt) -> String {
        let relative = self.file.parent().and_then(|directory| path.strip_prefix(directory).ok());
        let file = relative.unwrap_or_else(|| path.file_name().unwrap_or_default().as_ref());
        match location.line {
            0 => file.display().to_string(),
            line => format!("{}:{line}", file.display()),
        }
    }

    /// What the team may do in the workspace. `last` is what the teams could do in a workspace that is in the file no more,
    /// as far as that still stands.
    pub fn level(
        &self,
        team: &str,
        workspace: &str,
        last: &BTreeMap<String, AccessLevel>,
    ) -> Option<AccessLevel> {
        match self.workspaces.get(workspace) {
            Some(workspace) => workspace.access.get(team).copied(),
            None => last.get(team).copied(),
        }
    }

    /// The program of the workspace's runs. What it says of a version or a binary stands for itself; the server's are of the
    /// server's engine alone.
    pub fn engine_of(&self, workspace: &WorkspaceConfig) -> EngineSettings {
        let (own, servers) = (&workspace.engine, self.default_engine());
        let engine = own.engine.unwrap_or(servers.engine);
        if own.terraform_version.is_some() || own.terraform.is_some() || engine != servers.engine {
            let EngineChoice { terraform_version, terraform, .. } = own.clone();
            return EngineSettings { engine, terraform_version, terraform };
        }
        servers
    }

    /// The program of runs whose workspace says nothing else.
    pub fn default_engine(&self) -> EngineSettings {
        let EngineChoice { engine, terraform_version, terraform } = self.server.engine.clone();
        EngineSettings { engine: engine.unwrap_or_default(), terraform_version, terraform }
    }

    /// How missing versions of the engine get here.
    pub fn engine(&self, engine: Engine) -> EngineConfig {
        self.engines.get(&engine).cloned().unwrap_or_default()
    }

    /// The names of the user's teams.
    pub fn teams(&self, user: &str) -> impl Iterator<Item = &str> {
        self.index.teams(user)
    }

    /// Whether the user is a member of the owners team.
    pub fn is_owner(&self, user: &str) -> bool {
        self.index.teams(user).any(|team| team == OWNERS)
    }

    /// The user whom the token authenticates, by the token's SHA-256.
    pub fn user_by_token(&self, digest: &TokenDigest) -> Option<&UserConfig> {
        self.users.get(self.index.users_by_token.get(digest)?)
    }

    /// The user with this address. Capitals make no difference.
    pub fn user_by_email(&self, address: &str) -> Option<&UserConfig> {
        self.users.get(self.index.users_by_email.get(&address.to_lowercase())?)
    }

    /// The policy sets that apply to the workspace, in the order of the file.
    pub fn policy_sets_of<'a>(&'a self, workspace: &'a str) -> impl Iterator<Item = &'a PolicySetConfig> {
        self.policy_sets.values().filter(move |set| set.applies_to(workspace))
    }
}
