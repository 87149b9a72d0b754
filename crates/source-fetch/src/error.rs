//! Fetch errors. Each message describes the problem, then the fix.

use std::fmt;
use std::io;
use std::path::PathBuf;

use crate::display::{display_path, listed};
use crate::existing_state::MigrationAdvice;

/// An error from fetching a configuration.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The request file is missing, unreadable or malformed.
    #[error("the request {} cannot be read: {reason}; give a JSON file as the daemon writes it", display_path(.path))]
    Request {
        /// The request file.
        path: PathBuf,
        /// The I/O or parse error.
        reason: String,
    },
    /// The request has an unsupported format version.
    #[error(
        "the request has format {found}, this signalbox reads {}: use the one that wrote it",
        crate::FORMAT
    )]
    Format {
        /// The request's format version.
        found: u32,
    },
    /// A path in the request overlaps the work directory, and would be deleted or copied into itself.
    #[error("{what} {} and the work directory {} are nested; {advice}", display_path(.path), display_path(.work))]
    Overlap {
        /// The path's role, such as `the source directory`.
        what: &'static str,
        /// The overlapping path.
        path: PathBuf,
        /// The work directory.
        work: PathBuf,
        /// The suggested fix.
        advice: &'static str,
    },
    /// The source or one of its entries could not be read.
    #[error("{} cannot be read: {cause}; {advice}", display_path(.path))]
    Unreadable {
        /// The unreadable path.
        path: PathBuf,
        /// The underlying error.
        cause: io::Error,
        /// The suggested fix.
        advice: &'static str,
    },
    /// Writing to the work directory, the archive or the report failed.
    #[error("{} cannot be written: {cause}; free some space, and check that signalbox may write there", display_path(.path))]
    Unwritable {
        /// The unwritable path.
        path: PathBuf,
        /// The underlying error.
        cause: io::Error,
    },
    /// Copying a file's content failed.
    #[error("{} cannot be copied: {cause}; check that it is readable, and that there is enough space", display_path(.path))]
    Copy {
        /// The path within the configuration.
        path: PathBuf,
        /// The underlying error.
        cause: io::Error,
    },
    /// An entry is not a file, directory or symlink.
    #[error(
        "{} is {kind}, which could block terraform; remove it, or exclude it in .terraformignore",
        display_path(.path)
    )]
    Kind {
        /// The path within the configuration.
        path: PathBuf,
        /// The entry's type.
        kind: Kind,
    },
    /// A symlink points outside the configuration.
    #[error(
        "the symbolic link {} leads to {}, which is outside of the configuration; replace it with a copy, or use a \
         source that contains both",
        display_path(.path), display_path(.target)
    )]
    LinkEscapes {
        /// The symlink's path within the configuration.
        path: PathBuf,
        /// The symlink's target.
        target: PathBuf,
    },
    /// A path that must be a regular file or directory is a symlink.
    #[error("{} is a symbolic link to {}; {advice}", display_path(.path), display_path(.target))]
    LinkNotFollowed {
        /// The symlink's path within the configuration.
        path: PathBuf,
        /// The symlink's target.
        target: PathBuf,
        /// The suggested fix.
        advice: &'static str,
    },
    /// The configuration exceeds the size limit.
    #[error("the configuration is larger than {} (reached at {}); {EXCLUDE_ADVICE}, or raise max_configuration_size", text::bytes(*.limit), display_path(.path))]
    TooLarge {
        /// The limit, in bytes.
        limit: u64,
        /// The entry that exceeded the limit.
        path: PathBuf,
    },
    /// The configuration has too many entries.
    #[error("the configuration has more than {limit} files (reached at {}); {EXCLUDE_ADVICE}, or raise max_configuration_files", display_path(.path))]
    TooMany {
        /// The maximum number of files, directories and symlinks.
        limit: u64,
        /// The entry that exceeded the limit.
        path: PathBuf,
    },
    /// Directories are nested too deeply.
    #[error("{} is more than {limit} directories deep; {EXCLUDE_ADVICE}", display_path(.path))]
    TooDeep {
        /// The maximum depth.
        limit: usize,
        /// The entry that exceeded the limit.
        path: PathBuf,
    },
    /// The decompressed stream is too long, regardless of the declared entry sizes.
    #[error("the archive unpacks to more than {}; remove unneeded files from the archive", text::bytes(*.limit))]
    Stream {
        /// The limit, in bytes.
        limit: u64,
    },
    /// The archive is malformed or truncated.
    #[error("{} is not a valid tar.gz archive: {cause}; pack it with `tar -czf FILE -C DIRECTORY .` and upload it again", display_path(.path))]
    Archive {
        /// The archive.
        path: PathBuf,
        /// The decoder's error.
        cause: io::Error,
    },
    /// An archive entry's path is absolute or contains `..`.
    #[error("the archive contains {}, which is outside of it; pack only paths below the configuration's directory", display_path(.path))]
    EntryEscapes {
        /// The entry's path.
        path: PathBuf,
    },
    /// An archive contains a path twice, or as both a file and a directory.
    #[error("the archive contains {} twice, or as both a file and a directory; pack each name once", display_path(.path))]
    DuplicateEntry {
        /// The duplicate path.
        path: PathBuf,
    },
    /// `.terraformignore` has an invalid pattern.
    #[error(
        ".terraformignore:{line}: `{pattern}` is not a pattern: {reason}; write one as `build/`, `*.log` or `!keep.log`"
    )]
    Ignore {
        /// The 1-based line number.
        line: usize,
        /// The text of the line.
        pattern: String,
        /// Why the pattern is invalid.
        reason: String,
    },
    /// The working directory has no `*.tf` or `*.tf.json` files.
    #[error("{} contains no terraform files (*.tf or *.tf.json); {}", display_path(.root), where_else(.found, "they"))]
    NoFiles {
        /// The working directory.
        root: PathBuf,
        /// The directories that do contain Terraform files.
        found: Vec<String>,
    },
    /// Only `*.tofu` files, which the workspace's engine ignores.
    #[error("{} contains only OpenTofu files (*.tofu); set `engine = \"tofu\"`, version 1.8 or later", display_path(.0))]
    NeedsOpenTofu(PathBuf),
    /// A Terragrunt unit in a workspace without `terragrunt`.
    #[error("{} is a Terragrunt unit; set `terragrunt = true` in the workspace's block", display_path(.0))]
    NeedsTerragrunt(PathBuf),
    /// A workspace with `terragrunt` whose working directory is not a unit.
    #[error("{} has no terragrunt.hcl; set `working_directory` to a unit, or remove `terragrunt`", display_path(.0))]
    NoUnit(PathBuf),
    /// A unit whose state would be in its temporary directory, or in HCP Terraform.
    #[error(
        "the unit has no external backend; add a `remote_state` block, or generate a backend other than `remote` or `cloud`"
    )]
    UnitWithoutBackend,
    /// A unit that would compute other paths in a run than in its repository.
    #[error(
        "{} uses the repository's root, but the workspace's source is a subdirectory of the repository; use the root as \
         the source, and the unit as `working_directory`",
        display_path(.0)
    )]
    PartialRepository(PathBuf),
    /// A unit that would compute another name in a run than in its repository.
    #[error(
        "{} uses `basename(get_repo_root())`, and a run's directory has another name than the repository; write the name \
         instead",
        display_path(.0)
    )]
    RepositoryName(PathBuf),
    /// A state key that a run would compute differently.
    #[error(
        "the state location of {} depends on the name or the remote of the clone, so a run would select an empty state; write \
         the name instead",
        display_path(.0)
    )]
    StateOfClone(PathBuf),
    /// A setting names a file that the configuration does not contain.
    #[error(
        "`{setting}` names {}, which is not a file in the configuration; use a path relative to the working directory, \
         and check that the file is committed and not in .terraformignore",
        display_path(.path)
    )]
    MissingFile {
        /// The setting.
        setting: &'static str,
        /// The path as configured.
        path: PathBuf,
    },
    /// A file named in the settings that terraform would reject or misread.
    #[error("`{setting}` names {}, which cannot be read: {cause}", display_path(.path))]
    NotText {
        /// The setting.
        setting: &'static str,
        /// The path as configured.
        path: PathBuf,
        /// The problem and its fix.
        cause: files::text::TextError,
    },
    /// Backend arguments for a configuration whose state the daemon stores.
    #[error(
        "`backend_config` and `backend_config_files` need an external backend, but Signalbox stores the state of this \
         configuration; add a `backend` block (`local` needs an absolute path), or remove the settings"
    )]
    UnusedBackendConfig,
    /// A working directory that is not in the source.
    #[error("the source has no directory `{path}`; {}", where_else(.found, "terraform files"))]
    NoSuchPath {
        /// The working directory.
        path: String,
        /// Directories of the source that hold terraform files.
        found: Vec<String>,
    },
    /// The run would ignore existing state, and recreate its resources.
    #[error("{0}")]
    ExistingState(Box<MigrationAdvice>),
    /// A submodule cannot be fetched.
    #[error(
        "the submodule {} can't be fetched: {reason}; correct `.gitmodules`, or exclude the directory with .terraformignore",
        display_path(.path)
    )]
    Submodule {
        /// The submodule's path.
        path: PathBuf,
        /// The cause.
        reason: String,
    },
    /// A file is a placeholder for content that was not checked out.
    #[error("{} {of}; or, if Terraform never reads it, leave the file out with .terraformignore", display_path(.path))]
    NotCheckedOut {
        /// The file.
        path: PathBuf,
        /// The type of placeholder.
        of: Placeholder,
    },
    /// A recorded configuration lacks content that the workspace may use.
    #[error("{} was {why} when the configuration was recorded; fix that, and start a run from the source", display_path(.path))]
    Withheld {
        /// The file or directory.
        path: PathBuf,
        /// The cause.
        why: &'static str,
    },
    /// The checkout of an earlier run, or a stored revision, is unusable.
    #[error("{0}; start the run again")]
    Checkout(String),
    /// The content of a Git LFS pointer was not fetched.
    #[error("{} is stored in Git LFS, but {problem}", display_path(.path))]
    Lfs {
        /// The file.
        path: PathBuf,
        /// The cause, and the fix.
        problem: String,
    },
    /// A git source has an invalid URL or ref.
    #[error("the {what} `{value}` of the git source {reason}")]
    Git {
        /// `url` or `ref`.
        what: &'static str,
        /// The invalid value, without credentials.
        value: String,
        /// The problem and its fix.
        reason: &'static str,
    },
    /// The working directory is absolute or contains `..`.
    #[error(
        "the working directory `{0}` leads out of the source; write a folder in it, as `network` or `live/network`"
    )]
    WorkingDirectory(String),
    /// `git` is not installed.
    #[error(
        "the source is a git repository, and there is no `git` on the PATH ({path}); install it (`apt install git`, `dnf install \
         git`, https://git-scm.com/downloads)"
    )]
    NoGit {
        /// The `PATH` that was searched.
        path: String,
    },
    /// `git` failed. Its output is in the log.
    #[error("git could not {doing} ({status}; see its output above); check the URL and the credentials")]
    GitFailed {
        /// The operation, such as `fetch main from https://…`.
        doing: String,
        /// The exit status or spawn error.
        status: String,
    },
    /// The repository has no such branch, tag or commit.
    #[error("{url} has no branch, tag or commit `{reference}`; it has {}", listed(.known, "no branches and no tags"))]
    NoSuchReference {
        /// The repository URL, without credentials.
        url: String,
        /// The requested ref.
        reference: String,
        /// The repository's branches and tags.
        known: Vec<String>,
    },
    /// The backend declaration cannot be parsed, and guessing could lose state.
    #[error(
        "{}:{line}: the terraform block names a backend, but cannot be read: {reason}; correct it (see `terraform \
         validate`), because the state's location must be known",
        display_path(.path)
    )]
    Backend {
        /// The file, in the configuration.
        path: PathBuf,
        /// The 1-based line number.
        line: usize,
        /// The parse error.
        reason: String,
    },
    /// A user's override file has so long a name that the generated override cannot sort after it.
    #[error("the override file {} has too long a name for another to come after it; shorten it to 200 bytes or less", display_path(.path))]
    OverrideName {
        /// The file.
        path: PathBuf,
    },
}

