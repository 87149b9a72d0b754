//! The entries of a commit, from `git ls-tree`.

use std::io::{self, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::process::Stdio;

use git::TreeEntry;

use crate::error::Error;
use crate::repository::{Failure, KillOnDrop, Repository};
use crate::request::Limits;

/// The allowance per permitted file. A few kilobytes of trees can list billions of files.
const BYTES_PER_FILE: u64 = 512;
/// Ignored files are listed too.
const MIN_LIMIT: u64 = 64 << 20;

/// All entries of a commit, with its directories.
#[derive(Debug)]
pub(crate) struct Listing(Vec<u8>);

/// An entry's path, unless it leads out of its tree.
pub(crate) fn checked_path<'a>(entry: &TreeEntry<'a>) -> Result<&'a Path, Error> {
    let mut names = entry.path.as_os_str().as_bytes().split(|byte| *byte == b'/');
    let is_normal = names.all(|name| !matches!(name, b"" | b"." | b".."));
    if is_normal { Ok(entry.path) } else { Err(Error::EntryEscapes { path: entry.path.to_owned() }) }
}

impl Listing {
    /// `doing` describes the operation in errors.
    pub(crate) fn read(
        repository: &Repository,
        commit: &str,
        limits: Limits,
        doing: &str,
    ) -> Result<Self, Error> {
        let not_started = |cause: io::Error| Failure::Start(cause).into_error(doing);
        let mut command = repository.command(&["ls-tree", "-r", "-t", "-z", "--full-tree", commit]);
        let mut child = KillOnDrop(command.stdout(Stdio::piped()).spawn().map_err(not_started)?);
        let (limit, mut listing) =
            (limits.max_files.saturating_mul(BYTES_PER_FILE).max(MIN_LIMIT), Self(Vec::new()));
        if let Some(output) = child.0.stdout.take()
            && output.take(limit).read_to_end(&mut listing.0).map_err(not_started)? as u64 == limit
        {
            let path = listing.iter().last().map(|listed| listed.path.to_owned()).unwrap_or_default();
            return Err(Error::TooMany { limit: limits.max_files, path });
        }
        match child.0.wait().map_err(not_started)? {
            status if status.success() => Ok(listing),
            status => Err(Failure::Status(status).into_error(doing)),
        }
    }

    /// Each directory comes before its contents.
    pub(crate) fn iter(&self) -> impl Iterator<Item = TreeEntry<'_>> {
        git::tree_entries(&self.0)
    }
}
