//! The file listing of a commit with Terragrunt units, and the file contents needed to evaluate them.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use terragrunt::{Entry, MAX_FILE_BYTES, STACK_FILE, UNIT_FILES};

const MAX_TEXT_BYTES: usize = 16 << 20;
const MAX_TEXTS: usize = 20_000;
/// Larger data files rarely decide a path.
const MAX_DATA_BYTES: usize = 256 << 10;
const DATA_EXTENSIONS: [&str; 10] =
    ["", "json", "tf", "tftpl", "tfvars", "tmpl", "tpl", "txt", "yaml", "yml"];

/// A commit's files, by symlink-free path. Content that was not loaded evaluates as unknown.
#[derive(Debug, Default, Clone)]
pub(crate) struct Listing {
    files: BTreeMap<String, Option<Arc<str>>>,
    submodules: HashSet<String>,
    units: HashSet<String>,
}

fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

/// Whether a file makes its directory a module or a unit.
pub fn is_code(path: &str) -> bool {
    module_reader::is_configuration_file(path) || is_unit_file(path)
}

/// Whether the file makes its directory a Terragrunt unit or stack.
pub fn is_unit_file(path: &str) -> bool {
    let (_, name) = split(path);
    UNIT_FILES.contains(&name) || name == STACK_FILE
}

/// The text of a file, unless it is binary or a Git LFS pointer, whose content a run would see instead.
pub fn text_of(content: &[u8]) -> Option<Arc<str>> {
    str::from_utf8(content).ok().filter(|text| !text.starts_with("version https://")).map(Into::into)
}

impl Listing {
    /// Adds the entries, and returns the files to load: Terragrunt's own first, then the smallest.
    pub(crate) fn add<'p>(&mut self, entries: &[(&'p str, Option<usize>)]) -> HashSet<&'p str> {
        let units = entries.iter().filter(|(path, _)| is_unit_file(path));
        self.units.extend(units.map(|(path, _)| split(path).0.to_owned()));
        let submodules = entries.iter().filter(|(_, size)| size.is_none());
        self.submodules.extend(submodules.map(|(path, _)| (*path).to_owned()));
        if self.units.is_empty() {
            return HashSet::new();
        }
        let mut wanted = Vec::new();
        for &(path, size) in entries {
            let Some(size) = size else { continue };
            self.files.entry(path.to_owned()).or_default();
            let name = split(path).1.trim_start_matches('.');
            let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
            if name.trim_end_matches(".json").ends_with(".hcl") && size <= MAX_FILE_BYTES {
                wanted.push((name == "terraform.lock.hcl", size, path));
            } else if DATA_EXTENSIONS.contains(&extension) && size <= MAX_DATA_BYTES {
                wanted.push((true, size, path));
            }
        }
        wanted.sort_unstable();
        let fitting = wanted.into_iter().take(MAX_TEXTS).scan(MAX_TEXT_BYTES, |room, (_, size, path)| {
            *room = room.checked_sub(size)?;
            Some(path)
        });
        fitting.collect()
    }

    pub(crate) fn add_file(&mut self, path: &str, text: Option<Arc<str>>) {
        self.files.insert(path.to_owned(), text);
    }

    pub(crate) fn has(&self, path: &str) -> bool {
        self.files.contains_key(path) || self.submodules.contains(path)
    }

    /// The path must not be a unit's file.
    pub(crate) fn remove(&mut self, path: &str) {
        self.files.remove(path);
        self.submodules.remove(path);
    }

    pub(crate) fn paths_below<'l>(&'l self, prefix: &str) -> impl Iterator<Item = &'l str> {
        let paths = self.files.range(prefix.to_owned()..).map(|(path, _)| path.as_str());
        paths.take_while(move |path| path.starts_with(prefix))
    }

    pub(crate) fn has_units(&self) -> bool {
        !self.units.is_empty()
    }

    pub(crate) fn has_unit(&self, directory: &str) -> bool {
        self.units.contains(directory)
    }

    pub(crate) fn submodules(&self) -> impl Iterator<Item = &str> {
        self.submodules.iter().map(String::as_str)
    }

    pub(crate) fn is_submodule(&self, path: &str) -> bool {
        self.submodules.contains(path)
    }

    /// Any path in a submodule counts as a file with unknown text.
    pub(crate) fn entry(&self, path: &str) -> Option<Entry> {
        let in_submodule = || path.match_indices('/').any(|(end, _)| self.submodules.contains(&path[..end]));
        if self.files.contains_key(path) || (!self.submodules.is_empty() && in_submodule()) {
            return Some(Entry::File);
        }
        let prefix = format!("{path}/");
        let next = self.files.range(prefix.clone()..).next().map(|(file, _)| file);
        let has_contents = next.into_iter().chain(&self.submodules).any(|file| file.starts_with(&prefix));
        (has_contents || path.is_empty() || self.submodules.contains(path)).then_some(Entry::Directory)
    }

    pub(crate) fn text(&self, path: &str) -> Option<&str> {
        self.files.get(path)?.as_deref()
    }
}
