//! Distinguishes root modules from child modules, examples and shared files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use source_fetch::Survey;

use crate::atmos::Atmos;
use crate::file_kind::FileKind;
use crate::module::{Module, Modules};
use crate::notes::{Notes, remark};
use crate::paths::{file_name, is_among, parent, subdirectory, words};
use crate::pins;
use crate::tree::Tree;
use crate::units::Units;

/// Directories that hold no root modules.
const LIBRARIES: &str =
    "module modules example examples sample samples template templates snippets fixtures testdata";

/// The plain root modules. Those in `declared` and `live` are roots whatever they contain.
pub(crate) fn find(
    tree: &Tree,
    modules: &Modules,
    units: &Units,
    declared: &BTreeSet<PathBuf>,
    live: &BTreeSet<&Path>,
    notes: &mut Notes,
) -> BTreeMap<PathBuf, Survey> {
    let sources = modules.0.values().flat_map(|module| &module.remote_sources);
    let context = Context {
        tree,
        units,
        atmos: Atmos::read(tree, notes),
        called: modules.0.values().flat_map(|module| &module.calls).map(PathBuf::as_path).collect(),
        published: sources.filter_map(|source| subdirectory(source)).map(Path::new).collect(),
        uses_backends: !units.found.is_empty() || modules.0.values().any(|module| module.backend.is_some()),
    };
    let mut roots = BTreeMap::new();
    for (path, module) in &modules.0 {
        let (is_live, has_unit_file) =
            (live.contains(path.as_path()), tree.directly_in(path, FileKind::Terragrunt).next().is_some());
        if has_unit_file && (!is_live || units.found.contains_key(path)) {
            continue;
        }
        let Some(survey) = tree.storage.survey(&tree.base.join(path), module.backend.as_ref()) else {
            notes.leave_out(path, "its backend cannot be read; check it with `terraform validate`");
            continue;
        };
        match context.exclusion_reason(path, module, &survey).filter(|_| !declared.contains(path)) {
            None => {}
            Some(reason) if is_live => {
                let text = format!(
                    "it keeps its workspace, but a new one would be left out ({reason}); to remove the workspace, exclude the directory in `discover`"
                );
                notes.doubt(path, text);
            }
            Some(reason) => {
                notes.leave_out(path, reason);
                if reason.starts_with("probably") {
                    notes.doubt(path, format!("it gets no workspace, because it is {reason}"));
                }
                continue;
            }
        }
        for (file, reason) in &module.broken {
            notes.check(file, remark!("cannot be read, so its settings are unknown: {reason}"));
        }
        roots.insert(path.clone(), survey);
    }
    roots
}

struct Context<'a> {
    tree: &'a Tree,
    units: &'a Units,
    atmos: Atmos,
    called: BTreeSet<&'a Path>,
    published: BTreeSet<&'a Path>,
    /// Whether anything in the repository has a backend.
    uses_backends: bool,
}

impl Context<'_> {
    /// Returns the reason why the directory is not a root module, if any.
    fn exclusion_reason(&self, path: &Path, module: &Module, survey: &Survey) -> Option<&'static str> {
        let tree = self.tree;
        let has = |kind| tree.below(path, kind).next().is_some();
        let has_units = !self.units.found.is_empty();
        let has_state = !survey.files.is_empty() || survey.needs_pull && module.backend.is_none();
        let has_location = module.backend.as_ref().is_some_and(|backend| !backend.arguments.is_empty());
        let has_inputs = has(FileKind::Variables) || has(FileKind::Backend) || has(FileKind::Terramate);
        let lacks_inputs = !module.required.is_empty() && !has_inputs;
        let is_run_here = pins::has_own(tree, path) || !tree.automatic_files(path).is_empty();
        let is_shared = |file: &Path| tree.linked.contains(file) || self.units.read.contains(file);
        let is_shared = tree.directly_in(path, FileKind::Configuration).all(is_shared);
        let has_resources = module.has("resource") || module.has("module");

        if self.units.sources.contains(path) {
            Some("the source of a Terragrunt unit")
        } else if self.atmos.has_component(path) {
            Some("an Atmos component, whose state and variables come from its stacks")
        } else if has_state {
            None
        } else if is_shared && (!has_resources || module.backend.is_none() && !is_run_here) {
            Some("its files are linked or copied into other directories")
        } else if has_location {
            None
        } else if self.called.contains(path) {
            Some("a module that another one calls")
        } else if module.backend.is_some() && (!has_units || has_inputs) {
            None
        } else if self.is_in_library(path) {
            Some("a module, example or test without a backend or a state")
        } else if module.is_fragment() && !is_run_here
            || !has_resources && !module.has("data") && !self.is_leaf(path)
        {
            Some("has no resources, modules or backend")
        } else if self.published.contains(path) && !has_inputs && module.backend.is_none() {
            Some("probably a module that another one calls by URL")
        } else if !module.has("provider") && !has_inputs && self.is_among_sources(path) {
            Some("probably an unused module: it is next to the sources of Terragrunt units")
        } else if lacks_inputs && (has_units || self.uses_backends && !module.has("provider")) {
            Some("probably a module: it has no state location, and no values for its variables")
        } else {
            None
        }
    }

    fn is_among_sources(&self, path: &Path) -> bool {
        path.parent().is_some_and(|parent| self.units.libraries.contains(parent))
    }

    fn is_leaf(&self, path: &Path) -> bool {
        self.tree.below(path, FileKind::Configuration).all(|file| parent(file) == path)
    }

    fn is_in_library(&self, path: &Path) -> bool {
        path.ancestors().any(|directory| match file_name(directory) {
            "tests" => true,
            // A `test` directory next to `prod` is an environment.
            "test" => {
                let exists = |name: &&str| self.tree.has_directory(&directory.with_file_name(name));
                !["dev", "staging", "prod", "production"].iter().any(exists)
            }
            name => is_among(name.trim_matches('_'), LIBRARIES) || words(name).any(|word| word == "modules"),
        })
    }
}