impl From<checkout::Error> for Error {
    fn from(error: checkout::Error) -> Self {
        match error {
            checkout::Error::Io { path, cause } => Self::Unwritable { path, cause },
            checkout::Error::Copy { path, cause } => Self::Copy { path, cause },
            damaged @ checkout::Error::Damaged(_) => Self::Checkout(damaged.to_string()),
        }
    }
}

impl Error {
    /// Whether a retry may succeed, as after a full disk.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Unreadable { cause, .. } | Self::Unwritable { cause, .. } | Self::Copy { cause, .. } => {
                files::is_transient(cause)
            }
            _ => false,
        }
    }
}

const EXCLUDE_ADVICE: &str = "exclude unneeded files with .terraformignore, or use a smaller source";

fn where_else(found: &[String], what: &str) -> String {
    if found.is_empty() {
        "name the directory that terraform would be run in".to_owned()
    } else {
        format!("{what} are in {}", listed(found, ""))
    }
}

/// An entry type that a configuration must not contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A block or character device.
    Device,
    /// A named pipe.
    Fifo,
    /// A socket.
    Socket,
    /// A hard link in an archive whose target is missing or left out.
    HardLink,
    /// A sparse file, or another special entry.
    Special,
}

impl fmt::Display for Kind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Device => "a device",
            Self::Fifo => "a named pipe",
            Self::Socket => "a socket",
            Self::HardLink => "a hard link to a file outside the configuration",
            Self::Special => "a sparse file or another special entry",
        })
    }
}

/// A placeholder for a file's real content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placeholder {
    /// A Git LFS pointer.
    LfsPointer,
    /// A file encrypted by git-crypt.
    Encrypted,
}

impl fmt::Display for Placeholder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::LfsPointer => {
                "is stored in Git LFS, and only its pointer was checked out; run `git lfs pull` in the working copy"
            }
            Self::Encrypted => {
                "is encrypted by git-crypt; run `git-crypt unlock` in a working copy, and use that directory as the source"
            }
        })
    }
}
