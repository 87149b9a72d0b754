//! Relations between workspaces: run triggers, dependencies and remote state sharing.

use std::collections::{HashMap, HashSet};

use super::team::unknown;
use crate::context::{Context, Issue, Span};
use crate::decode::List;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::suggest::quoted;
use crate::values::Pattern;

/// An entry of `run_triggers` or `depends_on`.
pub(crate) struct Trigger {
    attribute: &'static str,
    source: String,
    target: String,
    span: Span,
}

/// Reads `run_triggers` or `depends_on`.
pub(super) fn upstream(
    attribute: &'static str,
    name: &str,
    fields: &Fields<'_>,
    all: &mut Vec<Trigger>,
    context: &mut Context<'_>,
) -> Vec<String> {
    let Some(List(listed)) = fields.optional::<List<String>>(attribute, context) else {
        return Vec::new();
    };
    let mut sources = Vec::with_capacity(listed.len());
    for (source, span) in listed {
        let is_discovered = |name: &str| context.names.prefixes.keys().any(|prefix| name.starts_with(prefix));
        // A block with `discover` can name one of its own workspaces, such as the network that all others need.
        if source == name && is_discovered(name) {
            continue;
        }
        if context.names.workspaces.contains_key(&source) || is_discovered(&source) {
            all.push(Trigger { attribute, source: source.clone(), target: name.to_owned(), span });
            sources.push(source);
        } else if !context.names.lacks_workspaces {
            unknown("workspace", &source, &span, |names| &names.workspaces, context);
        }
    }
    sources
}

/// Reads `remote_state_consumers`, the workspaces whose runs may read this workspace's state.
pub(super) fn remote_state_consumers(fields: &Fields<'_>, context: &mut Context<'_>) -> Vec<Pattern> {
    let listed = fields.optional::<List<Pattern>>("remote_state_consumers", context);
    listed
        .map(|List(patterns)| patterns.into_iter().map(|(pattern, _)| pattern).collect())
        .unwrap_or_default()
}

/// Maps a trigger to a `(from, to)` edge, which sets the direction of a traversal.
type EdgeFn = fn(&Trigger) -> (&str, &str);

fn successors<'t>(triggers: &[&'t Trigger], ends: EdgeFn) -> HashMap<&'t str, Vec<&'t str>> {
    let mut successors: HashMap<&str, Vec<&str>> = HashMap::new();
    for (from, to) in triggers.iter().map(|trigger| ends(trigger)) {
        successors.entry(from).or_default().push(to);
    }
    successors
}

/// Keeps the triggers that can be reached from a cycle, in linear time.
fn reachable_from_cycles(mut triggers: Vec<&Trigger>, ends: EdgeFn) -> Vec<&Trigger> {
    let mut successors = successors(&triggers, ends);
    let mut incoming: HashMap<&str, usize> = HashMap::new();
    successors.values().flatten().for_each(|to| *incoming.entry(to).or_default() += 1);
    let mut free: Vec<&str> =
        successors.keys().copied().filter(|from| !incoming.contains_key(from)).collect();
    while let Some(from) = free.pop() {
        for to in successors.remove(from).unwrap_or_default() {
            if *incoming.entry(to).and_modify(|count| *count -= 1).or_default() == 0 {
                free.push(to);
            }
        }
    }
    triggers.retain(|trigger| successors.contains_key(ends(trigger).0));
    triggers
}

/// Reports an error if a workspace would trigger or depend on itself.
pub(super) fn reject_cycles(triggers: &[Trigger], context: &mut Context<'_>) {
    let forward: EdgeFn = |trigger| (&trigger.source, &trigger.target);
    let backward: EdgeFn = |trigger| (&trigger.target, &trigger.source);
    let suspects = reachable_from_cycles(reachable_from_cycles(triggers.iter().collect(), forward), backward);
    let successors = successors(&suspects, forward);
    let only_triggers = suspects.iter().all(|trigger| trigger.attribute == "run_triggers");
    for trigger in suspects {
        let (mut reached, mut next) = (HashSet::new(), vec![trigger.target.as_str()]);
        while let Some(workspace) = next.pop() {
            if reached.insert(workspace) {
                next.extend(successors.get(workspace).into_iter().flatten());
            }
        }
        if reached.contains(trigger.source.as_str()) {
            let (source, target) = (quoted(&trigger.source), quoted(&trigger.target));
            let message = if only_triggers {
                format!("a run of {target} after each apply of {source} would trigger itself endlessly")
            } else {
                format!("{target} would wait for itself through its dependency on {source}")
            };
            let issue = Issue::error(Code::InvalidValue, &trigger.span, message).label("part of a cycle");
            context.report(
                issue.help(format!("remove one of the workspaces in the cycle from `{}`", trigger.attribute)),
            );
            // Report only one edge of the cycle.
            return;
        }
    }
}
