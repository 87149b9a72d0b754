//! Fetches a configuration from a git repository.
//!
//! The commit is fetched into a temporary bare repository, shallowly if the server allows it, and exported with `git
//! archive`. Without a work tree, no hook runs and nothing is written through a symlink. The export passes the same
//! checks as an uploaded archive. Git's own output goes to the log.
//!
//! The result matches `git clone --recurse-submodules`, including submodules ([`crate::submodules`]) and Git LFS
//! content ([`crate::lfs`]); otherwise the fetch fails.

use std::ffi::OsString;
use std::fs;
use std::io::{self, Write};
use std::os::unix::ffi::OsStringExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

use tempfile::TempDir;
use text::escaped;

use crate::display::without_credentials;
use crate::error::Error;
use crate::ignore::{self, IgnoreRules};
use crate::remote::{Remote, Variables};
use crate::report::{Commit, GitRef};
use crate::unpack::{self, UnpackContext};

/// The maximum number of characters stored from a commit message.
const MESSAGE_LIMIT: usize = 2_000;

/// A validated repository URL and ref.
#[derive(Debug)]
pub(crate) struct GitSource<'a> {
    pub(crate) remote: Remote,
    reference: &'a str,
}

/// A fetched commit, in a temporary repository that is deleted on drop.
#[derive(Debug)]
pub(crate) struct FetchedCommit {
    pub(crate) repository: Repository,
    pub(crate) commit: Commit,
    pub(crate) ignore: IgnoreRules,
}

impl<'a> GitSource<'a> {
    pub(crate) fn new(url: &str, reference: &'a str) -> Result<Self, Error> {
        let wrong = |reason| Error::Git { what: "url", value: without_credentials(url), reason };
        if let Some(reason) = url_error(url) {
            return Err(wrong(reason));
        }
        let remote = Remote::new(url).map_err(wrong)?;
        if let Some(reason) = reference_error(reference) {
            return Err(Error::Git { what: "ref", value: escaped(reference), reason });
        }
        Ok(Self { remote, reference })
    }

    /// Returns the source of a submodule, which inherits this source's credentials on the same host.
    pub(crate) fn submodule(&self, url: &str, commit: &'a str) -> Result<Self, Error> {
        let Self { remote, reference } = Self::new(url, commit)?;
        Ok(Self { remote: remote.inherit_credentials(&self.remote), reference })
    }

    /// Fetches the commit into a temporary repository under `scratch`.
    pub(crate) fn fetch(&self, scratch: &Path, log: &mut dyn Write) -> Result<FetchedCommit, Error> {
        self.fetch_through(None, scratch, log)
    }

    /// Like [`Self::fetch`], but skips the download if `mirror` has the commit.
    pub(crate) fn fetch_through(
        &self,
        mirror: Option<&Path>,
        scratch: &Path,
        log: &mut dyn Write,
    ) -> Result<FetchedCommit, Error> {
        let format = ObjectFormat::of(self.reference);
        let create = |format| Repository::create(scratch, &self.remote, format);
        let mut repository = create(format)?;
        let brought = match mirror.map(|mirror| repository.borrow(mirror, self.reference)) {
            Some(true) => Ok(self.reference),
            Some(false) => {
                repository = create(format)?;
                self.fetch_ref(&repository, log)
            }
            None => self.fetch_ref(&repository, log),
        };
        let revision = match brought {
            Err(error @ Error::GitFailed { .. }) => {
                let other = self.remote_format(&repository).filter(|other| *other != format).ok_or(error)?;
                let _ = writeln!(log, "The repository uses {}. Fetching again in that format.", other.name());
                repository = create(other)?;
                self.fetch_ref(&repository, log)?
            }
            brought => brought?,
        };
        let commit =
            repository.commit(revision).map_err(|failure| failure.into_error(&self.describe("read")))?;
        let listed = repository
            .output(&["ls-tree", "-z", &commit.sha, "--", ignore::FILE_NAME])
            .map_err(|failure| failure.into_error(&self.describe("read")))?;
        let mode_of = |name: &str| {
            listed.split(|byte| *byte == 0).find_map(|line| {
                let line = std::str::from_utf8(line).ok()?;
                let (attributes, path) = line.split_once('\t')?;
                (path == name).then(|| attributes.split(' ').next().unwrap_or_default().to_owned())
            })
        };
        let ignore_file = || {
            let file = format!("{}:{}", commit.sha, ignore::FILE_NAME);
            repository
                .output(&["cat-file", "blob", &file])
                .map_err(|failure| failure.into_error(&self.describe("read")))
        };
        let ignore = match mode_of(ignore::FILE_NAME).as_deref() {
            Some("100644" | "100755") => ignore::read(ignore_file()?.as_slice())?,
            Some("120000") => {
                let target = OsString::from_vec(ignore_file()?);
                return Err(ignore::must_be_a_file(Path::new(&target)));
            }
            _ => IgnoreRules::default(),
        };
        Ok(FetchedCommit { repository, commit, ignore })
    }

