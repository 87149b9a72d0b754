//! Loads and validates the daemon's config files.
//!
//! ```text
//!  text ─ parse ─> body ─ fields ─> nodes (values with spans) ─ decode, sections ─> Config
//!           │               │                                         │
//!           └───────────────┴────────── errors and warnings ──────────┴──────────> Diagnostics
//! ```
//!
//! [`Config::load`] returns either a [`Loaded`] (a valid [`Config`] with its warnings) or [`Diagnostics`]: every error,
//! with its location and a suggested fix.
//!
//! # The language
//!
//! A configuration is a main HCL file and the files that it includes. Relative paths are resolved against the directory
//! of the file that contains them. `null` means unset. Names of organizations, users, teams, policy sets and workspaces
//! have up to 90 letters, digits, `-` and `_`, do not start with `-`, and are unique per block type.
//!
//! `docs/reference/configuration.md` lists the blocks and attributes.
//!
//! `environment` rejects `TF_WORKSPACE`, `TF_DATA_DIR`, `TF_IN_AUTOMATION`, `TF_INPUT` and unsupported options in
//! `TF_CLI_ARGS*`, which would change a plan's meaning or break its isolation. All other variables are allowed,
//! including `PATH`, `HOME`, `TF_CLI_CONFIG_FILE`, `TF_LOG` and `TF_VAR_…`.
//!
//! # Expressions
//!
//! Expressions can use literals, `${…}` interpolation, and two functions that read from the host:
//!
//! - `env("NAME")` returns a variable from the daemon's environment, and fails if it is unset.
//! - `file("path")` returns a file's text without a byte order mark or one trailing newline, which secret files usually
//!   have.
//!
//! Comparisons, logical operators, conditionals, `for`, indexing, splats and template directives are evaluated within a
//! size limit. So are `local.NAME`, `each`, `workspace.name` and the functions in `docs/reference/functions.md`. There
//! is no arithmetic. Numbers have 64 bits, and are rejected if they would be rounded.
//!
//! # Invariants
//!
//! - All errors are reported in one pass, except that parsing stops at a syntax error, and errors after the first 1,000
//!   are only counted.
//! - Errors do not cascade. An error that many workspaces get from `for_each` or defaults is reported once, for the
//!   first.
//! - Each string, number and boolean tracks whether it contains text from `env` or `file`. Such text becomes a
//!   workspace's name only through `nonsensitive`, and a file is secret if its text reaches a sensitive attribute by
//!   any route.
//! - No message contains a sensitive value or, without `nonsensitive`, one from the environment or a file.
//!   [`Diagnostics::render`] masks sensitive literals in source snippets, and all strings after a syntax error.
//!   `Display` has no snippets, and is meant for logs.
//! - Equality of [`WorkspaceConfig`]s ignores source locations, because a reload compares them.
//! - All I/O goes through [`Host`]. A missing source or Terraform binary is reported by the run that needs it.
//!
//! # Failure modes
//!
//! An unreadable or non-UTF-8 file produces a diagnostic. No input causes a panic, and special files, which could
//! block, are never opened. Loading takes linear time, except that each pattern may be compared with every
//! workspace name. 10,000 workspaces load in about 0.1 s.

mod automation;
mod candidate;
mod context;
mod controls;
mod decode;
mod diagnostic;
pub mod diff;
mod discover;
mod expand;
mod expression;
mod fields;
mod findings;
mod git;
mod glob;
mod host;
mod identities;
mod include;
mod isolation;
mod load;
mod locals;
mod model;
mod objects;
mod parse;
mod recipe;
#[cfg(test)]
mod reference;
mod render;
pub mod schedule;
mod schema;
mod secret_scan;
mod sections;
mod sensitive;
mod source;
mod sources;
mod spans;
mod staged;
mod storage;
mod suggest;
mod text;
mod upstream;
mod values;

pub use automation::{
    Commenting, DriftConfig, ForgeLink, PullRequestConfig, ScheduleConfig, ScheduledRun, VcsConfig,
};
pub use candidate::Candidate;
pub use controls::{ApprovalConfig, ChangeAction, ChangeFilter, FreezeConfig};
pub use diagnostic::{Code, Diagnostic, Diagnostics, Related, Severity};
pub use discover::{Discovered, Known, Presence, Root, RootId, Scan, Selector};
pub use expand::{Derived, Expanded, has_same_source};
pub use git::{check_public_url, local_repository};
pub use host::{Host, SystemHost};
pub use identities::{AgentPoolConfig, KubernetesConfig, OWNERS, TeamConfig, UserConfig};
pub use isolation::IsolationMode;
pub use load::{Checked, Loaded};
pub use model::{
    Config, DiscoverBlock, Discovery, EngineChoice, EngineConfig, GitSource, ModuleConfig, OidcConfig,
    PolicySetConfig, PolicySource, ServerConfig, Source, TlsConfig, UpstreamEntries, VariableOrigin,
    WorkspaceConfig,
};
pub use objects::{AttachedTask, NotificationConfig, ProjectConfig, RunTaskConfig, VariableSetConfig};
pub use sections::{check_environment_size, check_pass_env, forbidden_environment, reserved_environment};
pub use sensitive::Sensitive;
pub use source::{DefinedAt, Location};
pub use storage::{BucketConfig, ClusterConfig};
pub use values::{HttpHost, Pattern, TOKEN_PREFIX, TokenDigest};
