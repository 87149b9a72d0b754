//! The local modules that a configuration file calls.

use std::sync::Arc;

use hcl_reader::Kind;
use serde_json::Value;

/// Whether Terraform or OpenTofu reads a file with this path.
pub fn is_configuration_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    !name.starts_with('.')
        && [".tf", ".tofu", ".tf.json", ".tofu.json"].iter().any(|extension| name.ends_with(extension))
}

/// The result of reading one file. Clones are cheap.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ModuleCalls {
    /// The sources that begin with `./` or `../`.
    Local(Arc<[String]>),
    /// The file cannot be parsed, or a source is computed.
    Unknown,
}

impl ModuleCalls {
    /// Reads a file's content.
    pub fn read(path: &str, content: &[u8]) -> Self {
        let text = str::from_utf8(content).ok().map(|text| text.trim_start_matches('\u{feff}'));
        let sources = text.and_then(if path.ends_with(".json") { json_sources } else { native_sources });
        sources.map_or(Self::Unknown, |sources| {
            let sources = sources.into_iter().map(|source| source.replace('\\', "/"));
            Self::Local(
                sources.filter(|source| source.starts_with("./") || source.starts_with("../")).collect(),
            )
        })
    }
}

fn native_sources(text: &str) -> Option<Vec<String>> {
    let document = hcl_reader::parse(text, text.len()).ok()?;
    let modules = document.body.blocks.iter().filter(|block| block.kind.as_str() == "module");
    let sources =
        modules.filter_map(|module| module.body.attribute("source")).map(|source| match &source.value.kind {
            Kind::String(text) => Some(text.to_string()),
            _ => None,
        });
    sources.collect()
}

fn json_sources(text: &str) -> Option<Vec<String>> {
    let root: Value = serde_json::from_str(text).ok()?;
    let labelled =
        members(&root).filter(|(name, _)| *name == "module").flat_map(|(_, modules)| members(modules));
    let sources = labelled.flat_map(|(_, body)| members(body)).filter(|(name, _)| *name == "source");
    sources
        .map(|(_, source)| source.as_str().filter(|text| !text.contains("${")).map(str::to_owned))
        .collect()
}

/// In the JSON syntax, a list of objects can stand wherever an object can.
fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    let objects = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    objects.iter().filter_map(Value::as_object).flatten()
}
