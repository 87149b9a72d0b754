//! Everything outside the daemon, and what the daemon has done to it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use jiff::Timestamp;
use lifecycle::id::RunId;

use super::forge::Forge;
use super::repository::{Commit, Repository};
use super::revisions::Revisions;
use super::settings::{Link, Settings, Workspace};

/// Values by address.
pub type Resources = BTreeMap<String, usize>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Command {
    Plan,
    Apply,
}

/// An execution of `terraform plan`.
#[derive(Debug)]
pub struct Plan {
    pub at: Timestamp,
    pub before: Resources,
    pub after: Resources,
    pub has_failed: bool,
}

impl Plan {
    /// The new value at each address that changes.
    pub fn changes(&self) -> BTreeMap<&str, Option<usize>> {
        let addresses = self.before.keys().chain(self.after.keys());
        let changed = addresses.filter(|address| self.before.get(*address) != self.after.get(*address));
        changed.map(|address| (address.as_str(), self.after.get(address).copied())).collect()
    }
}

pub struct Outside {
    pub settings: Settings,
    pub repository: Repository,
    pub forge: Forge,
    pub revisions: Revisions,
    pub infrastructure: BTreeMap<Workspace, Resources>,
    pub checkouts: BTreeMap<RunId, (Workspace, Commit)>,
    pub plans: BTreeMap<RunId, Plan>,
    pub applies: BTreeSet<RunId>,
    /// The credentials of the Terraform commands that the oracle has not seen yet.
    pub executed: Vec<(RunId, String)>,
    /// Commands that do not end until they are resumed.
    pub slow: BTreeSet<(Workspace, Command)>,
    /// Commands that fail once.
    pub failing: BTreeSet<(Workspace, Command)>,
}

impl Outside {
    pub fn resources(&self, workspace: Workspace) -> Resources {
        self.infrastructure.get(&workspace).cloned().unwrap_or_default()
    }

    /// The value of `t.main`, which every configuration has. With run triggers, it reads the parents' outputs.
    pub fn input(&self, workspace: Workspace) -> usize {
        let parents =
            self.settings.parents(workspace).into_iter().filter(|_| self.settings.link == Link::Triggers);
        parents.flat_map(|parent| self.resources(parent).into_values()).sum()
    }
}

#[derive(Clone)]
pub struct Shared(Arc<Mutex<Outside>>);

impl Shared {
    pub fn new(settings: Settings) -> Self {
        Self(Arc::new(Mutex::new(Outside {
            settings,
            repository: Repository::new(),
            forge: Forge::default(),
            revisions: Revisions::default(),
            infrastructure: BTreeMap::new(),
            checkouts: BTreeMap::new(),
            plans: BTreeMap::new(),
            applies: BTreeSet::new(),
            executed: Vec::new(),
            slow: BTreeSet::new(),
            failing: BTreeSet::new(),
        })))
    }

    pub fn lock(&self) -> MutexGuard<'_, Outside> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The engine would survive a panic in the simulation, and hide it.
    pub fn has_panicked(&self) -> bool {
        self.0.is_poisoned()
    }
}
