//! The bare repositories in which git runs.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use tempfile::TempDir;
use text::escaped;

use crate::error::Error;
use crate::remote::{Remote, Variables};
use crate::report::Commit;

/// The maximum number of characters stored from a commit message.
const MESSAGE_LIMIT: usize = 2_000;
/// The ref of the last fetched commit, from which the server computes what is missing.
const LAST: &str = "refs/heads/last-fetched";
/// A cached repository starts anew when its list of shallow commits has this size: after about 100 commits.
const MAX_SHALLOW_BYTES: u64 = 4096;

/// Whether `reference` looks like a full or abbreviated commit hash. A branch name can too.
pub(crate) fn could_be_a_commit(reference: &str) -> bool {
    (4..=64).contains(&reference.len()) && reference.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// A repository's hash function. Git cannot fetch across formats.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ObjectFormat {
    Sha1,
    Sha256,
}

impl ObjectFormat {
    /// SHA-1, unless the revision is a hash that is too long for it.
    pub(crate) fn of(revision: &str) -> Self {
        if revision.len() > 40 && could_be_a_commit(revision) { Self::Sha256 } else { Self::Sha1 }
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Sha1 => "sha1",
            Self::Sha256 => "sha256",
        }
    }
}

pub(crate) enum Failure {
    Start(io::Error),
    Status(ExitStatus),
}

impl Failure {
    pub(crate) fn into_error(self, doing: &str) -> Error {
        match self {
            Self::Start(cause) if cause.kind() == io::ErrorKind::NotFound => {
                let path = std::env::var_os("PATH").unwrap_or_default().to_string_lossy().into_owned();
                Error::NoGit { path: escaped(&path) }
            }
            Self::Start(cause) => Error::GitFailed { doing: doing.to_owned(), status: cause.to_string() },
            Self::Status(status) => Error::GitFailed { doing: doing.to_owned(), status: status.to_string() },
        }
    }
}