    /// Detects the remote's object format. This costs a request, so it is called only after a failed fetch.
    fn remote_format(&self, repository: &Repository) -> Option<ObjectFormat> {
        let listed = repository.output(&["ls-remote", "--", &self.remote.url]).ok()?;
        Some(ObjectFormat::of(String::from_utf8_lossy(&listed).split_once('\t')?.0))
    }

    /// The branch or tag that was fetched; `None` for a commit.
    pub(crate) fn resolved_ref(&self, fetched: &FetchedCommit) -> Option<GitRef> {
        if self.reference == "HEAD" {
            let listed =
                fetched.repository.output(&["ls-remote", "--symref", "--", &self.remote.url, "HEAD"]).ok()?;
            let (name, _) =
                str::from_utf8(&listed).ok()?.strip_prefix("ref: refs/heads/")?.split_once('\t')?;
            return Some(GitRef::Branch(name.to_owned()));
        }
        // SHA <tab> <tab> branch 'main' of URL
        let record = fs::read_to_string(fetched.repository.directory.path().join("FETCH_HEAD")).ok()?;
        let (kind, rest) = record.split('\t').nth(2)?.split_once(" '")?;
        let (name, _) = rest.split_once("' of ").filter(|(name, _)| self.reference.ends_with(name))?;
        match kind {
            "branch" => Some(GitRef::Branch(name.to_owned())),
            "tag" => Some(GitRef::Tag(name.to_owned())),
            _ => None,
        }
    }

    /// Fetches the ref, and returns the local revision that names it.
    fn fetch_ref(&self, repository: &Repository, log: &mut dyn Write) -> Result<&'a str, Error> {
        const FETCHED: &str = "FETCH_HEAD";
        let url = &*self.remote.url;
        let shallow =
            ["fetch", "--depth=1", "--no-tags", "--no-recurse-submodules", "--", url, self.reference];
        if !could_be_a_commit(self.reference) {
            return match repository.run(&shallow).or_else(|failure| self.without_depth(repository, failure)) {
                Ok(()) => Ok(FETCHED),
                Err(Failure::Start(cause)) => Err(Failure::Start(cause).into_error("")),
                Err(failure) => Err(self
                    .missing_ref_error(repository)
                    .unwrap_or_else(|| failure.into_error(&self.describe("fetch")))),
            };
        }
        // The name may be a branch, or a full hash that the server allows fetching. Failure is expected, so it is not
        // logged.
        match repository.output(&shallow) {
            Ok(_) => return Ok(FETCHED),
            Err(Failure::Start(cause)) => return Err(Failure::Start(cause).into_error("")),
            Err(Failure::Status(_)) => {}
        }
        let _ = writeln!(log, "Looking for {} in the whole history.", escaped(self.reference));
        let everything = [
            "fetch",
            "--no-tags",
            "--no-recurse-submodules",
            "--",
            url,
            "+refs/heads/*:refs/heads/*",
            "+refs/tags/*:refs/tags/*",
        ];
        repository.run(&everything).map_err(|failure| failure.into_error(&self.describe("fetch")))?;
        match repository.output(&[
            "rev-parse",
            "--verify",
            "--quiet",
            &format!("{}^{{commit}}", self.reference),
        ]) {
            Ok(_) => Ok(self.reference),
            Err(failure) => Err(self
                .missing_ref_error(repository)
                .unwrap_or_else(|| failure.into_error(&self.describe("fetch")))),
        }
    }

    /// Retries without `--depth`, which dumb HTTP servers do not support.
    fn without_depth(&self, repository: &Repository, failure: Failure) -> Result<(), Failure> {
        let of_files = matches!(failure, Failure::Status(_)) && self.remote.url.starts_with("http");
        if !of_files || self.missing_ref_error(repository).is_some() {
            return Err(failure);
        }
        let fetch = ["fetch", "--no-tags", "--no-recurse-submodules", "--", &self.remote.url, self.reference];
        repository.run(&fetch)
    }

    /// Returns an error if the remote is reachable but lacks the ref.
    fn missing_ref_error(&self, repository: &Repository) -> Option<Error> {
        let listed = repository.output(&["ls-remote", "--", &self.remote.url]).ok()?;
        let listed = String::from_utf8_lossy(&listed);
        let refs: Vec<&str> =
            listed.lines().filter_map(|line| line.split_once('\t')).map(|(_, name)| name).collect();
        // Git's ref lookup order.
        let meant = ["", "refs/", "refs/tags/", "refs/heads/", "refs/remotes/"]
            .map(|folder| format!("{folder}{}", self.reference));
        if refs.iter().any(|name| meant.iter().any(|meant| meant == name)) {
            return None;
        }
        let known = refs
            .iter()
            .filter(|name| !name.ends_with("^{}"))
            .filter_map(|name| name.strip_prefix("refs/heads/").or_else(|| name.strip_prefix("refs/tags/")));
        Some(Error::NoSuchReference {
            url: without_credentials(&self.remote.url),
            reference: self.reference.to_owned(),
            known: known.map(str::to_owned).collect(),
        })
    }

    pub(crate) fn describe(&self, what: &str) -> String {
        format!("{what} {} from {}", escaped(self.reference), without_credentials(&self.remote.url))
    }
}

