//! Merges the variants of an edit, so that only the lines that differ are repeated.

use std::collections::{BTreeMap, HashMap};

use super::SharedLine;
use crate::Line;
use crate::seen::has_placeholder;

/// The distinct forms of an edit, each with its targets. They have the same shape, so their changed lines correspond.
pub(super) type Forms = Vec<(Vec<Line>, Vec<usize>)>;

/// Divides the forms into groups of addresses. Two addresses are in one group if they make exactly the same change
/// somewhere, which is never known of a sensitive value.
pub(super) fn by_related_addresses<'t>(forms: Forms, address: impl Fn(usize) -> &'t str) -> Vec<Forms> {
    fn root(parents: &mut [usize], mut node: usize) -> usize {
        while parents[node] != node {
            parents[node] = parents[parents[node]];
            node = parents[node];
        }
        node
    }
    let (mut nodes, mut parents, mut first_with) = (HashMap::new(), Vec::new(), HashMap::new());
    for (lines, targets) in &forms {
        let change: Vec<_> = lines.iter().filter(|line| line.kind.is_change()).collect();
        let is_known = !change.iter().any(|line| has_placeholder(&line.text));
        let first = first_with.entry(change).or_insert(None);
        for target in targets {
            let node = *nodes.entry(address(*target)).or_insert_with(|| {
                parents.push(parents.len());
                parents.len() - 1
            });
            if is_known {
                let [own, other] = [node, *first.get_or_insert(node)].map(|node| root(&mut parents, node));
                parents[own] = other;
            }
        }
    }
    let mut groups = BTreeMap::<usize, Forms>::new();
    for (lines, targets) in &forms {
        let mut by_group = BTreeMap::<usize, Vec<usize>>::new();
        for target in targets {
            by_group.entry(root(&mut parents, nodes[address(*target)])).or_default().push(*target);
        }
        for (group, targets) in by_group {
            groups.entry(group).or_default().push((lines.clone(), targets));
        }
    }
    groups.into_values().collect()
}

/// Lists the variants of each line, the rarest first. `all` are the sorted targets of the block. If the edit changes a
/// masked secret, equal lines may stand for different values, so each target gets its own.
pub(super) fn lines<'l>(forms: &'l Forms, all: &[usize], changes_secret: bool) -> Vec<SharedLine> {
    // By the number of changed lines so far, and the number of unchanged ones since.
    let mut slots = BTreeMap::<(usize, usize), HashMap<&Line, Vec<usize>>>::new();
    for (lines, targets) in forms {
        let mut slot = (0, 0);
        for line in lines {
            slot = if line.kind.is_change() { (slot.0 + 1, 0) } else { (slot.0, slot.1 + 1) };
            let indexes = targets.iter().filter_map(|target| all.binary_search(target).ok());
            slots.entry(slot).or_default().entry(line).or_default().extend(indexes);
        }
    }
    let mut shared = Vec::new();
    for variants in slots.into_values() {
        let apart = |(line, targets): (&'l Line, Vec<usize>)| {
            let is_apart = changes_secret && line.kind.is_change() && has_placeholder(&line.text);
            let size = if is_apart { 1 } else { targets.len().max(1) };
            Vec::from_iter(targets.chunks(size).map(|targets| (line, targets.to_vec())))
        };
        let mut variants: Vec<_> = variants.into_iter().flat_map(apart).collect();
        variants.iter_mut().for_each(|(_, targets)| targets.sort_unstable());
        variants.sort_by_key(|(_, targets)| (targets.len(), targets.first().copied()));
        let mut left = all.len();
        for (line, targets) in variants {
            left -= targets.len();
            let targets = (targets.len() < all.len()).then_some(targets);
            shared.push(SharedLine { line: line.clone(), is_rest: left == 0 && targets.is_some(), targets });
        }
    }
    shared
}
