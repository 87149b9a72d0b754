//! Keeps mock outputs out of a plan by removing them from the run's copy of the configuration.
//!
//! Terragrunt does not report every use of a mock, and does not render the dependencies of files that a unit only reads.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde_json::Value;

use super::commands::CACHE;
use super::error::{Error, unsupported};

const ATTRIBUTE: &str = "mock_outputs";
const MAX_FILE_BYTES: u64 = 16 << 20;

/// The files of a configuration that define mock outputs.
#[derive(Default)]
pub(super) struct MockFiles {
    files: Vec<MockFile>,
    /// The labels of their `dependency` blocks with mocks.
    labels: BTreeSet<String>,
}

struct MockFile {
    path: PathBuf,
    original: String,
    stripped: String,
}

impl MockFiles {
    pub(super) fn find(work: &Path) -> io::Result<Self> {
        let mut found = Self::default();
        let mut directories = vec![work.to_owned()];
        while let Some(directory) = directories.pop() {
            for entry in fs::read_dir(directory)? {
                let entry = entry?;
                let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
                if entry.file_type()?.is_dir() {
                    directories.extend((name != CACHE).then_some(path));
                } else if name.trim_end_matches(".json").ends_with(".hcl") && path.is_file() {
                    let bytes = files::text::read_bytes(fs::File::open(&path)?, MAX_FILE_BYTES)?;
                    let original = String::from_utf8_lossy(&bytes).into_owned();
                    let strip = if name.ends_with(".json") { strip_json } else { strip_native };
                    if original.contains(ATTRIBUTE) {
                        // If Terragrunt reads a file that cannot be parsed here, it fails on the unknown attribute.
                        let stripped = strip(&original, &mut found.labels)
                            .unwrap_or_else(|| original.replace(ATTRIBUTE, "unreadable_mocks"));
                        found.files.push(MockFile { path, original, stripped });
                    }
                }
            }
        }
        Ok(found)
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    /// Checks that the mocks of this dependency are in these files.
    pub(super) fn check_covers(&self, label: &str) -> Result<(), Error> {
        if self.labels.contains(label) {
            return Ok(());
        }
        Err(unsupported(
            format!("the file with the mock outputs of dependency \"{label}\""),
            "move the block to a `.hcl` file in the workspace's source",
        ))
    }

    /// Calls `action` while the files have no mocks.
    pub(super) fn without<T>(&self, action: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        self.files.iter().try_for_each(|file| fs::write(&file.path, &file.stripped))?;
        let result = action();
        self.files.iter().try_for_each(|file| fs::write(&file.path, &file.original))?;
        result
    }
}

/// Removes `mock_outputs`, preserving line numbers for Terragrunt's diagnostics. Returns `None` on a syntax error.
fn strip_native(text: &str, labels: &mut BTreeSet<String>) -> Option<String> {
    let text = text.trim_start_matches('\u{feff}');
    let document = hcl_reader::parse(text, text.len()).ok()?;
    let mut stripped = text.to_owned();
    for block in document.body.blocks.iter().rev().filter(|block| block.kind.as_str() == "dependency") {
        if let Some(attribute) = block.body.attribute(ATTRIBUTE) {
            let mut span = attribute.span();
            // The span of an expression excludes its outer parentheses.
            while let Some(rest) = text[span.end..].trim_start().strip_prefix(')') {
                span.end = text.len() - rest.len();
            }
            stripped.replace_range(span.clone(), &text[span].replace(|c| c != '\n', ""));
            labels.extend(block.labels.first().map(|label| label.as_str().to_owned()));
        }
    }
    Some(stripped)
}

/// In HCL's JSON syntax, a property named `//` is a comment.
fn strip_json(text: &str, labels: &mut BTreeSet<String>) -> Option<String> {
    let document: Value = serde_json::from_str(text).ok()?;
    labels.extend(document["dependency"].as_object().into_iter().flat_map(|blocks| blocks.keys().cloned()));
    Some(text.replace(&format!("\"{ATTRIBUTE}\""), "\"//\""))
}

/// The paths in `mocks` that `real` lacks, each after `prefix`.
pub(super) fn missing(prefix: &str, mocks: &Value, real: &Value) -> Vec<String> {
    let keys = mocks.as_object().into_iter().flatten();
    keys.flat_map(|(key, mock)| {
        let path = format!("{prefix}.{key}");
        match real.get(key) {
            Some(real) => missing(&path, mock, real),
            None => vec![path],
        }
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn strips_any_expression() {
        for value in ["{ a = 1 }", "{\r\n a = <<E\n}\nE\n}", "(local.mocks)", "merge(a,\nb)", "a ? (b) : (c)"]
        {
            let file = |mocks: &str| {
                format!("dependency \"é\" {{\n{mocks}\nmock_outputs_merge_with_state = true\n}}\n")
            };
            let mut labels = BTreeSet::new();
            let stripped = strip_native(&file(&format!("mock_outputs = {value}")).repeat(2), &mut labels);
            assert_eq!(stripped, Some(file(&"\n".repeat(value.matches('\n').count())).repeat(2)), "{value}");
            assert!(labels.contains("é"));
        }
    }

    #[test]
    fn names_missing_outputs() {
        let mocks = json!({ "id": "x", "new": "x", "ports": { "http": 1, "https": 2 } });
        let real = json!({ "id": "vpc", "ports": { "http": 80 } });
        assert_eq!(missing("net", &mocks, &real), ["net.new", "net.ports.https"]);
    }
}
