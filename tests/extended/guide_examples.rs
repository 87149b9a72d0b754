//! Every config example in the guides passes `signalbox config check`.
//!
//! - An `hcl` block is Signalbox configuration, unless its first line names another file, as in
//!   `# policies/sentinel.hcl`. Terraform code goes in `terraform` blocks.
//! - Each example is checked alone, next to the quickstart's `network` directory and the files that its page names.
//! - The test supplies `organization` if it is missing, and a value for each `env()` and `file()` call.

use std::fs;
use std::path::{Component, Path};

use crate::support::command;

/// Other labels fail the test, so that a mislabelled example is not skipped.
const LANGUAGES: &[&str] = &["console", "hcl", "json", "rego", "sentinel", "sh", "terraform", "text", "yaml"];

/// A fenced code block.
struct Block {
    line: usize,
    language: String,
    text: String,
}

impl Block {
    /// The file that a comment on the first line names.
    fn file_name(&self) -> Option<&str> {
        let name = self.text.lines().next()?.strip_prefix("# ")?;
        let is_relative = Path::new(name).components().all(|part| matches!(part, Component::Normal(_)));
        (is_relative && name.trim_end_matches('.').contains('.') && !name.contains(' ')).then_some(name)
    }

    fn is_config(&self) -> bool {
        self.language == "hcl" && self.file_name().is_none_or(|name| name.ends_with("signalbox.hcl"))
    }

    /// The string literal passed to each call of `function`.
    fn arguments(&self, function: &str) -> Vec<&str> {
        self.text.split(&format!("{function}(\"")).skip(1).filter_map(|rest| rest.split('"').next()).collect()
    }
}

/// The code blocks of a page, including those indented in lists.
fn blocks(page: &str) -> Vec<Block> {
    let mut blocks = Vec::new();
    let mut lines = page.lines().zip(1..);
    while let Some((opening, line)) = lines.next() {
        let fence = opening.split_once("```").or_else(|| opening.split_once("~~~"));
        let Some((indent, language)) = fence else { continue };
        let text = lines
            .by_ref()
            .map(|(text, _)| text.strip_prefix(indent).unwrap_or(text))
            .take_while(|text| !matches!(text.trim(), "```" | "~~~"))
            .flat_map(|text| [text, "\n"])
            .collect();
        blocks.push(Block { line, language: language.to_owned(), text });
    }
    blocks
}

/// Runs `config check` on one example of a page, and returns its diagnostics if it fails.
fn check(example: &Block, page: &[Block]) -> Result<(), String> {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        assert!(!name.starts_with('/') && !name.contains(".."), "{name} is outside the example's directory");
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    };
    write("network/main.tf", "");
    for name in example.arguments("file") {
        // Valid both as a secret and as a notification's URL.
        write(name, "https://example.com/placeholder");
    }
    for block in page {
        if let Some(name) = block.file_name() {
            write(name, &block.text);
        }
    }
    let has_organization = example.text.lines().any(|line| line.starts_with("organization"));
    let organization = if has_organization { "" } else { "organization = \"acme\"\n" };
    write("signalbox.hcl", &format!("{}{organization}", example.text));

    let output = command(directory.path())
        .current_dir(directory.path())
        .envs(example.arguments("env").into_iter().map(|name| (name, "placeholder-for-a-secret")))
        .args(["config", "check", "signalbox.hcl"])
        .output()
        .unwrap();
    if output.status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&output.stderr).into_owned()) }
}

#[test]
fn config_examples_pass_config_check() {
    let (mut checked, mut failures) = (0, Vec::new());
    for entry in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/guides")).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_string_lossy();
        let page = blocks(&fs::read_to_string(&path).unwrap());
        for block in &page {
            if !LANGUAGES.contains(&block.language.as_str()) {
                failures.push(format!("{name}:{}: label the block as one of {LANGUAGES:?}", block.line));
            } else if block.is_config() {
                checked += 1;
                if let Err(diagnostics) = check(block, &page) {
                    failures.push(format!("{name}:{}:\n{diagnostics}", block.line));
                }
            }
        }
    }
    assert!(checked > 0, "no config examples were found");
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
}
