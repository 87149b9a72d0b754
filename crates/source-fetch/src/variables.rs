//! Reads a root module's variable declarations.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::path::Path;

use hcl_reader::{Kind, extract_labelled_blocks, parse};
use serde::{Deserialize, Serialize};
use serde_json::Value;

const MAX_FILE_BYTES: u64 = 64 << 20;
const SECRET_MARKS: [&str; 2] = ["sensitive", "ephemeral"];
const PRIMITIVE_TYPES: [&str; 3] = ["string", "number", "bool"];

/// The declaration of a variable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Declaration {
    /// Whether the variable is sensitive or ephemeral, or its block cannot be parsed.
    pub is_secret: bool,
    /// Whether the variable's type is primitive; `None` if it declares no type.
    pub is_primitive: Option<bool>,
}

/// The variables of the module in `root`, whose `files` are in the order in which they are merged.
pub(crate) fn declared(root: &Path, files: &[OsString]) -> BTreeMap<String, Declaration> {
    let mut variables = BTreeMap::<String, Declaration>::new();
    for name in files {
        let read = File::open(root.join(name)).and_then(|file| files::text::read_bytes(file, MAX_FILE_BYTES));
        let Ok(bytes) = read else { continue };
        // Terraform allows invalid UTF-8 in comments.
        let text = String::from_utf8_lossy(&bytes);
        let found =
            if name.as_encoded_bytes().ends_with(b".json") { in_json(&text) } else { in_native(&text) };
        for (variable, declaration) in found {
            let known = variables.entry(variable).or_default();
            known.is_secret |= declaration.is_secret;
            known.is_primitive = declaration.is_primitive.or(known.is_primitive);
        }
    }
    variables
}

fn in_native(text: &str) -> Vec<(String, Declaration)> {
    let read = |block: &str| match parse(block, block.len()) {
        Ok(document) => {
            let block = document.body.blocks.first()?;
            let kind = |name: &str| block.body.attribute(name).map(|attribute| &attribute.value.kind);
            let declaration = Declaration {
                is_secret: SECRET_MARKS
                    .into_iter()
                    .filter_map(kind)
                    .any(|mark| !matches!(mark, Kind::Bool(false))),
                is_primitive: kind("type")
                    .map(|kind| matches!(kind, Kind::Variable(name) if PRIMITIVE_TYPES.contains(name))),
            };
            Some((block.labels.first()?.as_str().to_owned(), declaration))
        }
        Err(_) => {
            let name = block.split(['"', ' ', '\t', '{']).filter(|word| !word.is_empty()).nth(1)?;
            Some((name.to_owned(), Declaration { is_secret: true, is_primitive: None }))
        }
    };
    extract_labelled_blocks(text, "variable").into_iter().filter_map(|block| read(block.text)).collect()
}

fn in_json(text: &str) -> Vec<(String, Declaration)> {
    /// Each level of a block is an object or an array of objects.
    fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
        let objects = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        objects.iter().filter_map(Value::as_object).flatten()
    }
    let document: Value = serde_json::from_str(text).unwrap_or_default();
    let variables =
        members(&document).filter(|(key, _)| *key == "variable").flat_map(|(_, all)| members(all));
    let read = |body| {
        let kind = members(body).find(|(key, _)| *key == "type").and_then(|(_, kind)| kind.as_str());
        Declaration {
            is_secret: members(body)
                .any(|(key, value)| SECRET_MARKS.contains(&key.as_str()) && *value != false),
            is_primitive: kind.map(|kind| PRIMITIVE_TYPES.contains(&kind.trim())),
        }
    };
    variables.map(|(name, body)| (name.clone(), read(body))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_hcl_json_and_override_declarations() {
        let main = r#"
variable "a" {}
variable b {
  type      = map(object({ x = optional(string, "y") }))
  sensitive = false
}
variable "c" {
  type      = string
  sensitive = "true"
}
variable "d" { sensitive = = }
"#;
        let json =
            r#"{"variable": [{"e": {"type": "number", "ephemeral": true}}, {"f": [{"type": "map(any)"}]}]}"#;
        let files = [
            ("main.tf", main),
            ("more.tf.json", json),
            ("override.tf", "variable b { default = {} }\nvariable c { type = any }"),
        ];
        let root = tempfile::tempdir().unwrap();
        for (name, text) in files {
            std::fs::write(root.path().join(name), text).unwrap();
        }
        let found = declared(root.path(), &files.map(|(name, _)| name.into()));
        let names = |wanted: fn(&Declaration) -> bool| -> String {
            found
                .iter()
                .filter(|(_, declaration)| wanted(declaration))
                .map(|(name, _)| name.as_str())
                .collect()
        };
        assert_eq!(names(|declaration| declaration.is_secret), "cde");
        assert_eq!(names(|declaration| declaration.is_primitive == Some(false)), "bcf");
        assert_eq!(found.len(), 6);
    }
}
