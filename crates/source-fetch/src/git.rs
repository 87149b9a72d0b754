//! Fetches a configuration from a git repository.
//!
//! The commit is fetched into a bare repository, shallowly if the server allows it, and then [exported](crate::export). Git's
//! own output goes to the log.

use std::ffi::OsString;
use std::fs;
use std::io::Write;
use std::os::unix::ffi::OsStringExt;
use std::path::Path;

use text::escaped;

use crate::display::display_url;
use crate::error::Error;
use crate::ignore::{self, IgnoreRules};
use crate::listing::Listing;
use crate::remote::Remote;
use crate::report::{Commit, GitRef};
use crate::repository::{Failure, ObjectFormat, Repository, could_be_a_commit};
use crate::request::Limits;

const FETCHED: &str = "FETCH_HEAD";

/// Where a fetch finds and stores objects.
#[derive(Clone, Copy)]
pub(crate) struct Storage<'a> {
    /// The directory for temporary repositories.
    pub(crate) scratch: &'a Path,
    /// A repository that may already have the commit.
    pub(crate) mirror: Option<&'a Path>,
    /// A directory that the next fetch of this remote receives.
    pub(crate) cache: Option<&'a Path>,
}

/// A validated repository URL and ref.
#[derive(Debug)]
pub(crate) struct GitSource<'a> {
    pub(crate) remote: Remote,
    pub(crate) reference: &'a str,
}

/// A fetched commit.
#[derive(Debug)]
pub(crate) struct FetchedCommit {
    pub(crate) repository: Repository,
    pub(crate) commit: Commit,
    pub(crate) listing: Listing,
    /// See [`Repository::conversion_settings`].
    pub(crate) conversion_settings: Option<Vec<Vec<u8>>>,
    /// Whether it came from a mirror, so that the remote has not checked any credentials.
    pub(crate) is_mirrored: bool,
}

impl<'a> GitSource<'a> {
    pub(crate) fn new(url: &str, reference: &'a str) -> Result<Self, Error> {
        let wrong = |reason| Error::Git { what: "url", value: display_url(url), reason };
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

    /// Fetches the commit, and lists its files.
    pub(crate) fn fetch(
        &self,
        storage: Storage<'_>,
        limits: Limits,
        log: &mut dyn Write,
    ) -> Result<FetchedCommit, Error> {
        let mirrored = match storage.mirror {
            Some(mirror) => Some(self.temporary(storage.scratch)?)
                .filter(|repository| repository.borrow(mirror, self.reference)),
            None => None,
        };
        let is_mirrored = mirrored.is_some();
        let (repository, revision) = match mirrored {
            Some(repository) => (repository, self.reference),
            None => self.download(storage, log)?,
        };
        repository.set_last(None);
        let commit =
            repository.commit(revision).map_err(|failure| failure.into_error(&self.describe("read")))?;
        let listing = Listing::read(&repository, &commit.sha, limits, &self.describe("read"))?;
        repository.set_last(Some(&commit.sha));
        let conversion_settings = repository.conversion_settings();
        Ok(FetchedCommit { repository, commit, listing, conversion_settings, is_mirrored })
    }

    /// An empty repository that is deleted on drop.
    pub(crate) fn temporary(&self, scratch: &Path) -> Result<Repository, Error> {
        Repository::temporary(scratch, &self.remote, ObjectFormat::of(self.reference))
    }

    /// Returns a repository with the commit, and the revision that names it there.
    fn download(&self, storage: Storage<'_>, log: &mut dyn Write) -> Result<(Repository, &'a str), Error> {
        // Git does not ask the remote for a commit that it has, so the credentials would go unchecked.
        let cache = storage.cache.filter(|_| !could_be_a_commit(self.reference));
        let cached = cache.and_then(|cache| Repository::cached(cache, &self.remote));
        if let Some(repository) = cached.filter(|repository| repository.output(&self.shallow_fetch()).is_ok())
        {
            return Ok((repository, FETCHED));
        }
        let create = |format| match cache {
            Some(cache) => Repository::create(cache, &self.remote, format),
            None => Repository::temporary(storage.scratch, &self.remote, format),
        };
        let format = ObjectFormat::of(self.reference);
        let mut repository = create(format)?;
        let revision = match self.fetch_ref(&repository, log) {
            Err(error @ Error::GitFailed { .. }) => {
                let other = self.remote_format(&repository).filter(|other| *other != format).ok_or(error)?;
                let _ = writeln!(log, "The repository uses {}. Fetching again in that format.", other.name());
                repository = create(other)?;
                self.fetch_ref(&repository, log)?
            }
            fetched => fetched?,
        };
        Ok((repository, revision))
    }

    /// Reads the commit's `.terraformignore`, if any.
    pub(crate) fn ignore_rules(&self, fetched: &FetchedCommit) -> Result<IgnoreRules, Error> {
        let content = || {
            let file = format!("{}:{}", fetched.commit.sha, ignore::FILE_NAME);
            let read = fetched.repository.output(&["cat-file", "blob", &file]);
            read.map_err(|failure| failure.into_error(&self.describe("read")))
        };
        let listed = fetched.listing.iter().find(|listed| listed.path.as_os_str() == ignore::FILE_NAME);
        match listed.map(|listed| listed.mode) {
            Some("100644" | "100755") => ignore::read(content()?.as_slice()),
            Some("120000") => Err(ignore::must_be_a_file(Path::new(&OsString::from_vec(content()?)))),
            _ => Ok(IgnoreRules::default()),
        }
    }

    /// Whether the remote accepts this fetch's credentials.
    pub(crate) fn is_readable(&self, fetched: &FetchedCommit) -> bool {
        !fetched.is_mirrored
            || fetched.repository.output(&["ls-remote", "--", &self.remote.url, "HEAD"]).is_ok()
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
        let record = fs::read_to_string(fetched.repository.path().join("FETCH_HEAD")).ok()?;
        let (kind, rest) = record.split('\t').nth(2)?.split_once(" '")?;
        let (name, _) = rest.split_once("' of ").filter(|(name, _)| self.reference.ends_with(name))?;
        match kind {
            "branch" => Some(GitRef::Branch(name.to_owned())),
            "tag" => Some(GitRef::Tag(name.to_owned())),
            _ => None,
        }
    }

    fn shallow_fetch(&self) -> [&str; 7] {
        ["fetch", "--depth=1", "--no-tags", "--no-recurse-submodules", "--", &self.remote.url, self.reference]
    }

    /// Fetches the ref, and returns the local revision that names it.
    fn fetch_ref(&self, repository: &Repository, log: &mut dyn Write) -> Result<&'a str, Error> {
        let url = &*self.remote.url;
        let shallow = self.shallow_fetch();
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
            url: display_url(&self.remote.url),
            reference: self.reference.to_owned(),
            known: known.map(str::to_owned).collect(),
        })
    }

    pub(crate) fn describe(&self, what: &str) -> String {
        format!("{what} {} from {}", escaped(self.reference), display_url(&self.remote.url))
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
