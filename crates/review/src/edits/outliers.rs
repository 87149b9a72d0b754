//! Finds the values in which a few plans depart from an edit that most of them share.

use std::collections::BTreeSet;

use super::{Block, Edits, SharedLine};
use crate::Line;

/// A changed line that few plans have, where most have another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outlier<'e> {
    /// The edit that it belongs to.
    pub block: &'e Block,
    /// The line.
    pub line: &'e Line,
    /// The plans that have it.
    pub plans: Vec<usize>,
    /// The line that most plans have in its place.
    pub usual: &'e Line,
}

impl Edits {
    /// A value that differs everywhere, such as a name, has no outliers.
    #[must_use]
    pub fn outliers(&self) -> Vec<Outlier<'_>> {
        self.blocks().flat_map(of_block).collect()
    }
}

fn of_block(block: &Block) -> Vec<Outlier<'_>> {
    let lines = block.lines.as_deref().unwrap_or_default();
    let all = block.plans().len();
    let size = |line: &SharedLine| line.targets.as_ref().map_or(0, Vec::len);
    let plans = |line: &SharedLine| {
        BTreeSet::from_iter(line.targets.iter().flatten().map(|target| block.targets[*target].plan))
    };
    let mut found = Vec::new();
    for (place, usual) in lines.iter().enumerate().filter(|(_, line)| line.is_rest) {
        let majority = plans(usual);
        if majority.len() * 2 <= all {
            continue;
        }
        // The other variants of a line come right before the commonest.
        let mut left = block.targets.len() - size(usual);
        for variant in lines[..place].iter().rev() {
            let Some(rest) = left.checked_sub(size(variant)).filter(|_| left > 0) else { break };
            left = rest;
            let own = plans(variant);
            if variant.line.kind.is_change() && own.len() * 2 < all {
                found.push(Outlier {
                    block,
                    line: &variant.line,
                    plans: Vec::from_iter(own),
                    usual: &usual.line,
                });
            }
        }
    }
    found
}
