//! The providers and module calls of one module.

use std::collections::BTreeMap;
use std::path::Path;

use modules::{Node, configuration_files};

use crate::error::Bypass;
use crate::request::InstallRequest;

/// A module's provider usage. Map keys identify blocks in the same way as override files do.
#[derive(Default)]
pub(super) struct Module {
    /// `required_providers`, by local name.
    declared: BTreeMap<String, Declaration>,
    /// The `version` of `provider` blocks, by local name and alias.
    configured: BTreeMap<(String, Option<String>), Option<String>>,
    /// The provider's local name, by resource address.
    resources: BTreeMap<String, String>,
    /// The source of each module call, if it is a literal local path.
    pub(super) calls: BTreeMap<String, Option<String>>,
}

struct Declaration {
    source: Option<String>,
    version: Option<String>,
}

impl Module {
    pub(super) fn load(request: &InstallRequest, directory: &Path) -> Result<Self, Bypass> {
        let mut module = Self::default();
        for name in configuration_files(&request.list(directory)?, request.engine) {
            let path = directory.join(name);
            if path.is_dir() {
                continue;
            }
            let Some(text) = request.read(&path)? else { continue };
            Node::parse(name, &text).and_then(|file| module.merge(&file)).map_err(|problem| {
                let path = path.strip_prefix(&request.working_dir).unwrap_or(&path);
                Bypass::new(format!("cannot parse {}: {problem}", path.display()))
            })?;
        }
        Ok(module)
    }

    fn merge(&mut self, file: &Node) -> Result<(), String> {
        // `init` starts the provider of a state store, so it must install that provider itself.
        if file.all("terraform").any(|block| block.all("state_store").next().is_some()) {
            return Err("the cache does not support state_store".to_owned());
        }
        let required = file.all("terraform").flat_map(|block| block.all("required_providers"));
        for (name, entry) in required.flat_map(Node::members) {
            let declaration = match entry {
                Node::Text(version) => Declaration { source: None, version: Some(version.clone()) },
                Node::Object(_) => {
                    Declaration { source: entry.text("source")?, version: entry.text("version")? }
                }
                _ => return Err(format!("the requirement for provider {name:?} is not a literal")),
            };
            self.declared.insert(name.to_owned(), declaration);
        }
        for (name, blocks) in file.all("provider").flat_map(Node::members) {
            for block in blocks.repeated() {
                let version = self.configured.entry((name.to_owned(), block.text("alias")?)).or_default();
                *version = block.text("version")?.or(version.take());
            }
        }
        for (name, block) in file.all("module").flat_map(Node::members) {
            if let Some(source) = block.text("source").transpose() {
                let is_local = |source: &String| {
                    (source.starts_with("./") || source.starts_with("../")) && !source.contains("${")
                };
                self.calls.insert(name.to_owned(), source.ok().filter(is_local));
            }
        }
        let checks = file.all("check").flat_map(Node::members).map(|(_, block)| block);
        checks.chain([file]).try_for_each(|body| self.merge_resources(body))
    }

    fn merge_resources(&mut self, body: &Node) -> Result<(), String> {
        let prefix = |text: &str, end| text.split(end).next().unwrap_or_default().to_owned();
        for mode in ["resource", "data", "ephemeral", "action"] {
            for (kind, named) in body.all(mode).flat_map(Node::members) {
                for (name, block) in named.members() {
                    let provider = self.resources.entry(format!("{mode}.{kind}.{name}"));
                    let provider = provider.or_insert_with(|| prefix(kind, '_'));
                    if let Some(reference) = block.text("provider")? {
                        *provider = prefix(&reference, '.');
                    }
                }
            }
        }
        Ok(())
    }

    /// The source address and version constraint of every use of a provider.
    pub(super) fn providers(&self) -> impl Iterator<Item = (&str, Option<&str>)> {
        let declared = self.declared.iter().map(|(name, declared)| (name, declared.version.as_deref()));
        let configured = self.configured.iter().map(|((name, _), version)| (name, version.as_deref()));
        let implied = self.resources.values().map(|name| (name, None));
        declared.chain(configured).chain(implied).map(|(name, version)| {
            let default = if name == "terraform" { "terraform.io/builtin/terraform" } else { name };
            (
                self.declared.get(name).and_then(|declared| declared.source.as_deref()).unwrap_or(default),
                version,
            )
        })
    }
}
