//! Scopes for teams, team access, users and tokens.

use admin::membership_id;
use authz::{KnownTeam, Principal};
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::ProjectPermissionSet;
use lifecycle::id::{MembershipId, OrganizationId, ProjectId, TeamAccessId, TeamId, TeamProjectAccessId};
use store::{Object, Project, TeamAccess, TeamProjectAccess, Workspace};

use super::super::permission::Action;
use super::{PathValues, Scope, Variable, id_variable};
use crate::jsonapi::{ApiError, Result};
use crate::reader::{Reader, or_not_found};

/// A team visible to the caller. Requires the declared permission in its organization.
pub(crate) struct OnTeam {
    pub(crate) reader: Reader,
    pub(crate) team: KnownTeam,
    _checked: (),
}

impl Scope for OnTeam {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "team";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TeamId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let team = reader.api.admin().team_for(reader.user.principal(), names.id()?, permission)?;
        Ok(Self { reader, team, _checked: () })
    }
}

/// A team's tokens. Requires the declared permission in its organization. Members also qualify if the team lets them
/// manage tokens.
pub(crate) struct OnTeamTokens {
    pub(crate) reader: Reader,
    pub(crate) team: KnownTeam,
    _checked: (),
}

impl Scope for OnTeamTokens {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "tokens of a team";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TeamId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let engine = reader.api.engine();
        let team = reader.api.admin().team_for(
            reader.user.principal(),
            names.id()?,
            OrganizationPermissionSet::SEE,
        )?;
        if !engine.authorizer().may_manage_tokens_of(reader.user.principal(), Principal::Team(team.id)) {
            reader.api.admin().authorize_in_organization(
                reader.user.principal(),
                team.organization,
                permission | team.token_permissions(),
            )?;
        }
        Ok(Self { reader, team, _checked: () })
    }
}

/// A team's access to a workspace. Requires the declared permission in that workspace.
pub(crate) struct OnTeamAccess {
    pub(crate) reader: Reader,
    pub(crate) workspace: Workspace,
    pub(crate) access: Object<TeamAccess>,
    _checked: (),
}

impl Scope for OnTeamAccess {
    type Permission = Action;
    const NAME: &'static str = "access of a team";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TeamAccessId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: TeamAccessId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let access: Object<TeamAccess> = or_not_found(reader.api.store().object(id).await, not_found)?;
        let workspace = access.parent.parse().map_err(|_| not_found())?;
        let workspace = reader.within(workspace, permission, not_found).await?;
        Ok(Self { reader, workspace, access, _checked: () })
    }
}

/// A team's access to a project. Requires the declared permission in that project.
pub(crate) struct OnTeamProjectAccess {
    pub(crate) reader: Reader,
    pub(crate) project: Object<Project>,
    pub(crate) access: Object<TeamProjectAccess>,
    _checked: (),
}

impl Scope for OnTeamProjectAccess {
    type Permission = ProjectPermissionSet;
    const NAME: &'static str = "access of a team to a project";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TeamProjectAccessId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: ProjectPermissionSet,
    ) -> Result<Self> {
        let id: TeamProjectAccessId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let access: Object<TeamProjectAccess> = or_not_found(reader.api.store().object(id).await, not_found)?;
        let project: ProjectId = access.parent.parse().map_err(|_| not_found())?;
        let project = reader.api.admin().project_for(reader.user.principal(), project, permission).await?;
        Ok(Self { reader, project, access, _checked: () })
    }
}

/// A project given in the query or body. The handler must authorize it with [`Self::project`].
pub(crate) struct OnRequestedProject {
    pub(crate) reader: Reader,
    permission: ProjectPermissionSet,
    _checked: (),
}

impl OnRequestedProject {
    /// Looks up a project by ID and checks the declared permission.
    pub(crate) async fn project(&self, id: ProjectId) -> Result<Object<Project>> {
        Ok(self.reader.api.admin().project_for(self.reader.user.principal(), id, self.permission).await?)
    }
}

impl Scope for OnRequestedProject {
    type Permission = ProjectPermissionSet;
    const NAME: &'static str = "project named in the request";

    fn variables() -> Vec<Variable> {
        vec![]
    }

    fn may_be_absent() -> bool {
        true
    }

    async fn resolve(reader: Reader, _: PathValues, permission: ProjectPermissionSet) -> Result<Self> {
        Ok(Self { reader, permission, _checked: () })
    }
}

/// An organization membership. Requires the declared permission in its organization.
pub(crate) struct OnMembership {
    pub(crate) reader: Reader,
    pub(crate) organization: OrganizationId,
    pub(crate) member: String,
    _checked: (),
}

impl Scope for OnMembership {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "membership";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<MembershipId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let id: MembershipId = names.id()?;
        let authorizer = reader.api.engine().authorizer();
        let in_one = |organization: OrganizationId| {
            let members = authorizer.members(organization);
            let member = members.into_iter().find(|member| membership_id(organization, member) == id)?;
            Some((organization, member))
        };
        let found = authorizer.organizations(reader.user.principal()).into_iter().find_map(in_one);
        let (organization, member) = found.ok_or_else(|| ApiError::not_found(id.described()))?;
        reader.api.admin().authorize_in_organization(reader.user.principal(), organization, permission)?;
        Ok(Self { reader, organization, member, _checked: () })
    }
}
