//! Writes the files of a fetched commit that the tree does not have yet.
//!
//! `git archive` needs no work tree, so no hook runs and nothing is written through a symlink. Its output passes the same checks
//! as an upload. With [submodules](crate::submodules) and [Git LFS](crate::lfs), the result matches `git clone
//! --recurse-submodules`.

use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::process::Stdio;

use checkout::{Checksum, checksum};

use crate::error::Error;
use crate::git::{FetchedCommit, GitSource};
use crate::ignore::Verdict;
use crate::lfs;
use crate::listing::checked_path;
use crate::repository::{Failure, KillOnDrop};
use crate::unpack::{self, Export, UnpackContext};

/// Git compares every file with every named path, so beyond this many the whole commit is cheaper.
const MAX_NAMED_PATHS: usize = 400;

/// Exports a commit into the directory `below` of the configuration.
pub(crate) fn export(
    source: &GitSource<'_>,
    fetched: &FetchedCommit,
    below: &Path,
    taking: &mut UnpackContext<'_>,
    scratch: &Path,
    log: &mut dyn Write,
) -> Result<(), Error> {
    let conversions = conversions(fetched);
    let (mut export, mut named, mut has_reused) = (Export::default(), Vec::new(), false);
    for listed in fetched.listing.iter() {
        let path = below.join(checked_path(&listed)?);
        let origin = conversions.and_then(|conversions| origin(conversions, &listed));
        match (taking.selection.verdict(&path, listed.is_directory()), listed.is_directory()) {
            (Verdict::Include, true) => taking.tree.directory(&path)?,
            (Verdict::Include, false)
                if taking.tree.reuse(&path, |it| origin.is_some() && it.origin == origin)? =>
            {
                has_reused = true;
            }
            // An excluded state is read, to tell whether the run would ignore it.
            (verdict, false) if verdict == Verdict::Include || taking.selection.is_state(&path) => {
                named.push(listed.path);
                export.wanted.insert(path, origin);
            }
            _ => {}
        }
    }
    if !named.is_empty() {
        let named = if has_reused && named.len() <= MAX_NAMED_PATHS { &named[..] } else { &[] };
        archive(source, fetched, named, below, taking, &mut export)?;
    }
    lfs::fetch(source, fetched, export.pointers, taking.tree, scratch, log)
}

/// Combines 160 bits of the object's name with its mode and the start of `conversions`. Hashing them for every file would take a
/// tenth of the fetch.
fn origin(mut conversions: Checksum, listed: &git::TreeEntry<'_>) -> Option<Checksum> {
    let (about, object) = conversions.split_at_mut(12);
    about[10..].copy_from_slice(&u16::from_str_radix(listed.mode, 8).ok()?.to_le_bytes());
    hex::decode_to_slice(listed.object.get(..2 * object.len())?, object).ok()?;
    Some(conversions)
}

fn name(path: &Path) -> &[u8] {
    path.as_os_str().as_bytes()
}

fn attribute_files(fetched: &FetchedCommit) -> impl Iterator<Item = git::TreeEntry<'_>> {
    fetched.listing.iter().filter(|listed| name(listed.path).ends_with(b".gitattributes"))
}

/// Identifies everything besides a file's object that decides its content. `None` if a filter program may.
fn conversions(fetched: &FetchedCommit) -> Option<Checksum> {
    let mut inputs = Vec::from_iter(fetched.conversion_settings.as_ref()?.iter().map(Vec::as_slice));
    for listed in attribute_files(fetched) {
        inputs.extend([name(listed.path), listed.object.as_bytes()]);
    }
    Some(checksum(&inputs))
}

/// Unpacks `git archive` of the `named` paths, or of the whole commit if there are none.
fn archive(
    source: &GitSource<'_>,
    fetched: &FetchedCommit,
    named: &[&Path],
    below: &Path,
    taking: &mut UnpackContext<'_>,
    export: &mut Export,
) -> Result<(), Error> {
    let failed = |failure: Failure| failure.into_error(&source.describe("write out"));
    // An installed LFS filter would download files before their sizes are checked.
    let settings =
        ["filter.lfs.process=", "filter.lfs.smudge=", "filter.lfs.required=false", "tar.umask=0022"];
    let mut command = fetched.repository.command(settings.map(|setting| ["-c", setting]).as_flattened());
    command.args(["--literal-pathspecs", "archive", "--format=tar"]);
    // Git otherwise reads every tree of the commit to find attributes. A bare repository has none in a work tree.
    command.args(attribute_files(fetched).next().is_none().then_some("--worktree-attributes"));
    command.args(["--", &fetched.commit.sha]).args(named);
    let mut child =
        KillOnDrop(command.stdout(Stdio::piped()).spawn().map_err(|cause| failed(Failure::Start(cause)))?);
    let stream =
        child.0.stdout.take().ok_or_else(|| failed(Failure::Start(io::ErrorKind::BrokenPipe.into())))?;
    let unpacked = unpack::tar(Path::new("the repository"), below, stream, taking, Some(export));
    // A broken stream is explained by git's failure.
    if matches!(unpacked, Ok(()) | Err(Error::Archive { .. })) {
        let status = child.0.wait().map_err(|cause| failed(Failure::Start(cause)))?;
        if !status.success() {
            return Err(failed(Failure::Status(status)));
        }
    }
    unpacked
}
