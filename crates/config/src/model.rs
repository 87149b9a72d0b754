//! The types of a loaded configuration.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use encryption::Keyring;
use indexmap::IndexMap;
use lifecycle::controls::Target;
use lifecycle::hook::Hook;
use lifecycle::identity::SubjectTemplate;
use lifecycle::retention::Retention;
use lifecycle::{AccessLevel, CommandOptions};
use url::Url;
use versions::{Constraint, Engine, EngineSettings, Version};

use crate::automation::{DriftConfig, ForgeLink, ScheduleConfig, VcsConfig};
use crate::discover::Selector;
use crate::identities::{AgentPoolConfig, Index, OWNERS, TeamConfig, UserConfig};
use crate::isolation::IsolationMode;
use crate::objects::{AttachedTask, NotificationConfig, ProjectConfig, RunTaskConfig, VariableSetConfig};
use crate::recipe::Recipe;
use crate::sensitive::Sensitive;
use crate::source::DefinedAt;
use crate::storage::{BucketConfig, ClusterConfig};
use crate::values::{HttpHost, Pattern, TokenDigest};

/// The daemon's configuration. Maps keyed by block name preserve source order.
///
/// Equality ignores the source locations of blocks.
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
    /// Users by name.
    pub users: IndexMap<String, UserConfig>,
    /// Teams by name.
    pub teams: IndexMap<String, TeamConfig>,
    /// Agent pools by name.
    pub agent_pools: IndexMap<String, AgentPoolConfig>,
    /// The top-level `vcs` blocks by name.
    pub connections: IndexMap<String, vcs_types::Connection>,
    /// Policy sets by name.
    pub policy_sets: IndexMap<String, PolicySetConfig>,
    /// Approval rules by name.
    pub approvals: IndexMap<String, crate::ApprovalConfig>,
    /// The `freeze` blocks by name.
    pub freezes: IndexMap<String, crate::FreezeConfig>,
    /// The modules of the private registry, by name.
    pub modules: IndexMap<String, ModuleConfig>,
    /// Projects by name.
    pub projects: IndexMap<String, ProjectConfig>,
    /// Variable sets by name.
    pub variable_sets: IndexMap<String, VariableSetConfig>,
    /// Run tasks by name.
    pub run_tasks: IndexMap<String, RunTaskConfig>,
    /// Workspaces by name. Discovered ones are added by [`Config::expand`].
    pub workspaces: IndexMap<String, WorkspaceConfig>,
    /// The `workspace` blocks with `discover`, by label.
    pub discover: IndexMap<String, DiscoverBlock>,
    /// The discovered workspaces whose directories were deleted, by name.
    pub retired: IndexMap<String, WorkspaceConfig>,
    /// The absolute paths of the files that `include` names.
    pub included_files: BTreeSet<PathBuf>,
    /// Files to hide from runs: included files, and those that sensitive values and keys were read from.
    pub secret_files: BTreeSet<PathBuf>,
    /// See [`Config::names_of`]. It includes the discovered workspaces that were removed.
    pub(crate) other_names: BTreeMap<String, BTreeSet<String>>,
    pub(crate) index: Index,
    pub(crate) recipe: Recipe,
}

/// A `workspace` block with `discover`.
#[derive(Debug, Clone, PartialEq)]
pub struct DiscoverBlock {
    /// The label and patterns.
    pub selector: Selector,
    /// The settings for an example directory. Its source is a git repository.
    pub template: WorkspaceConfig,
}

/// How a workspace was discovered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Discovery {
    /// The label of its block.
    pub label: String,
    /// See [`RootId::environment`](crate::RootId::environment).
    pub environment: String,
    /// Whether only pull requests have its directory.
    pub is_proposed: bool,
    /// See [`Discovered::before`](crate::Discovered::before).
    pub before: Option<vcs_types::Tip>,
}

