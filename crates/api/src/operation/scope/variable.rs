//! Variables and variable sets.

use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{OrganizationId, ProjectId, VariableId, VariableSetId, WorkspaceId};
use store::{Object, VariableSet, Workspace};

use super::super::permission::Action;
use super::organization::organization_variable;
use super::{PathValues, Scope, Variable, id_variable};
use crate::jsonapi::{ApiError, Result};
use crate::reader::{Reader, or_not_found};

/// A workspace variable.
pub(crate) struct OnVariable {
    pub(crate) reader: Reader,
    pub(crate) workspace: Workspace,
    pub(crate) variable: admin::VariableView,
    _checked: (),
}

impl Scope for OnVariable {
    type Permission = Action;
    const NAME: &'static str = "variable";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<WorkspaceId>(), id_variable::<VariableId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let workspace = reader.workspace_for(names.id()?, permission).await?;
        let id: VariableId = names.id()?;
        let all = reader.api.admin().variables_of(&workspace).await?;
        let variable = all.into_iter().find(|variable| variable.id == id);
        let variable = variable.ok_or_else(|| ApiError::not_found(id.described()))?;
        Ok(Self { reader, workspace, variable, _checked: () })
    }
}

/// A workspace variable addressed by ID alone. Resolves only API-managed variables.
pub(crate) struct OnVariableById(pub(crate) OnVariable);

impl Scope for OnVariableById {
    type Permission = Action;
    const NAME: &'static str = "variable";

    fn variables() -> Vec<Variable> {
        vec![super::path_variable("workspace_variable", "The ID of the workspace variable.")]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: VariableId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let record: Object<store::Variable> = or_not_found(reader.api.store().object(id).await, not_found)?;
        let workspace =
            reader.within(record.parent.parse().map_err(|_| not_found())?, permission, not_found).await?;
        Ok(Self(OnVariable { reader, workspace, variable: (&record).into(), _checked: () }))
    }
}

/// A variable set. Requires the declared permission in its organization, or the equivalent in its parent project.
pub(crate) struct OnVariableSet {
    pub(crate) reader: Reader,
    pub(crate) set: Object<VariableSet>,
    _checked: (),
}

impl Scope for OnVariableSet {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "variable set";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<VariableSetId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let set =
            reader.api.admin().variable_set_for(reader.user.principal(), names.id()?, permission).await?;
        Ok(Self { reader, set, _checked: () })
    }
}

/// A variable of a set.
pub(crate) struct OnSetVariable {
    pub(crate) reader: Reader,
    pub(crate) set: Object<VariableSet>,
    pub(crate) variable: Object<store::Variable>,
    _checked: (),
}

impl Scope for OnSetVariable {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "variable of a set";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<VariableSetId>(), super::path_variable("set_variable", "The ID of the variable.")]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let set =
            reader.api.admin().variable_set_for(reader.user.principal(), names.id()?, permission).await?;
        let variable = reader.object_in(&set.id.to_string(), names.id()?).await?;
        Ok(Self { reader, set, variable, _checked: () })
    }
}

/// The parent of a new variable set: the organization, or a project from the body. The handler must call
/// [`Self::parent`] to check permissions.
pub(crate) struct OnNewVariableSet {
    pub(crate) reader: Reader,
    pub(crate) organization: OrganizationId,
    _checked: (),
}

impl OnNewVariableSet {
    /// Returns the parent's ID, if the caller may create variable sets in it.
    pub(crate) async fn parent(&self, project: Option<ProjectId>) -> Result<String> {
        let admin = self.reader.api.admin();
        admin.authorize_create_variable_set(self.reader.user.principal(), self.organization, project).await?;
        Ok(project.map_or_else(|| self.organization.to_string(), |project| project.to_string()))
    }
}

impl Scope for OnNewVariableSet {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "organization or project of a variable set";

    fn variables() -> Vec<Variable> {
        vec![organization_variable()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: OrganizationPermissionSet) -> Result<Self> {
        let organization = reader.user.organization(&names.name()?)?;
        Ok(Self { reader, organization, _checked: () })
    }
}
