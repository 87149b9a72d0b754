//! Finds cycles among dependencies and run triggers.

use std::collections::{HashMap, HashSet};

use crate::context::{Issue, Span};
use crate::diagnostic::Code;
use crate::suggest::quoted;

/// An entry of `run_triggers` or `depends_on`.
pub(crate) struct Listed {
    pub(super) attribute: &'static str,
    pub(super) entry: String,
    /// The workspace that lists it.
    pub(super) target: String,
    pub(super) span: Span,
}

/// A workspace that an entry of `run_triggers` or `depends_on` selects.
#[derive(Clone, Copy)]
pub(super) struct Edge<'a> {
    pub(super) source: &'a str,
    pub(super) listed: &'a Listed,
}

/// Maps an edge to `(from, to)`, which sets the direction of a traversal.
type EdgeFn = for<'e> fn(&Edge<'e>) -> (&'e str, &'e str);

fn successors<'t>(edges: &[Edge<'t>], ends: EdgeFn) -> HashMap<&'t str, Vec<&'t str>> {
    let mut successors: HashMap<&str, Vec<&str>> = HashMap::new();
    for (from, to) in edges.iter().map(ends) {
        successors.entry(from).or_default().push(to);
    }
    successors
}

/// Keeps the edges that can be reached from a cycle, in linear time.
fn reachable_from_cycles(mut edges: Vec<Edge<'_>>, ends: EdgeFn) -> Vec<Edge<'_>> {
    let mut successors = successors(&edges, ends);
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
    edges.retain(|edge| successors.contains_key(ends(edge).0));
    edges
}

/// The error if a workspace would trigger or depend on itself.
pub(super) fn cycle_issue(edges: &[Edge<'_>]) -> Option<Issue> {
    let forward: EdgeFn = |edge| (edge.source, &edge.listed.target);
    let backward: EdgeFn = |edge| (&edge.listed.target, edge.source);
    let suspects = reachable_from_cycles(reachable_from_cycles(edges.to_vec(), forward), backward);
    let successors = successors(&suspects, forward);
    let only_triggers = suspects.iter().all(|edge| edge.listed.attribute == "run_triggers");
    for edge in suspects {
        let (mut reached, mut next) = (HashSet::new(), vec![edge.listed.target.as_str()]);
        while let Some(workspace) = next.pop() {
            if reached.insert(workspace) {
                next.extend(successors.get(workspace).into_iter().flatten());
            }
        }
        if reached.contains(edge.source) {
            let (source, target) = (quoted(edge.source), quoted(&edge.listed.target));
            let message = if only_triggers {
                format!("a run of {target} after each apply of {source} would trigger itself endlessly")
            } else {
                format!("{target} would wait for itself through its dependency on {source}")
            };
            let issue = Issue::error(Code::InvalidValue, &edge.listed.span, message).label("part of a cycle");
            // Report only one edge of the cycle.
            return Some(issue.help(format!(
                "remove one of the workspaces in the cycle from `{}`",
                edge.listed.attribute
            )));
        }
    }
    None
}
