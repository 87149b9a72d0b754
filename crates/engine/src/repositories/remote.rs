//! How a repository is reached, and with which credentials.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use config::{Config, GitSource, WorkspaceConfig};
use forge_client::Forge;
use git_mirror::Access;
use runner::HostEnvironment;
use store::{Digest, ForgeLinks};
use url::Url;
use vcs_types::Connection;
use webhooks::EgressPolicy;

use super::error::Error;
use super::ports::ForgeApi;

/// With webhooks, polling only catches lost deliveries.
const POLL_WITH_WEBHOOKS: Duration = Duration::from_mins(5);

/// A repository's address.
#[derive(Clone, PartialEq)]
pub struct Remote {
    /// The clone URL, which may contain credentials.
    pub url: String,
    /// Set if the repository is on a connected forge.
    pub link: Option<Link>,
    /// The environment of the first workspace that uses it, which may configure git and ssh.
    pub environment: BTreeMap<String, String>,
}

/// A repository's forge connection and identifier.
#[derive(Clone, PartialEq)]
pub struct Link {
    /// The forge and its credentials.
    pub connection: Arc<Connection>,
    /// The repository's `owner/name`.
    pub identifier: String,
    /// Set for a connection that is managed through the API.
    pub tenant: Option<Tenant>,
}

/// The organization that owns a connection, and the addresses that it may reach.
#[derive(Clone, PartialEq)]
pub struct Tenant {
    /// The organization's name.
    pub organization: String,
    /// The addresses that it may reach.
    pub reach: EgressPolicy,
}

/// The directory that holds all mirrors.
pub fn mirrors_directory(data_dir: &Path) -> PathBuf {
    data_dir.join("mirrors")
}

/// The mirror of the repository with this key.
pub fn mirror_path(data_dir: &Path, key: &str) -> PathBuf {
    mirrors_directory(data_dir).join(format!("{key}.git"))
}

impl Link {
    /// Creates a client for the repository.
    pub fn client(&self) -> Forge {
        Forge::new(&self.connection, &self.identifier, self.tenant.as_ref().map(|tenant| tenant.reach))
    }

    /// Checks that a tenant's forge is at an address that it may reach.
    pub async fn check_reach(&self) -> Result<(), Error> {
        let Some(tenant) = &self.tenant else { return Ok(()) };
        for url in [&self.connection.site.url, &self.connection.site.api_url] {
            tenant.reach.check(url).await.map_err(|why| Error::Other(format!("{url}: {why}")))?;
        }
        Ok(())
    }

    pub(super) fn pages(&self, sha: &str, since: Option<&str>) -> ForgeLinks {
        let page = |page: String| self.connection.site.page_url(&self.identifier, &page);
        ForgeLinks {
            identifier: self.identifier.clone(),
            repository_url: self.connection.site.repository_url(&self.identifier),
            commit_url: page(format!("commit/{sha}")),
            compare_url: since.map(|since| page(format!("compare/{since}...{sha}"))),
            files_url: Some(self.connection.site.files_url(&self.identifier, sha)),
        }
    }

    /// The name of the summary status. Two organizations may watch one repository.
    pub fn status_context(&self) -> String {
        self.tenant
            .as_ref()
            .map_or_else(|| "signalbox".to_owned(), |tenant| format!("signalbox@{}", tenant.organization))
    }
}

impl Remote {
    /// The remote of a git source in the config file.
    pub fn of_config(config: &Config, source: &GitSource, workspace: Option<&WorkspaceConfig>) -> Self {
        let link = source.forge.as_ref().and_then(|link| {
            let connection = Arc::new(config.connections.get(&link.connection)?.clone());
            Some(Link { connection, identifier: link.identifier.clone(), tenant: None })
        });
        let mut environment = BTreeMap::new();
        if let Some(workspace) = workspace {
            environment.extend(workspace.environment.clone());
            environment.extend(
                workspace
                    .sensitive_environment
                    .iter()
                    .map(|(name, value)| (name.clone(), value.expose().clone())),
            );
        }
        Self { url: source.url.clone(), link, environment }
    }

    /// Returns the key of the repository's mirror and records. Workspaces share it, unless they use API-managed
    /// connections with separate credentials.
    pub fn key(&self) -> String {
        let identity = match &self.link {
            Some(Link { connection, identifier, tenant }) => {
                let scope = tenant.as_ref().map_or("", |_| &connection.name);
                format!("{scope} {} {}", connection.site.url, identifier.to_lowercase())
            }
            None => text::url::without_login(&self.url),
        };
        hex::encode(&Digest::of(identity.as_bytes()).as_bytes()[..16])
    }

    /// The repository's `owner/name`, or its URL without credentials.
    pub fn name(&self) -> String {
        self.link.as_ref().map_or_else(|| text::url::without_login(&self.url), |link| link.identifier.clone())
    }

    /// The time between two fetches that no webhook requests.
    pub fn poll_interval(&self, default: Duration) -> Duration {
        let Some(connection) = self.link.as_ref().map(|link| &link.connection) else { return default };
        connection.poll_interval.unwrap_or(if connection.webhook_secrets.is_empty() {
            default
        } else {
            POLL_WITH_WEBHOOKS.max(default)
        })
    }

    /// Adds the connection's token to a URL on its forge that has no password.
    pub(super) async fn with_token(
        &self,
        url: &str,
        forge: Option<&dyn ForgeApi>,
        with_submodules: bool,
    ) -> Result<String, Error> {
        let (Some(link), Some(forge), Ok(mut parsed)) = (&self.link, forge, Url::parse(url)) else {
            return Ok(url.to_owned());
        };
        if !link.connection.site.serves(url) || parsed.password().is_some() {
            return Ok(url.to_owned());
        }
        link.check_reach().await?;
        let (user, token) = if with_submodules { forge.submodule_login() } else { forge.git_login() }.await?;
        let password =
            percent_encoding::utf8_percent_encode(token.expose(), percent_encoding::NON_ALPHANUMERIC)
                .to_string();
        let added = parsed.set_username(user).and_then(|()| parsed.set_password(Some(&password)));
        Ok(added.map_or_else(|()| url.to_owned(), |()| parsed.into()))
    }

    /// Adds the network settings that git took from one workspace to the error of a fetch, which affects all.
    pub fn explain(&self, error: git_mirror::Error) -> Error {
        let names =
            Vec::from_iter(self.environment.keys().filter(|name| runner::is_network_variable(name)).cloned());
        if names.is_empty() {
            return error.into();
        }
        let names = text::listed(&names, "and");
        Error::Other(format!(
            "{error}; git ran with {names} of the repository's first workspace in the config file"
        ))
    }

    /// The URL and environment with which git reaches the repository.
    pub async fn access(
        &self,
        forge: Option<&dyn ForgeApi>,
        host: &HostEnvironment,
        time_limit: Duration,
    ) -> Result<Access, Error> {
        let environment = host.for_git(&self.environment);
        let url = self.with_token(&self.url, forge, false).await?;
        let (url, login) =
            source_fetch::git_access(&url, environment.get("GIT_CONFIG_COUNT").map(String::as_str))
                .map_err(|why| Error::Other(format!("invalid repository URL: {why}")))?;
        let environment =
            environment.into_iter().map(|(name, value)| (name, OsString::from(value))).chain(login).collect();
        let follow_redirects = self.link.as_ref().is_none_or(|link| link.tenant.is_none());
        Ok(Access { url, environment, time_limit, follow_redirects })
    }
}
