//! Records that clients manage through the API, such as organizations, projects, teams and variables.
//!
//! Each is an [`Object`]: a name, a parent, and data of its own type. To add a kind, give it an ID in [`lifecycle::id`], a
//! struct, and `impl ObjectData`. Tokens and team access have their own tables, so their `impl` is in `sql/`.

use jiff::Timestamp;
use lifecycle::id::{Id, Kind, OrganizationId};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::sql::table::Table;

/// The kind-specific data of an [`Object`].
pub trait ObjectData:
    Serialize + DeserializeOwned + Clone + PartialEq + std::fmt::Debug + Send + Sync + 'static
{
    /// The object's ID type.
    type Kind: Kind + 'static;
    /// The ID prefix, which identifies the kind in the database.
    const KIND: &'static str = Self::Kind::PREFIX;
    /// Whether objects of this kind affect authorization.
    const GRANTS: bool = false;
    /// The table that stores this kind.
    #[doc(hidden)]
    const TABLE: Table<Self> = Table::OBJECTS;
}

/// A stored record with a parent, an optional name and kind-specific data.
#[derive(Debug, Clone, PartialEq)]
pub struct Object<D: ObjectData> {
    /// The object's ID.
    pub id: Id<D::Kind>,
    /// The owning organization.
    pub organization: OrganizationId,
    /// The parent's ID. Deleting the parent deletes the object.
    pub parent: String,
    /// The name, unique per kind and parent.
    pub name: Option<String>,
    /// The kind-specific data.
    pub data: D,
    /// The creation time.
    pub created_at: Timestamp,
    /// The time of the last update.
    pub updated_at: Timestamp,
}

impl<D: ObjectData> Object<D> {
    /// Creates an object with a random ID.
    pub fn new(
        organization: OrganizationId,
        parent: impl ToString,
        name: Option<String>,
        data: D,
        now: Timestamp,
    ) -> Self {
        let (id, parent) = (Id::generate(), parent.to_string());
        Self { id, organization, parent, name, data, created_at: now, updated_at: now }
    }

    /// Returns the name, or an empty string if there is none.
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }
}

/// A type of many-to-many relationship.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Link {
    /// A team and the name of a user in it.
    Member,
    /// A variable set, and a workspace or project that it is attached to.
    VariableSet,
    /// A workspace, and another that may read its state.
    StateConsumer,
    /// A policy set, and a workspace or a project that it applies to.
    PolicySet,
    /// A policy set, and a workspace or project that it excludes.
    PolicySetExclusion,
    /// A policy set and a policy in it.
    Policy,
    /// An agent pool, and a workspace that may use it.
    AgentPoolWorkspace,
    /// An agent pool, and a project whose workspaces may use it.
    AgentPoolProject,
    /// An agent pool, and a workspace that may not use it.
    AgentPoolExclusion,
}

/// An object's complete list of targets for each of some link types. Other types are left unchanged.
pub type Links = Vec<(Link, Vec<String>)>;

impl Link {
    /// Whether the link affects authorization or which policies apply.
    pub const fn grants(self) -> bool {
        match self {
            Self::Member | Self::StateConsumer | Self::PolicySet | Self::PolicySetExclusion => true,
            Self::VariableSet
            | Self::Policy
            | Self::AgentPoolWorkspace
            | Self::AgentPoolProject
            | Self::AgentPoolExclusion => false,
        }
    }

    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Member => "member",
            Self::VariableSet => "variable-set",
            Self::StateConsumer => "state-consumer",
            Self::PolicySet => "policy-set",
            Self::PolicySetExclusion => "policy-set-exclusion",
            Self::Policy => "policy",
            Self::AgentPoolWorkspace => "agent-pool-workspace",
            Self::AgentPoolProject => "agent-pool-project",
            Self::AgentPoolExclusion => "agent-pool-exclusion",
        }
    }
}

/// An operation on a set of links.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Relink {
    /// Adds the given links.
    Add,
    /// Removes the given links.
    Remove,
    /// Replaces all existing links.
    Replace,
}

/// A filter for objects. The default matches every object of a kind.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ObjectFilter {
    /// Matches objects in this organization.
    pub organization: Option<OrganizationId>,
    /// Matches children of any of these parents.
    pub parents: Option<Vec<String>>,
    /// Matches any of these names.
    pub names: Option<Vec<String>>,
    /// Matches any of these IDs.
    pub ids: Option<Vec<String>>,
    /// Matches names that contain this text, ignoring case.
    pub search: Option<String>,
    /// Matches objects linked to any of these targets.
    pub linked_to: Option<(Link, Vec<String>)>,
}

impl ObjectFilter {
    /// Matches the children of `parent`.
    pub fn within(parent: impl ToString) -> Self {
        Self { parents: Some(vec![parent.to_string()]), ..Self::default() }
    }
}
