//! Reads the declarations of a Terraform module.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use module_reader::{Backend, ModuleFile, ModuleSource, Values};

use crate::file_kind::FileKind;
use crate::paths::parent;
use crate::pins::is_tofu_file;
use crate::requirements::Requirements;
use crate::tree::Tree;

#[derive(Debug, Default)]
pub(crate) struct Module {
    pub(crate) files: Vec<Arc<ModuleFile>>,
    pub(crate) backend: Option<Backend>,
    pub(crate) requirements: Requirements,
    pub(crate) defaults: Values,
    /// Variables without a default.
    pub(crate) required: BTreeSet<String>,
    /// Variables for which `-var` takes HCL rather than text.
    pub(crate) structured: BTreeSet<String>,
    /// The directories of local child modules.
    pub(crate) calls: BTreeSet<PathBuf>,
    /// The local sources that are missing, or outside the repository.
    pub(crate) missing_calls: BTreeSet<String>,
    /// Whether it calls a module in a git submodule that is not checked out.
    pub(crate) calls_submodule: bool,
    pub(crate) remote_sources: BTreeSet<String>,
    pub(crate) uses_workspace_name: bool,
    /// Files that could not be read, with the reason.
    pub(crate) broken: Vec<(PathBuf, String)>,
}

impl Module {
    fn read(tree: &Tree, directory: &Path, files: &[&Path]) -> Self {
        let mut module = Self::default();
        let names = files.iter().filter_map(|file| Some(file.file_name()?.to_owned()));
        for name in source_fetch::in_merge_order(names.collect(), source_fetch::Dialect::OpenTofu) {
            let file = directory.join(&name);
            match tree.storage.module_file(&tree.base.join(&file)) {
                Ok(parsed) => {
                    module.requirements.add(&parsed, is_tofu_file(&file), source_fetch::is_override(&name));
                    module.add(tree, directory, parsed);
                }
                Err(reason) => module.broken.push((file, reason)),
            }
        }
        module
    }

    pub(crate) fn has(&self, block: &str) -> bool {
        self.files.iter().flat_map(|file| &file.block_types).any(|kind| kind == block)
    }

    /// Whether the module has no resources, data sources, module calls, outputs or backend.
    pub(crate) fn is_fragment(&self) -> bool {
        let has_content = ["resource", "data", "module", "output"].iter().any(|block| self.has(block));
        !has_content && self.backend.is_none() && self.broken.is_empty()
    }

    fn add(&mut self, tree: &Tree, directory: &Path, file: Arc<ModuleFile>) {
        self.uses_workspace_name |= file.uses_workspace_name;
        self.backend = file.backend.clone().or(self.backend.take());
        for source in file.calls.iter().filter_map(|call| call.source.as_ref()) {
            match source {
                ModuleSource::Local(path) => match tree.resolve(&directory.join(path)) {
                    Some(called) => self.calls.extend([called]),
                    // `init` downloads the modules below `.terraform`.
                    None if tree.is_in_repository(&directory.join(path)) || path.contains("/.terraform/") => {
                    }
                    None if tree.is_in_submodule(&directory.join(path)) => self.calls_submodule = true,
                    None => self.missing_calls.extend([path.clone()]),
                },
                ModuleSource::Remote(address) => self.remote_sources.extend([address.clone()]),
                ModuleSource::Computed => {}
            }
        }
        for variable in &file.variables {
            let name = || variable.name.clone();
            match &variable.default {
                Some(default) => self.defaults.extend([(name(), default.clone())]),
                None => self.required.extend([name()]),
            }
            match variable.is_primitive {
                Some(true) => drop(self.structured.remove(&variable.name)),
                Some(false) => self.structured.extend([name()]),
                None => {}
            }
        }
        self.files.push(file);
    }
}

/// Every directory with configuration files.
pub(crate) struct Modules(pub(crate) BTreeMap<PathBuf, Module>);

impl Modules {
    pub(crate) fn read(tree: &Tree) -> Self {
        let mut directories: HashMap<&Path, Vec<&Path>> = HashMap::new();
        tree.all(FileKind::Configuration)
            .for_each(|file| directories.entry(parent(file)).or_default().push(file));
        Self(
            directories
                .into_iter()
                .map(|(path, files)| (path.into(), Module::read(tree, path, &files)))
                .collect(),
        )
    }

    pub(crate) fn get(&self, directory: &Path) -> Option<&Module> {
        self.0.get(directory)
    }

    /// The module in a directory, then those that it calls directly or indirectly.
    pub(crate) fn reachable(&self, directory: &Path) -> Vec<&Module> {
        self.directories_reached(directory).into_iter().filter_map(|path| self.get(path)).collect()
    }

    /// The directories of [`Self::reachable`].
    pub(crate) fn directories_reached(&self, directory: &Path) -> Vec<&Path> {
        let (mut found, mut seen, mut next) = (Vec::new(), BTreeSet::new(), vec![directory]);
        while let Some(path) = next.pop() {
            if let Some((path, module)) = self.0.get_key_value(path).filter(|_| seen.insert(path)) {
                found.push(path.as_path());
                next.extend(module.calls.iter().map(PathBuf::as_path));
            }
        }
        found
    }
}
