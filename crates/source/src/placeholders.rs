//! Detects incomplete checkouts: Git LFS pointers, files still encrypted by git-crypt, and empty submodule directories.
//!
//! Terraform would treat these placeholders as real content, and change or destroy resources. They are therefore
//! errors, except for LFS pointers in the documentation of downloaded modules.

use std::collections::HashSet;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read as _, Write};
use std::path::{Path, PathBuf};

use crate::display::display_path;
use crate::entry::Entry;
use crate::error::{Error, Placeholder};
use crate::lfs_pointer::{MAX_POINTER_BYTES, is_pointer};
use crate::submodules::mappings_in;
use crate::tree::FetchedTree;

const DOCUMENTATION_DIRECTORIES: [&str; 9] =
    [".github", "_docs", "doc", "docs", "documentation", "example", "examples", "test", "tests"];
const DOCUMENTATION_EXTENSIONS: [&str; 15] = [
    "docx", "drawio", "gif", "jpeg", "jpg", "md", "mov", "mp4", "pdf", "png", "pptx", "psd", "svg", "webm",
    "webp",
];

fn detect(file: &Path) -> io::Result<Option<Placeholder>> {
    let mut beginning = Vec::new();
    File::open(file)?.take(MAX_POINTER_BYTES).read_to_end(&mut beginning)?;
    Ok(match () {
        () if is_pointer(&beginning) => Some(Placeholder::LfsPointer),
        () if beginning.starts_with(b"\0GITCRYPT\0") => Some(Placeholder::Encrypted),
        () => None,
    })
}

/// Fails on the first placeholder. `fetched` means that Signalbox handled the submodules, so empty directories are
/// intended.
pub(crate) fn check(taken: &FetchedTree, fetched: bool, log: &mut dyn Write) -> Result<(), Error> {
    let mut documentation = Vec::new();
    for (path, entry) in &taken.entries {
        if matches!(entry, Entry::File { .. }) {
            let read = detect(&taken.work.join(path));
            let found = read.map_err(|cause| Error::Copy { path: path.clone(), cause })?;
            if found == Some(Placeholder::LfsPointer) && is_module_documentation(path) {
                documentation.push(path.as_path());
            } else if let Some(of) = found {
                return Err(Error::NotCheckedOut { path: path.clone(), of });
            }
        }
    }
    if let Some(first) = documentation.first() {
        refuse_linked(taken, &documentation)?;
        let (count, first) = (text::count(documentation.len(), "Git LFS pointer"), display_path(first));
        let _ = writeln!(log, "Downloaded modules have {count} in their documentation, such as {first}.");
    }
    let of_git = |path: &&PathBuf| path.file_name().is_some_and(|name| name == ".gitmodules");
    if fetched {
        return Ok(());
    }
    for gitmodules in taken.entries.keys().filter(of_git) {
        let above = gitmodules.parent().unwrap_or(Path::new(""));
        for mapping in mappings_in(&taken.work.join(gitmodules)) {
            let path = above.join(&mapping.path);
            if !mapping.is_skipped && is_empty(taken, &path) {
                return Err(Error::Submodule { path, reason: EMPTY.to_owned() });
            }
        }
    }
    Ok(())
}

fn is_downloaded(path: &Path) -> bool {
    path.iter().any(|name| name == ".terraform")
}

/// Examples and tests count as documentation.
fn is_module_documentation(path: &Path) -> bool {
    let is_among = |name: &OsStr, names: &[&str]| names.iter().any(|known| name.eq_ignore_ascii_case(known));
    // The names after `.terraform/modules/KEY`.
    let mut inside = path.iter().skip_while(|name| *name != ".terraform").skip(3);
    inside.any(|name| is_among(name, &DOCUMENTATION_DIRECTORIES))
        || (is_downloaded(path) && path.extension().is_some_and(|it| is_among(it, &DOCUMENTATION_EXTENSIONS)))
}

/// A link to a downloaded pointer makes it one of the user's own files.
fn refuse_linked(taken: &FetchedTree, pointers: &[&Path]) -> Result<(), Error> {
    let work = taken.work.canonicalize().unwrap_or_else(|_| taken.work.clone());
    let links = taken
        .entries
        .iter()
        .filter(|(path, entry)| matches!(entry, Entry::Link { .. }) && !is_downloaded(path));
    let targets: HashSet<_> = links.filter_map(|(path, _)| work.join(path).canonicalize().ok()).collect();
    let is_target = |path: &Path| is_downloaded(path) && targets.contains(&work.join(path));
    match pointers.iter().find(|path| path.ancestors().any(is_target)) {
        Some(path) => Err(Error::NotCheckedOut { path: path.to_path_buf(), of: Placeholder::LfsPointer }),
        None => Ok(()),
    }
}

const EMPTY: &str = "its folder is empty: run `git submodule update --init --recursive` in the working copy that this comes from";

fn is_empty(taken: &FetchedTree, directory: &Path) -> bool {
    let mut inside = taken.entries.range(directory.to_owned()..);
    inside.next().is_some_and(|(path, entry)| path == directory && *entry == Entry::Directory)
        && inside.next().is_none_or(|(path, _)| !path.starts_with(directory))
}
