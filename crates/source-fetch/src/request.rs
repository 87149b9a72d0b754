//! The request file that describes a fetch.

use std::path::PathBuf;

use checkout::Part;
use serde::{Deserialize, Serialize};

use crate::module_files::Dialect;
use crate::report::{DetectedStorage, GitRef};

/// The format version of requests and reports.
pub const FORMAT: u32 = 3;

/// A request to fetch one configuration. Relative paths are resolved against the current directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FetchRequest {
    /// [`FORMAT`] of the writer.
    pub format: u32,
    /// The source. It is copied in full, because modules are often referenced as `../modules/x`.
    pub source: Source,
    /// The `/`-separated directory in which Terraform runs; empty for the source root.
    #[serde(default)]
    pub working_directory: String,
    /// The destination directory, with mode 0700. Its earlier contents are replaced.
    pub work: PathBuf,
    /// A directory for temporary data, such as fetched repositories.
    pub scratch: PathBuf,
    /// Where to write the configuration as a `.tar.gz` (0600), replacing any existing file.
    #[serde(default)]
    pub archive: Option<PathBuf>,
    /// The workspace's current state, if the daemon stores one. It is installed as local state unless the configuration
    /// has an external backend.
    #[serde(default)]
    pub state: Option<PathBuf>,
    /// The workspace's name, used in error messages and as a fallback for `terraform.workspace`.
    #[serde(default)]
    pub workspace: String,
    /// Where the workspace's previous run stored the state, if known.
    #[serde(default)]
    pub kept: Option<DetectedStorage>,
    /// Whether to proceed despite existing state elsewhere (`--allow-new-state`).
    #[serde(default)]
    pub allow_new_state: bool,
    /// Where to write the [`FetchReport`](crate::FetchReport) (0600), once all else is done.
    pub report: PathBuf,
    /// Canonical paths to exclude from a directory source: the daemon's own files, which runs must not see.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leave_out: Vec<PathBuf>,
    /// The size limits.
    #[serde(default)]
    pub limits: Limits,
    /// How the engine will be run.
    #[serde(default)]
    pub invocation: Invocation,
    /// Lets a large configuration share files with other runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reuse: Option<Reuse>,
}

/// With this, the work directory may hold the checkout of an earlier fetch. A large configuration is stored as parts, and the
/// archive is only their list, as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reuse {
    /// The directory of the run's [`checkout::Lease`].
    pub lease: PathBuf,
    /// The parts that need not be written.
    pub stored: Vec<Part>,
    /// The directory for the other parts.
    pub parts: PathBuf,
    /// Where to write the [`checkout::Revision`] of a large configuration.
    pub revision: PathBuf,
}

/// The workspace settings that affect how a configuration is read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Invocation {
    /// Which files the engine reads.
    pub dialect: Dialect,
    /// Whether the working directory is a Terragrunt unit.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub terragrunt: bool,
    /// The Terraform workspace.
    pub terraform_workspace: TerraformWorkspace,
    /// Paths relative to the working directory, which must exist.
    pub var_files: Vec<String>,
    /// Paths relative to the working directory, which must exist.
    pub backend_config_files: Vec<String>,
    /// Whether the settings contain backend arguments.
    pub has_backend_config: bool,
    /// Whether their `path` argument is absolute; `None` without one.
    pub backend_path_is_absolute: Option<bool>,
    /// A file to create if the configuration has no modules to download.
    pub no_modules_marker: Option<PathBuf>,
    /// A file to create if the daemon stores the state.
    pub no_backend_marker: Option<PathBuf>,
    /// For a git source whose reference is a commit that the daemon has already fetched.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mirrored: Option<Mirrored>,
    /// Whether the submodules of a git source are left empty.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub skip_submodules: bool,
}

/// The daemon's local mirror of a commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mirrored {
    /// A bare repository. If it no longer has the commit, the commit is fetched from the source.
    pub path: PathBuf,
    /// The branch or tag that the commit was on.
    pub git_ref: GitRef,
}

/// The source of the value of `terraform.workspace`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TerraformWorkspace {
    /// The `terraform_workspace` setting.
    Configured(String),
    /// The name that belongs to the state stored by the daemon. An external backend uses `default`.
    Established(String),
    /// The workspace's name for an upload, a `cloud` block or the `remote` backend; otherwise `default`.
    #[default]
    Undecided,
}

/// Where a configuration comes from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case", deny_unknown_fields)]
pub enum Source {
    /// A directory on this machine.
    Directory {
        /// The directory; may be a symbolic link to it.
        path: PathBuf,
    },
    /// A git repository.
    Git {
        /// Any URL that `git fetch` accepts.
        url: String,
        /// A branch, tag, full ref, commit (also abbreviated), or `HEAD` for the repository's own default.
        reference: String,
    },
    /// A `.tar.gz` on this machine, as the Terraform CLI uploads it.
    Archive {
        /// The file.
        path: PathBuf,
    },
    /// A stored revision, which is already in the work directory. Needs [`Reuse`].
    Revision,
}

impl Source {
    /// Whether the files were recorded earlier, by an upload or by another run.
    pub(crate) const fn is_recorded(&self) -> bool {
        matches!(self, Self::Archive { .. } | Self::Revision)
    }
}

/// The size limits of a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// The maximum total file size, in bytes.
    pub max_bytes: u64,
    /// The maximum number of files, directories and symlinks.
    pub max_files: u64,
}

impl Default for Limits {
    /// 2 GiB in 500,000 files.
    fn default() -> Self {
        Self { max_bytes: 2 << 30, max_files: 500_000 }
    }
}
