//! Unpacks a tar stream from an upload or from `git archive`.

use std::cell::Cell;
use std::collections::HashMap;
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};
use std::rc::Rc;

use checkout::{Checksum, Editor, Entries};
use tar::EntryType;

use crate::error::{Error, Kind};
use crate::evidence::{Content, FoundState};
use crate::gzip::Gunzip;
use crate::ignore::Verdict;
use crate::lfs_pointer::{MAX_POINTER_BYTES, PointerFile, is_pointer};
use crate::long_names::LongNames;
use crate::request::Limits;
use crate::selection::Selection;
use crate::tree::{Tree, read_start};

/// The allowance per entry for headers, padding and a long name.
const MAX_ENTRY_OVERHEAD: u64 = 8 * 1024;

/// The destination, filter and limits for unpacking.
pub(crate) struct UnpackContext<'a> {
    pub(crate) limits: Limits,
    pub(crate) selection: &'a Selection,
    pub(crate) tree: &'a mut Tree,
    /// Collects the excluded state files.
    pub(crate) excluded_states: &'a mut Vec<FoundState>,
}

/// What to take from the output of `git archive`.
#[derive(Default)]
pub(crate) struct Export {
    /// The files and links that the tree lacks, each with its origin.
    pub(crate) wanted: HashMap<PathBuf, Option<Checksum>>,
    /// Collects the Git LFS pointers, which are not written.
    pub(crate) pointers: Vec<PointerFile>,
}

/// Validates an uploaded `.tar.gz` without writing it, so that the upload fails instead of a later run.
///
/// # Errors
/// The archive errors that [`fetch`](crate::fetch) would return.
pub fn validate_archive(packed: impl Read, limits: Limits) -> Result<(), Error> {
    upload(packed, Editor::dry_run(), limits)
}

/// Validates a `.tar.gz`, and unpacks it into an existing empty directory.
///
/// # Errors
/// The archive errors that [`fetch`](crate::fetch) would return.
pub fn unpack(packed: impl Read, into: &Path, limits: Limits) -> Result<(), Error> {
    upload(packed, Editor::new(into.to_owned(), Entries::default()), limits)
}

fn upload(packed: impl Read, editor: Editor, limits: Limits) -> Result<(), Error> {
    let selection = Selection { installed_modules: true, ..Selection::default() };
    let mut tree = Tree::new(editor, limits);
    let mut taking =
        UnpackContext { limits, selection: &selection, tree: &mut tree, excluded_states: &mut Vec::new() };
    archive(Path::new("the upload"), packed, &mut taking)?;
    tree.finish().map(drop)
}

/// Unpacks a `.tar.gz`.
pub(crate) fn archive(path: &Path, file: impl Read, taking: &mut UnpackContext<'_>) -> Result<(), Error> {
    tar(path, Path::new(""), Gunzip::new(file), taking, None)
}

/// Unpacks a tar stream into the directory `below` of the configuration. `path` names the stream in errors.
pub(crate) fn tar(
    path: &Path,
    below: &Path,
    stream: impl Read,
    taking: &mut UnpackContext<'_>,
    export: Option<&mut Export>,
) -> Result<(), Error> {
    let limits = taking.limits;
    let stopped = Rc::new(Cell::new(false));
    let max = limits.max_bytes.saturating_add(limits.max_files.saturating_mul(MAX_ENTRY_OVERHEAD));
    let guard = LimitedReader { inner: stream, count: 0, limit: max, stopped: stopped.clone() };
    let mut archive = tar::Archive::new(LongNames::new(guard));
    let broken = |cause| Error::Archive { path: path.to_owned(), cause };
    let result = entries(&mut archive, &broken, below, taking, export).and_then(|()| {
        // Read to the end, to verify the gzip checksum.
        io::copy(&mut archive.into_inner().into_inner(), &mut io::sink()).map(drop).map_err(broken)
    });
    match (stopped.get(), result) {
        (true, Err(_)) => Err(Error::Stream { limit: max }),
        (_, Err(Error::Copy { cause, .. })) if is_broken_stream(&cause) => Err(broken(cause)),
        (_, result) => result,
    }
}

