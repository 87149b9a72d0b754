//! The entries of a commit, from `git ls-tree`.

use std::ffi::OsStr;
use std::io::{self, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::process::Stdio;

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

pub(crate) struct Listed<'a> {
    pub(crate) mode: &'a str,
    pub(crate) object: &'a str,
    /// Not validated.
    pub(crate) path: &'a Path,
}

impl Listed<'_> {
    /// Git does not check the names in a tree that it fetches.
    pub(crate) fn checked_path(&self) -> Result<&Path, Error> {
        let mut names = self.path.as_os_str().as_bytes().split(|byte| *byte == b'/');
        let is_normal = names.all(|name| !matches!(name, b"" | b"." | b".."));
        if is_normal { Ok(self.path) } else { Err(Error::EntryEscapes { path: self.path.to_owned() }) }
    }

    pub(crate) fn is_submodule(&self) -> bool {
        self.mode == "160000"
    }

    /// A submodule is an empty directory until it is fetched.
    pub(crate) fn is_directory(&self) -> bool {
        self.mode == "040000" || self.is_submodule()
    }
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
    pub(crate) fn iter(&self) -> impl Iterator<Item = Listed<'_>> {
        let mut rest = self.0.as_slice();
        std::iter::from_fn(move || {
            // MODE TYPE OBJECT <tab> PATH <NUL>
            let line = std::ffi::CStr::from_bytes_until_nul(rest).ok()?.to_bytes();
            rest = &rest[line.len() + 1..];
            let (about, path) = line.split_at(line.iter().position(|byte| *byte == b'\t')?);
            let (mode, about) = str::from_utf8(about).ok()?.split_once(' ')?;
            Some(Listed {
                mode,
                object: about.split_once(' ')?.1,
                path: Path::new(OsStr::from_bytes(&path[1..])),
            })
        })
    }
}
