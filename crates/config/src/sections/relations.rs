//! Relations between workspaces: run triggers, dependencies and remote state sharing.

use std::collections::BTreeSet;
use std::path::Path;

use super::cycles::{Edge, Listed, cycle_issue};
use super::discover::may_match;
use super::team::unknown;
use crate::context::{Context, Issue};
use crate::decode::List;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::suggest::quoted;
use crate::text::FromText as _;
use crate::upstream::{Candidates, is_pattern};
use crate::values::Pattern;

/// The most dependencies and triggers of all workspaces together, because patterns multiply them.
const MAX_EDGES: usize = 1_000_000;

/// Reads `run_triggers` or `depends_on`. [`check_upstream`] checks what the patterns match.
pub(super) fn upstream(
    attribute: &'static str,
    name: &str,
    fields: &Fields<'_>,
    all: &mut Vec<Listed>,
    context: &mut Context<'_>,
) -> Vec<String> {
    let Some(List(listed)) = fields.optional::<List<String>>(attribute, context) else {
        return Vec::new();
    };
    let mut entries = Vec::with_capacity(listed.len());
    for (entry, span) in listed {
        let is_discovered = may_be_discovered(&entry, context);
        // A block with `discover` can name one of its own workspaces, such as the network that all others need.
        if entry == name && is_discovered {
            continue;
        }
        if is_pattern(&entry) || is_discovered || context.names.workspaces.contains_key(&entry) {
            all.push(Listed { attribute, entry: entry.clone(), target: name.to_owned(), span });
            entries.push(entry);
        } else if !context.names.lacks_workspaces {
            unknown("workspace", &entry, &span, |names| &names.workspaces, context);
        }
    }
    entries
}

/// Whether a block with `discover` can have a workspace that matches. An entry that is made of a directory's name may
/// have any characters, and then holds only that directory's workspace.
fn may_be_discovered(entry: &str, context: &Context<'_>) -> bool {
    context.names.prefixes.keys().any(|prefix| may_match(entry, prefix))
        && (!context.wanted.is_empty() || Pattern::from_text(entry, Path::new("")).is_ok())
}

/// Reports the patterns that can never match, and a workspace that would trigger or depend on itself.
pub(super) fn check_upstream(listed: &[Listed], context: &mut Context<'_>) {
    if !listed.is_empty() {
        issues(listed, context).into_iter().for_each(|issue| context.report(issue));
    }
}

fn issues(listed: &[Listed], context: &Context<'_>) -> Vec<Issue> {
    let (candidates, mut edges, mut issues) = (candidates(context), Vec::new(), Vec::new());
    let mut reported = BTreeSet::new();
    let examples =
        Vec::from_iter(context.names.prefixes.keys().map(|prefix| (prefix, format!("{prefix}example"))));
    let written = BTreeSet::from_iter(listed.iter().map(|one| (one.target.as_str(), one.entry.as_str())));
    for one in listed {
        let (entry, before) = (one.entry.as_str(), edges.len());
        // A block's example stands for all of its workspaces, so a cycle between whole blocks is found before any is.
        let blocks =
            examples.iter().filter(|(prefix, _)| context.wanted.is_empty() && matches_all(entry, prefix));
        let matched = candidates.matching(entry).chain(blocks.map(|(_, example)| example.as_str()));
        let selects_itself = candidates.matching(entry).any(|name| name == one.target);
        let is_peer = |source| selects_itself && written.contains(&(source, entry));
        let (peers, others): (Vec<_>, Vec<_>) = matched
            .filter(|source| *source != one.target && *source != entry)
            .partition(|source| is_peer(*source));
        edges.extend(
            others
                .into_iter()
                .chain((!is_pattern(entry)).then_some(entry))
                .map(|source| Edge { source, listed: one }),
        );
        if edges.len() > MAX_EDGES {
            let message = format!("the workspaces have more than {MAX_EDGES} dependencies and triggers");
            return vec![Issue::error(Code::InvalidValue, &one.span, message).help("use narrower patterns")];
        }
        // An entry of a discovered workspace that matches nothing holds its runs, and leaves the others valid.
        let is_checked = context.wanted.is_empty() && !context.names.lacks_workspaces;
        if edges.len() == before
            && peers.is_empty()
            && is_checked
            && !may_be_discovered(entry, context)
            && reported.insert(one.span.start)
        {
            let shown = if context.is_external(&one.span) { "this pattern".into() } else { quoted(entry) };
            let issue = Issue::error(
                Code::UnknownReference,
                &one.span,
                format!("no other workspace can match {shown}"),
            );
            issues.push(issue.help(format!("correct it, or remove it from `{}`", one.attribute)));
        }
    }
    issues.extend(cycle_issue(&edges));
    issues
}

/// The explicit workspaces, and the discovered ones that the tracked branch has.
fn candidates<'c>(context: &'c Context<'_>) -> Candidates<'c> {
    let mut all =
        BTreeSet::from_iter(context.names.workspaces.keys().map(|name| (name.as_str(), name.as_str())));
    for one in &context.wanted {
        let name = one.name.as_str();
        if one.is_present {
            all.extend(one.other_names.iter().map(|other| (other.as_str(), name)));
        } else {
            all.remove(&(name, name));
        }
    }
    Candidates(all)
}

/// Whether an entry matches every name that starts with `prefix`.
fn matches_all(entry: &str, prefix: &str) -> bool {
    entry.ends_with('*') && text::matches_wildcard(entry, prefix)
}

/// Reads `remote_state_consumers`, the workspaces whose runs may read this workspace's state.
pub(super) fn remote_state_consumers(fields: &Fields<'_>, context: &mut Context<'_>) -> Vec<Pattern> {
    let listed = fields.optional::<List<Pattern>>("remote_state_consumers", context);
    listed
        .map(|List(patterns)| patterns.into_iter().map(|(pattern, _)| pattern).collect())
        .unwrap_or_default()
}