/// The `server` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerConfig {
    /// The listen address. Port 0 picks a free port.
    pub listen: SocketAddr,
    /// The absolute path of the data directory.
    pub data_dir: PathBuf,
    /// A PostgreSQL database for the records, instead of SQLite in the data directory.
    pub database_url: Option<Sensitive<String>>,
    /// A bucket for the blobs, instead of the data directory.
    pub bucket: Option<BucketConfig>,
    /// Set if the daemon is part of a cluster.
    pub cluster: Option<ClusterConfig>,
    /// The maximum number of concurrent plans and applies.
    pub max_concurrent_runs: usize,
    /// The maximum number of concurrent configuration fetches.
    pub max_concurrent_fetches: usize,
    /// The maximum number of concurrent policy checks.
    pub max_concurrent_policy_checks: usize,
    /// The maximum number of concurrent drift checks.
    pub max_concurrent_drift_checks: usize,
    /// How often repositories without webhooks are fetched.
    pub vcs_poll_interval: Duration,
    /// The timeout for each command of a plan, including `terraform init`.
    pub plan_time_limit: Duration,
    /// The timeout for `terraform apply`.
    pub apply_time_limit: Duration,
    /// The timeout for fetching a configuration.
    pub fetch_time_limit: Duration,
    /// The timeout for an upload.
    pub upload_time_limit: Duration,
    /// The maximum unpacked size of a configuration, in bytes.
    pub max_configuration_size: u64,
    /// The maximum number of files and directories in a configuration.
    pub max_configuration_files: u64,
    /// The address of the unauthenticated Prometheus endpoint. `None` disables it.
    pub metrics_listen: Option<SocketAddr>,
    /// The default retention policy for workspaces.
    pub retention: Retention,
    /// The free disk space required to start a run, in bytes.
    pub min_free_space: u64,
    /// The maximum size of an uploaded state, in bytes. State written by an apply is not limited.
    pub max_state_size: u64,
    /// Whether runs install providers through the shared cache.
    pub provider_cache: bool,
    /// The size in bytes above which unused providers are evicted.
    pub provider_cache_size: u64,
    /// Whether runs, also on agents, take the schemas of large providers from the provider cache.
    pub schema_cache: bool,
    /// The maximum number of connections per client address.
    pub max_connections_per_address: usize,
    /// The rate limit per token.
    pub max_requests_per_second: u32,
    /// The keys for encryption at rest. The current key, if any, encrypts; all keys decrypt.
    pub encryption: Keyring,
    /// Whether runs are sandboxed.
    pub isolation: IsolationMode,
    /// Additional paths that sandboxed runs may write to.
    pub writable_paths: Vec<PathBuf>,
    /// Names and patterns of the daemon's environment variables that its local runs receive.
    pub pass_env: Vec<String>,
    /// The default engine for workspaces.
    pub engine: EngineChoice,
    /// The delay between interrupting a canceled run and killing its remaining processes.
    pub cancel_grace: Duration,
    /// The delay after a cancel before a force-cancel is allowed.
    pub force_cancel_after: Duration,
    /// The daemon's external URL, if it differs from the listen address. See [`public_url`](Self::public_url).
    pub public_url: Option<Url>,
    /// Other hostnames that mean this daemon in Terraform configurations.
    pub hostname_aliases: Vec<String>,
    /// The subjects of workload identity tokens, for the audiences that do not get the usual one.
    pub identity_subjects: BTreeMap<String, SubjectTemplate>,
    /// The TLS settings. `None` serves plain HTTP.
    pub tls: Option<TlsConfig>,
    /// The OIDC provider for signing in to the web UI.
    pub oidc: Option<OidcConfig>,
}

/// The engine selection of a `server` or `workspace` block.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct EngineChoice {
    /// Terraform or OpenTofu.
    pub engine: Option<Engine>,
    /// The version constraint.
    pub terraform_version: Option<Constraint>,
    /// The binary, as a name to look up in `PATH` or an absolute path. Mutually exclusive with `terraform_version`.
    pub terraform: Option<PathBuf>,
}

/// An `engine` block, which configures how missing versions are installed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EngineConfig {
    /// Whether a version is installed when a run needs it.
    pub install: bool,
    /// The base URL of a mirror of the publisher's release files.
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
    /// The set's unique name.
    pub name: String,
    /// The directory or repository that contains the set and its dependencies.
    pub source: PolicySource,
    /// The set's `/`-separated directory within `source`, without `..`. Empty for the root.
    pub policies_path: String,
    /// The set applies to workspaces that match any of these patterns.
    pub workspaces: Vec<Pattern>,
    /// It also applies to the workspaces of these projects.
    pub projects: Vec<String>,
    /// The wall-clock limit per policy.
    pub time_limit: Duration,
    /// The `opa` executable that evaluates the set: an absolute path, or a name to look up in `PATH`.
    pub opa: Option<PathBuf>,
    /// Sentinel parameters, which override those in the set's own files.
    pub parameters: IndexMap<String, serde_json::Value>,
    /// Sensitive parameters. The keys are disjoint from `parameters`.
    pub sensitive_parameters: IndexMap<String, Sensitive<serde_json::Value>>,
    /// The hosts that policies may reach over HTTP. Empty by default.
    pub http_hosts: Vec<HttpHost>,
    /// The location of the block's header.
    pub defined_at: DefinedAt,
}

