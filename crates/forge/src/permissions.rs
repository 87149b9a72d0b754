//! Checks the credentials' permissions, without changing anything.

use std::collections::BTreeSet;

use serde_json::Value;
use vcs::{ForgeKind, Outcome, StatusState};

use crate::client::{Forge, Login, encoded};
use crate::error::Error;
use crate::reports::Status;
use crate::transport::Request;

const GITLAB_DEVELOPER: u64 = 30;
const GITLAB_MAINTAINER: u64 = 40;

/// A connection's access to a repository, as reported by the forge.
#[derive(Debug, Default)]
pub struct Permissions {
    /// Whether the user's role can set statuses; `None` if unknown.
    pub can_report: Option<bool>,
    /// A protected branch on which the user cannot set statuses.
    pub refused_branch: Option<String>,
    /// Whether the repository was reached through a redirect.
    pub is_renamed: bool,
}

impl Forge {
    /// `branches` are those whose pushes get statuses. `HEAD` is the default branch.
    ///
    /// # Errors
    /// If the repository cannot be read, or the token's scopes exclude statuses.
    pub async fn permissions(&self, branches: &BTreeSet<&str>) -> Result<Permissions, Error> {
        let response = self.send(Request::Get, "").await?;
        let repository: Value = response.json()?;
        let granted = &repository["permissions"];
        let level = ["project_access", "group_access"].map(|via| granted[via]["access_level"].as_u64());
        let level = level.into_iter().max().flatten();
        let can_report = match (&self.login, self.kind) {
            // GitHub has just granted a token with those permissions.
            (Login::App(_), _) => Some(true),
            (_, ForgeKind::GitLab) => level.map(|level| level >= GITLAB_DEVELOPER),
            _ => granted["push"].as_bool(),
        };
        if can_report != Some(false) && matches!(self.login, Login::Token(_)) {
            self.check_scope().await?;
        }
        let refused_branch = match level {
            Some(GITLAB_DEVELOPER..GITLAB_MAINTAINER) => {
                self.closed_to_developers(branches, repository["default_branch"].as_str()).await?
            }
            _ => None,
        };
        Ok(Permissions { can_report, refused_branch, is_renamed: response.moved_to.is_some() })
    }

    /// A token can allow less than its user's role, and not every kind can be inspected. This sets a status on a commit that
    /// cannot exist: forges check the token before they look for the commit.
    async fn check_scope(&self) -> Result<(), Error> {
        let status = Status {
            commit: &"0".repeat(40),
            reference: "HEAD",
            pipeline: None,
            context: "signalbox",
            outcome: &Outcome::new(StatusState::Pending, "Permission check"),
            url: "https://example.com",
        };
        match self.set_status(status).await {
            Err(error) if error.has_status(403) => Err(error),
            // For an unknown commit, GitHub returns 422.
            Err(error) if error.has_status(404) && self.kind == ForgeKind::GitHub => Err(error),
            Err(Error::Status { .. }) => Ok(()),
            other => other,
        }
    }

    /// On a protected branch, GitLab accepts statuses only from users who may push or merge to it.
    async fn closed_to_developers(
        &self,
        branches: &BTreeSet<&str>,
        default: Option<&str>,
    ) -> Result<Option<String>, Error> {
        for &name in branches {
            let name = default.filter(|_| name == "HEAD").unwrap_or(name);
            let branch: Value = match self.get(&format!("/repository/branches/{}", encoded(name))).await {
                Err(error) if error.has_status(404) => continue,
                branch => branch?,
            };
            if branch["protected"] == true
                && branch["can_push"] != true
                && branch["developers_can_merge"] != true
            {
                return Ok(Some(name.to_owned()));
            }
        }
        Ok(None)
    }
}
