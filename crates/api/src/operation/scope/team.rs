//! Scopes for teams, team access, users and tokens.

use admin::membership_id;
use authz::{KnownTeam, Principal};
use lifecycle::OrganizationRights;
use lifecycle::access::ProjectRights;
use lifecycle::id::{
    MembershipId, OrganizationId, ProjectId, TeamAccessId, TeamId, TeamProjectAccessId, TokenId, UserId,
};
use store::{Object, Project, TeamAccess, TeamProjectAccess, Workspace};

use super::super::right::{Action, Own, Token};
use super::{Names, Scope, Variable, id_variable};
use crate::document::user;
use crate::jsonapi::{ApiError, Result};
use crate::reader::{Reader, present};

/// A team visible to the caller. Requires the declared permission in its organization.
pub(crate) struct OnTeam {
    pub(crate) reader: Reader,
    pub(crate) team: KnownTeam,
    _checked: (),
}

impl Scope for OnTeam {
    type Right = OrganizationRights;
    const NAME: &'static str = "team";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TeamId>()]
    }

    async fn resolve(reader: Reader, mut names: Names, right: OrganizationRights) -> Result<Self> {
        let team = reader.api.admin().team_for(reader.user.principal(), names.id()?, right)?;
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
    type Right = OrganizationRights;
    const NAME: &'static str = "tokens of a team";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TeamId>()]
    }

    async fn resolve(reader: Reader, mut names: Names, right: OrganizationRights) -> Result<Self> {
        let engine = reader.api.engine();
        let team =
            reader.api.admin().team_for(reader.user.principal(), names.id()?, OrganizationRights::SEE)?;
        if !engine.directory().may_manage_tokens_of(reader.user.principal(), Principal::Team(team.id)) {
            reader.api.admin().authorize_in_organization(
                reader.user.principal(),
                team.organization,
                right | team.for_tokens(),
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
    type Right = Action;
    const NAME: &'static str = "access of a team";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TeamAccessId>()]
    }

    async fn resolve(reader: Reader, mut names: Names, right: Action) -> Result<Self> {
        let id: TeamAccessId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let access: Object<TeamAccess> = present(reader.api.store().object(id).await, not_found)?;
        let workspace = access.parent.parse().map_err(|_| not_found())?;
        let workspace = reader.within(workspace, right, not_found).await?;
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
    type Right = ProjectRights;
    const NAME: &'static str = "access of a team to a project";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TeamProjectAccessId>()]
    }

    async fn resolve(reader: Reader, mut names: Names, right: ProjectRights) -> Result<Self> {
        let id: TeamProjectAccessId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let access: Object<TeamProjectAccess> = present(reader.api.store().object(id).await, not_found)?;
        let project: ProjectId = access.parent.parse().map_err(|_| not_found())?;
        let project = reader.api.admin().project_for(reader.user.principal(), project, right).await?;
        Ok(Self { reader, project, access, _checked: () })
    }
}

/// A project given in the query or body. The handler must authorize it with [`Self::project`].
pub(crate) struct OnProjectAsked {
    pub(crate) reader: Reader,
    right: ProjectRights,
    _checked: (),
}

impl OnProjectAsked {
    /// Looks up a project by ID and checks the declared permission.
    pub(crate) async fn project(&self, id: ProjectId) -> Result<Object<Project>> {
        Ok(self.reader.api.admin().project_for(self.reader.user.principal(), id, self.right).await?)
    }
}

impl Scope for OnProjectAsked {
    type Right = ProjectRights;
    const NAME: &'static str = "project named in the request";

    fn variables() -> Vec<Variable> {
        vec![]
    }

    fn may_be_absent() -> bool {
        true
    }

    async fn resolve(reader: Reader, _: Names, right: ProjectRights) -> Result<Self> {
        Ok(Self { reader, right, _checked: () })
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
    type Right = OrganizationRights;
    const NAME: &'static str = "membership";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<MembershipId>()]
    }

    async fn resolve(reader: Reader, mut names: Names, right: OrganizationRights) -> Result<Self> {
        let id: MembershipId = names.id()?;
        let directory = reader.api.engine().directory();
        let in_one = |organization: OrganizationId| {
            let members = directory.members(organization);
            let member = members.into_iter().find(|member| membership_id(organization, member) == id)?;
            Some((organization, member))
        };
        let found = directory.organizations(reader.user.principal()).into_iter().find_map(in_one);
        let (organization, member) = found.ok_or_else(|| ApiError::not_found(id.described()))?;
        reader.api.admin().authorize_in_organization(reader.user.principal(), organization, right)?;
        Ok(Self { reader, organization, member, _checked: () })
    }
}

/// A user.
pub(crate) struct OnUser {
    pub(crate) name: String,
    _checked: (),
}

impl Scope for OnUser {
    type Right = Token;
    const NAME: &'static str = "user";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<UserId>()]
    }

    async fn resolve(reader: Reader, mut names: Names, _: Token) -> Result<Self> {
        let id: UserId = names.id()?;
        let name = reader.user.directory.config.users.keys().find(|name| user::id(name) == id);
        let name = name.ok_or_else(|| ApiError::not_found(id.described()))?.clone();
        Ok(Self { name, _checked: () })
    }
}

/// The caller's own account, addressed by user ID. Team, organization and run tokens have no account, so they cannot
/// create user tokens that would outlive them.
pub(crate) struct OnOwnAccount {
    pub(crate) reader: Reader,
    _checked: (),
}

impl Scope for OnOwnAccount {
    type Right = Own;
    const NAME: &'static str = "account of the caller";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<UserId>()]
    }

    async fn resolve(reader: Reader, mut names: Names, _: Own) -> Result<Self> {
        let id: UserId = names.id()?;
        if user::id(&reader.user.name) == id && matches!(reader.user.principal(), Principal::User(_)) {
            Ok(Self { reader, _checked: () })
        } else {
            Err(ApiError::not_found(id.described()))
        }
    }
}

/// A token that the caller may revoke.
pub(crate) struct OnToken {
    pub(crate) reader: Reader,
    pub(crate) token: Object<store::Token>,
    _checked: (),
}

impl Scope for OnToken {
    type Right = Own;
    const NAME: &'static str = "token of the caller";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<TokenId>()]
    }

    async fn resolve(reader: Reader, mut names: Names, _: Own) -> Result<Self> {
        let token = reader.api.admin().token_for(reader.user.principal(), names.id()?).await?;
        Ok(Self { reader, token, _checked: () })
    }
}
