//! Reads the declarations of a Terraform module.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::Value;
use source::Dialect;

use crate::expression::{Expr, Values};
use crate::file_kind::FileKind;
use crate::paths::{file_name, parent};
use crate::tree::Tree;

/// A `backend` block, or a `cloud` block as the kind `cloud`.
#[derive(Debug, Clone, Default)]
pub(crate) struct Backend {
    pub(crate) kind: String,
    pub(crate) arguments: Values,
}

impl Backend {
    /// Whether the backend is HCP Terraform or Terraform Enterprise.
    pub(crate) fn is_cloud(&self) -> bool {
        matches!(self.kind.as_str(), "cloud" | "remote")
    }

    pub(crate) fn text(&self, argument: &str) -> Option<&str> {
        self.arguments.get(argument)?.as_str().filter(|text| !text.is_empty())
    }

    /// An argument of the nested `workspaces` block.
    pub(crate) fn workspaces(&self, argument: &str) -> &Value {
        &self.arguments.get("workspaces").unwrap_or(&Value::Null)[argument]
    }
}

/// A data source that reads another configuration's state.
#[derive(Debug)]
pub(crate) struct StateRead {
    /// Whether the data source is `tfe_outputs` rather than `terraform_remote_state`.
    pub(crate) is_tfe_outputs: bool,
    pub(crate) body: Expr,
}

#[derive(Debug, Default)]
pub(crate) struct Module {
    /// The types of the module's top-level blocks.
    blocks: BTreeSet<String>,
    pub(crate) backend: Option<Backend>,
    pub(crate) required_versions: BTreeSet<String>,
    pub(crate) defaults: Values,
    /// Variables without a default.
    pub(crate) required: BTreeSet<String>,
    /// Variables for which `-var` takes HCL rather than text.
    pub(crate) structured: BTreeSet<String>,
    pub(crate) locals: BTreeMap<String, Expr>,
    /// The directories of local child modules.
    pub(crate) calls: BTreeSet<PathBuf>,
    pub(crate) remote_sources: BTreeSet<String>,
    pub(crate) reads: Vec<StateRead>,
    pub(crate) uses_workspace_name: bool,
    /// Files that could not be read, with the reason.
    pub(crate) broken: Vec<(PathBuf, String)>,
}

impl Module {
    fn read(tree: &Tree, directory: &Path) -> Self {
        let mut module = Self::default();
        for name in source::terraform_files(&tree.base.join(directory), Dialect::OpenTofu).unwrap_or_default()
        {
            let file = directory.join(name.to_string_lossy().as_ref());
            if let Err(reason) = module.add_file(tree, &file) {
                module.broken.push((file, reason));
            }
        }
        let is_local = |source: &String| source.starts_with("./") || source.starts_with("../");
        let local = module.remote_sources.extract_if(.., is_local);
        module.calls = local.filter_map(|source| tree.resolve(&directory.join(source))).collect();
        module
    }

    pub(crate) fn has(&self, block: &str) -> bool {
        self.blocks.contains(block)
    }

    /// Whether the module has no resources, data sources, module calls, outputs or backend.
    pub(crate) fn is_fragment(&self) -> bool {
        let has_content = ["resource", "data", "module", "output"].iter().any(|block| self.has(block));
        !has_content && self.backend.is_none() && self.broken.is_empty()
    }

    fn add_file(&mut self, tree: &Tree, file: &Path) -> Result<(), String> {
        let text = tree.read_lossy(file).map_err(|error| error.to_string())?;
        self.uses_workspace_name |= text.contains("terraform.workspace") || text.contains("tofu.workspace");
        if file_name(file).ends_with(".json") {
            let document: Value = serde_json::from_str(&text).map_err(|error| error.to_string())?;
            for (kind, value) in document.as_object().into_iter().flatten() {
                self.add_json(kind, &[], value);
            }
            return Ok(());
        }
        let document = hcl_reader::parse_with_operations(&text, text.len())
            .or_else(|_| hcl_reader::parse(&text, text.len()))
            .map_err(|broken| broken.to_string())?;
        for block in &document.body.blocks {
            let labels: Vec<_> = block.labels.iter().map(hcl_reader::Word::as_str).collect();
            self.add_block(block.kind.as_str(), &labels, &|| Expr::of_body(&block.body));
        }
        Ok(())
    }

