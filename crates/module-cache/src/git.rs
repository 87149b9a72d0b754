//! The git commands. Their error output is discarded, because the engine repeats whatever fails and reports it.

use std::ffi::OsStr;
use std::fs;
use std::io::{self, Read as _};
use std::path::Path;
use std::process::Stdio;

use cli_config::Environment;

use crate::error::Bypass;
use crate::package::Package;
use crate::refs::{Refs, Revision};

const MAX_OUTPUT_BYTES: u64 = 16 << 20;
const MAX_PACKAGE_BYTES: u64 = 64 << 20;
const MAX_PACKAGE_FILES: usize = 20_000;

pub(crate) struct Git<'e> {
    pub(crate) environment: &'e Environment,
}

impl Git<'_> {
    /// Lists the default branch, or else all branches and tags. This also checks the run's credentials.
    pub(crate) fn list(&self, url: &str, default_branch: bool) -> Result<Refs, Bypass> {
        let arguments: &[&str] =
            if default_branch { &["--", url, "HEAD"] } else { &["--heads", "--tags", "--", url] };
        let listing = self.run(&[], "ls-remote", arguments).map_err(Bypass::failed("list the repository"))?;
        let listing = listing.ok_or_else(|| Bypass::unsupported("its repository has too many refs"))?;
        Ok(Refs::parse(&String::from_utf8_lossy(&listing)))
    }

    /// Downloads a commit through the temporary directory `scratch`.
    pub(crate) fn download(&self, url: &str, revision: &Revision, scratch: &Path) -> Result<Package, Bypass> {
        let package = files::remove_tree(scratch).and_then(|()| self.check_out(url, revision, scratch));
        files::remove_tree(scratch).and(package).map_err(Bypass::failed("download the commit"))
    }

    fn check_out(&self, url: &str, revision: &Revision, scratch: &Path) -> io::Result<Package> {
        let (repository, tree) = (scratch.join("repository"), scratch.join("tree"));
        fs::create_dir_all(repository.join("info"))?;
        fs::create_dir(&tree)?;
        fs::write(repository.join("info/attributes"), "* -filter\n")?;
        let location =
            ["--git-dir".as_ref(), repository.as_os_str(), "--work-tree".as_ref(), tree.as_os_str()];
        let git = |command, arguments: &[&str]| self.run(&location, command, arguments);
        git("init", &["--quiet", "--template="])?;
        let fetch = ["--quiet", "--no-tags", "--no-recurse-submodules"];
        let wanted: &[&str] = match revision {
            Revision::Tip { name, .. } => &["--depth=1", "--", url, &format!("{name}:refs/wanted")],
            Revision::Ancestor { .. } => {
                &["--", url, "refs/heads/*:refs/remotes/origin/*", "refs/tags/*:refs/tags/*"]
            }
        };
        git("fetch", &[&fetch, wanted].concat())?;
        // Git has verified the objects against their hashes, so no server can substitute other files.
        let commit = format!("{}^{{commit}}", revision.commit());
        let listing = git("ls-tree", &["-r", "-l", "-z", &commit])?;
        if let Some(reason) = listing.map_or(Some(TOO_LARGE), |listing| refusal(&listing)) {
            return Ok(Package::refused(reason));
        }
        git("checkout", &["--quiet", "--force", "--detach", &commit])?;
        let package = Package::read(&tree)?;
        Ok(if package.has_filters() {
            Package::refused("it uses Git LFS or another filter")
        } else {
            package
        })
    }

    /// Returns the standard output, or `None` if it is too long.
    fn run(&self, location: &[&OsStr], command: &str, arguments: &[&str]) -> io::Result<Option<Vec<u8>>> {
        let mut git = git::isolated(self.environment.get("PATH").map(OsStr::new));
        git.args(location).arg(command).args(arguments).envs(self.environment);
        let mut child = git.stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
        let mut output = Vec::new();
        // Closing the pipe ends a command that has more to write.
        let read = child.stdout.take().map(|pipe| pipe.take(MAX_OUTPUT_BYTES).read_to_end(&mut output));
        let status = child.wait()?;
        match read.transpose()? {
            Some(bytes) if bytes as u64 == MAX_OUTPUT_BYTES => Ok(None),
            _ if status.success() => Ok(Some(output)),
            _ => Err(io::Error::other(format!("git {command} failed"))),
        }
    }
}

const TOO_LARGE: &str = "it is too large";

/// Why a commit cannot be cached, given its `git ls-tree -r -l -z`.
fn refusal(listing: &[u8]) -> Option<&'static str> {
    let mut bytes = 0_u64;
    for (index, entry) in git::tree_entries(listing).enumerate() {
        if entry.path.to_str().is_none() {
            return Some("a file name is not valid UTF-8");
        }
        // Only submodules have no size.
        let Some(size) = entry.size else { return Some("it has submodules") };
        bytes = bytes.saturating_add(size);
        if bytes > MAX_PACKAGE_BYTES || index >= MAX_PACKAGE_FILES {
            return Some(TOO_LARGE);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn size_and_number_of_files_are_limited() {
        let of =
            |size: u64, count| refusal(format!("100644 blob abc {size:7}\tname\0").repeat(count).as_bytes());
        assert_eq!(of(MAX_PACKAGE_BYTES / 2, 2), None);
        assert_eq!(of(MAX_PACKAGE_BYTES / 2, 3), Some(TOO_LARGE));
        assert_eq!(of(0, MAX_PACKAGE_FILES + 1), Some(TOO_LARGE));
    }
}