/// The location of a policy set's files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PolicySource {
    /// An absolute path on this machine.
    Directory(PathBuf),
    /// A directory in a repository.
    Git {
        /// The repository and its ref.
        repository: GitSource,
        /// The directory within the repository. Empty for the root.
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
    /// Patterns of paths in the module's directory that are not published.
    pub exclude: Vec<String>,
    /// The prefix before the version in the module's tags.
    pub tag_prefix: String,
    /// Versions that are neither published nor served.
    pub withdrawn_versions: BTreeSet<Version>,
    /// Whether plans of untrusted pull requests may download the module.
    pub allow_untrusted_plans: bool,
}

/// A `workspace` block.
#[derive(Debug, Clone)]
pub struct WorkspaceConfig {
    /// The workspace's unique name.
    pub name: String,
    /// A one-line description.
    pub description: Option<String>,
    /// The source of the Terraform configuration. `None` if configurations are uploaded.
    pub source: Option<Source>,
    /// The `/`-separated directory in which Terraform runs, without `..`. Empty for the source's root. The whole source
    /// is fetched, so that sibling modules are available.
    pub working_directory: String,
    /// Overrides of the server's engine settings.
    pub engine: EngineChoice,
    /// The name of a defined agent pool that executes the runs. `None` if the daemon executes them.
    pub agent_pool: Option<String>,
    /// Whether eligible runs are applied without confirmation.
    pub auto_apply: bool,
    /// Overrides [`Self::auto_apply`] for triggered runs.
    pub auto_apply_run_trigger: Option<bool>,
    /// Whether destroy runs are accepted.
    pub allow_destroy_plan: bool,
    /// Terraform variables.
    pub variables: IndexMap<String, serde_json::Value>,
    /// Sensitive Terraform variables. The keys are disjoint from `variables`.
    pub sensitive_variables: IndexMap<String, Sensitive<serde_json::Value>>,
    /// Environment variables for terraform.
    pub environment: IndexMap<String, String>,
    /// Sensitive environment variables. The keys are disjoint from `environment`.
    pub sensitive_environment: IndexMap<String, Sensitive<String>>,
    /// The definitions of each variable, sensitive or not, by `(is_environment, name)`: the effective one, then the defaults
    /// that it overrides. A variable that only the workspace's own block defines is omitted; use `defined_at` for it.
    pub variable_origins: BTreeMap<(bool, String), Vec<VariableOrigin>>,
    /// The plain variables whose values come from `file` or `env`, and so may be secret. Each has whether it is an environment variable.
    pub unlisted: BTreeSet<(bool, String)>,
    /// Options of terraform commands.
    pub command_options: CommandOptions,
    /// Secret backend arguments.
    pub sensitive_backend_config: IndexMap<String, Sensitive<serde_json::Value>>,
    /// Access levels by team name. Every listed team is defined.
    pub access: IndexMap<String, AccessLevel>,
    /// The workspace's previous name, whose state, runs and lock carry over.
    pub renamed_from: Option<String>,
    /// Whether to adopt an API-managed workspace with the same current or previous name.
    pub adopt: bool,
    /// The names and patterns that select the workspaces of `run_triggers` and `depends_on`.
    pub upstream_entries: UpstreamEntries,
    /// The workspaces whose applies queue a run in this one. Triggers never form a cycle.
    pub run_triggers: Vec<String>,
    /// The workspaces that are applied first, in addition to those of `run_triggers`.
    pub depends_on: Vec<String>,
    /// See [`Config::unmatched_dependencies`].
    pub unmatched_depends_on: Vec<String>,
    /// Further workspaces that are applied first, which the repository names. See [`Config::expand`].
    pub derived_depends_on: Vec<String>,
    /// Whether a run is queued when an apply changes the outputs of a workspace that this one depends on.
    pub run_on_changed_outputs: bool,
    /// Set if a block with `discover` has generated the workspace.
    pub discovery: Option<Discovery>,
    /// The workspaces whose runs may read the state of this one.
    pub remote_state_consumers: Vec<Pattern>,
    /// The retention policy for runs and state versions.
    pub retention: Retention,
    /// The push and pull request settings for a git source.
    pub vcs: Option<Box<VcsConfig>>,
    /// The run schedules.
    pub schedules: Vec<ScheduleConfig>,
    /// The drift detection settings.
    pub drift_detection: Option<Box<DriftConfig>>,
    /// The name of a defined project. `None` lets the API manage the assignment.
    pub project: Option<String>,
    /// Key-value tags.
    pub tags: BTreeMap<String, String>,
    /// Tags without values.
    pub tag_names: BTreeSet<String>,
    /// The names of the attached variable sets, all of which are defined.
    pub variable_sets: BTreeSet<String>,
    /// The workspace's notifications, excluding its project's.
    pub notifications: Vec<NotificationConfig>,
    /// The attached run tasks.
    pub run_tasks: Vec<AttachedTask>,
    /// The workspace's hooks, inherited ones first.
    pub hooks: Vec<Hook>,
    /// The location of the block's header.
    pub defined_at: DefinedAt,
}

