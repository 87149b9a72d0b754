//! The result of reading a unit.

use std::fmt;

/// A unit, merged with its includes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Unit {
    /// Its configuration file.
    pub file: String,
    /// The files of its `include` blocks. A `terragrunt.hcl` that others include is usually not a unit itself.
    pub includes: Vec<String>,
    /// Its Terraform code.
    pub source: Source,
    /// The directories of its enabled dependencies, sorted. A dependency that may be enabled is listed.
    pub dependencies: Vec<String>,
    /// The paths that its evaluation depends on, with the includes. They need not exist.
    pub reads: Vec<Read>,
    /// The backend that Terragrunt configures.
    pub backend: Backend,
    /// `terraform_binary`
    pub terraform_binary: Option<String>,
    /// `terraform_version_constraint`
    pub terraform_version_constraint: Option<String>,
    /// `terragrunt_version_constraint`
    pub terragrunt_version_constraint: Option<String>,
    /// Where the other fields may be incomplete.
    pub unresolved: Vec<Unresolved>,
    /// The blocks and attributes that runs refuse, such as `after_hook "notify"` or `iam_role`.
    pub refused: Vec<String>,
}

/// `terraform { source }`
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
    /// See [`Unit::unresolved`].
    Unknown,
}

/// How Terragrunt configures the backend. The type, such as `s3`, is `None` if it is computed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Backend {
    /// It does not. The Terraform code may declare one.
    #[default]
    None,
    /// With `remote_state`.
    RemoteState(Option<String>),
    /// With a `generate` block. The type of a `cloud` block is `cloud`.
    Generated(Option<String>),
    /// An include or a generated file could not be evaluated.
    Unknown,
}

/// A path that a unit depends on.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Read {
    /// How it is used.
    pub kind: ReadKind,
    /// `**` stands for unknown text, which may contain slashes.
    pub path: String,
    /// The configuration file that names it. For merged settings, it is the unit's.
    pub by: String,
}

/// How a unit uses a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReadKind {
    /// In an `include` block.
    Include,
    /// In `read_terragrunt_config`.
    Configuration,
    /// In `file`, `templatefile`, `sops_decrypt_file` or a similar function.
    File,
    /// As a variable or backend file in `extra_arguments`.
    VarFile,
    /// As a module source in generated code.
    Module,
    /// In an input, a hook or a command. It may be a directory.
    Named,
    /// It does not exist, and `find_in_parent_folders` would return it if it did.
    Absent,
}

/// Something that only running Terragrunt can determine, or an error in the configuration.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unresolved {
    /// What is affected.
    pub subject: Subject,
    /// The configuration file.
    pub file: String,
    /// Completes a sentence that starts with the file. It may contain names from the repository.
    pub problem: String,
}

/// The part of a [`Unit`] that may be incomplete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// Any part, because the unit or an include was not evaluated.
    Configuration,
    /// The source.
    Source,
    /// The dependencies.
    Dependency,
    /// The reads, because a path is unknown.
    Read,
    /// The reads, because `run_cmd` starts a program.
    Command,
}

impl fmt::Display for Unresolved {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.file, self.problem)
    }
}
