//! Everything outside the machines, and what Signalbox has done to it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lifecycle::id::RunId;
use serde::{Deserialize, Serialize};

use super::forge::Forge;
use super::outputs::Reading;
use super::plan::Plan;
use super::repository::{Commit, File, Repository};
use crate::oracle::ledger::Ledger;
use crate::oracle::revisions::Revisions;
use crate::settings::{Kind, Link, Settings, Workspace};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Command {
    Plan,
    Apply,
    /// The `after_apply` hook.
    Hook,
}

/// The content of a configuration version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Code {
    Commit(Commit),
    Directory { is_moved: bool, resources: usize },
}

impl Code {
    pub const fn commit(self) -> Option<Commit> {
        match self {
            Self::Commit(commit) => Some(commit),
            Self::Directory { .. } => None,
        }
    }
}

/// The configuration that a run fetched.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Checkout {
    pub workspace: Workspace,
    /// Differs from `workspace` once a discovered root has moved.
    pub directory: Workspace,
    pub code: Code,
    /// The prefix of its resource names, which depends on the directory and on `terraform.workspace`.
    pub source: String,
}

pub struct Outside {
    pub settings: Settings,
    pub repository: Repository,
    /// How many resources the directory source declares.
    pub declared: usize,
    pub forge: Forge,
    pub revisions: Revisions,
    pub ledger: Ledger,
    pub checkouts: BTreeMap<RunId, Checkout>,
    pub plans: BTreeMap<RunId, Plan>,
    /// The credentials of the Terraform commands that the oracle has not seen yet.
    pub executed: Vec<(RunId, String)>,
    /// Commands that do not end until they are resumed.
    pub slow: BTreeSet<(Workspace, Command)>,
    /// Commands that fail once.
    pub failing: BTreeSet<(Workspace, Command)>,
    /// How often an agent did not learn that it may launch an apply.
    pub lost_launch_replies: usize,
}

impl Outside {
    /// What users confirmed for an equal plan, which was neither applied nor rejected, also covers this one.
    pub fn carry_confirmations(&mut self, run: RunId) {
        let (workspace, changes) = (self.checkouts[&run].workspace, self.plans[&run].changes());
        let earlier = self.ledger.runs.iter().filter(|(id, record)| {
            **id != run
                && !record.confirmations.is_empty()
                && record.applied_in.is_none()
                && !record.is_rejected
                && record.kind != Kind::PlanOnly
                // A confirmation that is about to be refused can name a run without a plan.
                && self.plans.get(id).is_some_and(|plan| plan.changes() == changes)
                && self.checkouts[id].workspace == workspace
        });
        if let Some((earlier, _)) = earlier.max_by_key(|(id, _)| self.plans[id].started_at) {
            self.ledger.carry_confirmations(*earlier, run);
        }
    }

    /// What a plan of the commit reads now. With run triggers, every commit reads the parents' outputs.
    pub fn read_outputs(&self, workspace: Workspace, commit: Commit) -> Vec<Reading> {
        let Self { settings, repository, ledger, .. } = self;
        let parents = settings.parents(workspace).into_iter().filter(|_| settings.link == Link::Triggers);
        let needs_net = repository.get(commit).files.contains_key(&(workspace, File::NeedsNet));
        let read = |workspace: Workspace| {
            let is_declared = settings.workspaces.contains_key(&workspace);
            let name = if is_declared { settings.name(workspace) } else { workspace.name().to_owned() };
            Reading { workspace, name, outputs: ledger.outputs(workspace) }
        };
        BTreeSet::from_iter(parents.chain(needs_net.then_some(Workspace::Net)))
            .into_iter()
            .map(read)
            .collect()
    }
}

#[derive(Clone)]
pub struct Shared(Arc<Mutex<Outside>>);

impl Shared {
    pub fn new(settings: Settings) -> Self {
        Self(Arc::new(Mutex::new(Outside {
            settings,
            repository: Repository::new(),
            declared: 3,
            forge: Forge::default(),
            revisions: Revisions::default(),
            ledger: Ledger::default(),
            checkouts: BTreeMap::new(),
            plans: BTreeMap::new(),
            executed: Vec::new(),
            slow: BTreeSet::new(),
            failing: BTreeSet::new(),
            lost_launch_replies: 0,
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