impl Repository {
    /// Exports a commit into the directory `below` of the configuration.
    pub(crate) fn unpack(
        &self,
        source: &GitSource<'_>,
        commit: &Commit,
        below: &Path,
        taking: &mut UnpackContext<'_>,
    ) -> Result<(), Error> {
        let doing = || source.describe("write out");
        // An installed LFS filter would download files before their sizes are checked.
        let settings =
            ["filter.lfs.process=", "filter.lfs.smudge=", "filter.lfs.required=false", "tar.umask=0022"];
        let mut command = self.command(settings.map(|setting| ["-c", setting]).as_flattened());
        command.args(["archive", "--format=tar", &commit.sha]);
        let mut child = KillOnDrop(
            command
                .stdout(Stdio::piped())
                .spawn()
                .map_err(|cause| Failure::Start(cause).into_error(&doing()))?,
        );
        let Some(stream) = child.0.stdout.take() else {
            return Err(Failure::Start(io::ErrorKind::BrokenPipe.into()).into_error(&doing()));
        };
        match unpack::tar(Path::new("the repository"), below, stream, taking) {
            Err(error @ Error::Archive { .. }) => {
                let status = child.0.wait().map_err(|cause| Failure::Start(cause).into_error(&doing()))?;
                Err(if status.success() { error } else { Failure::Status(status).into_error(&doing()) })
            }
            Err(error) => Err(error),
            Ok(()) => {
                let status = child.0.wait().map_err(|cause| Failure::Start(cause).into_error(&doing()))?;
                if status.success() { Ok(()) } else { Err(Failure::Status(status).into_error(&doing())) }
            }
        }
    }
}

fn url_error(url: &str) -> Option<&'static str> {
    match () {
        () if url.is_empty() => {
            Some("is empty; write `https://host/path.git`, `git@host:path.git` or an absolute path")
        }
        () if url.starts_with('-') => Some("begins with `-`, which git would read as an option; write a URL"),
        () if url.chars().any(char::is_control) => Some("contains control characters; write them as `%XX`"),
        () => None,
    }
}

/// Returns why `reference` is invalid under the rules of `git check-ref-format`. Refspecs and revisions such as
/// `main~1` are rejected.
pub fn reference_error(reference: &str) -> Option<&'static str> {
    let forbidden =
        |char: char| char.is_control() || matches!(char, ' ' | ':' | '~' | '^' | '?' | '*' | '[' | '\\');
    let wrong = reference.is_empty()
        || reference.starts_with(['-', '+', '/'])
        || reference.ends_with(['/', '.'])
        || reference.contains(forbidden)
        || ["..", "@{", "//", "/."].iter().any(|part| reference.contains(part));
    wrong.then_some("is not valid; write a branch, a tag, a full ref such as `refs/heads/main`, or a commit")
}

