//! The graph of `depends_on` and run triggers.

use std::collections::{HashMap, HashSet};

use lifecycle::id::WorkspaceId;

/// An acyclic graph of each workspace's upstream workspaces.
#[derive(Debug, Default)]
pub struct Dependencies {
    upstream: HashMap<WorkspaceId, Vec<WorkspaceId>>,
    downstream: HashMap<WorkspaceId, Vec<WorkspaceId>>,
    depths: HashMap<WorkspaceId, usize>,
}

impl Dependencies {
    /// Builds the graph from `(workspace, dependency)` edges. The config file and the API each reject cycles, but can
    /// form one together. The edge that closes it is dropped, so that no run waits forever.
    pub fn new(mut edges: Vec<(WorkspaceId, WorkspaceId)>) -> Self {
        edges.sort_unstable();
        edges.dedup();
        let mut graph = Self::default();
        edges.iter().for_each(|(from, to)| graph.upstream.entry(*from).or_default().push(*to));
        let mut stack: Vec<_> = edges.iter().map(|(from, _)| (*from, false)).collect();
        let mut visited = HashSet::new();
        while let Some((id, is_expanded)) = stack.pop() {
            let upstream = graph.upstream.entry(id).or_default();
            if is_expanded {
                upstream.retain(|parent| graph.depths.contains_key(parent));
                let depth = upstream
                    .iter()
                    .filter_map(|parent| graph.depths.get(parent))
                    .max()
                    .map_or(0, |depth| depth + 1);
                graph.depths.insert(id, depth);
            } else if visited.insert(id) {
                stack.push((id, true));
                stack.extend(upstream.iter().map(|parent| (*parent, false)));
            }
        }
        for (from, to) in edges.into_iter().filter(|(from, to)| graph.upstream[from].contains(to)) {
            graph.downstream.entry(to).or_default().push(from);
        }
        graph
    }

    /// Whether the workspace has an upstream or a downstream workspace.
    pub fn contains(&self, workspace: WorkspaceId) -> bool {
        self.depths.contains_key(&workspace)
    }

    /// Whether no workspace depends on another.
    pub fn is_empty(&self) -> bool {
        self.depths.is_empty()
    }

    /// The graph with every edge reversed, which is the order of a teardown.
    #[must_use]
    pub fn reversed(&self) -> Self {
        Self::new(self.upstream.iter().flat_map(|(from, all)| all.iter().map(|to| (*to, *from))).collect())
    }

    /// Returns a workspace's direct dependencies.
    pub fn parents(&self, workspace: WorkspaceId) -> &[WorkspaceId] {
        self.upstream.get(&workspace).map_or(&[], Vec::as_slice)
    }

    /// Returns the length of a workspace's longest dependency chain.
    pub fn depth(&self, workspace: WorkspaceId) -> usize {
        self.depths.get(&workspace).copied().unwrap_or_default()
    }

    /// The members in dependency order, each with the nearest members that it depends on.
    pub fn among(&self, members: &HashSet<WorkspaceId>) -> Vec<(WorkspaceId, Vec<WorkspaceId>)> {
        let nearest = |member| {
            let (mut seen, mut next, mut found) = (HashSet::new(), vec![member], Vec::new());
            while let Some(id) = next.pop() {
                for parent in self.parents(id).iter().filter(|parent| seen.insert(**parent)) {
                    if members.contains(parent) { &mut found } else { &mut next }.push(*parent);
                }
            }
            (member, found)
        };
        let mut all: Vec<_> = members.iter().copied().map(nearest).collect();
        all.sort_by_key(|(id, _)| (self.depth(*id), *id));
        all
    }

    /// Returns a workspace's transitive dependencies, in dependency order.
    pub fn ancestors(&self, workspace: WorkspaceId) -> Vec<WorkspaceId> {
        self.reachable(workspace, &self.upstream)
    }

    /// Returns the workspaces that depend on one directly or indirectly, in reverse dependency order.
    pub fn descendants(&self, workspace: WorkspaceId) -> Vec<WorkspaceId> {
        self.reachable(workspace, &self.downstream).into_iter().rev().collect()
    }

    fn reachable(
        &self,
        start: WorkspaceId,
        edges: &HashMap<WorkspaceId, Vec<WorkspaceId>>,
    ) -> Vec<WorkspaceId> {
        let (mut found, mut next) = (HashSet::new(), vec![start]);
        while let Some(id) = next.pop() {
            next.extend(edges.get(&id).into_iter().flatten().filter(|other| found.insert(**other)));
        }
        let mut found: Vec<_> = found.into_iter().collect();
        found.sort_by_key(|id| (self.depth(*id), *id));
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ancestors_are_ordered_and_cycles_are_broken() {
        let [net, db, app] = [1, 2, 3].map(|number| WorkspaceId::from_entropy([number; 16]));
        let graph = Dependencies::new(vec![(app, db), (app, net), (db, net)]);
        assert_eq!(graph.ancestors(app), [net, db]);
        assert_eq!([graph.descendants(net), graph.reversed().ancestors(net)], [[app, db]; 2]);
        let cyclic = Dependencies::new(vec![(app, db), (db, net), (net, app)]);
        assert!(
            [net, db, app]
                .iter()
                .all(|id| !cyclic.ancestors(*id).contains(id) && !cyclic.descendants(*id).contains(id))
        );
    }
}
