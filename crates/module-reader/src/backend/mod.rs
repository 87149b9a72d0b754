//! The backend that a configuration file declares.

mod namespaces;

use hcl_eval::constants;
use hcl_reader::{
    Block, Body, DuplicateOf, Expression, Fragment, Kind, Part, Parts, extract_blocks, position,
};
use serde_json::Value;

pub use self::namespaces::{Namespace, S3_ENDPOINT, namespaces};
use crate::source::{Values, declarations, is_json, parse};

const PLAIN_PATH: &str = "the path of the backend \"local\" must begin with plain text";

/// A `backend` block, or a `cloud` block as the kind `cloud`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Backend {
    /// The backend's type, such as `s3`.
    pub kind: String,
    /// Its arguments.
    pub arguments: Values,
    /// Whether the block, as a file declares it, keeps the state outside both HCP Terraform and the working directory.
    /// `None` if that is unknown.
    pub is_external: Option<bool>,
}

impl Backend {
    /// Whether the backend is HCP Terraform or Terraform Enterprise.
    pub fn is_cloud(&self) -> bool {
        matches!(self.kind.as_str(), "cloud" | "remote")
    }

    /// An argument that is a string, and not empty.
    pub fn text(&self, argument: &str) -> Option<&str> {
        self.arguments.get(argument)?.as_str().filter(|text| !text.is_empty())
    }

    /// An argument of the nested `workspaces` block.
    pub fn workspaces(&self, argument: &str) -> &Value {
        &self.arguments.get("workspaces").unwrap_or(&Value::Null)[argument]
    }

    /// The namespaces other than the default that its arguments select for a Terraform workspace's state.
    pub fn other_namespaces(&self, workspace: &str) -> Vec<Namespace> {
        let look_up = |source: &str| match source.split_once('/') {
            Some((argument, key)) => self.arguments.get(argument)?[key].as_str(),
            None => self.text(source),
        };
        namespaces(&self.kind, workspace, look_up).into_iter().filter(|one| !one.is_default).collect()
    }

    /// Finds the backend of a parsed file.
    pub(crate) fn in_file(file: &Body<'_>) -> Option<Self> {
        let settings = file.blocks.iter().filter(|block| block.kind.as_str() == "terraform");
        prevailing(settings.flat_map(|block| &block.body.blocks).filter_map(Self::of))
    }

    fn of(block: &Block<'_>) -> Option<Self> {
        let is_cloud_block = block.kind.as_str() == "cloud";
        let kind = match block.kind.as_str() {
            "backend" => block.labels.first()?.as_str(),
            "cloud" => "cloud",
            _ => return None,
        };
        let arguments = constants(&block.body);
        let is_external = match kind {
            "local" => has_absolute_path(&block.body, &arguments),
            _ => Some(!is_cloud_block && kind != "remote"),
        };
        Some(Self { kind: kind.to_owned(), arguments, is_external })
    }
}

/// Why the backend of a file is unknown.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {reason}")]
pub struct UnknownBackend {
    /// The line, from 1. In valid JSON, whose parser keeps no locations, it is always 1.
    pub line: usize,
    /// What is wrong there.
    pub reason: String,
}

/// Finds the backend of a file, and whether it is external. Only `terraform` blocks are parsed, so unsupported syntax
/// elsewhere cannot hide it.
///
/// # Errors
/// If text that might declare a backend cannot be parsed, or a local backend's path may or may not be absolute.
pub fn backend(name: &str, text: &str) -> Result<Option<Backend>, UnknownBackend> {
    let native = match declarations(name, text) {
        Ok(native) => native,
        // A key may be spelled with Unicode escapes.
        Err(error) if may_declare_backend(text) || text.contains("\\u") => {
            return Err(UnknownBackend { line: error.line().max(1), reason: error.to_string() });
        }
        Err(_) => return Ok(None),
    };
    let mut found = Vec::new();
    for Fragment { text: block, start } in extract_blocks(&native, "terraform") {
        found.extend(in_block(block, is_json(name)).map_err(|(offset, reason)| {
            let line = if is_json(name) { 1 } else { position(&native, start + offset).line };
            UnknownBackend { line, reason }
        })?);
    }
    Ok(prevailing(found.into_iter()))
}

/// Finds the backend in the text of a `terraform` block. An error has its offset.
fn in_block(block: &str, is_from_json: bool) -> Result<Option<Backend>, (usize, String)> {
    let refuse = |offset, reason| if may_declare_backend(block) { Err((offset, reason)) } else { Ok(None) };
    let document = match parse(block) {
        Ok(document) => document,
        Err(broken) => return refuse(broken.error.span.start, broken.to_string()),
    };
    // A repeated JSON property may be a repeated block.
    let mut repeated = document.duplicates.iter().filter(|twice| !is_from_json || twice.name == "path");
    if let Some(twice) = repeated.find(|twice| twice.of == DuplicateOf::Attribute) {
        return refuse(twice.again.start, format!("`{}` is set twice", twice.name));
    }
    match Backend::in_file(&document.body) {
        Some(Backend { is_external: None, .. }) => Err((0, PLAIN_PATH.to_owned())),
        found => Ok(found),
    }
}

/// Picks the backend that counts among those of one file: as in Terraform, a `cloud` block beats a `backend` block.
fn prevailing(declared: impl Iterator<Item = Backend>) -> Option<Backend> {
    declared.max_by_key(|backend| backend.kind == "cloud")
}

/// Whether the path of a local backend is absolute; `None` if its beginning is unknown.
fn has_absolute_path(local: &Body<'_>, arguments: &Values) -> Option<bool> {
    let Some(path) = local.attribute("path") else { return Some(false) };
    // The evaluator only approximates some functions, such as `pathexpand`.
    let evaluated = arguments.get("path").and_then(Value::as_str).filter(|_| !has_call(&path.value));
    match (evaluated, &path.value.kind) {
        (Some(path), _) => Some(path.starts_with('/')),
        (None, Kind::Null | Kind::Bool(_) | Kind::Number(_)) => Some(false),
        (None, Kind::Template(parts)) => match parts.first()? {
            Part::Text(beginning) if !beginning.is_empty() => Some(beginning.starts_with('/')),
            _ => None,
        },
        _ => None,
    }
}

fn has_call(expression: &Expression<'_>) -> bool {
    let Parts { keys, values } = Parts::of(expression);
    matches!(expression.kind, Kind::Call(_)) || keys.into_iter().chain(values).any(has_call)
}

/// Whether unparsable text might declare a backend.
fn may_declare_backend(text: &str) -> bool {
    text.contains("backend") || text.contains("cloud")
}

#[cfg(test)]
mod tests;
