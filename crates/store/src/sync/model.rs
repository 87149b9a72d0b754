//! The inputs and the report of a sync.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use lifecycle::AccessLevel;
use lifecycle::id::{RunId, WorkspaceId};

use crate::record::{Origin, Resources};

/// The access level of each team in a workspace.
pub(crate) type TeamAccess = BTreeMap<String, AccessLevel>;

/// The workspaces of the config file.
#[derive(Debug, Clone, Default)]
pub struct FileWorkspaces {
    /// The `workspace` blocks, by name.
    pub blocks: BTreeMap<String, WorkspaceBlock>,
    /// If set, every outstanding rename and adoption is held for this reason.
    pub blocked_by: Option<String>,
}

/// The settings of a `workspace` block that the store needs.
#[derive(Debug, Clone, Default)]
pub struct WorkspaceBlock {
    /// The access level of each team.
    pub access: TeamAccess,
    /// The workspace's previous name.
    pub renamed_from: Option<String>,
    /// Whether the block may take over an API-managed workspace.
    pub adopt: bool,
    /// Its variables as `category/key`. Only an adoption reads them.
    pub variables: BTreeSet<String>,
}

/// A report of a sync's changes to existing workspaces.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SyncReport {
    /// The workspaces that leave the config file, with the resources that they leave behind.
    pub removed: Vec<(String, Option<Resources>)>,
    /// The removed workspaces that return with resources.
    pub returned: Vec<(String, Resources)>,
    /// The removed, empty workspaces whose names others take, each with its new name.
    pub replaced: Vec<(String, String)>,
    /// Old and new names.
    pub renamed: Vec<(String, String)>,
    /// Old and new names of renames that have nothing to move.
    pub not_renamed: Vec<(String, String)>,
    /// The API-managed workspaces that the config file takes over.
    pub adopted: Vec<String>,
    /// Every workspace that is held afterwards, with the reason.
    pub held: Vec<(String, String)>,
    /// Pending runs that were canceled. The caller removes their files.
    pub canceled: Vec<RunId>,
}

/// A stored workspace of the config file's organization.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Stored {
    pub(crate) id: WorkspaceId,
    /// The order of creation.
    pub(crate) seq: i64,
    pub(crate) name: String,
    pub(crate) origin: Origin,
    pub(crate) is_removed: bool,
    /// Includes the expired access of a removed workspace, which would apply again if it returned.
    pub(crate) access: TeamAccess,
    /// The `renamed_from` that it already satisfies.
    pub(crate) renamed_from: Option<String>,
    pub(crate) conflict: Option<String>,
    /// The resources from the last [`Survey`], if the workspace is removed or held.
    pub(crate) resources: Option<Resources>,
    /// The stamp of the last [`Survey`], if the workspace is removed or held.
    pub(crate) stamp: Option<String>,
}

impl Stored {
    pub(crate) fn is_file_managed(&self) -> bool {
        self.origin == Origin::ConfigFile
    }

    /// Whether it was last synced by a release that did not record renames.
    pub(super) fn has_unknown_history(&self) -> bool {
        self.renamed_from.as_deref() == Some("*")
    }
}

/// A summary of a workspace's contents.
#[derive(Debug, Clone)]
pub(crate) struct Survey {
    /// Changes whenever the other fields may have changed.
    pub(crate) stamp: String,
    /// `None` if it is empty.
    pub(crate) resources: Option<Resources>,
    /// Whether it has a state, even an empty one.
    pub(crate) has_state: bool,
    /// The variables that were set through the API, as `category/key`.
    pub(crate) variables: BTreeSet<String>,
}

/// A workspace without a survey never counts as empty.
#[derive(Debug, Clone, Default)]
pub(crate) struct Surveys(pub(crate) HashMap<WorkspaceId, Survey>);

impl Surveys {
    pub(super) fn of(&self, workspace: &Stored) -> Option<&Survey> {
        self.0.get(&workspace.id)
    }

    pub(super) fn resources(&self, workspace: &Stored) -> Option<Resources> {
        self.of(workspace).map_or(Some(Resources::Unknown), |survey| survey.resources)
    }
}
