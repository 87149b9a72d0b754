//! Lays out the order of workspaces, with one column for each level.

use std::collections::{HashMap, HashSet};

pub(crate) const NODE_WIDTH: usize = 200;
pub(crate) const NODE_HEIGHT: usize = 42;
const COLUMN: usize = NODE_WIDTH + 56;
const ROW: usize = NODE_HEIGHT + 8;

#[derive(Default)]
pub(crate) struct Graph<'r> {
    pub(crate) nodes: Vec<Node<'r>>,
    /// SVG path data.
    pub(crate) edges: Vec<String>,
    pub(crate) width: usize,
    pub(crate) height: usize,
}

/// A workspace in the order.
#[derive(Clone)]
pub(crate) struct Step<'r> {
    pub(crate) workspace: &'r String,
    pub(crate) depends_on: &'r [String],
    pub(crate) level: usize,
    pub(crate) label: &'r str,
    pub(crate) tone: &'static str,
    pub(crate) link: String,
}

pub(crate) struct Node<'r> {
    pub(crate) step: Step<'r>,
    pub(crate) x: usize,
    pub(crate) y: usize,
}

impl<'r> Graph<'r> {
    /// `steps` are sorted by level. Those that have no edge are left out.
    pub(crate) fn of(steps: &[Step<'r>]) -> Self {
        let upstream: HashSet<_> = steps.iter().flat_map(|step| step.depends_on).collect();
        let (mut graph, mut exits) = (Self::default(), HashMap::<&String, (usize, usize)>::new());
        for level in steps.chunk_by(|one, other| one.level == other.level) {
            let mut column: Vec<_> =
                level.iter().filter(|step| step.level > 0 || upstream.contains(step.workspace)).collect();
            // Following the order of the parents avoids most crossings.
            column.sort_by_key(|step| {
                step.depends_on.iter().filter_map(|name| exits.get(name)).map(|(_, y)| *y).min()
            });
            for (row, step) in column.into_iter().enumerate() {
                let (x, y) = (1 + step.level * COLUMN, 1 + row * ROW);
                let middle = y + NODE_HEIGHT / 2;
                for (from_x, from_y) in step.depends_on.iter().filter_map(|name| exits.get(name)) {
                    let bend = from_x.midpoint(x);
                    graph.edges.push(format!(
                        "M{from_x} {from_y}C{bend} {from_y} {bend} {middle} {x} {middle}m-6 -4l6 4l-6 4"
                    ));
                }
                exits.insert(step.workspace, (x + NODE_WIDTH, middle));
                (graph.width, graph.height) = (x + NODE_WIDTH + 1, graph.height.max(y + NODE_HEIGHT + 1));
                graph.nodes.push(Node { step: step.clone(), x, y });
            }
        }
        graph
    }
}
