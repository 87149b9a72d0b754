//! Tells which files below a set's root directory can affect its results, without loading the set.

use std::collections::BTreeSet;

/// The names of the engines' manifests.
const MANIFESTS: [&str; 2] = ["sentinel.hcl", "policies.hcl"];

/// The files of one policy set. All paths are `/`-separated, and relative to the root directory.
#[derive(Debug, Clone)]
pub struct SetContents {
    /// The set's subdirectory with a final `/`, or empty.
    prefix: String,
    named: BTreeSet<String>,
}

impl SetContents {
    /// The set in the subdirectory `policies_path`, before its manifest is read.
    pub fn new(policies_path: &str) -> Self {
        let prefix = text::path::resolve("", policies_path).filter(|path| !path.is_empty());
        Self { prefix: prefix.map(|path| path + "/").unwrap_or_default(), named: BTreeSet::new() }
    }

    /// The paths that its manifest can have.
    pub fn manifests(&self) -> [String; 2] {
        MANIFESTS.map(|name| format!("{}{name}", self.prefix))
    }

    /// Adds the files that a manifest names. Every quoted text counts as a path, so the manifest need not be valid.
    pub fn add_manifest(&mut self, text: &str) {
        self.named.extend(text.split('"').filter_map(|quoted| text::path::resolve(&self.prefix, quoted)));
    }

    /// The paths that the manifest may name. Most of them are no files.
    pub fn named(&self) -> impl Iterator<Item = &str> {
        self.named.iter().map(String::as_str)
    }

    /// Whether an engine may read this file.
    pub fn has(&self, path: &str) -> bool {
        let is_loaded = |inner: &str| {
            let name = inner.rsplit('/').next().unwrap_or(inner);
            MANIFESTS.contains(&inner)
                || matches!(
                    name.rsplit_once('.'),
                    Some((_, "sentinel" | "rego") | ("data", "json" | "yaml" | "yml"))
                )
        };
        self.named.contains(path) || path.strip_prefix(&self.prefix).is_some_and(is_loaded)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_has_its_policies_and_what_its_manifest_names() {
        let mut set = SetContents::new("./prod/");
        set.add_manifest(
            r#"policy "a" { source = "../common/a.sentinel" } import "static" "b" { source = "./b.json" }"#,
        );

        for path in
            ["prod/sentinel.hcl", "prod/c.sentinel", "prod/b.json", "common/a.sentinel", "prod/x/data.yaml"]
        {
            assert!(set.has(path), "{path}");
        }
        for path in
            ["prod/README.md", "prod/main.tf", "prod/x/sentinel.hcl", "dev/c.sentinel", "production/c.rego"]
        {
            assert!(!set.has(path), "{path}");
        }
        assert_eq!(text::path::resolve("prod/", "../../etc/passwd"), None);
    }
}
