//! Selects the files to omit from a configuration's archive.
//!
//! Every reader of a workspace can download the archive, and a source often holds other workspaces' states and secrets.
//! These files remain in the working directory, because the configuration may read them.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use ::ignore::gitignore::Gitignore;
use checkout::Node;

use crate::module_files::is_terraform_file;
use crate::request::{FetchRequest, Source};
use crate::tree::FetchedTree;
use crate::unit;

/// The files to omit. `root` is the working directory, relative to the configuration.
pub(crate) fn private_files(request: &FetchRequest, taken: &FetchedTree, root: &Path) -> BTreeSet<PathBuf> {
    let files = || {
        taken
            .entries
            .iter()
            .filter(|(_, entry)| matches!(entry.node, Node::File { .. }))
            .map(|(path, _)| path)
    };
    let mut private: BTreeSet<PathBuf> = files().filter(|path| holds_state(path)).cloned().collect();
    if !matches!(request.source, Source::Directory { .. }) {
        return private;
    }
    let resolve = |path: &Path| taken.work.join(path).canonicalize().ok();
    let invocation = &request.invocation;
    let named =
        invocation.var_files.iter().chain(&invocation.backend_config_files).map(|file| root.join(file));
    let automatic = taken
        .entries
        .keys()
        .filter(|path| path.parent() == Some(root) && is_loaded_automatically(&name(path)));
    let of_unit = invocation.terragrunt.then(|| unit::files_read(taken, root)).into_iter().flatten();
    let loaded: BTreeSet<PathBuf> =
        named.chain(automatic.cloned()).chain(of_unit).filter_map(|path| resolve(&path)).collect();
    let modules: BTreeSet<&Path> = files()
        .filter(|path| path.file_name().is_some_and(is_terraform_file))
        .filter_map(|path| path.parent())
        .collect();
    let mut rules: Vec<Gitignore> = files()
        .filter(|path| path.ends_with(".gitignore"))
        .map(|path| Gitignore::new(taken.work.join(path)).0)
        .collect();
    rules.sort_by_key(|rules| std::cmp::Reverse(rules.path().components().count()));

    for path in files() {
        let is_own =
            || path.ancestors().find(|parent| *parent == root || modules.contains(parent)) == Some(root);
        let is_foreign =
            is_settings_file(&name(path)) || !is_own() && is_ignored(&rules, &taken.work.join(path));
        if is_foreign && resolve(path).is_none_or(|path| !loaded.contains(&path)) {
            private.insert(path.clone());
        }
    }
    private
}

fn name(path: &Path) -> Cow<'_, str> {
    path.file_name().unwrap_or_default().to_string_lossy()
}

/// States, their backups, saved plans and crash logs.
fn holds_state(path: &Path) -> bool {
    let name = name(path);
    name.contains(".tfstate.") && name.ends_with(".backup")
        || [".tfstate", "tfplan"].iter().any(|end| name.ends_with(end))
        || name == "crash.log"
}

fn is_settings_file(name: &str) -> bool {
    [".tfvars", ".tfvars.json", ".tfbackend"].iter().any(|end| name.ends_with(end))
}

/// Whether terraform loads a variable file of this name from the working directory without `-var-file`.
pub fn is_loaded_automatically(name: &str) -> bool {
    let name = name.strip_suffix(".json").unwrap_or(name);
    !name.contains('/') && (name == "terraform.tfvars" || name.ends_with(".auto.tfvars"))
}

/// `rules` are in order of precedence: the deepest file first.
fn is_ignored(rules: &[Gitignore], path: &Path) -> bool {
    let matches = rules.iter().filter(|rules| path.starts_with(rules.path()));
    let mut matches = matches.map(|rules| rules.matched_path_or_any_parents(path, false));
    matches.find(|found| !found.is_none()).is_some_and(|found| found.is_ignore())
}
