//! Which files of a directory an engine reads as a module.

use std::collections::HashSet;
use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::{fs, io};

use serde::{Deserialize, Serialize};

/// The file extensions that an engine reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Dialect {
    /// `.tf` and `.tf.json`.
    #[default]
    Terraform,
    /// Also `.tofu` and `.tofu.json`, each of which shadows the Terraform file of the same name and syntax.
    OpenTofu,
}

/// Each Terraform extension, and the OpenTofu extension that shadows it.
const EXTENSIONS: [[&[u8]; 2]; 2] = [[b".tf", b".tofu"], [b".tf.json", b".tofu.json"]];

/// Whether either engine reads a file of this name.
pub(crate) fn is_terraform_file(name: &OsStr) -> bool {
    let bytes = name.as_encoded_bytes();
    stem(bytes).is_some() && !bytes.starts_with(b".")
}

pub(crate) fn stem(name: &[u8]) -> Option<&[u8]> {
    EXTENSIONS.as_flattened().iter().find_map(|extension| name.strip_suffix(*extension))
}

/// Whether the engine merges this file into the others, instead of adding it.
pub fn is_override(name: &OsStr) -> bool {
    stem(name.as_encoded_bytes()).is_some_and(|stem| stem == b"override" || stem.ends_with(b"_override"))
}

/// The name that an OpenTofu file shadows; `None` for a Terraform file.
fn shadows(name: &OsStr) -> Option<Vec<u8>> {
    EXTENSIONS.iter().find_map(|[tf, tofu]| Some([name.as_encoded_bytes().strip_suffix(*tofu)?, tf].concat()))
}

/// The configuration files in a directory, in the order in which the engine merges them: overrides last.
///
/// # Errors
/// The directory cannot be listed.
pub fn terraform_files(root: &Path, dialect: Dialect) -> io::Result<Vec<OsString>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(root)? {
        let entry = entry?;
        if is_terraform_file(&entry.file_name()) && !entry.file_type()?.is_dir() {
            files.push(entry.file_name());
        }
    }
    Ok(in_merge_order(files, dialect))
}

/// Omits the configuration files that the engine does not read, and sorts the others.
pub fn in_merge_order(mut files: Vec<OsString>, dialect: Dialect) -> Vec<OsString> {
    let shadowed: HashSet<_> = files.iter().filter_map(|name| shadows(name)).collect();
    files.retain(|name| match dialect {
        Dialect::Terraform => shadows(name).is_none(),
        Dialect::OpenTofu => !shadowed.contains(name.as_encoded_bytes()),
    });
    files.sort_by_cached_key(|name| (is_override(name), name.clone()));
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tofu_file_shadows_matching_tf_file() {
        let root = tempfile::tempdir().unwrap();
        for name in ["a.tf", "a.tofu", "a.tf.json", "b.tf.json", "b.tofu.json", "a_override.tofu", ".c.tofu"]
        {
            fs::write(root.path().join(name), "").unwrap();
        }
        let read = |dialect| terraform_files(root.path(), dialect).unwrap();
        assert_eq!(read(Dialect::Terraform), ["a.tf", "a.tf.json", "b.tf.json"]);
        assert_eq!(read(Dialect::OpenTofu), ["a.tf.json", "a.tofu", "b.tofu.json", "a_override.tofu"]);
    }
}
