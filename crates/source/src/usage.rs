//! Refuses a run that may use withheld content.
//!
//! The paths that a workspace uses are those whose changes trigger its runs. Reading any other withheld entry fails the run
//! later. Only `fileset` on a directory, `try` and `can` hide that failure, so they count if their path is unknown.

use std::collections::{BTreeMap, HashSet};
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use checkout::Node;
use text::escaped;
use vcs::{Changes, ModuleCalls, Root, Tree, Triggers, is_configuration_file};

use crate::display::{display_path, log_line};
use crate::error::{Error, Placeholder};
use crate::request::Invocation;
use crate::tree::FetchedTree;
use crate::withheld::Withheld;

/// A larger configuration file is not parsed.
const MAX_FILE_BYTES: u64 = 4 << 20;

/// The withheld entries, by their paths as text.
type Missing = BTreeMap<String, (PathBuf, Withheld)>;

/// Fails with the cause of the first withheld entry that the workspace in `root` may use.
pub(crate) fn check(
    taken: &mut FetchedTree,
    root: &Path,
    invocation: &Invocation,
    log: &mut dyn Write,
) -> Result<(), Error> {
    let withheld = taken.entries.iter().filter_map(|(path, entry)| {
        Some((path.to_string_lossy().into_owned(), (path.clone(), Withheld::of(path, &entry.node)?)))
    });
    let missing: Missing = withheld.collect();
    let Some((first, why)) = missing.values().next() else { return Ok(()) };
    let Some(((path, why), reason)) = first_used(taken, root, invocation, &missing) else {
        let (count, first, why) =
            (text::count(missing.len(), "path"), display_path(first), why.description());
        log_line(
            log,
            &format!("Withheld: {count} outside this workspace's modules, such as {first} ({why})."),
        );
        return Ok(());
    };
    log_line(log, &format!("The workspace may use {}: {}.", display_path(path), escaped(&reason)));
    let path = path.clone();
    Err(taken.causes.remove(&path).unwrap_or(match why {
        Withheld::Encrypted => Error::NotCheckedOut { path, of: Placeholder::Encrypted },
        Withheld::LfsPointer => Error::NotCheckedOut { path, of: Placeholder::LfsPointer },
        _ => Error::Withheld { path, why: why.description() },
    }))
}

fn first_used<'m>(
    taken: &FetchedTree,
    root: &Path,
    invocation: &Invocation,
    missing: &'m Missing,
) -> Option<(&'m (PathBuf, Withheld), String)> {
    let root = Root {
        directory: root.to_string_lossy().into_owned(),
        files: [&invocation.var_files[..], &invocation.backend_config_files].concat(),
        ..Root::default()
    };
    let tree = read_modules(taken, &root, invocation.terragrunt);
    let triggers = Triggers::of(&root, &tree);
    let paths = Changes::new(missing.keys().cloned().collect(), &tree, []);
    if let Some((path, chain)) = triggers.first_covered(&paths) {
        return Some((missing.get(path)?, chain));
    }
    if let Some(doubt) = triggers.doubt() {
        return Some((missing.values().next()?, doubt.to_owned()));
    }
    triggers.open_ended_readers(&tree).find_map(|file| {
        let content = read(taken, file).unwrap_or_default();
        let text = String::from_utf8_lossy(&content);
        let (ignores_errors, lists) = (calls(&text, "try") || calls(&text, "can"), calls(&text, "fileset"));
        let hidden = missing.values().find(|(_, why)| ignores_errors || lists && why.may_be_directory())?;
        Some((hidden, format!("{file} reads a computed path, and might not notice that it is unavailable")))
    })
}

/// Parses only the modules that `root` reaches, because a large repository has thousands.
fn read_modules(taken: &FetchedTree, root: &Root, is_unit: bool) -> Tree {
    let mut tree = Tree::default();
    let mut sizes = Vec::new();
    for (path, entry) in &taken.entries {
        let size = match (&entry.node, Withheld::of(path, &entry.node)) {
            (Node::Directory, _) => continue,
            (_, Some(why)) => (!why.may_be_directory()).then_some(usize::MAX),
            (Node::File { size, .. }, _) => Some(usize::try_from(*size).unwrap_or(usize::MAX)),
            (Node::Link { target }, _) => {
                tree.add_link(path.to_string_lossy().into_owned(), target.to_string_lossy().into_owned());
                continue;
            }
        };
        sizes.extend(path.to_str().filter(|_| is_unit).map(|path| (path, size)));
    }
    for path in tree.add_listing(&sizes) {
        read(taken, path).iter().for_each(|content| tree.add_text(path, content));
    }
    let mut seen = HashSet::new();
    loop {
        let triggers = Triggers::of(root, &tree);
        let new = Vec::from_iter(triggers.modules().map(str::to_owned).filter(|it| seen.insert(it.clone())));
        if new.is_empty() {
            return tree;
        }
        for directory in new {
            for found in fs::read_dir(taken.work.join(&directory)).into_iter().flatten().flatten() {
                let path = Path::new(&directory).join(found.file_name()).to_string_lossy().into_owned();
                if is_configuration_file(&path) && !found.path().is_dir() {
                    let calls =
                        read(taken, &path).map_or(ModuleCalls::Unknown, |it| ModuleCalls::read(&path, &it));
                    tree.add_file(path, calls);
                }
            }
        }
    }
}

/// Symlinks are known to stay inside the configuration.
fn read(taken: &FetchedTree, path: &str) -> Option<Vec<u8>> {
    files::text::read_bytes(fs::File::open(taken.work.join(path)).ok()?, MAX_FILE_BYTES).ok()
}

/// Whether the text appears to call a function.
fn calls(text: &str, function: &str) -> bool {
    text.match_indices(function).any(|(at, _)| {
        !text[..at].ends_with(|char: char| char.is_alphanumeric() || char == '_')
            && text[at + function.len()..].trim_start().starts_with('(')
    })
}