    fn add_json(&mut self, kind: &str, labels: &[&str], value: &Value) {
        let lacks_label = matches!((kind, labels.len()), ("data", 0 | 1) | ("module" | "variable", 0));
        match value {
            Value::Array(items) => items.iter().for_each(|item| self.add_json(kind, labels, item)),
            Value::Object(map) if lacks_label => {
                for (label, inner) in map {
                    self.add_json(kind, &[labels, &[label.as_str()]].concat(), inner);
                }
            }
            _ => self.add_block(kind, labels, &|| Expr::of_json(value)),
        }
    }

    fn add_block(&mut self, kind: &str, labels: &[&str], body: &dyn Fn() -> Expr) {
        self.blocks.insert(kind.into());
        match (kind, labels) {
            ("terraform", _) => self.add_settings(&body().constants().into()),
            ("variable", [name]) => self.add_variable(name, &body()),
            ("module", _) => {
                let arguments = Value::from(body().constants());
                self.remote_sources.extend(arguments["source"].as_str().map(Into::into));
            }
            ("locals", _) => {
                if let Expr::Map(locals) = body() {
                    self.locals.extend(locals);
                }
            }
            ("data", [source @ ("terraform_remote_state" | "tfe_outputs"), _]) => {
                self.reads.push(StateRead { is_tfe_outputs: *source == "tfe_outputs", body: body() });
            }
            _ => {}
        }
    }

    fn add_settings(&mut self, settings: &Value) {
        self.required_versions.extend(settings["required_version"].as_str().map(Into::into));
        let backends = settings["backend"].as_object().into_iter().flatten().map(|(k, v)| (k.as_str(), v));
        for (kind, arguments) in backends.chain([("cloud", &settings["cloud"])]) {
            if let Value::Object(arguments) = arguments {
                self.backend = Some(Backend { kind: kind.into(), arguments: arguments.clone() });
            }
        }
    }

    fn add_variable(&mut self, name: &str, body: &Expr) {
        if let Some(default) = body.constants().remove("default") {
            self.defaults.insert(name.into(), default);
        } else {
            self.required.insert(name.into());
        }
        let Expr::Map(arguments) = body else { return };
        let keyword = match arguments.get("type") {
            None => return,
            Some(Expr::Reference(path)) => path.first(),
            other => other,
        };
        let is_primitive = |keyword: &Value| matches!(keyword.as_str(), Some("string" | "number" | "bool"));
        if !matches!(keyword, Some(Expr::Literal(keyword)) if is_primitive(keyword)) {
            self.structured.insert(name.into());
        }
    }
}

/// Every directory with configuration files.
pub(crate) struct Modules(pub(crate) BTreeMap<PathBuf, Module>);

impl Modules {
    pub(crate) fn read(tree: &Tree) -> Self {
        let directories: BTreeSet<_> = tree.all(FileKind::Configuration).map(parent).collect();
        Self(directories.into_iter().map(|path| (path.into(), Module::read(tree, path))).collect())
    }

    pub(crate) fn get(&self, directory: &Path) -> Option<&Module> {
        self.0.get(directory)
    }

    /// The module in a directory, then those that it calls directly or indirectly.
    pub(crate) fn reachable(&self, directory: &Path) -> Vec<&Module> {
        let (mut found, mut seen, mut next) = (Vec::new(), BTreeSet::new(), vec![directory]);
        while let Some(path) = next.pop() {
            if let Some(module) = self.get(path).filter(|_| seen.insert(path)) {
                found.push(module);
                next.extend(module.calls.iter().map(PathBuf::as_path));
            }
        }
        found
    }
}
