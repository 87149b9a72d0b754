//! Detects incomplete checkouts: Git LFS pointers, files still encrypted by git-crypt, and empty submodule directories.
//!
//! Terraform would treat these placeholders as real content, and change or destroy resources. They are therefore
//! withheld, except for LFS pointers in the documentation of downloaded modules.

use std::collections::HashSet;
use std::ffi::OsStr;
use std::io::Write;
use std::path::{Path, PathBuf};

use checkout::Node;

use crate::display::display_path;
use crate::error::{Error, Placeholder};
use crate::submodules::mappings_in;
use crate::tree::{FetchedTree, Tree};
use crate::withheld::Withheld;

const DOCUMENTATION_DIRECTORIES: [&str; 9] =
    [".github", "_docs", "doc", "docs", "documentation", "example", "examples", "test", "tests"];
const DOCUMENTATION_EXTENSIONS: [&str; 15] = [
    "docx", "drawio", "gif", "jpeg", "jpg", "md", "mov", "mp4", "pdf", "png", "pptx", "psd", "svg", "webm",
    "webp",
];

/// Withholds the placeholders, and completes the tree.
pub(crate) fn finish(mut tree: Tree, log: &mut dyn Write) -> Result<FetchedTree, Error> {
    let mut documentation = Vec::new();
    for (path, found) in tree.take_placeholders() {
        match found {
            Placeholder::LfsPointer if is_module_documentation(&path) => documentation.push(path),
            Placeholder::LfsPointer => tree.withhold(&path, Withheld::LfsPointer, None)?,
            Placeholder::Encrypted => tree.withhold(&path, Withheld::Encrypted, None)?,
        }
    }
    let taken = tree.finish()?;
    documentation.sort();
    if let Some(first) = documentation.first() {
        refuse_linked(&taken, &documentation)?;
        let (count, first) = (text::count(documentation.len(), "Git LFS pointer"), display_path(first));
        let _ = writeln!(log, "Downloaded modules have {count} in their documentation, such as {first}.");
    }
    Ok(taken)
}

/// Withholds the submodules that a working copy has not checked out.
pub(crate) fn withhold_empty_submodules(tree: &mut Tree) -> Result<(), Error> {
    let (editor, mut empty) = (tree.editor(), Vec::new());
    let Some(work) = editor.root() else { return Ok(()) };
    for (gitmodules, entry) in editor.iter().filter(|(path, _)| path.ends_with(".gitmodules")) {
        let Node::File { .. } = entry.node else { continue };
        let above = gitmodules.parent().unwrap_or(Path::new(""));
        let mappings = mappings_in(&work.join(gitmodules)).into_iter();
        empty.extend(mappings.map(|mapping| above.join(mapping.path).components().collect::<PathBuf>()));
    }
    if empty.is_empty() {
        return Ok(());
    }
    let parents: HashSet<_> = editor.iter().filter_map(|(path, _)| path.parent()).collect();
    let is_directory = |path: &Path| editor.get(path).is_some_and(|entry| entry.node == Node::Directory);
    empty.retain(|path| is_directory(path) && !parents.contains(path.as_path()));
    empty.into_iter().try_for_each(|path| {
        let cause = Error::Submodule { path: path.clone(), reason: EMPTY.to_owned() };
        tree.withhold(&path, Withheld::Submodule, Some(cause))
    })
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
fn refuse_linked(taken: &FetchedTree, pointers: &[PathBuf]) -> Result<(), Error> {
    let work = taken.work.canonicalize().unwrap_or_else(|_| taken.work.clone());
    let links = taken
        .entries
        .iter()
        .filter(|(path, entry)| matches!(entry.node, Node::Link { .. }) && !is_downloaded(path));
    let targets: HashSet<_> = links.filter_map(|(path, _)| work.join(path).canonicalize().ok()).collect();
    let is_target = |path: &Path| is_downloaded(path) && targets.contains(&work.join(path));
    match pointers.iter().find(|path| path.ancestors().any(is_target)) {
        Some(path) => Err(Error::NotCheckedOut { path: path.clone(), of: Placeholder::LfsPointer }),
        None => Ok(()),
    }
}

const EMPTY: &str = "its folder is empty: run `git submodule update --init --recursive` in the working copy that this comes from";
