//! Finds the variables that a root module declares, and those that its variable files set.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::File;
use std::path::Path;

use serde::{Deserialize, Serialize};

const MAX_FILE_BYTES: u64 = 64 << 20;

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
        for variable in module_reader::variables(&name.to_string_lossy(), &text) {
            let known = variables.entry(variable.name).or_default();
            known.is_secret |= variable.is_secret;
            known.is_primitive = variable.is_primitive.or(known.is_primitive);
        }
    }
    variables
}

/// The variables that these variable files in `root` set.
pub(crate) fn assigned(root: &Path, files: &[String]) -> BTreeSet<String> {
    let read = |name: &String| {
        File::open(root.join(name)).and_then(|file| files::text::read_bytes(file, MAX_FILE_BYTES)).ok()
    };
    files.iter().filter_map(read).flat_map(|bytes| assigned_in(&String::from_utf8_lossy(&bytes))).collect()
}

/// The variables that the text of a `.tfvars` or `.tfvars.json` file sets.
pub fn assigned_in(text: &str) -> Vec<String> {
    let text = text.trim_start_matches('\u{feff}');
    if let Ok(values) = serde_json::from_str::<serde_json::Map<_, _>>(text) {
        return values.into_iter().map(|(name, _)| name).collect();
    }
    let names = |document: hcl_reader::Document<'_>| {
        document.body.attributes.iter().map(|attribute| attribute.name.as_str().to_owned()).collect()
    };
    hcl_reader::parse(text, text.len()).map(names).unwrap_or_default()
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
