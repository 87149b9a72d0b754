//! The stored results of discovery.

use std::collections::{BTreeMap, BTreeSet};

use config::{Discovered, Root, Scan, Selector};
use lifecycle::id::{ChangeId, RunId};
use serde::{Deserialize, Serialize};
use store::Tracked;
use vcs_types::Tip;

/// The owner of all [`UnitDependencies`].
pub const UNITS: &str = "units";

/// The owner of the records of the block with this label.
pub fn owner(label: &str) -> String {
    format!("discover {label}")
}

/// A discovered workspace.
#[derive(Serialize, Deserialize)]
pub struct StoredRoot(pub Discovered);

impl Tracked for StoredRoot {
    const KIND: &'static str = "discovered";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.0.name.clone()
    }
}

/// The last commit whose roots a block has adopted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scanned {
    /// The repository's URL without credentials.
    pub url: String,
    /// The commit.
    pub tip: Tip,
}

impl Tracked for Scanned {
    const KIND: &'static str = "scanned";
    const AFFECTS_CONSENT: bool = false;
}

/// The modules in a block's directories. One stays a module when its last caller is deleted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownModules {
    /// As in [`Scan::modules`].
    pub paths: BTreeSet<String>,
}

impl KnownModules {
    /// Whether a root was a module, and nothing shows that it is meant to be applied now.
    pub(super) fn include(&self, root: &Root, scan: &Scan) -> bool {
        let path = root.as_module();
        self.paths.contains(&path) && scan.unproven.contains(&path)
    }

    /// The record after a commit. It keeps a deleted module, which a revert may restore.
    #[must_use]
    pub fn after(&self, scan: &Scan, selector: &Selector) -> Self {
        let directory = |path: &'_ String| path.strip_suffix(&Scan::template("")).unwrap_or(path).to_owned();
        let remains =
            |path: &&String| scan.roots_in(&directory(path)).iter().all(|root| self.include(root, scan));
        let paths = scan.modules.iter().chain(self.paths.iter().filter(remains));
        Self { paths: paths.filter(|path| selector.covers(&directory(path))).cloned().collect() }
    }
}

impl Tracked for KnownModules {
    const KIND: &'static str = "known-modules";
    const AFFECTS_CONSENT: bool = false;
}

/// The block has not searched since a restore. A root that it finds may have been applied in the period that was lost.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Recovering {}

impl Tracked for Recovering {
    const KIND: &'static str = "recovering";
    const AFFECTS_CONSENT: bool = false;
}

/// A destroy run that is still to be queued for a deleted root.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingDestroy {
    /// The workspace's name.
    pub workspace: String,
    /// The run's ID.
    pub run: RunId,
    /// The change of the commit.
    pub change: ChangeId,
    /// The run's message.
    pub message: String,
    /// The commit that deleted the root. Earlier releases did not record it.
    #[serde(default)]
    pub tip: Option<vcs_types::Tip>,
    /// The last commit that had the root.
    #[serde(default)]
    pub previous: Option<String>,
}

impl Tracked for PendingDestroy {
    const KIND: &'static str = "pending-destroy";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.workspace.clone()
    }
}

/// The directories that a Terragrunt workspace depends on at its current commit.
#[derive(Serialize, Deserialize)]
pub struct UnitDependencies {
    /// The workspace's name.
    pub workspace: String,
    /// The directories.
    pub directories: Vec<String>,
}

impl Tracked for UnitDependencies {
    const KIND: &'static str = "unit-dependencies";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.workspace.clone()
    }
}

/// What a pull request would do to a discovered workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Proposal {
    /// It adds this root, or restores it.
    Added(Root),
    /// It moves the root, or changes its settings.
    Changed(Root),
    /// It deletes the root.
    Deleted,
    /// It removes the workspace without a destroy run.
    Dropped,
}

impl Proposal {
    /// The root that the pull request's plan uses, if it is not the workspace's own.
    pub const fn root(&self) -> Option<&Root> {
        if let Self::Added(root) | Self::Changed(root) = self { Some(root) } else { None }
    }
}

/// A message about a directory.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Note {
    /// The directory, with its environment if it has one.
    pub directory: String,
    /// The message. It may contain names from the repository.
    pub text: String,
}

/// The result of discovery in a pull request's merge.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Proposals {
    /// By workspace name.
    pub workspaces: BTreeMap<String, Proposal>,
    /// The roots that cannot be planned, which fail the pull request.
    pub errors: Vec<Note>,
    /// Warnings.
    pub warnings: Vec<Note>,
}

impl Proposals {
    /// Whether the pull request adds, restores or changes the root of this workspace.
    pub fn has_root(&self, workspace: &str) -> bool {
        self.workspaces.get(workspace).and_then(Proposal::root).is_some()
    }

    /// Whether the pull request changes nothing about discovery.
    pub fn is_empty(&self) -> bool {
        self.workspaces.is_empty() && !self.has_notes()
    }

    /// Whether there are errors or warnings.
    pub const fn has_notes(&self) -> bool {
        !self.errors.is_empty() || !self.warnings.is_empty()
    }
}
