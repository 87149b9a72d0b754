//! The workspaces of an existing config file. Their names identify stored states, so a new file must not change them.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

use config::{Config, Source};
use lifecycle::CommandOptions;

use crate::notes::{Notes, remark};
use crate::tree::Tree;
use crate::workspace::Workspace;

#[derive(Default)]
pub(crate) struct Existing {
    /// The names and options in each directory, which is relative to the searched one.
    by_directory: BTreeMap<PathBuf, Vec<(String, CommandOptions)>>,
    /// The directory of each name, in lower case.
    directories: HashMap<String, PathBuf>,
}

impl Existing {
    /// Reads the workspaces below the searched directory. A git source is assumed to be this repository.
    pub(crate) fn read(config: &Config, tree: &Tree) -> Self {
        let (mut existing, top) = (Self::default(), tree.repository_root());
        for workspace in config.workspaces.values() {
            let root = match &workspace.source {
                Some(Source::Directory { path }) => fs::canonicalize(path).unwrap_or_else(|_| path.clone()),
                Some(Source::Git(_)) => top.into(),
                None => continue,
            };
            if let Ok(directory) = root.join(&workspace.working_directory).strip_prefix(&tree.base) {
                existing.directories.insert(workspace.name.to_lowercase(), directory.into());
                let entry = (workspace.name.clone(), workspace.command_options.clone());
                existing.by_directory.entry(directory.into()).or_default().push(entry);
            }
        }
        existing
    }

    /// Returns the existing name of each workspace that has exactly one counterpart. `workspaces` is sorted by directory.
    pub(super) fn names_of(&self, workspaces: &[Workspace]) -> Vec<Option<String>> {
        let mut names = Vec::new();
        for proposed in workspaces.chunk_by(|a, b| a.directory == b.directory) {
            let known = self.in_directory(&proposed[0].directory);
            names.extend(proposed.iter().map(|workspace| {
                // The only workspace of a directory without environments is the same, however it was edited.
                let is_sole = proposed.len() == 1 && known.len() == 1 && workspace.suffix.is_none();
                let mut matches =
                    known.iter().filter(|(_, other)| is_sole || is_same(&workspace.options, other));
                let (name, options) = matches.next()?;
                let rivals = proposed.iter().filter(|other| is_same(&other.options, options));
                (matches.next().is_none() && rivals.count() <= 1).then(|| name.clone())
            }));
        }
        names
    }

    /// Whether a lower-case name belongs to another directory than the workspace's.
    pub(super) fn reserves(&self, name: &str, workspace: &Workspace) -> bool {
        self.directories.get(name).is_some_and(|directory| *directory != workspace.directory)
    }

    /// Reports the existing names that the proposal lacks.
    pub(super) fn report_missing(&self, workspaces: &[Workspace], notes: &mut Notes) {
        let proposed: HashSet<_> = workspaces.iter().map(|workspace| &workspace.name).collect();
        for (directory, known) in &self.by_directory {
            for (name, _) in known.iter().filter(|(name, _)| !proposed.contains(name)) {
                let text = remark!(
                    "the existing workspace {name} is not in the new file; copy its block, or set `renamed_from` in \
                     the one that replaces it"
                );
                notes.check(directory, text);
            }
        }
    }

    fn in_directory(&self, directory: &Path) -> &[(String, CommandOptions)] {
        self.by_directory.get(directory).map_or(&[], Vec::as_slice)
    }
}

/// Whether two workspaces of one directory are the same environment.
fn is_same(a: &CommandOptions, b: &CommandOptions) -> bool {
    a.terraform_workspace == b.terraform_workspace
        && a.var_files == b.var_files
        && a.backend_config_files == b.backend_config_files
        && a.backend_config == b.backend_config
}
