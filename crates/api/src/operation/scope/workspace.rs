//! Workspaces.

use std::marker::PhantomData;

use lifecycle::id::{Id, Kind, TagId, WorkspaceId};
use store::{Run, Workspace};

use super::super::permission::Action;
use super::organization::organization_variable;
use super::{PathValues, Scope, Variable, id_variable, path_variable};
use crate::jsonapi::Result;
use crate::reader::Reader;

/// A workspace, by its id or [`ByName`].
pub(crate) struct OnWorkspace<By = ById> {
    pub(crate) reader: Reader,
    pub(crate) workspace: Workspace,
    by: PhantomData<By>,
}

/// `{workspace}`.
pub(crate) enum ById {}
/// `{organization}` and `{name}`.
pub(crate) enum ByName {}

impl Scope for OnWorkspace<ById> {
    type Permission = Action;
    const NAME: &'static str = "workspace";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<WorkspaceId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let workspace = reader.workspace_for(names.id()?, permission).await?;
        Ok(Self { reader, workspace, by: PhantomData })
    }
}

impl Scope for OnWorkspace<ByName> {
    type Permission = Action;
    const NAME: &'static str = "workspace by name";

    fn subjects(&self) -> Vec<String> {
        vec![self.workspace.id.to_string()]
    }

    fn variables() -> Vec<Variable> {
        vec![organization_variable(), path_variable("name", "The name of the workspace.")]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let organization = reader.user.organization(&names.name()?)?;
        let workspace = reader.workspace_by_name_for(organization, &names.name()?, permission).await?;
        Ok(Self { reader, workspace, by: PhantomData })
    }
}

/// A workspace given in the query or body. Only the token is checked up front; the lookup methods check the declared
/// permission.
pub(crate) struct OnNamedWorkspace {
    pub(crate) reader: Reader,
    action: Action,
    _checked: (),
}

impl OnNamedWorkspace {
    /// Looks up a workspace by ID and checks the declared permission.
    pub(crate) async fn workspace(&self, id: WorkspaceId) -> Result<Workspace> {
        self.reader.workspace_for(id, self.action).await
    }

    /// Looks up a run by its ID or the ID of one of its parts, and checks the declared permission.
    pub(crate) async fn run<K: Kind>(&self, id: Id<K>) -> Result<Run> {
        Ok(self.reader.run_for(id, self.action).await?.0)
    }

    /// Looks up a workspace by name and checks the declared permission.
    pub(crate) async fn workspace_by_name(&self, organization: &str, name: &str) -> Result<Workspace> {
        let organization = self.reader.user.organization(organization)?;
        self.reader.workspace_by_name_for(organization, name, self.action).await
    }
}

impl Scope for OnNamedWorkspace {
    type Permission = Action;
    const NAME: &'static str = "workspace named in the request";

    fn variables() -> Vec<Variable> {
        vec![]
    }

    fn may_be_absent() -> bool {
        true
    }

    async fn resolve(reader: Reader, _: PathValues, permission: Action) -> Result<Self> {
        Ok(Self { reader, action: permission, _checked: () })
    }
}

/// A tag to attach to the workspaces in the body. The handler must authorize each with [`Self::workspace`].
pub(crate) struct OnTag {
    pub(crate) reader: Reader,
    pub(crate) id: TagId,
    action: Action,
    _checked: (),
}

impl OnTag {
    /// Looks up a workspace by ID and checks the declared permission.
    pub(crate) async fn workspace(&self, id: WorkspaceId) -> Result<Workspace> {
        self.reader.workspace_for(id, self.action).await
    }
}

impl Scope for OnTag {
    type Permission = Action;
    const NAME: &'static str = "tag";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TagId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        Ok(Self { id: names.id()?, reader, action: permission, _checked: () })
    }
}
