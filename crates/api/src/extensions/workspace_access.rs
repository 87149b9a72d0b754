//! Everyone who has access to a workspace, and through what.

use authz::{Authorizer, GrantSource, KnownTeam, KnownToken, Principal};
use config::OWNERS;
use jiff::Timestamp;
use lifecycle::id::OrganizationId;
use lifecycle::{AccessLevel, OrganizationPermissionSet, WorkspacePermissionSet};
use store::{Object, ObjectFilter, Project, TeamAccess, Workspace};
use wire::AccessGrant;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};

pub(super) async fn list(
    OnWorkspace { reader, workspace, .. }: OnWorkspace,
    _: AuthorizedRequest,
) -> Result<Plain<Vec<AccessGrant>>> {
    let store = reader.api.store();
    let authorizer = &reader.user.authorizer;
    let project: Object<Project> = store.object(workspace.project).await?;
    let stored: Vec<Object<TeamAccess>> = store.all_matching(&ObjectFilter::within(workspace.id)).await?;
    let mut teams = authorizer.teams_in(workspace.organization);
    if workspace.organization != OrganizationId::CONFIG_FILE {
        // The config file's owners and auditors cover every organization.
        let of_file = authorizer.teams_in(OrganizationId::CONFIG_FILE);
        teams.extend(of_file.into_iter().filter(|team| team.in_config_file));
    }
    let mut all = Vec::new();
    for team in teams {
        let everywhere = team.permissions.in_workspaces();
        let of_organization = (!everywhere.is_empty()).then_some((None, everywhere));
        let granted =
            authorizer.team_grants(&team, &workspace).map(|(source, access)| (Some(source), access));
        let is_seen = authorizer.sees_team(reader.user.principal(), &team);
        for (source, access) in of_organization.into_iter().chain(granted) {
            let own = stored
                .iter()
                .find(|one| source == Some(GrantSource::WorkspaceGrant) && one.data.team == team.id);
            let mut members = if is_seen { authorizer.members_of(&team) } else { Vec::new() };
            members.retain(|user| authorizer.has_access(user));
            all.push(AccessGrant {
                id: own.map(|one| one.id.to_string()),
                team: if is_seen { team.name.clone() } else { "(a secret team)".to_owned() },
                access: describe(access).to_owned(),
                through: through(source, &team, project.name()),
                members,
            });
        }
    }
    all.extend(tokens(authorizer, &workspace, reader.api.engine().now()));
    Ok(Plain(all))
}

/// `source` is `None` for the team's permissions in the organization.
fn through(source: Option<GrantSource>, team: &KnownTeam, project: &str) -> String {
    match source {
        None if team.name == OWNERS => "the owners team".to_owned(),
        None if team.permissions.contains(OrganizationPermissionSet::AUDIT) => {
            "the team's auditor setting".to_owned()
        }
        None => "a permission in the organization".to_owned(),
        Some(GrantSource::ProjectBlock) => format!("the block of the project {project}"),
        Some(GrantSource::ProjectGrant) => format!("an API grant to the project {project}"),
        Some(GrantSource::WorkspaceBlock) => "the workspace's block".to_owned(),
        Some(GrantSource::WorkspaceGrant) => "an API grant to the workspace".to_owned(),
    }
}

/// The tokens that have access without being a user or a team.
fn tokens(authorizer: &Authorizer, workspace: &Workspace, now: Timestamp) -> Vec<AccessGrant> {
    let grant = |token: KnownToken| {
        let KnownToken::Stored(stored) = &token else { return None };
        let (team, through) = match token.holder() {
            Principal::Bot(bot) => (
                format!("(the bot {})", stored.data.description),
                format!("{}'s token {}", bot.maker, stored.id),
            ),
            Principal::Organization(_) => {
                ("(the organization)".to_owned(), "the organization's token".to_owned())
            }
            _ => return None,
        };
        let access = authorizer.workspace_permissions(token.holder(), workspace);
        (!access.is_empty() && stored.data.expires_at.is_none_or(|at| now < at)).then(|| AccessGrant {
            id: None,
            team,
            access: describe(access).to_owned(),
            through,
            members: Vec::new(),
        })
    };
    authorizer.all_tokens().into_iter().filter_map(grant).collect()
}

/// Names a set of permissions. Unlike the config file's `read`, that of the API can download the state.
pub(super) fn describe(access: WorkspacePermissionSet) -> &'static str {
    match AccessLevel::ALL.into_iter().find(|level| level.permissions() == access) {
        Some(level) => level.as_str(),
        None if access == WorkspacePermissionSet::OWNER => "owner",
        None if access == WorkspacePermissionSet::VIEW => "read, without downloads or secrets",
        None if access == WorkspacePermissionSet::READ_RUNS => "runs, plans and logs",
        None => "custom",
    }
}
