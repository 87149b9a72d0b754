//! One configuration file, and its module calls.

use std::borrow::Cow;

use hcl_reader::json::Node;
use hcl_reader::native::{self, Member, Schema};
use hcl_reader::{Body, Document, Expression, Kind, ParseFailure};

/// Values by name. An unknown value is null.
pub type Values = serde_json::Map<String, serde_json::Value>;

/// Whether Terraform or OpenTofu reads a file with this path.
pub fn is_configuration_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    !name.starts_with('.')
        && [".tf", ".tofu", ".tf.json", ".tofu.json"].iter().any(|extension| name.ends_with(extension))
}

/// The text of a configuration file in the native syntax.
pub struct Source<'t>(pub(crate) Cow<'t, str>);

impl<'t> Source<'t> {
    /// Takes a file in the syntax that its name implies.
    ///
    /// # Errors
    /// A description of a JSON syntax error.
    pub fn new(name: &str, text: &'t str) -> Result<Self, String> {
        to_native(name, text, member).map(Self).map_err(|error| error.to_string())
    }

    /// The text that the spans of [`Self::body`] refer to.
    pub fn text(&self) -> &str {
        &self.0
    }

    /// Parses the blocks and literals. Other expressions are skipped, so that newer syntax is accepted.
    ///
    /// # Errors
    /// A description of the syntax error.
    pub fn body(&self) -> Result<Body<'_>, String> {
        hcl_reader::parse(&self.0, usize::MAX)
            .map(|document| document.body)
            .map_err(|broken| format!("line {}: {broken}", broken.error.position(&self.0).line))
    }
}

pub(crate) fn is_json(name: &str) -> bool {
    name.ends_with(".json")
}

fn to_native<'t>(name: &str, text: &'t str, schema: Schema) -> serde_json::Result<Cow<'t, str>> {
    if is_json(name) {
        return native::from_json(text, schema).map(Cow::Owned);
    }
    Ok(text.trim_start_matches('\u{feff}').into())
}

/// Returns native text that has at least the `terraform` and `variable` blocks of a file.
pub(crate) fn declarations<'t>(name: &str, text: &'t str) -> serde_json::Result<Cow<'t, str>> {
    to_native(name, text, |block, name, value| match block {
        "" if !matches!(name, "terraform" | "variable") => Member::Ignored,
        _ => member(block, name, value),
    })
}

/// Parses native text with its operations, or without them if it has newer syntax.
pub(crate) fn parse(text: &str) -> Result<Document<'_>, ParseFailure<'_>> {
    hcl_reader::parse_with_operations(text, usize::MAX).or_else(|_| hcl_reader::parse(text, usize::MAX))
}

fn member(block: &str, name: &str, _: &Node) -> Member {
    match (block, name) {
        ("" | "check", "resource" | "data" | "ephemeral" | "action") => Member::Block(2),
        ("", "locals" | "terraform" | "import" | "moved" | "removed" | "language")
        | ("language", "compatible_with")
        | ("terraform", "cloud" | "required_providers")
        | ("cloud" | "backend", "workspaces")
        | ("dynamic", "content") => Member::Block(0),
        ("", _) | ("terraform", "backend" | "state_store") | ("resource" | "data" | "content", "dynamic") => {
            Member::Block(1)
        }
        ("terraform" | "backend" | "cloud" | "workspaces" | "required_providers" | "compatible_with", _)
        | ("variable", "default" | "type")
        | ("variable" | "output", "description") => Member::Literal,
        _ => Member::Expression,
    }
}

/// A `module` block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ModuleCall {
    /// The block's label.
    pub name: String,
    /// `None` in a block that overrides other arguments.
    pub source: Option<ModuleSource>,
    /// Whether the block has a `version`.
    pub has_version: bool,
}

/// The `source` of a module call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ModuleSource {
    /// A path that begins with `./` or `../`.
    Local(String),
    /// An address that the engine downloads.
    Remote(String),
    /// An expression.
    Computed,
}

/// The module calls of a file.
pub fn calls(file: &Body<'_>) -> Vec<ModuleCall> {
    let blocks = file.blocks.iter().filter(|block| block.kind.as_str() == "module");
    let calls = blocks.map(|block| ModuleCall {
        name: block.labels.first().map_or("", |label| label.as_str()).to_owned(),
        source: block.body.attribute("source").map(|source| match &source.value.kind {
            Kind::String(text)
                if ["./", "../", ".\\", "..\\"].iter().any(|start| text.starts_with(start)) =>
            {
                ModuleSource::Local(text.replace('\\', "/"))
            }
            Kind::String(text) => ModuleSource::Remote(text.to_string()),
            _ => ModuleSource::Computed,
        }),
        has_version: block.body.attribute("version").is_some(),
    });
    calls.collect()
}

/// The text of a string, a number or a reference, as in `version = 3` or `provider = aws.west`.
pub fn literal(expression: &Expression<'_>) -> Option<String> {
    match &expression.kind {
        Kind::String(text) => Some(text.to_string()),
        Kind::Variable(name) => Some((*name).to_owned()),
        Kind::Number(number) => number.exact().map(|number| number.to_string()),
        _ => None,
    }
}
