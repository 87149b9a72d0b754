//! Keeps mock outputs out of a plan by removing them from the run's copy of the configuration.
//!
//! Terragrunt does not report every use of a mock, and does not render the dependencies of files that a unit only reads.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use serde_json::Value;

use super::edits::{Edits, with_parentheses};
use super::error::{Error, unsupported};

const ATTRIBUTE: &str = "mock_outputs";

/// The files of a configuration that define mock outputs.
pub(super) struct MockFiles {
    /// Removes the mocks.
    pub(super) without: Edits,
    /// The labels of their `dependency` blocks with mocks.
    labels: BTreeSet<String>,
}

impl MockFiles {
    pub(super) fn find(work: &Path) -> io::Result<Self> {
        let mut labels = BTreeSet::new();
        let without = Edits::of(work, ATTRIBUTE, |text, is_json| {
            let strip = if is_json { strip_json } else { strip_native };
            // If Terragrunt reads a file that cannot be parsed here, it fails on the unknown attribute.
            strip(text, &mut labels).unwrap_or_else(|| text.replace(ATTRIBUTE, "unreadable_mocks"))
        })?;
        Ok(Self { without, labels })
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
}

/// Removes `mock_outputs`, preserving line numbers for Terragrunt's diagnostics. Returns `None` on a syntax error.
fn strip_native(text: &str, labels: &mut BTreeSet<String>) -> Option<String> {
    let document = hcl_reader::parse(text, text.len()).ok()?;
    let mut stripped = text.to_owned();
    for block in document.body.blocks.iter().rev().filter(|block| block.kind.as_str() == "dependency") {
        if let Some(attribute) = block.body.attribute(ATTRIBUTE) {
            let span = attribute.span().start..with_parentheses(text, attribute.span().end);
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
