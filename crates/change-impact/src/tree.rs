//! A commit's module calls, file reads, symbolic links and Terragrunt units, from which trigger paths are derived.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use module_reader::{MODULE_DIRECTORY, PathKind, PathUse, is_configuration_file};
use terragrunt::{Entry, Files, Overrides, Stack, Unit};

use crate::listing::{Listing, is_unit_file, text_of};
use crate::module_calls::ModuleCalls;
use crate::relative_path::RelativePath;

/// The maximum number of symlinks to follow, as in Linux.
const MAX_LINKS: usize = 40;

/// The configuration files and symbolic links of a commit. Paths start at the repository's root, which is `""`.
#[derive(Debug, Default)]
pub struct Tree {
    calls: HashMap<String, ModuleCalls>,
    modules: HashMap<String, Module>,
    links: BTreeMap<String, String>,
    listing: Listing,
    /// Each is expanded once, however many units it has.
    stacks: Mutex<HashMap<(String, Overrides), Arc<Stack>>>,
}

/// A directory with configuration files.
#[derive(Debug, Default, Clone)]
struct Module {
    /// Includes links with the name of a configuration file.
    files: Vec<String>,
    /// Computed once, however many workspaces call the module.
    reads: OnceLock<Reads>,
}

/// The paths that a module reads, excluding those that are already triggers.
#[derive(Debug, Default, Clone)]
pub(crate) struct Reads {
    pub(crate) paths: BTreeSet<Read>,
    /// A file whose paths are too complex to follow.
    pub(crate) unknown: Option<String>,
    /// The files that read a path whose start is unknown, and would ignore a failure.
    pub(crate) open_ended: BTreeSet<String>,
    /// Whether the start of any path is unknown without the values of its variables.
    pub(crate) needs_values: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Read {
    pub(crate) path: RelativePath,
    pub(crate) may_be_directory: bool,
    /// The configuration file that references the path.
    pub(crate) by: String,
}

impl Read {
    pub(crate) fn is_trigger(&self) -> bool {
        let RelativePath { literal, wildcard, .. } = &self.path;
        let leaves_directory = literal.split('/').any(|name| name == "..");
        if self.may_be_directory {
            // An argument that names a parent directory is a base for other paths.
            leaves_directory && wildcard.is_none() && !literal.ends_with("..")
        } else {
            leaves_directory
                || is_settings_file(wildcard.as_ref().map_or(literal, |wildcard| wildcard.as_str()))
        }
    }
}

/// Whether `path` is a variable or backend file.
pub fn is_settings_file(path: &str) -> bool {
    [".tfvars", ".tfbackend"].iter().any(|extension| path.trim_end_matches(".json").ends_with(extension))
}

/// The result of resolving a path.
pub(crate) struct Resolved {
    /// `None` outside the repository, or in a cycle of links.
    pub(crate) path: Option<String>,
    /// The symlinks that were followed.
    pub(crate) links: Vec<String>,
}

impl Tree {
    /// A copy without the `removed` paths, to which the `added` ones can then be added. A changed file is among both. `None`
    /// if an added path would exist twice, or if there are Terragrunt units, whose texts are selected from the whole commit.
    pub fn before_adding(&self, removed: &HashSet<&str>, added: &[&str]) -> Option<Self> {
        let has = |path| self.calls.contains_key(path) || self.is_link(path) || self.listing.has(path);
        let is_obstacle = |path| is_unit_file(path) || has(path) && !removed.contains(path);
        if self.listing.has_units() || added.iter().copied().any(is_obstacle) {
            return None;
        }
        let mut tree = Self {
            calls: self.calls.clone(),
            modules: self.modules.clone(),
            links: self.links.clone(),
            listing: self.listing.clone(),
            stacks: Mutex::default(),
        };
        for path in removed {
            tree.calls.remove(*path);
            tree.links.remove(*path);
            tree.listing.remove(path);
        }
        // A module's linked file can change without any change in the module's directory.
        let stale = removed.iter().copied().chain(self.links.keys().map(String::as_str));
        for directory in HashSet::<&str>::from_iter(stale.map(parent)) {
            let files = tree.modules.remove(directory).unwrap_or_default().files;
            files
                .iter()
                .filter(|file| !removed.contains(file.as_str()))
                .for_each(|file| tree.add_to_module(file));
        }
        Some(tree)
    }