/// Kills and reaps a child process on drop.
pub(crate) struct KillOnDrop(pub(crate) Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A bare repository for the commits of one remote.
#[derive(Debug)]
pub(crate) struct Repository {
    directory: PathBuf,
    /// Deletes the directory on drop.
    _temporary: Option<TempDir>,
    /// The environment variables that supply the remote's credentials.
    environment: Variables,
}

impl Repository {
    /// Creates a repository that is deleted on drop.
    pub(crate) fn temporary(scratch: &Path, remote: &Remote, format: ObjectFormat) -> Result<Self, Error> {
        let directory = tempfile::Builder::new().prefix(".git-").tempdir_in(scratch);
        let directory = directory.map_err(|cause| Error::Unwritable { path: scratch.to_owned(), cause })?;
        let repository = Self::create(directory.path(), remote, format)?;
        Ok(Self { _temporary: Some(directory), ..repository })
    }

    /// Creates a repository in place of any earlier one. This is faster than `git init`, and ignores templates.
    pub(crate) fn create(directory: &Path, remote: &Remote, format: ObjectFormat) -> Result<Self, Error> {
        let config = match format {
            ObjectFormat::Sha1 => "[core]\nbare = true\n",
            ObjectFormat::Sha256 => {
                "[core]\nbare = true\nrepositoryformatversion = 1\n[extensions]\nobjectformat = sha256\n"
            }
        };
        let create = || {
            if directory.exists() {
                files::empty_directory(directory)?;
            }
            for name in ["info", "objects/info", "refs/heads"] {
                fs::create_dir_all(directory.join(name))?;
            }
            fs::write(directory.join("HEAD"), "ref: refs/heads/main\n")?;
            fs::write(directory.join("config"), config)?;
            // Disable the export attributes, so that the archive matches a checkout.
            fs::write(directory.join("info/attributes"), "* -export-ignore -export-subst\n")
        };
        create().map_err(|cause| Error::Unwritable { path: directory.to_owned(), cause })?;
        Ok(Self::at(directory, remote))
    }

    /// Opens the repository of an earlier fetch, unless that failed or the repository has grown too much.
    pub(crate) fn cached(directory: &Path, remote: &Remote) -> Option<Self> {
        let is_small = directory.join("shallow").metadata().is_ok_and(|file| file.len() < MAX_SHALLOW_BYTES);
        (is_small && directory.join(LAST).exists()).then(|| Self::at(directory, remote))
    }

    /// Records the fetched commit for [`Self::cached`], or with `None` rules that out. A failure only loses the cache.
    pub(crate) fn set_last(&self, commit: Option<&str>) {
        let path = self.directory.join(LAST);
        let _ = commit.map_or_else(|| files::remove(&path), |commit| fs::write(&path, format!("{commit}\n")));
    }

    fn at(directory: &Path, remote: &Remote) -> Self {
        let environment = remote.environment(std::env::var("GIT_CONFIG_COUNT").ok().as_deref());
        Self { directory: directory.to_owned(), _temporary: None, environment }
    }

    /// Adds `mirror` as an alternate object store, and returns whether it has the commit.
    pub(crate) fn borrow(&self, mirror: &Path, commit: &str) -> bool {
        let alternates = self.directory.join("objects/info/alternates");
        fs::write(alternates, mirror.join("objects").as_os_str().as_encoded_bytes()).is_ok()
            && self.output(&["cat-file", "-e", &format!("{commit}^{{tree}}")]).is_ok()
    }

    pub(crate) fn commit(&self, revision: &str) -> Result<Commit, Failure> {
        let revision = format!("{revision}^{{commit}}");
        let format = "--format=%H%n%an%n%B";
        let shown = self.output(&["log", "-1", "--no-show-signature", format, &revision, "--"])?;
        let shown = String::from_utf8_lossy(&shown);
        let mut parts = shown.splitn(3, '\n');
        let sha = parts.next().unwrap_or_default().to_owned();
        let mut some = || parts.next().map(str::trim).filter(|text| !text.is_empty()).map(str::to_owned);
        let (author, message) = (some(), some());
        Ok(Commit { sha, message: message.map(|text| text.chars().take(MESSAGE_LIMIT).collect()), author })
    }

    /// The settings that change the content of exported files. `None` if a filter program may.
    pub(crate) fn conversion_settings(&self) -> Option<Vec<Vec<u8>>> {
        let mut found = Vec::new();
        for setting in self.output(&["config", "--list", "-z"]).ok()?.split(|byte| *byte == 0) {
            if setting.starts_with(b"filter.") && !setting.starts_with(b"filter.lfs.") {
                return None;
            }
            let converts = ["core.autocrlf", "core.eol", "core.attributesfile", "attr."];
            found.extend(
                converts.iter().any(|key| setting.starts_with(key.as_bytes())).then(|| setting.to_vec()),
            );
        }
        Some(found)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.directory
    }

    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = self.inside(git::with_user_configuration(self.path()));
        command.args(arguments);
        command
    }

    /// Makes a command use this repository, with the remote's credentials.
    pub(crate) fn inside(&self, mut command: Command) -> Command {
        command
            .env("GIT_DIR", self.path())
            .envs(self.environment.0.iter().map(|(name, value)| (name, value)));
        command
    }

    /// Runs git, with its output going to the log.
    pub(crate) fn run(&self, arguments: &[&str]) -> Result<(), Failure> {
        match self.command(arguments).status().map_err(Failure::Start)? {
            status if status.success() => Ok(()),
            status => Err(Failure::Status(status)),
        }
    }

    /// Runs git and returns its stdout. Stderr is discarded.
    pub(crate) fn output(&self, arguments: &[&str]) -> Result<Vec<u8>, Failure> {
        let output = self.command(arguments).stderr(Stdio::null()).output().map_err(Failure::Start)?;
        if output.status.success() { Ok(output.stdout) } else { Err(Failure::Status(output.status)) }
    }
}
