//! Resource counts, as Terraform reports them.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How many resources a plan touches, counted as terraform counts them: a replacement is one to add and one to destroy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Counts {
    /// The number of resources to import.
    pub imports: u64,
    /// The number of resources to create.
    pub additions: u64,
    /// The number of resources to update in place.
    pub changes: u64,
    /// The number of resources to destroy.
    pub destructions: u64,
    /// The number of resources to remove from the state without destroying them.
    pub forgets: u64,
    /// The number of resources that get a new address, whether or not they also change.
    #[serde(default)]
    pub moves: u64,
}

impl Counts {
    /// The counts of two plans together.
    #[must_use]
    pub const fn plus(self, other: Self) -> Self {
        Self {
            imports: self.imports + other.imports,
            additions: self.additions + other.additions,
            changes: self.changes + other.changes,
            destructions: self.destructions + other.destructions,
            forgets: self.forgets + other.forgets,
            moves: self.moves + other.moves,
        }
    }

    /// Whether the plan destroys or forgets a resource.
    pub const fn is_destructive(&self) -> bool {
        self.destructions > 0 || self.forgets > 0
    }

    /// Counts one resource change of a plan's JSON.
    pub fn count(&mut self, actions: &[String], is_import: bool, is_move: bool) {
        self.moves += u64::from(is_move);
        self.imports += u64::from(is_import);
        for action in actions {
            match action.as_str() {
                "create" => self.additions += 1,
                "update" | "untaint" => self.changes += 1,
                "delete" => self.destructions += 1,
                "forget" => self.forgets += 1,
                _ => {}
            }
        }
    }
}

/// Uses Terraform's format: `1 to import, 2 to add, 0 to change, 1 to destroy`. Imports, forgets and moves are
/// omitted if zero.
impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { imports, additions, changes, destructions, forgets, moves } = self;
        if *imports > 0 {
            write!(f, "{imports} to import, ")?;
        }
        write!(f, "{additions} to add, {changes} to change, {destructions} to destroy")?;
        if *forgets > 0 {
            write!(f, ", {forgets} to forget")?;
        }
        if *moves > 0 {
            write!(f, ", {moves} to move")?;
        }
        Ok(())
    }
}
