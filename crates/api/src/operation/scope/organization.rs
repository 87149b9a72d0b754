//! Scopes for organizations and projects.

use lifecycle::OrganizationPermissionSet;
use lifecycle::access::ProjectPermissionSet;
use lifecycle::id::{OrganizationId, ProjectId};
use store::{Object, Project};

use super::super::permission::Visible;
use super::{PathValues, Scope, Variable, id_variable, path_variable};
use crate::jsonapi::{ApiError, Result};
use crate::reader::Reader;
use crate::selection::Selection;

/// An organization in which the caller has the declared permission.
pub(crate) struct OnOrganization {
    pub(crate) reader: Reader,
    pub(crate) id: OrganizationId,
    pub(crate) name: String,
    _checked: (),
}

pub(super) fn organization_variable() -> Variable {
    path_variable("organization", "The name of the organization.")
}

impl Scope for OnOrganization {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "organization";

    fn variables() -> Vec<Variable> {
        vec![organization_variable()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let name = names.name()?;
        let id = reader.user.organization(&name)?;
        reader.api.admin().authorize_in_organization(reader.user.principal(), id, permission)?;
        Ok(Self { reader, id, name, _checked: () })
    }
}

/// The daemon itself. Requires the declared permission in the config file's organization.
pub(crate) struct OnDaemon {
    pub(crate) reader: Reader,
    _checked: (),
}

impl Scope for OnDaemon {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "organization of the config file";

    fn variables() -> Vec<Variable> {
        vec![]
    }

    fn may_be_absent() -> bool {
        true
    }

    async fn resolve(reader: Reader, _: PathValues, permission: OrganizationPermissionSet) -> Result<Self> {
        let admin = reader.api.admin();
        admin.authorize_in_organization(reader.user.principal(), OrganizationId::CONFIG_FILE, permission)?;
        Ok(Self { reader, _checked: () })
    }
}

/// A project given in the body, or the default project. The handler must authorize it with [`Self::project`].
pub(crate) struct OnNamedProject {
    pub(crate) reader: Reader,
    pub(crate) organization: OrganizationId,
    permission: ProjectPermissionSet,
    _checked: (),
}

impl OnNamedProject {
    /// Looks up the project, or the default one, and checks the declared permission.
    pub(crate) async fn project(&self, id: Option<ProjectId>) -> Result<Object<Project>> {
        let id = id.unwrap_or_else(|| self.organization.default_project());
        let project =
            self.reader.api.admin().project_for(self.reader.user.principal(), id, self.permission).await?;
        if project.organization == self.organization {
            Ok(project)
        } else {
            Err(ApiError::not_found(id.described()))
        }
    }
}

impl Scope for OnNamedProject {
    type Permission = ProjectPermissionSet;
    const NAME: &'static str = "project named in the request";

    fn variables() -> Vec<Variable> {
        vec![organization_variable()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: ProjectPermissionSet,
    ) -> Result<Self> {
        let organization = reader.user.organization(&names.name()?)?;
        Ok(Self { reader, organization, permission, _checked: () })
    }
}

/// An organization whose contents the handler must filter by the caller's read access.
pub(crate) struct InOrganization {
    pub(crate) reader: Reader,
    pub(crate) id: OrganizationId,
    _checked: (),
}

impl Scope for InOrganization {
    type Permission = Visible;
    const NAME: &'static str = "workspaces of organization";

    fn variables() -> Vec<Variable> {
        vec![organization_variable()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: Visible) -> Result<Self> {
        let id = reader.user.organization(&names.name()?)?;
        Ok(Self { reader, id, _checked: () })
    }
}

/// The part of a change that the caller may read, which may be empty.
pub(crate) struct InChange {
    pub(crate) reader: Reader,
    pub(crate) organization: OrganizationId,
    pub(crate) id: Selection,
    _checked: (),
}

impl Scope for InChange {
    type Permission = Visible;
    const NAME: &'static str = "runs of change";

    fn variables() -> Vec<Variable> {
        let about = "The ID of a change; `waiting`, `failed` or `drifted` for each workspace's current such run; or up to 200 run IDs, \
            separated by commas.";
        vec![organization_variable(), path_variable("change", about)]
    }

    async fn resolve(reader: Reader, mut names: PathValues, _: Visible) -> Result<Self> {
        let organization = reader.user.organization(&names.name()?)?;
        let name = names.name()?;
        let id =
            Selection::parse(&name).ok_or_else(|| ApiError::not_found(format_args!("change {name:.40}")))?;
        Ok(Self { reader, organization, id, _checked: () })
    }
}

/// A project in which the caller has the declared permission.
pub(crate) struct OnProject {
    pub(crate) reader: Reader,
    pub(crate) project: Object<Project>,
    _checked: (),
}

impl Scope for OnProject {
    type Permission = ProjectPermissionSet;
    const NAME: &'static str = "project";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<ProjectId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: ProjectPermissionSet,
    ) -> Result<Self> {
        let project =
            reader.api.admin().project_for(reader.user.principal(), names.id()?, permission).await?;
        Ok(Self { reader, project, _checked: () })
    }
}

/// All workspaces that the caller may read. Handlers must recheck access, because it can change during a stream.
pub(crate) struct OnVisibleWorkspaces {
    pub(crate) reader: Reader,
    _checked: (),
}

impl Scope for OnVisibleWorkspaces {
    type Permission = Visible;
    const NAME: &'static str = "workspaces";

    fn variables() -> Vec<Variable> {
        vec![]
    }

    async fn resolve(reader: Reader, _: PathValues, _: Visible) -> Result<Self> {
        Ok(Self { reader, _checked: () })
    }
}
