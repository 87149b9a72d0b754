//! Records that clients manage through the API, such as organizations, projects, teams and variables.
//!
//! Each is an [`Object`]: a name, a parent, and data of its own type. To add a kind, give it an ID in [`lifecycle::id`], a
//! struct, and `impl ObjectData`. Tokens and team access have their own tables, so their `impl` is in `sql/`.

use jiff::Timestamp;
use lifecycle::id::{Id, Kind, OrganizationId};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::sql::table::Table;

/// What an object holds beside its name.
pub trait ObjectData:
    Serialize + DeserializeOwned + Clone + PartialEq + std::fmt::Debug + Send + Sync + 'static
{
    /// The kind of its id.
    type Kind: Kind + 'static;
    /// What their ids begin with, by which the store tells kinds apart.
    const KIND: &'static str = Self::Kind::PREFIX;
    /// Whether it decides who may do what.
    const GRANTS: bool = false;
    /// Where it is stored.
    #[doc(hidden)]
    const TABLE: Table<Self> = Table::OBJECTS;
}

/// Something that is kept.
#[derive(Debug, Clone, PartialEq)]
pub struct Object<D: ObjectData> {
    /// Made with it.
    pub id: Id<D::Kind>,
    /// The organization that it belongs to.
    pub organization: OrganizationId,
    /// The id of what it lies in, and is removed with.
    pub parent: String,
    /// Unique among those of its kind in the same place; `None` for what has no name.
    pub name: Option<String>,
    /// The rest.
    pub data: D,
    /// When it was made.
    pub created_at: Timestamp,
    /// When it last changed.
    pub updated_at: Timestamp,
}

impl<D: ObjectData> Object<D> {
    /// A new one with a fresh id.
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

    /// Its name; empty for what has none.
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }
}

/// What may belong to several things at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Link {
    /// A team and the name of a user in it.
    Member,
    /// A variable set, and a workspace or a project whose runs get it.
    VariableSet,
    /// A workspace, and another that may read its state.
    StateConsumer,
    /// A policy set, and a workspace or a project that it applies to.
    PolicySet,
    /// A policy set, and a workspace or a project that it leaves out.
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

impl Link {
    /// Whether it decides who may do what, or which policies apply.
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

/// How links change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Relink {
    /// These are added to those that are there.
    Add,
    /// These are taken away.
    Remove,
    /// These take the place of all of them.
    Replace,
}

/// Which objects; an empty filter passes all of their kind.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ObjectFilter {
    /// Of this organization.
    pub organization: Option<OrganizationId>,
    /// That lie in one of these.
    pub parents: Option<Vec<String>>,
    /// That have one of these names.
    pub names: Option<Vec<String>>,
    /// That are one of these.
    pub ids: Option<Vec<String>>,
    /// That have this in their names, capitals aside.
    pub search: Option<String>,
    /// That are linked to one of these.
    pub linked_to: Option<(Link, Vec<String>)>,
}

impl ObjectFilter {
    /// Those that lie in this.
    pub fn within(parent: impl ToString) -> Self {
        Self { parents: Some(vec![parent.to_string()]), ..Self::default() }
    }
}