impl WorkspaceConfig {
    /// Whether a setting auto-applies its pushes, triggers or schedules, and the file does not say what they may delete.
    pub fn lacks_auto_apply_deletes(&self) -> bool {
        let has_pushes = self.vcs.as_ref().is_some_and(|vcs| vcs.push && !vcs.auto_apply_reviewed);
        let has_triggers =
            !self.run_triggers.is_empty() && self.auto_apply_run_trigger.unwrap_or(self.auto_apply);
        let is_unattended = has_triggers || self.auto_apply && (has_pushes || !self.schedules.is_empty());
        is_unattended && self.command_options.auto_apply_deletes.is_none()
    }

    /// The workspaces that are applied first, apart from those of `run_triggers`.
    pub fn dependencies(&self) -> impl Iterator<Item = &String> {
        self.depends_on.iter().chain(&self.derived_depends_on)
    }

    /// Whether only open pull requests have its root.
    pub fn is_proposed(&self) -> bool {
        self.discovery.as_ref().is_some_and(|discovery| discovery.is_proposed)
    }
}

/// Ignores where settings are defined, so an inherited variable equals one in the workspace's own block. Also
/// ignores what follows from other workspaces.
impl PartialEq for WorkspaceConfig {
    fn eq(&self, other: &Self) -> bool {
        // The pattern is exhaustive, so a new field must be added to the list.
        macro_rules! equal {
            ($($field:ident),*) => {{
                let Self {
                    $($field,)* variable_origins: _, unlisted: _, defined_at: _,
                    run_triggers: _, depends_on: _, unmatched_depends_on: _, derived_depends_on: _
                } = self;
                $(*$field == other.$field)&&*
            }};
        }
        equal! {
            name, description, source, working_directory, engine, agent_pool, auto_apply, auto_apply_run_trigger,
            allow_destroy_plan, variables,
            sensitive_variables, environment, sensitive_environment, command_options,
            sensitive_backend_config, access, renamed_from, adopt, upstream_entries, run_on_changed_outputs, discovery,
            remote_state_consumers, retention, vcs, schedules, drift_detection, project, tags, tag_names,
            variable_sets, notifications, run_tasks, hooks
        }
    }
}

/// One definition of a workspace's Terraform variable or environment variable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VariableOrigin {
    /// Whether the definition is in a `workspace_defaults` block.
    pub is_default: bool,
    /// The location of the block's header.
    pub defined_at: DefinedAt,
}

/// A `source` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// A commit of a Git repository.
    Git(GitSource),
    /// A directory on this machine.
    Directory {
        /// The absolute path. Its existence is not checked until a run needs it.
        path: PathBuf,
    },
}

/// The `tls` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsConfig {
    /// The path of the certificate chain.
    pub cert: PathBuf,
    /// The path of the private key.
    pub key: PathBuf,
}

/// The `oidc` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OidcConfig {
    /// The issuer URL, exactly as the provider reports it.
    pub issuer: String,
    /// The OAuth client ID.
    pub client_id: String,
    /// The OAuth client secret. `None` for a public client.
    pub client_secret: Option<Sensitive<String>>,
    /// Whether to accept email addresses that the provider does not mark as verified.
    pub trust_email: bool,
    /// Scopes to request in addition to `openid` and `email`.
    pub scopes: Vec<String>,
    /// The claim with the user's groups.
    pub groups_claim: String,
    /// Audiences that an ID token may have in addition to the client ID.
    pub extra_audiences: Vec<String>,
    /// Whether a member of a mapped group becomes a user at their first sign-in.
    pub create_users: bool,
}

/// A `source "git"` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GitSource {
    /// The clone URL, which never starts with `-`. A relative path is resolved to an absolute one.
    pub url: String,
    /// A branch, tag, full ref or commit; a legal ref name that never begins with `-`. The attribute is `ref`.
    pub reference: String,
    /// Set if the repository is on the forge of a connection.
    pub forge: Option<ForgeLink>,
}

impl ServerConfig {
    /// Returns the base URL for clients, given the address that the daemon is bound to.
    ///
    /// If `public_url` is unset, an unspecified address (`0.0.0.0`, `::`) becomes loopback, the only address known to
    /// reach the daemon.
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
    /// Returns the set's directory, if its source is local.
    pub fn directory(&self) -> Option<&std::path::Path> {
        match &self.source {
            PolicySource::Directory(path) => Some(path),
            PolicySource::Git { .. } => None,
        }
    }