    /// Adds a configuration file.
    pub fn add_file(&mut self, path: String, calls: ModuleCalls) {
        self.add_to_module(&path);
        self.calls.insert(path, calls);
    }

    /// Adds a symbolic link.
    pub fn add_link(&mut self, path: String, target: String) {
        if is_configuration_file(&path) {
            self.add_to_module(&path);
        }
        self.links.insert(path, target);
    }

    /// Adds every path of the commit with its size, or `None` for a submodule. Returns the files to pass to
    /// [`Self::add_text`], which are at most 16 MiB, and none if the commit has no Terragrunt unit. In that case, only
    /// the submodules need to be listed.
    pub fn add_listing<'p>(&mut self, entries: &[(&'p str, Option<usize>)]) -> HashSet<&'p str> {
        self.listing.add(entries)
    }

    /// Adds the content of a file that Terragrunt units may read.
    pub fn add_text(&mut self, path: &str, content: &[u8]) {
        self.add_listed(path, text_of(content));
    }

    /// Adds a file to the listing, with its text if that is known.
    pub fn add_listed(&mut self, path: &str, text: Option<Arc<str>>) {
        self.listing.add_file(path, text);
    }

    /// The listed files and links in and below a directory.
    pub fn files_below(&self, directory: &str) -> Vec<&str> {
        let prefix = contents_prefix(directory);
        self.listing.paths_below(&prefix).collect()
    }

    /// Whether the path itself is a symbolic link.
    pub fn is_link(&self, path: &str) -> bool {
        self.links.contains_key(path)
    }

    /// Follows the symbolic links in a path. `None` if it leaves the repository.
    pub fn canonical(&self, path: &str) -> Option<String> {
        self.resolve("", path).path
    }

    /// The configuration file at a path, through any links.
    pub fn configuration_file(&self, path: &str) -> Option<&ModuleCalls> {
        self.calls.get(path).or_else(|| self.calls.get(&self.canonical(path)?))
    }

    /// The literal sources of all calls that the engine downloads, in any order.
    pub fn remote_sources(&self) -> impl Iterator<Item = &str> {
        self.calls.values().flat_map(ModuleCalls::remote_sources)
    }

    pub(crate) fn has_unit(&self, directory: &str) -> bool {
        self.listing.has_unit(directory)
    }

    pub(crate) fn is_submodule(&self, path: &str) -> bool {
        self.listing.is_submodule(path)
    }

    /// The paths of the submodules, in any order.
    pub fn submodules(&self) -> impl Iterator<Item = &str> {
        self.listing.submodules()
    }

    /// Whether the files of a directory are in a submodule or behind a link, so that the listing lacks them.
    pub fn is_unlisted(&self, directory: &str) -> bool {
        let mut places =
            std::iter::successors(Some(directory), |path| (!path.is_empty()).then(|| parent(path)));
        places.any(|path| self.is_submodule(path) || self.is_link(path)) && self.entry(directory).is_some()
    }

    /// The Terragrunt unit that is in a directory, or that a stack generates there.
    pub fn unit(&self, directory: &str, overrides: Overrides) -> Option<Unit> {
        // Terragrunt keeps the links in the directory's path.
        let names = directory.split('/').filter(|name| !matches!(*name, "" | "."));
        let directory = self.listing.has_units().then(|| Vec::from_iter(names).join("/"))?;
        terragrunt::read_committed_unit(self, &directory, overrides).or_else(|| {
            terragrunt::stacks_above(self, &directory)
                .find_map(|stack| self.stack(stack, overrides).units.get(&directory).cloned())
        })
    }

    /// What the stack in a directory generates. The listing and its texts must be complete.
    pub fn stack(&self, directory: &str, overrides: Overrides) -> Arc<Stack> {
        let mut stacks = self.stacks.lock().unwrap_or_else(PoisonError::into_inner);
        let read = || Arc::new(terragrunt::read_stack(self, directory, overrides));
        stacks.entry((directory.to_owned(), overrides)).or_insert_with(read).clone()
    }

    fn add_to_module(&mut self, path: &str) {
        let module = self.modules.entry(parent(path).to_owned()).or_default();
        // Sorted, so that no result depends on the order in which files were read.
        module.files.insert(module.files.partition_point(|file| file.as_str() < path), path.to_owned());
        module.reads.take();
    }

    /// Returns the paths that the module in `directory` reads.
    pub(crate) fn reads(&self, directory: &str) -> Option<&Reads> {
        Some(self.modules.get(directory)?.reads.get_or_init(|| self.find_reads(directory)))
    }

    fn find_reads(&self, directory: &str) -> Reads {
        let files = self.module(directory).filter_map(|(name, calls)| Some((name, calls.complete()?)));
        let (names, files): (Vec<_>, Vec<_>) = files.unzip();
        let mut reads = Reads::default();
        let uses = module_reader::paths(&files).unwrap_or_else(|(uses, file)| {
            reads.unknown = Some(names[file].to_owned());
            uses
        });
        reads.needs_values = files.iter().any(|file| file.passes_variable_as_path);
        for PathUse { file, kind, text } in uses {
            let by = names[file].to_owned();
            let is_open = text.starts_with("**") && !text.contains(MODULE_DIRECTORY);
            // Unknown text can also lead out of the directory.
            reads.needs_values |= kind != PathKind::Argument && text.contains("**");
            if kind == PathKind::UncheckedRead && is_open {
                reads.open_ended.insert(by);
            } else if let Some(path) = RelativePath::parse(&text) {
                let read = Read { path, may_be_directory: kind == PathKind::Argument, by };
                reads.paths.extend(Some(read).filter(Read::is_trigger));
            }
        }
        reads
    }

    /// Returns a directory's configuration files, each with its module calls.
    pub(crate) fn module(&self, directory: &str) -> impl Iterator<Item = (&str, &ModuleCalls)> {
        self.modules
            .get(directory)
            .into_iter()
            .flat_map(|module| &module.files)
            .map(|path| (path.as_str(), self.configuration_file(path).unwrap_or(&ModuleCalls::Unknown)))
    }

    /// The symbolic links anywhere below a directory.
    pub(crate) fn links_below(&self, directory: &str) -> impl Iterator<Item = &str> {
        let prefix = contents_prefix(directory);
        self.links
            .range(prefix.clone()..)
            .map(|(path, _)| path.as_str())
            .take_while(move |path| path.starts_with(&prefix))
    }

    /// Follows a relative path from a directory, as the file system would.
    pub(crate) fn resolve<'a>(&'a self, directory: &'a str, relative: &'a str) -> Resolved {
        let mut links = Vec::new();
        let mut reached: Vec<&str> = Vec::new();
        let mut remaining: Vec<&str> = directory.split('/').chain(relative.split('/')).rev().collect();
        while let Some(name) = remaining.pop() {
            match name {
                "" | "." => continue,
                ".." if reached.pop().is_none() => return Resolved { path: None, links },
                ".." => continue,
                _ => reached.push(name),
            }
            if !self.links.is_empty()
                && let Some((link, target)) = self.links.get_key_value(&reached.join("/"))
            {
                links.push(link.clone());
                if target.starts_with('/') || links.len() > MAX_LINKS {
                    return Resolved { path: None, links };
                }
                reached.pop();
                remaining.extend(target.split('/').rev());
            }
        }
        Resolved { path: Some(reached.join("/")), links }
    }
}

impl Files for Tree {
    fn entry(&self, path: &str) -> Option<Entry> {
        self.listing.entry(&self.resolve("", path).path?)
    }

    fn read(&self, path: &str) -> Option<Cow<'_, str>> {
        self.listing.text(&self.resolve("", path).path?).map(Cow::Borrowed)
    }
}

pub(crate) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(directory, _)| directory)
}

/// Returns the prefix shared by all paths inside `directory`.
pub(crate) fn contents_prefix(directory: &str) -> String {
    if directory.is_empty() { String::new() } else { format!("{directory}/") }
}
