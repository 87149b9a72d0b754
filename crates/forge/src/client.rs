//! Authenticated requests about one repository.

use hooks::Reach;
use reqwest::Method;
use serde::de::DeserializeOwned;
use serde_json::Value;
use vcs::{Connection, Credentials, ForgeKind, Secret};

use crate::error::Error;
use crate::tokens::InstallationToken;
use crate::transport::{Response, Transport};

const MAX_PAGES: u32 = 100;

/// One repository on a forge.
#[derive(Debug)]
pub struct Forge {
    pub(crate) kind: ForgeKind,
    identifier: String,
    credentials: Credentials,
    transport: Transport,
    api_token: InstallationToken,
    git_token: InstallationToken,
}

impl Forge {
    /// `identifier` has passed [`vcs::check_identifier`]. `reach` restricts a connection that the operator did not configure.
    pub fn new(connection: &Connection, identifier: &str, reach: Option<Reach>) -> Self {
        Self {
            kind: connection.site.kind,
            identifier: identifier.to_owned(),
            credentials: connection.credentials.clone(),
            transport: Transport::new(connection.site.api_url.clone(), reach),
            api_token: InstallationToken::for_api(),
            git_token: InstallationToken::for_git(),
        }
    }

    /// The user name and password for git over HTTP.
    ///
    /// # Errors
    /// If a GitHub App cannot obtain a token.
    pub async fn git_login(&self) -> Result<(&'static str, Secret), Error> {
        let user = if self.kind == ForgeKind::GitHub { "x-access-token" } else { "oauth2" };
        Ok((user, self.token(&self.git_token).await?))
    }

    /// Makes [`git_login`](Self::git_login) obtain a new token, after git has failed with the current one.
    pub async fn forget_git_login(&self) {
        self.git_token.forget().await;
    }

    /// Checks that the credentials can read the repository, and says whether they can set statuses, if the forge tells.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn can_report(&self) -> Result<Option<bool>, Error> {
        const GITLAB_DEVELOPER: u64 = 30;
        let repository: Value = self.send(&Method::GET, "", None).await?.json()?;
        let permissions = &repository["permissions"];
        let levels = ["project_access", "group_access"].map(|via| permissions[via]["access_level"].as_u64());
        Ok(match (&self.credentials, self.kind) {
            // GitHub has just granted a token with those permissions.
            (Credentials::App(_), _) => Some(true),
            (_, ForgeKind::GitLab) => {
                levels.into_iter().max().flatten().map(|level| level >= GITLAB_DEVELOPER)
            }
            _ => permissions["push"].as_bool(),
        })
    }

    async fn token(&self, installation: &InstallationToken) -> Result<Secret, Error> {
        match &self.credentials {
            Credentials::Token(token) => Ok(token.clone()),
            Credentials::App(app) => installation.get(&self.transport, app, &self.identifier).await,
        }
    }

    /// Sends a request to a path below the repository's own.
    pub(crate) async fn send(
        &self,
        method: &Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Response, Error> {
        let path = match self.kind {
            ForgeKind::GitLab => format!("projects/{}{path}", self.identifier.replace('/', "%2F")),
            ForgeKind::GitHub | ForgeKind::Gitea => format!("repos/{}{path}", self.identifier),
        };
        match self.transport.send(method, &path, &self.token(&self.api_token).await?, body).await {
            Err(error) if error.has_status(401) && matches!(self.credentials, Credentials::App(_)) => {
                self.api_token.forget().await;
                self.transport.send(method, &path, &self.token(&self.api_token).await?, body).await
            }
            response => response,
        }
    }

    /// Reads every page of a list. `path` ends with `?` or `&`.
    pub(crate) async fn list<T: DeserializeOwned>(&self, path: &str) -> Result<Vec<T>, Error> {
        let size = if self.kind == ForgeKind::Gitea { "limit=50" } else { "per_page=100" };
        let mut items = Vec::new();
        for page in 1..=MAX_PAGES {
            let response = self.send(&Method::GET, &format!("{path}{size}&page={page}"), None).await?;
            items.extend(response.json::<Vec<T>>()?);
            if !response.has_next_page {
                return Ok(items);
            }
        }
        Err(Error::Unexpected(format!("a list with more than {MAX_PAGES} pages")))
    }
}
