//! What deciding on added and removed roots needs to know.

use std::collections::{BTreeMap, HashMap};

use change_impact::Moves;
use config::{Discovered, Root};
use vcs_types::Tip;

/// A stored workspace.
#[derive(Debug, Clone, Default)]
pub struct Existing {
    /// Its name.
    pub name: String,
    /// Whether no block of the config file has it any longer.
    pub is_removed: bool,
    /// Whether it may manage resources.
    pub has_resources: bool,
    /// For a removed workspace with resources, what its last run used. `None` if that is unknown.
    pub last_used: Option<Root>,
    /// Whether that was in another repository.
    pub is_foreign: bool,
}

/// The surroundings of one block.
#[derive(Debug, Default)]
pub struct Facts {
    /// The workspaces by lower-case name.
    pub workspaces: HashMap<String, Existing>,
    /// Where directories have moved since `before`.
    pub moves: Moves,
    /// The new place of each root that has exchanged places with another since `before`.
    pub exchanged: BTreeMap<String, String>,
    /// The commit that was last adopted. `None` for a new block, or one that now follows another repository or branch.
    pub before: Option<Tip>,
    /// The labels of the other blocks with `discover`.
    pub other_labels: Vec<String>,
    /// The workspaces that those have in the same source.
    pub others: Vec<Discovered>,
}

impl Facts {
    /// The new directories that have most files of a removed one.
    pub fn similar_to(&self, directory: &str) -> impl Iterator<Item = &String> {
        self.moves.possible.get(directory).into_iter().flatten().chain(self.moves.certain.get(directory))
    }

    pub(super) fn has_resources(&self, name: &str) -> bool {
        self.workspaces.get(&name.to_lowercase()).is_some_and(|one| one.has_resources && one.name == name)
    }
}
