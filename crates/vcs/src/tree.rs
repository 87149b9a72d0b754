//! What trigger paths need to know about a commit: its module calls and symbolic links.

use std::collections::{BTreeMap, HashMap};

use crate::module_calls::{ModuleCalls, is_configuration_file};

/// As in Linux.
const MAX_LINKS: usize = 40;

/// The configuration files and symbolic links of a commit. Paths start at the repository's root, which is `""`.
#[derive(Debug, Default)]
pub struct Tree {
    calls: HashMap<String, ModuleCalls>,
    /// The configuration files of each directory, including links with such a name.
    files: HashMap<String, Vec<String>>,
    links: BTreeMap<String, String>,
}

/// Where a path leads.
pub(crate) struct Resolved {
    /// `None` outside the repository, or in a cycle of links.
    pub(crate) path: Option<String>,
    /// The links on the way.
    pub(crate) links: Vec<String>,
}

impl Tree {
    /// Adds a configuration file.
    pub fn add_file(&mut self, path: String, calls: ModuleCalls) {
        self.files.entry(parent(&path).to_owned()).or_default().push(path.clone());
        self.calls.insert(path, calls);
    }

    /// Adds a symbolic link.
    pub fn add_link(&mut self, path: String, target: String) {
        if is_configuration_file(&path) {
            self.files.entry(parent(&path).to_owned()).or_default().push(path.clone());
        }
        self.links.insert(path, target);
    }

    /// The configuration files of a directory, and what each calls.
    pub(crate) fn module(&self, directory: &str) -> impl Iterator<Item = (&str, &ModuleCalls)> {
        self.files.get(directory).into_iter().flatten().map(|path| {
            let calls = self.calls.get(path).or_else(|| self.calls.get(&self.resolve("", path).path?));
            (path.as_str(), calls.unwrap_or(&ModuleCalls::Unknown))
        })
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
            if let Some((link, target)) = self.links.get_key_value(&reached.join("/")) {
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

pub(crate) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(directory, _)| directory)
}

/// What the paths inside a directory begin with.
pub(crate) fn contents_prefix(directory: &str) -> String {
    if directory.is_empty() { String::new() } else { format!("{directory}/") }
}
