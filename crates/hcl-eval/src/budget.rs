//! The limit on the work of one analysis.

use hcl_functions::Patterns;

use crate::value::NODE_WEIGHT;

/// Roughly the bytes that one analysis may parse, copy and compare.
const LIMIT: usize = 32 << 20;
/// The maximum recursion depth across expressions, locals and files.
const MAX_DEPTH: usize = 128;

/// The work that an analysis has done.
#[derive(Default)]
pub struct Budget {
    spent: usize,
    /// The current recursion depth. A host adds to it while it evaluates another file.
    pub depth: usize,
    pub(crate) patterns: Patterns,
}

impl Budget {
    /// Charges `cost`. Returns `false` once the budget is exhausted.
    pub fn spend(&mut self, cost: usize) -> bool {
        self.spent = self.spent.saturating_add(cost);
        !self.is_exhausted()
    }

    /// Ends the analysis.
    pub fn exhaust(&mut self) {
        self.spent = usize::MAX;
    }

    /// Whether results may be incomplete.
    pub const fn is_exhausted(&self) -> bool {
        self.spent > LIMIT
    }

    pub(crate) const fn remaining(&self) -> usize {
        LIMIT.saturating_sub(self.spent)
    }

    /// Whether one more expression may be evaluated.
    pub(crate) fn step(&mut self) -> bool {
        if self.depth >= MAX_DEPTH {
            self.exhaust();
        }
        self.spend(NODE_WEIGHT * 2)
    }
}
