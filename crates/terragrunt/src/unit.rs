//! The result of reading a unit.

use std::fmt;

/// A unit, merged with its includes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Unit {
    /// The unit's configuration file.
    pub file: String,
    /// The files of the unit's `include` blocks. A `terragrunt.hcl` that others include is usually not a unit itself.
    pub includes: Vec<String>,
    /// The source of the unit's Terraform code.
    pub source: Source,
    /// The sorted directories of dependencies that are, or may be, enabled. A stack is replaced with its units.
    pub dependencies: Vec<String>,
    /// Those of the dependencies that an `autoinclude` declares, or that stand for a stack.
    pub stack_dependencies: Vec<String>,
    /// Why the order that a stack declares for the unit is unknown, each with the fix. Runs are refused.
    pub unordered: Vec<String>,
    /// Whether the `terraform` block sets `update_source_with_cas`, which needs Terragrunt's content store.
    pub needs_store: bool,
    /// The paths that evaluation depends on, including the includes. They need not exist.
    pub reads: Vec<Read>,
    /// The backend that Terragrunt configures.
    pub backend: Backend,
    /// The `terraform_binary` attribute.
    pub terraform_binary: Option<String>,
    /// The `terraform_version_constraint` attribute.
    pub terraform_version_constraint: Option<String>,
    /// The `terragrunt_version_constraint` attribute.
    pub terragrunt_version_constraint: Option<String>,
    /// Problems that may leave the other fields incomplete.
    pub unresolved: Vec<Unresolved>,
    /// The blocks and attributes that make runs fail, each with the reason.
    pub refused: Vec<String>,
    /// The `extra_arguments` blocks.
    pub extra_arguments: Vec<ExtraArguments>,
    /// The actions of an `exclude` block whose condition is known to be true.
    pub excluded_actions: Vec<String>,
    /// The environment variables that `get_env` reads without a default.
    pub required_variables: Vec<String>,
    /// The `config` of `remote_state`, with null for unknown values.
    pub state_config: serde_json::Value,
    /// The directory of the stack that generates the unit.
    pub stack: Option<String>,
    /// What a run needs from `terragrunt render --json`, if all of that is known.
    pub rendered: Option<serde_json::Value>,
}

/// What an `extra_arguments` block may add to the engine's commands. Unknown text is [`hcl_eval::ANY`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExtraArguments {
    /// The commands that it applies to.
    pub commands: Vec<String>,
    /// Its `arguments`, and an option for each of its `required_var_files`.
    pub arguments: Vec<String>,
    /// The names in its `env_vars`.
    pub variables: Vec<String>,
}

/// A value from outside the repository.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Input {
    /// The result of `get_env`.
    Variable(String),
    /// The output of this program, from `run_cmd`.
    Command(String),
    /// The name of the directory that holds the repository.
    CloneName,
    /// The result of a function such as `get_aws_account_id`.
    Account,
}

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Variable(name) => write!(f, "the environment variable {name:.100}"),
            Self::Command(program) => write!(f, "the output of `{program:.100}`"),
            Self::CloneName => f.write_str("the name of the clone's directory"),
            Self::Account => f.write_str("the account of the AWS credentials"),
        }
    }
}

/// The `source` attribute of the `terraform` block.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Source {
    /// Not set: the code is in the unit's directory.
    #[default]
    InPlace,
    /// A directory of the repository, even if an unknown condition may select a remote source instead.
    Local {
        /// The directory before `//`, which Terragrunt copies. Without `//`, it equals `module`.
        root: String,
        /// The root module.
        module: String,
    },
    /// An address that Terragrunt downloads. `**` replaces its unknown parts.
    Remote(String),
    /// The source could not be determined. See [`Unit::unresolved`].
    Unknown,
}

/// How Terragrunt configures the backend. The type, such as `s3`, is `None` if it is computed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Backend {
    /// Terragrunt configures no backend. The Terraform code may declare one.
    #[default]
    None,
    /// Configured by `remote_state`.
    RemoteState(Option<String>),
    /// Configured by a `generate` block. A `cloud` block has the type `cloud`.
    Generated(Option<String>),
    /// An include or a generated file could not be evaluated.
    Unknown,
}

/// A path that a unit depends on.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Read {
    /// How the unit uses the path.
    pub kind: ReadKind,
    /// The path. `**` replaces unknown text, and `*` unknown text without a slash.
    pub path: String,
    /// The configuration file that refers to the path. For merged settings, this is the unit's own file.
    pub by: String,
}

/// How a unit uses a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReadKind {
    /// The target of an `include` block.
    Include,
    /// Read by `read_terragrunt_config`.
    Configuration,
    /// Read by `file`, `templatefile`, `sops_decrypt_file` or a similar function.
    File,
    /// A variable or backend file in `extra_arguments`.
    VarFile,
    /// A module source in generated code.
    Module,
    /// A file or directory mentioned in an input, a hook or a command.
    Named,
    /// A missing path that `find_in_parent_folders` would return if it existed.
    Absent,
}

/// Something that only running Terragrunt can determine, or an error in the configuration.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unresolved {
    /// The affected part of the unit.
    pub subject: Subject,
    /// The configuration file.
    pub file: String,
    /// The message, worded to follow the file name. It may contain names from the repository.
    pub problem: String,
}

/// The part of a [`Unit`] that may be incomplete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// Any field may be incomplete, because the unit or an include was not evaluated.
    Configuration,
    /// The source is unknown.
    Source,
    /// The dependencies may be incomplete.
    Dependency,
    /// The list of reads may be incomplete, because a path is unknown.
    Read,
    /// Any field may be incomplete, because a file of `read_terragrunt_config` cannot be evaluated.
    Unreadable,
    /// The list of reads may be incomplete, because `run_cmd` starts a program or the unit's own files are remote.
    Command,
}

impl fmt::Display for Unresolved {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.file, self.problem)
    }
}
