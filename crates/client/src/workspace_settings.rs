//! Creates, changes and deletes API-managed workspaces, and their team access.

use serde_json::{Value, json};
use wire::{
    ProjectAttributes, Team, TeamAccess, TeamAccessAttributes, TeamAttributes, WorkspaceAttributes,
    WorkspaceSettings,
};

use crate::labels::tag_resources;
use crate::resources::{body, to_one};
use crate::{Client, ClientError, Workspace};

/// The access levels of a team in a workspace, lowest first. As in the config file, `read` shows the state only with its secrets
/// masked. `read-state` is the API's `read`, which can download it.
pub const ACCESS_LEVELS: [&str; 5] = ["read", "read-state", "plan", "write", "admin"];

/// The attributes that grant one of the [`ACCESS_LEVELS`].
fn level_attributes(level: &str) -> Value {
    match level {
        "read" => json!({
            "access": "custom", "runs": "read", "variables": "read", "state-versions": "masked", "sentinel-mocks": "none",
            "workspace-locking": false, "run-tasks": false, "policy-overrides": false,
        }),
        "read-state" => json!({ "access": "read" }),
        level => json!({ "access": level }),
    }
}

/// The one of the [`ACCESS_LEVELS`] that a team has, or `custom`.
pub fn access_level(access: &TeamAccessAttributes) -> &str {
    match &*access.access {
        "read" => "read-state",
        _ if json!(access) == level_attributes("read") => "read",
        level => level,
    }
}

/// A team's access to a workspace.
#[derive(Debug, Clone, PartialEq)]
pub struct Grant {
    /// The team's name, or its ID if the user cannot see the team.
    pub team: String,
    /// The access.
    pub access: TeamAccess,
}

fn in_project(project_id: Option<&str>) -> Value {
    project_id.map_or_else(|| json!({}), |id| json!({ "project": to_one::<ProjectAttributes>(id) }))
}

impl Client {
    /// Creates a workspace, by default in the default project.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] if the settings are rejected.
    pub async fn create_workspace(
        &self,
        settings: &WorkspaceSettings,
        project_id: Option<&str>,
        tags: &[String],
    ) -> Result<Workspace, ClientError> {
        let (mut relationships, (names, bindings)) = (in_project(project_id), tag_resources(tags));
        relationships["tags"] = json!({ "data": names });
        relationships["tag-bindings"] = json!({ "data": bindings });
        let url = self.v2(["organizations", self.organization().await?, "workspaces"]);
        self.post(url, &body::<WorkspaceAttributes>(settings, relationships)).await
    }

    /// Changes a workspace's settings, and moves it if a project is given.
    ///
    /// # Errors
    /// [`ClientError::Invalid`], also for a workspace of the config file.
    pub async fn update_workspace(
        &self,
        id: &str,
        settings: &WorkspaceSettings,
        project_id: Option<&str>,
    ) -> Result<Workspace, ClientError> {
        self.patch(
            self.v2(["workspaces", id]),
            &body::<WorkspaceAttributes>(settings, in_project(project_id)),
        )
        .await
    }

    /// Deletes a workspace with its runs and states.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] without `force` if it is in use or manages resources.
    pub async fn delete_workspace(&self, id: &str, force: bool) -> Result<(), ClientError> {
        if force {
            return self.delete(self.v2(["workspaces", id])).await;
        }
        self.act(self.v2(["workspaces", id, "actions", "safe-delete"]), &json!({})).await
    }

    /// The teams, hooks, VCS settings and schedules that the config file gives a workspace.
    pub async fn file_settings(&self, id: &str) -> Result<wire::FileSettings, ClientError> {
        self.get_json(self.extension_url(["workspaces", id, "file-settings"]), &[]).await
    }

    /// All teams that the user can see.
    pub async fn all_teams(&self) -> Result<Vec<Team>, ClientError> {
        self.all(self.v2(["organizations", self.organization().await?, "teams"]), &[]).await
    }

    /// The access that teams were granted to a workspace through the API.
    pub async fn grants(&self, workspace_id: &str) -> Result<Vec<Grant>, ClientError> {
        let query = [("filter[workspace][id]", workspace_id.to_owned())];
        let all: Vec<TeamAccess> = self.all(self.v2(["team-workspaces"]), &query).await?;
        let teams = self.all_teams().await?;
        let grant = |access: TeamAccess| {
            let id = access.relationships.team.to_one().map_or("", |team| team.id.as_str());
            let team = teams.iter().find(|team| team.id == id).map_or(id, |team| team.name.as_str());
            Grant { team: team.to_owned(), access }
        };
        Ok(all.into_iter().map(grant).collect())
    }

    /// Grants a team one of the [`ACCESS_LEVELS`].
    ///
    /// # Errors
    /// [`ClientError::Invalid`] if it already has access.
    pub async fn grant_access(
        &self,
        workspace_id: &str,
        team_id: &str,
        level: &str,
    ) -> Result<TeamAccess, ClientError> {
        let relationships = json!({
            "workspace": to_one::<WorkspaceAttributes>(workspace_id),
            "team": to_one::<TeamAttributes>(team_id),
        });
        let body = body::<TeamAccessAttributes>(&level_attributes(level), relationships);
        self.post(self.v2(["team-workspaces"]), &body).await
    }

    /// Changes the level of a team's access.
    pub async fn update_access(&self, id: &str, level: &str) -> Result<TeamAccess, ClientError> {
        let body = body::<TeamAccessAttributes>(&level_attributes(level), json!({}));
        self.patch(self.v2(["team-workspaces", id]), &body).await
    }

    /// Revokes a team's access.
    pub async fn revoke_access(&self, id: &str) -> Result<(), ClientError> {
        self.delete(self.v2(["team-workspaces", id])).await
    }
}