    /// Whether the set applies to runs of `workspace`.
    pub fn applies_to(&self, workspace: &Target) -> bool {
        workspace.is_in(&self.projects)
            || self.workspaces.iter().any(|pattern| workspace.matches(pattern.as_str()))
    }
}

impl Config {
    /// Formats a location as `file:line`, without revealing the config directory.
    pub fn short_location(&self, DefinedAt(location, path): &DefinedAt) -> String {
        let relative = self.file.parent().and_then(|directory| path.strip_prefix(directory).ok());
        let file = relative.unwrap_or_else(|| path.file_name().unwrap_or_default().as_ref());
        format!("{}:{}", file.display(), location.line)
    }

    /// Returns the team's access level in `workspace`. If the workspace was removed from the config, uses `last`, its
    /// remaining grants.
    pub fn level(
        &self,
        team: &str,
        workspace: &str,
        last: &BTreeMap<String, AccessLevel>,
    ) -> Option<AccessLevel> {
        match self.block_of(workspace) {
            Some(workspace) => workspace.access.get(team).copied(),
            None => last.get(team).copied(),
        }
    }

    /// Returns the workspace's effective engine settings. The server's version and binary apply only if the workspace
    /// sets neither, and uses the same engine.
    pub fn engine_of(&self, workspace: &WorkspaceConfig) -> EngineSettings {
        let (own, servers) = (&workspace.engine, self.default_engine());
        let engine = own.engine.unwrap_or(servers.engine);
        if own.terraform_version.is_some() || own.terraform.is_some() || engine != servers.engine {
            let EngineChoice { terraform_version, terraform, .. } = own.clone();
            return EngineSettings { engine, terraform_version, terraform };
        }
        servers
    }

    /// Returns the engine settings for workspaces without overrides.
    pub fn default_engine(&self) -> EngineSettings {
        let EngineChoice { engine, terraform_version, terraform } = self.server.engine.clone();
        EngineSettings { engine: engine.unwrap_or_default(), terraform_version, terraform }
    }

    /// Returns the installation settings for `engine`.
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

    /// Looks up a user by token digest.
    pub fn user_by_token(&self, digest: &TokenDigest) -> Option<&UserConfig> {
        self.users.get(self.index.users_by_token.get(digest)?)
    }

    /// Looks up a user by email address, ignoring case.
    pub fn user_by_email(&self, address: &str) -> Option<&UserConfig> {
        self.users.get(self.index.users_by_email.get(&address.to_lowercase())?)
    }

    /// The workspace's name, then the names that a new root would get where its root has moved. Whatever restricts one
    /// of them restricts the workspace. The repository chooses them, so they must never grant anything.
    pub fn names_of<'a>(&'a self, workspace: &'a str) -> impl Iterator<Item = &'a str> {
        let others = self.other_names.get(workspace).into_iter().flatten().map(String::as_str);
        [workspace].into_iter().chain(others)
    }

    /// What rules, freezes and policy sets select the workspace by: its names, which include its `renamed_from`, the project of its
    /// block, and the one in its record.
    pub fn target(&self, workspace: &str, stored_project: Option<&str>) -> Target {
        let block = self.block_of(workspace);
        let names = self.names_of(workspace).chain(block.and_then(|block| block.renamed_from.as_deref()));
        let own = block.and_then(|block| block.project.as_deref());
        let projects = own.into_iter().chain(stored_project.filter(|stored| own != Some(*stored)));
        Target { names: names.map(str::to_owned).collect(), projects: projects.map(str::to_owned).collect() }
    }

    /// Returns the policy sets that apply to `workspace`, in source order.
    pub fn policy_sets_of<'a>(
        &'a self,
        workspace: &Target,
    ) -> impl Iterator<Item = &'a PolicySetConfig> + use<'a> {
        Vec::from_iter(self.policy_sets.values().filter(|set| set.applies_to(workspace))).into_iter()
    }
}

/// A workspace's `depends_on` and `run_triggers` as written: names and patterns.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UpstreamEntries {
    /// The entries of `depends_on`.
    pub depends_on: Vec<String>,
    /// The entries of `run_triggers`.
    pub run_triggers: Vec<String>,
}

impl UpstreamEntries {
    pub(crate) fn contains(&self, entry: &String) -> bool {
        self.depends_on.contains(entry) || self.run_triggers.contains(entry)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.depends_on.is_empty() && self.run_triggers.is_empty()
    }
}