fn entries(
    archive: &mut tar::Archive<impl Read>,
    broken: &impl Fn(io::Error) -> Error,
    below: &Path,
    UnpackContext { selection, tree, excluded_states: left, .. }: &mut UnpackContext<'_>,
    mut export: Option<&mut Export>,
) -> Result<(), Error> {
    for entry in archive.entries().map_err(broken)? {
        let mut entry = entry.map_err(broken)?;
        let kind = entry.header().entry_type();
        if kind == EntryType::XGlobalHeader {
            continue;
        }
        let path = below.join(inside(&entry.path().map_err(broken)?)?);
        if path.as_os_str().is_empty() && kind == EntryType::Directory {
            continue;
        }
        let origin = match export.as_ref().map(|export| export.wanted.get(&path)) {
            Some(None) => continue,
            origin => origin.flatten().copied().flatten(),
        };
        match selection.verdict(&path, kind == EntryType::Directory) {
            Verdict::Include => {}
            Verdict::ExcludeButDescend => continue,
            Verdict::Exclude => {
                if selection.is_state(&path) && kind != EntryType::Directory {
                    left.push(FoundState { path, content: Content::read(&mut entry) });
                }
                continue;
            }
        }
        match kind {
            _ if is_sparse(&mut entry).map_err(broken)? => {
                return Err(Error::Kind { path, kind: Kind::Special });
            }
            EntryType::Regular | EntryType::Continuous => {
                let mode = entry.header().mode().map_err(broken)?;
                let size = entry.size();
                let mut start = Vec::new();
                if let Some(export) = export.as_mut().filter(|_| size <= MAX_POINTER_BYTES) {
                    start = read_start(&path, &mut entry)?;
                    if is_pointer(&start) {
                        export.pointers.push(PointerFile { path, mode, content: start });
                        continue;
                    }
                }
                if tree.file(&path, mode, size, origin, &mut start.as_slice().chain(entry))? != size {
                    return Err(broken(io::Error::new(io::ErrorKind::UnexpectedEof, "it ends too early")));
                }
            }
            EntryType::Directory => tree.directory(&path)?,
            EntryType::Symlink => {
                let target = entry.link_name().map_err(broken)?.unwrap_or_default().into_owned();
                tree.link(&path, target, origin)?;
            }
            EntryType::Link => {
                let target = inside(&entry.link_name().map_err(broken)?.unwrap_or_default())?;
                tree.copy(&below.join(target), &path)?;
            }
            EntryType::Fifo => return Err(Error::Kind { path, kind: Kind::Fifo }),
            EntryType::Char | EntryType::Block => return Err(Error::Kind { path, kind: Kind::Device }),
            _ => return Err(Error::Kind { path, kind: Kind::Special }),
        }
    }
    Ok(())
}

/// Normalizes an entry's path, and rejects absolute paths and `..`.
fn inside(path: &Path) -> Result<PathBuf, Error> {
    let mut inside = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::Normal(name) => inside.push(name),
            Component::Prefix(_) | Component::RootDir | Component::ParentDir => {
                return Err(Error::EntryEscapes { path: path.to_owned() });
            }
        }
    }
    Ok(inside)
}

/// Whether an error indicates a corrupt gzip or tar stream, rather than a problem such as a full disk.
fn is_broken_stream(cause: &io::Error) -> bool {
    matches!(
        cause.kind(),
        io::ErrorKind::UnexpectedEof
            | io::ErrorKind::InvalidData
            | io::ErrorKind::InvalidInput
            | io::ErrorKind::Other
    )
}

/// Whether the entry is a PAX sparse file, whose name and content the decoder would misread.
fn is_sparse(entry: &mut tar::Entry<'_, impl Read>) -> io::Result<bool> {
    let mut extensions = entry.pax_extensions()?.into_iter().flatten().flatten();
    Ok(extensions.any(|extension| extension.key_bytes().starts_with(b"GNU.sparse.")))
}

/// Limits the total length of a stream, including excluded entries and headers.
struct LimitedReader<R> {
    inner: R,
    count: u64,
    limit: u64,
    stopped: Rc<Cell<bool>>,
}

impl<R: Read> Read for LimitedReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.count += count as u64;
        if self.count <= self.limit {
            return Ok(count);
        }
        self.stopped.set(true);
        Err(io::Error::other("it is too long"))
    }
}
