//! What operations are about: found by what the path names, for a caller who has the declared right.
//!
//! A handler gets a scope and nothing else to begin with, so it can't run for anybody who lacks the right: only
//! [`Scope::resolve`] makes one, since each has a field that is private to this module.

mod agent;
mod beside;
mod module;
mod organization;
mod policy;
mod run;
mod task;
mod team;
mod variable;
mod vcs;
mod version;
mod workspace;

use std::collections::VecDeque;

pub(crate) use self::vcs::{OnAssessment, OnConnection, OnOAuthClient};
use super::right::{Public, Requirement, Token};
use crate::ApiState;
use crate::jsonapi::{ApiError, Identity, Result, identity};
use crate::reader::Reader;
pub(crate) use agent::OnAgent;
pub(crate) use beside::{OnAgentPool, OnComment, OnNotification, OnReservedTagKey, OnRunTrigger, OnSshKey};
pub(crate) use module::{OnModule, OnModuleArchive, OnModuleVersion};
pub(crate) use organization::{
    InChange, InOrganization, OnDaemon, OnNamedProject, OnOrganization, OnProject, OnWhatIsVisible,
};
pub(crate) use policy::{OnParameter, OnPolicy, OnPolicySet, OnPolicySetUpload, OnPolicySetVersion};
pub(crate) use run::{OnLogAddress, OnRun, OnRunEvent, OnRunPart, OnStage};
pub(crate) use task::{OnOwnAnswer, OnRunTask, OnTaskResult, OnTaskStage, OnWorkspaceTask};
pub(crate) use team::{
    OnMembership, OnOwnAccount, OnProjectAsked, OnTeam, OnTeamAccess, OnTeamProjectAccess, OnTeamTokens,
    OnToken, OnUser,
};
pub(crate) use variable::{OnNewVariableSet, OnSetVariable, OnVariable, OnVariableAlone, OnVariableSet};
pub(crate) use version::{
    AnyStateVersion, JsonState, OnAnyStateVersion, OnConfigurationUpload, OnConfigurationVersion, OnOutput,
    OnStateUpload, OnStateVersion, RawState,
};
pub(crate) use workspace::{ById, ByName, OnNamedWorkspace, OnTag, OnWorkspace};

/// A variable of a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Variable {
    /// As it stands in the path, without its braces.
    pub name: String,
    /// What goes there.
    pub about: String,
}

fn path_variable(name: &str, about: &str) -> Variable {
    Variable { name: name.to_owned(), about: about.to_owned() }
}

fn id_variable<T: Identity>() -> Variable {
    path_variable(&T::NAME.to_lowercase().replace(' ', "_"), &format!("The id of the {}.", T::NAME))
}

/// The values of a path's variables, in their order.
pub(crate) struct Names(VecDeque<String>);

impl Names {
    pub(super) fn new(values: impl IntoIterator<Item = String>) -> Self {
        Self(values.into_iter().collect())
    }

    fn name(&mut self) -> Result<String> {
        self.0.pop_front().ok_or_else(ApiError::no_such_endpoint)
    }

    fn id<T: Identity>(&mut self) -> Result<T> {
        identity(&self.name()?)
    }
}

/// What an operation is about.
pub(crate) trait Scope: Sized + Send + 'static {
    /// The kind of right that it is checked with.
    type Right: Requirement;
    /// In words.
    const NAME: &'static str;

    /// The variables of the path, in their order.
    fn variables() -> Vec<Variable>;

    /// Whether there may be nothing there for the caller.
    fn may_be_absent() -> bool {
        !Self::variables().is_empty()
    }

    /// The run that it belongs to. The token of a run task reaches nothing else.
    fn run(&self) -> Option<lifecycle::id::RunId> {
        None
    }

    /// The IDs that its audit entries need in addition to those in the path.
    fn subjects(&self) -> Vec<String> {
        self.run().iter().map(ToString::to_string).collect()
    }

    /// Finds it, if the caller has the right; otherwise it is refused as not found.
    fn resolve(
        caller: <Self::Right as Requirement>::Caller,
        names: Names,
        right: Self::Right,
    ) -> impl Future<Output = Result<Self>> + Send;
}

/// The daemon, for anybody.
pub(crate) struct Anybody {
    pub(crate) api: ApiState,
    _checked: (),
}

impl Scope for Anybody {
    type Right = Public;
    const NAME: &'static str = "daemon";

    fn variables() -> Vec<Variable> {
        vec![]
    }

    async fn resolve(api: ApiState, _: Names, _: Public) -> Result<Self> {
        Ok(Self { api, _checked: () })
    }
}

/// The caller.
pub(crate) struct OnAccount {
    pub(crate) reader: Reader,
    _checked: (),
}

impl Scope for OnAccount {
    type Right = Token;
    const NAME: &'static str = "caller";

    fn variables() -> Vec<Variable> {
        vec![]
    }

    async fn resolve(reader: Reader, _: Names, _: Token) -> Result<Self> {
        Ok(Self { reader, _checked: () })
    }
}
