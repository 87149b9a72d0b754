//! Cheap tests of whether text can name a path.

use hcl_reader::{Attribute, Block};

/// The functions whose first argument is the path of a file.
pub(crate) const FILE_FUNCTIONS: [&str; 10] = [
    "file",
    "filebase64",
    "filebase64sha256",
    "filebase64sha512",
    "fileexists",
    "filemd5",
    "filesha1",
    "filesha256",
    "filesha512",
    "templatefile",
];

/// Whether text appears to call a file function.
pub(crate) fn may_read_files(text: &str) -> bool {
    let mut calls = text.split('(').rev().skip(1).map(str::trim_end);
    calls
        .any(|before| before.ends_with("fileset") || FILE_FUNCTIONS.iter().any(|name| before.ends_with(name)))
}

/// Whether a block is a data source that reads another configuration's state.
pub(crate) fn reads_state(block: &Block<'_>) -> bool {
    let source = block.labels.first().map(|label| label.as_str());
    block.kind.as_str() == "data" && matches!(source, Some("terraform_remote_state" | "tfe_outputs"))
}

/// Whether an attribute is worth evaluating. `text` is that of its file.
pub(crate) fn may_name_path(attribute: &Attribute<'_>, text: &str) -> bool {
    let (name, text) = (attribute.name.as_str(), &text[attribute.value.span.clone()]);
    let is_literal = matches!(attribute.value.kind, hcl_reader::Kind::String(_));
    let has_path = ["../", "/..", "path.", "dirname("].iter().any(|part| text.contains(part));
    name != "description"
        && (has_path || !is_literal && may_read_files(text) || takes_variable_as_path(name, text))
}

/// Whether an argument's name says that it is a local path, and its expression may get that from a variable.
pub(crate) fn takes_variable_as_path(name: &str, expression: &str) -> bool {
    let is_path = ["chart", "filename", "source"].contains(&name)
        || ["_dir", "_file", "_path"].iter().any(|end| name.ends_with(end));
    is_path && ["var.", "local.", "each."].iter().any(|start| expression.contains(start))
}
