//! Generates the tables of docs/reference/why-a-run-waits.md.

use std::collections::HashSet;

use lifecycle::catalog::{BlockerKind, Description, ReasonKind};
use lifecycle::confirmation::Force;

const MARKER: &str = "<!-- Generated from crates/lifecycle/src/catalog.rs by `just snapshots`. -->\n";

fn row(description: Description, extra: &str) -> String {
    let (first, rest) = description.summary.split_at(1);
    let remedy = description.remedy("RUN", "WORKSPACE");
    format!("| `{}` | {}{rest} |{extra} {remedy} |\n", description.code, first.to_uppercase())
}

fn tables() -> String {
    let mut text = "\n## Blockers\n\nA blocker keeps the run's next stage from starting.\n\n\
        | Code | Meaning | Cleared by | What to do |\n|---|---|---|---|\n"
        .to_owned();
    for description in BlockerKind::ALL.iter().map(|kind| kind.description()) {
        text += &row(description, &format!(" {} |", description.cleared_by.as_str()));
    }
    for force in [Force::Unauthorized, Force::Always, Force::OverSettings, Force::Advisory] {
        let (title, introduction) = match force {
            Force::Unauthorized => {
                ("Runs without auto-apply", "These reasons say nothing about the plan itself.")
            }
            Force::Always => (
                "Plans that are never auto-applied",
                "These plans wait even with `--auto-apply` or `-auto-approve`.",
            ),
            Force::OverSettings => (
                "Plans that no setting applies",
                "`auto_apply` does not cover these plans. `--auto-apply` and `-auto-approve` do.",
            ),
            Force::Advisory => {
                ("Advice for approvers", "These appear only on a plan that waits for another reason.")
            }
        };
        text +=
            &format!("\n## {title}\n\n{introduction}\n\n| Code | Meaning | What to do |\n|---|---|---|\n");
        text.extend(
            ReasonKind::ALL
                .iter()
                .filter(|kind| kind.force() == force)
                .map(|kind| row(kind.description(), "")),
        );
    }
    text
}

#[test]
fn manual_lists_every_reason() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/why-a-run-waits.md");
    let text = std::fs::read_to_string(file).unwrap();
    let current = format!("{}{MARKER}{}", text.split_once(MARKER).unwrap().0, tables());
    if std::env::var("INSTA_UPDATE").is_ok_and(|mode| mode == "always") {
        std::fs::write(file, current).unwrap();
    } else {
        assert!(text == current, "docs/reference/why-a-run-waits.md is outdated; run `just snapshots`");
    }
}

#[test]
fn codes_are_unique() {
    let blockers = BlockerKind::ALL.iter().map(|kind| kind.description().code);
    let codes: Vec<_> = blockers.chain(ReasonKind::ALL.iter().map(|kind| kind.description().code)).collect();
    assert_eq!(codes.iter().collect::<HashSet<_>>().len(), codes.len());
}
