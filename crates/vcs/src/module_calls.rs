//! The local modules that a configuration file calls, and the files that it reads.

use std::sync::Arc;

use hcl_reader::{Body, Kind};
use serde_json::Value;

use crate::file_reads::{FileReads, may_read_files, members};

/// Whether Terraform or OpenTofu reads a file with this path.
pub fn is_configuration_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    !name.starts_with('.')
        && [".tf", ".tofu", ".tf.json", ".tofu.json"].iter().any(|extension| name.ends_with(extension))
}

/// The result of reading one file. Clones are cheap.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ModuleCalls {
    /// The file was analyzed.
    Local(Arc<References>),
    /// The file cannot be parsed, or a source is computed.
    Unknown,
}

/// A file's references to other paths in its repository.
#[derive(Debug, PartialEq, Eq)]
pub struct References {
    /// The module sources that begin with `./` or `../`.
    pub(crate) sources: Vec<String>,
    pub(crate) reads: FileReads,
}

impl ModuleCalls {
    /// Reads a file's content.
    pub fn read(path: &str, content: &[u8]) -> Self {
        let text = str::from_utf8(content).ok().map(|text| text.trim_start_matches('\u{feff}'));
        let found = text.and_then(if path.ends_with(".json") { read_json } else { read_native });
        found.map_or(Self::Unknown, |(sources, reads)| {
            let sources = sources.into_iter().map(|source| source.replace('\\', "/"));
            let sources =
                sources.filter(|source| source.starts_with("./") || source.starts_with("../")).collect();
            Self::Local(Arc::new(References { sources, reads }))
        })
    }
}

fn read_native(text: &str) -> Option<(Vec<String>, FileReads)> {
    // The lenient parser accepts newer syntax by skipping expressions, and would miss the calls in them.
    let lenient = || hcl_reader::parse(text, text.len()).ok().filter(|_| !may_read_files(text));
    let document = hcl_reader::parse_with_operations(text, text.len()).ok().or_else(lenient)?;
    Some((native_sources(&document.body)?, FileReads::of_native(&document.body)))
}

fn read_json(text: &str) -> Option<(Vec<String>, FileReads)> {
    let root: Value = serde_json::from_str(text).ok()?;
    json_sources(&root).zip(FileReads::of_json(&root))
}

fn native_sources(file: &Body<'_>) -> Option<Vec<String>> {
    let modules = file.blocks.iter().filter(|block| block.kind.as_str() == "module");
    let sources =
        modules.filter_map(|module| module.body.attribute("source")).map(|source| match &source.value.kind {
            Kind::String(text) => Some(text.to_string()),
            _ => None,
        });
    sources.collect()
}

fn json_sources(root: &Value) -> Option<Vec<String>> {
    let labelled =
        members(root).filter(|(name, _)| *name == "module").flat_map(|(_, modules)| members(modules));
    let sources = labelled.flat_map(|(_, body)| members(body)).filter(|(name, _)| *name == "source");
    sources
        .map(|(_, source)| source.as_str().filter(|text| !text.contains("${")).map(str::to_owned))
        .collect()
}
