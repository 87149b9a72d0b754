//! Finds backend declarations in `.tf` files.
//!
//! Only `terraform` blocks are parsed, so unsupported syntax elsewhere in the file cannot hide the backend.

use hcl_reader::{
    Block, Body, DuplicateOf, Expression, Fragment, Kind, Part, extract_blocks, parse, position,
};

use super::{DeclaredBackend, Local, ParseError, may_declare_backend};

pub(super) fn read(text: &str) -> Result<Vec<DeclaredBackend>, ParseError> {
    let mut named = Vec::new();
    for block in extract_blocks(text, "terraform") {
        named.extend(in_block(text, block)?);
    }
    Ok(named)
}

pub(super) fn remote_name(text: &str) -> Option<String> {
    extract_blocks(text, "terraform").into_iter().find_map(|block| {
        let body = body(block.text).ok()?;
        let mut inner = body.blocks.first()?.body.blocks.iter().flat_map(|backend| &backend.body.blocks);
        plain_text(&inner.find(|block| block.kind.as_str() == "workspaces")?.body, "name")
    })
}

fn in_block(
    text: &str,
    Fragment { text: block, start }: Fragment<'_>,
) -> Result<Vec<DeclaredBackend>, ParseError> {
    let unclear = |at: usize, reason| ParseError { line: position(text, start + at).line, reason };
    match body(block) {
        Ok(body) => {
            let inner = body.blocks.iter().flat_map(|terraform| &terraform.body.blocks);
            let found: Result<_, String> = inner.filter_map(|inner| named(inner).transpose()).collect();
            found.map_err(|reason| unclear(0, reason))
        }
        Err((at, reason)) if may_declare_backend(block) => Err(unclear(at, reason)),
        Err(_) => Ok(Vec::new()),
    }
}

/// Parses a block. Returns the error's offset and message if Terraform would reject it.
fn body(block: &str) -> Result<Body<'_>, (usize, String)> {
    let document =
        parse(block, block.len()).map_err(|broken| (broken.error.span.start, broken.error.to_string()))?;
    match document.duplicates.iter().find(|twice| twice.of == DuplicateOf::Attribute) {
        Some(twice) => Err((twice.again.start, format!("`{}` is set twice", twice.name))),
        None => Ok(document.body),
    }
}

fn named(block: &Block<'_>) -> Result<Option<DeclaredBackend>, String> {
    match block.kind.as_str() {
        "cloud" => return Ok(Some(DeclaredBackend::Cloud)),
        "backend" => {}
        _ => return Ok(None),
    }
    Ok(match block.labels.first().map(|label| label.as_str()) {
        Some("local") if !is_absolute(&block.body)? => {
            let text = |name| plain_text(&block.body, name);
            Some(DeclaredBackend::LocalInside(Local {
                path: text("path"),
                workspace_dir: text("workspace_dir"),
            }))
        }
        Some(kind) => Some(DeclaredBackend::Backend(kind.to_owned())),
        None => None,
    })
}

fn is_absolute(local: &Body<'_>) -> Result<bool, String> {
    local.attribute("path").map_or(Ok(false), |path| begins_with_slash(&path.value))
}

fn plain_text(body: &Body<'_>, name: &str) -> Option<String> {
    match &body.attribute(name)?.value.kind {
        Kind::String(text) => Some(text.to_string()),
        _ => None,
    }
}

/// Whether a path expression is absolute, which depends only on its literal prefix.
fn begins_with_slash(path: &Expression<'_>) -> Result<bool, String> {
    match &path.kind {
        Kind::Null | Kind::Bool(_) | Kind::Number(_) => Ok(false),
        Kind::String(path) => Ok(path.starts_with('/')),
        Kind::Template(parts) => match parts.first() {
            Some(Part::Text(beginning)) => Ok(beginning.starts_with('/')),
            _ => Err(super::PLAIN_PATH.to_owned()),
        },
        _ => Err(super::PLAIN_PATH.to_owned()),
    }
}
