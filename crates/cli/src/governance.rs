//! Prints what governs a workspace.

use wire::Governance;

use super::paint::{self, Paint};
use super::terminal;

/// A section for each part that is not empty.
pub(crate) fn sections(workspace: &str, governance: &Governance, paint: Paint) -> String {
    let Governance { upstream, downstream, approval_rules, freezes, policy_sets, .. } = governance;
    let rules = approval_rules.iter().map(|rule| format!("{}: {}", rule.name, rule.description()));
    let freezes = freezes.iter().map(|freeze| {
        let state = if freeze.is_active { "active" } else { "scheduled" };
        format!("{} ({state}, {}) {}", freeze.name, freeze.times(), freeze.reason).trim_end().to_owned()
    });
    let sections = [
        ("Order", order(upstream, workspace, downstream)),
        ("Approval rules", rules.collect()),
        ("Freezes", freezes.collect()),
        ("Policy sets", policy_sets.clone()),
    ];
    let mut text = String::new();
    for (title, lines) in sections.into_iter().filter(|(_, lines)| !lines.is_empty()) {
        text += &format!("\n{}\n", paint.with(paint::HEADING, title));
        text.extend(lines.iter().map(|line| format!("  {}\n", terminal::text(line).replace('\n', " "))));
    }
    text
}

/// Draws the workspace between those that run before and after it.
fn order(upstream: &[String], workspace: &str, downstream: &[String]) -> Vec<String> {
    let width = upstream.iter().map(String::len).max().unwrap_or(0);
    let row = |index: usize| {
        let before = match upstream.get(index) {
            _ if upstream.is_empty() => String::new(),
            Some(name) => format!("{name:width$} -> "),
            None => " ".repeat(width + 4),
        };
        let own = if index == 0 { workspace.to_owned() } else { " ".repeat(workspace.len()) };
        let after = downstream.get(index).map(|name| format!(" -> {name}")).unwrap_or_default();
        format!("{before}{own}{after}").trim_end().to_owned()
    };
    (0..upstream.len().max(downstream.len())).map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_is_drawn_in_columns() {
        let [upstream, downstream] = [&["dns", "network"][..], &["a", "b", "c"]]
            .map(|names| Vec::from_iter(names.iter().map(|name| (*name).to_owned())));

        assert_eq!(
            order(&upstream, "app", &downstream),
            ["dns     -> app -> a", "network ->     -> b", "               -> c"]
        );
        assert_eq!(order(&[], "app", &downstream[..1]), ["app -> a"]);
        assert!(order(&[], "app", &[]).is_empty());
    }
}