/// Whether `reference` looks like a full or abbreviated commit hash. A branch name can too.
fn could_be_a_commit(reference: &str) -> bool {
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
    fn of(revision: &str) -> Self {
        if revision.len() > 40 && could_be_a_commit(revision) { Self::Sha256 } else { Self::Sha1 }
    }

    const fn name(self) -> &'static str {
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

/// A bare repository for one commit.
#[derive(Debug)]
pub(crate) struct Repository {
    directory: TempDir,
    /// The environment variables that supply the remote's credentials.
    environment: Variables,
}

impl Repository {
    pub(crate) fn create(scratch: &Path, remote: &Remote, format: ObjectFormat) -> Result<Self, Error> {
        let unwritable = |cause| Error::Unwritable { path: scratch.to_owned(), cause };
        let directory = tempfile::Builder::new().prefix(".git-").tempdir_in(scratch).map_err(unwritable)?;
        let repository = Self {
            directory,
            environment: remote.environment(std::env::var("GIT_CONFIG_COUNT").ok().as_deref()),
        };
        repository
            .run(&["init", "--quiet", "--bare", "--template=", "--object-format", format.name()])
            .map_err(|failure| failure.into_error("start"))?;
        // Disable the export attributes, so that the archive matches a checkout.
        let info = repository.directory.path().join("info");
        fs::create_dir_all(&info).map_err(unwritable)?;
        fs::write(info.join("attributes"), "* -export-ignore -export-subst\n").map_err(unwritable)?;
        Ok(repository)
    }

    /// Adds `mirror` as an alternate object store, and returns whether it has the commit.
    fn borrow(&self, mirror: &Path, commit: &str) -> bool {
        let alternates = self.directory.path().join("objects/info/alternates");
        fs::write(alternates, mirror.join("objects").as_os_str().as_encoded_bytes()).is_ok()
            && self.output(&["cat-file", "-e", &format!("{commit}^{{tree}}")]).is_ok()
    }

    fn commit(&self, revision: &str) -> Result<Commit, Failure> {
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

    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = self.program("git");
        command.args(["-c", "protocol.ext.allow=never", "-c", "core.hooksPath=/dev/null"]);
        command.args(["-c", "gc.auto=0", "-c", "maintenance.auto=false"]);
        command.args(arguments);
        command
    }

    /// Builds a command that runs in this repository, with the remote's credentials.
    pub(crate) fn program(&self, name: &str) -> Command {
        let mut command = Command::new(name);
        command.env("GIT_DIR", self.path());
        // Keep the user's git config for its credentials, but drop variables that point to another repository.
        for name in [
            "GIT_WORK_TREE",
            "GIT_INDEX_FILE",
            "GIT_OBJECT_DIRECTORY",
            "GIT_ALTERNATE_OBJECT_DIRECTORIES",
            "GIT_COMMON_DIR",
            "GIT_NAMESPACE",
            "GIT_SHALLOW_FILE",
        ] {
            command.env_remove(name);
        }
        command.envs(self.environment.0.iter().map(|(name, value)| (name, value)));
        command.env("GIT_TERMINAL_PROMPT", "0").current_dir(self.directory.path()).stdin(Stdio::null());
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_options_and_refspecs() {
        for url in ["", "--upload-pack=touch /tmp/x", "-u", "https://host/\u{1b}"] {
            assert!(matches!(GitSource::new(url, "main"), Err(Error::Git { what: "url", .. })), "{url:?}");
        }
        for reference in
            ["", "-x", "+main", "a:b", "main~1", "main^", "a b", "a..b", "main@{1}", "/a", "a/", "a//b", "*"]
        {
            let found = GitSource::new("/r", reference);
            assert!(matches!(found, Err(Error::Git { what: "ref", .. })), "{reference:?}");
        }
        assert!(GitSource::new("git@host:a.git", "refs/heads/x").is_ok());
    }

    #[test]
    fn errors_omit_password() {
        let error = GitSource::new("https://u:s3cret@host/a", "-x").unwrap_err().to_string();
        assert!(!error.contains("s3cret"), "{error}");
        let error = GitSource::new("https://u:s3cret@host/\u{7}", "main").unwrap_err().to_string();
        assert!(!error.contains("s3cret"), "{error}");
    }
}
