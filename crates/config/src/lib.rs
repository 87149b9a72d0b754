//! The config file: its language, its mistakes, and what it says.
//!
//! ```text
//!  text ─ parse ─> body ─ fields ─> nodes (values with places) ─ decode, sections ─> Config
//!           │               │                                          │
//!           └───────────────┴──────── issues, all of them ─────────────┴──────────> Diagnostics
//! ```
//!
//! [`Config::load`] reads a file and gives either a [`Loaded`] (a [`Config`] that can be used, with warnings) or
//! [`Diagnostics`]: every mistake, each with file, line, column, what is wrong, and what would be right.
//!
//! # The language
//!
//! HCL: a main file, and the files that it includes. Attributes are `name = value`; blocks are `name "label" { … }`. Relative paths start at the directory of
//! the file that they are written in. `null` is as good as not set. Names (of an organization, user, team, policy set, workspace) have
//! letters, digits, `-` and `_`, at most 90, and don't begin with `-`; no two blocks of one type have the same.
//!
//! `docs/reference/configuration.md` lists the blocks and attributes.
//!
//! Refused in `environment`, since they would change what a plan means or break its isolation: `TF_CLI_ARGS*`,
//! `TF_WORKSPACE`, `TF_DATA_DIR`, `TF_IN_AUTOMATION`, `TF_INPUT`. Everything else may be set, `PATH`, `HOME`,
//! `TF_CLI_CONFIG_FILE`, `TF_LOG` and `TF_VAR_…` included.
//!
//! # Expressions
//!
//! Literals (strings, heredocs, numbers, booleans, null, lists, maps), strings with `${…}` in them, and two functions
//! that read from the machine:
//!
//! - `env("NAME")`: the variable from the daemon's environment. One that is not set is a mistake.
//! - `file("path")`: the text of a file, without a byte order mark or one line break at its end: that is how secrets are kept in files,
//!   and the line break is not part of them.
//!
//! Comparisons, logical operators, conditionals, `for`, indexing, splats and template directives are evaluated within a
//! size limit. So are `local.NAME`, `each`, `workspace.name` and the functions in `docs/reference/functions.md`. There is no
//! arithmetic. Numbers are 64 bits; one that would be rounded is refused.
//!
//! # Invariants
//!
//! - Finding one mistake hides no other, with two exceptions: behind a syntax error nothing is looked at, and of
//!   thousands one thousand is told and the rest counted.
//! - A mistake is reported once: what depends on something that was reported stays silent. One that many workspaces get from
//!   `for_each` or defaults names the first of them.
//! - Each string, number and boolean knows whether it contains text from `env` or `file`. Such text becomes a workspace's name
//!   only through `nonsensitive`, and a file is secret if its text reaches a sensitive attribute by any route.
//! - No message holds a sensitive value or, without `nonsensitive`, one that came from the environment or a file.
//!   [`Diagnostics::render`] shows
//!   lines of the file, with literals of sensitive attributes starred out (after a syntax error nobody can tell which
//!   those are); the one-line forms (`Display`) quote no line at all, and are the ones for logs.
//! - Two [`WorkspaceConfig`]s are equal if they say the same, wherever they stand: a reload compares them.
//! - The machine is asked only through [`Host`]. Whether a source or a terraform binary exists is not asked at all:
//!   that is found out by the run that needs it, and reported there.
//!
//! # Failure modes
//!
//! An unreadable file or one that is not UTF-8 is a diagnostic like any other. Nothing here panics on any text, or
//! waits: special files are not opened. The time it takes grows with the length of the file, but for the patterns of
//! policy sets, each of which is compared with the names of all workspaces: 10,000 workspaces take a tenth of a second.

mod automation;
mod context;
mod decode;
mod diagnostic;
pub mod diff;
mod exposed;
mod expression;
mod fields;
mod findings;
mod functions;
mod git;
mod glob;
mod host;
mod identities;
mod include;
mod isolation;
mod load;
mod locals;
mod model;
mod node;
mod objects;
mod parse;
#[cfg(test)]
mod reference;
mod render;
mod schema;
mod sections;
mod sensitive;
mod source;
mod sources;
mod spans;
mod staged;
mod storage;
mod suggest;
mod text;
mod values;

pub use automation::{DriftConfig, ForgeLink, PullRequestConfig, ScheduleConfig, ScheduledRun, VcsConfig};
pub use diagnostic::{Code, Diagnostic, Diagnostics, Related, Severity};
pub use host::{Host, SystemHost};
pub use identities::{AgentPoolConfig, KubernetesConfig, OWNERS, TeamConfig, UserConfig};
pub use isolation::IsolationMode;
pub use load::{Checked, Loaded};
pub use model::{
    Config, EngineChoice, EngineConfig, GitSource, ModuleConfig, OidcConfig, PolicySetConfig, PolicySource,
    ServerConfig, Source, TlsConfig, VariableOrigin, WorkspaceConfig,
};
pub use objects::{AttachedTask, NotificationConfig, ProjectConfig, RunTaskConfig, VariableSetConfig};
pub use sections::{check_environment_size, check_pass_env, forbidden_environment, reserved_environment};
pub use sensitive::Sensitive;
pub use source::{DefinedAt, Location};
pub use storage::{BucketConfig, ClusterConfig};
pub use values::{HttpHost, Pattern, TOKEN_PREFIX, TokenDigest};
