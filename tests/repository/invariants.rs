//! Each invariant of ARCHITECTURE.md keeps a test in the checks of every change.

use super::{assert_no_errors, between, page, root};

/// Returns why `cargo test --workspace` does not run the test that a row of the table names, if it does not.
fn omission(row: &str) -> Option<String> {
    let [(_, name), (_, file)] = between(row, "`", "`")[..] else {
        return Some("its row does not name one test and its file".to_owned());
    };
    if !file.starts_with("crates/") && !file.starts_with("tests/blackbox/") {
        return Some(format!("`cargo test --workspace` omits {file}"));
    }
    let source = page(&root().join(file)).text;
    let Some((before, _)) = source.split_once(&format!("fn {name}(")) else {
        return Some(format!("{file} has no test {name}"));
    };
    let attributes = before.rsplit("\n\n").next().unwrap();
    attributes.contains("#[ignore").then(|| format!("{name} is ignored"))
}

#[test]
fn every_invariant_has_a_test_that_always_runs() {
    let architecture = page(&root().join("ARCHITECTURE.md")).text;
    let (_, section) = between(&architecture, "\n## Invariants\n", "\n## ")[0];
    let numbers: Vec<u32> =
        section.lines().filter_map(|line| line.split_once(". **")?.0.parse().ok()).collect();
    let mut wrong = Vec::new();
    for number in &numbers {
        let row = section.lines().find(|line| line.starts_with(&format!("| {number} |")));
        let problem = row.map_or_else(|| Some("the table of tests has no row for it".to_owned()), omission);
        wrong.extend(problem.map(|problem| format!("invariant {number}: {problem}")));
    }
    assert_no_errors(numbers.len(), &wrong);
}
