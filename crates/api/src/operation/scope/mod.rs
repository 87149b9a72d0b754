//! Scopes: the resource that a request path addresses, resolved and authorized for the caller.
//!
//! Every handler takes a scope. Private fields ensure that only [`Scope::resolve`] constructs one, so a handler cannot
//! skip the permission check.

mod agent;
mod auxiliary;
mod module;
mod organization;
mod policy;
mod run;
mod task;
mod team;
mod user;
mod variable;
mod vcs;
mod version;
mod workspace;

use std::collections::VecDeque;

pub(crate) use self::vcs::{OnAssessment, OnConnection, OnOAuthClient};
use super::permission::{Public, Requirement, Token};
use crate::ApiState;
use crate::jsonapi::{ApiError, Identity, Result, identity};
use crate::reader::Reader;
pub(crate) use agent::OnAgent;
pub(crate) use auxiliary::{
    OnAgentPool, OnComment, OnNotification, OnReservedTagKey, OnRunTrigger, OnSshKey,
};
pub(crate) use module::{OnModule, OnModuleArchive, OnModuleVersion};
pub(crate) use organization::{
    InChange, InOrganization, OnDaemon, OnNamedProject, OnOrganization, OnProject, OnVisibleWorkspaces,
};
pub(crate) use policy::{OnParameter, OnPolicy, OnPolicySet, OnPolicySetUpload, OnPolicySetVersion};
pub(crate) use run::{OnLogUrl, OnRun, OnRunEvent, OnRunPart, OnStage};
pub(crate) use task::{OnRunTask, OnTaskCallback, OnTaskResult, OnTaskStage, OnWorkspaceTask};
pub(crate) use team::{
    OnMembership, OnRequestedProject, OnTeam, OnTeamAccess, OnTeamProjectAccess, OnTeamTokens,
};
pub(crate) use user::{OnKnownToken, OnNamedUser, OnOwnAccount, OnToken, OnUser, OnUserTokens};
pub(crate) use variable::{OnNewVariableSet, OnSetVariable, OnVariable, OnVariableById, OnVariableSet};
pub(crate) use version::{
    AnyStateVersion, JsonState, OnAnyStateVersion, OnConfigurationUpload, OnConfigurationVersion, OnOutput,
    OnStateUpload, OnStateVersion, RawState,
};
pub(crate) use workspace::{ById, ByName, OnNamedWorkspace, OnTag, OnWorkspace};

/// A path parameter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Variable {
    /// The parameter's name, without braces.
    pub name: String,
    /// The parameter's description.
    pub description: String,
}

fn path_variable(name: &str, about: &str) -> Variable {
    Variable { name: name.to_owned(), description: about.to_owned() }
}

fn id_variable<T: Identity>() -> Variable {
    path_variable(&T::NAME.to_lowercase().replace(' ', "_"), &format!("The ID of the {}.", T::NAME))
}

/// The values of a request's path parameters, in order.
pub(crate) struct PathValues(VecDeque<String>);

impl PathValues {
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

/// The resource that an operation acts on.
pub(crate) trait Scope: Sized + Send + 'static {
    /// The kind of permission that guards the resource.
    type Permission: Requirement;
    /// A human-readable name for the scope.
    const NAME: &'static str;

    /// Returns the path parameters, in order.
    fn variables() -> Vec<Variable>;

    /// Returns whether resolving the scope can fail with 404.
    fn may_be_absent() -> bool {
        !Self::variables().is_empty()
    }

    /// Returns the run that the resource belongs to. A run task token is limited to its own run.
    fn run(&self) -> Option<lifecycle::id::RunId> {
        None
    }

    /// The IDs that its audit entries need in addition to those in the path.
    fn subjects(&self) -> Vec<String> {
        self.run().iter().map(ToString::to_string).collect()
    }

    /// Looks up the resource and checks the permission. Either failure is a 404.
    fn resolve(
        caller: <Self::Permission as Requirement>::Caller,
        names: PathValues,
        right: Self::Permission,
    ) -> impl Future<Output = Result<Self>> + Send;
}

/// The scope of unauthenticated operations.
pub(crate) struct Anonymous {
    pub(crate) api: ApiState,
    _checked: (),
}

impl Scope for Anonymous {
    type Permission = Public;
    const NAME: &'static str = "daemon";

    fn variables() -> Vec<Variable> {
        vec![]
    }

    async fn resolve(api: ApiState, _: PathValues, _: Public) -> Result<Self> {
        Ok(Self { api, _checked: () })
    }
}

/// The caller's account.
pub(crate) struct OnAccount {
    pub(crate) reader: Reader,
    _checked: (),
}

impl Scope for OnAccount {
    type Permission = Token;
    const NAME: &'static str = "caller";

    fn variables() -> Vec<Variable> {
        vec![]
    }

    async fn resolve(reader: Reader, _: PathValues, _: Token) -> Result<Self> {
        Ok(Self { reader, _checked: () })
    }
}
