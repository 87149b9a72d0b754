//! How a repository is reached, and with which credentials.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use config::{Config, GitSource, PolicySource, WorkspaceConfig};
use forge::{Forge, Permissions};
use futures::StreamExt as _;
use mirror::{Access, Mirror};
use runner::HostEnvironment;
use store::{Digest, ForgeLinks};
use url::Url;
use vcs::Connection;
use webhooks::EgressPolicy;

use super::error::Error;
use super::ports::ForgeApi;

/// With webhooks, polling only catches lost deliveries.
const POLL_WITH_WEBHOOKS: Duration = Duration::from_mins(5);

/// A repository's address.
#[derive(Clone, PartialEq)]
pub(crate) struct Remote {
    /// The clone URL, which may contain credentials.
    pub(crate) url: String,
    pub(crate) link: Option<Link>,
    /// The environment of the first workspace that uses it, which may configure git and ssh.
    pub(crate) environment: BTreeMap<String, String>,
}

/// A repository's forge connection and identifier.
#[derive(Clone, PartialEq)]
pub(crate) struct Link {
    pub(crate) connection: Arc<Connection>,
    pub(crate) identifier: String,
    /// Set for a connection that is managed through the API.
    pub(crate) tenant: Option<Tenant>,
}

/// The organization that owns a connection, and the addresses that it may reach.
#[derive(Clone, PartialEq)]
pub(crate) struct Tenant {
    pub(crate) organization: String,
    pub(crate) reach: EgressPolicy,
}

pub(crate) fn mirrors_directory(data_dir: &Path) -> PathBuf {
    data_dir.join("mirrors")
}

pub(crate) fn mirror_path(data_dir: &Path, key: &str) -> PathBuf {
    mirrors_directory(data_dir).join(format!("{key}.git"))
}

impl Link {
    pub(super) fn client(&self) -> Forge {
        Forge::new(&self.connection, &self.identifier, self.tenant.as_ref().map(|tenant| tenant.reach))
    }

    pub(super) async fn check_reach(&self) -> Result<(), Error> {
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
        }
    }

    /// The name of the summary status. Two organizations may watch one repository.
    pub(super) fn status_context(&self) -> String {
        self.tenant
            .as_ref()
            .map_or_else(|| "signalbox".to_owned(), |tenant| format!("signalbox@{}", tenant.organization))
    }
}

impl Remote {
    pub(super) fn of_config(
        config: &Config,
        source: &GitSource,
        workspace: Option<&WorkspaceConfig>,
    ) -> Self {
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
    pub(super) fn key(&self) -> String {
        let identity = match &self.link {
            Some(Link { connection, identifier, tenant }) => {
                let scope = tenant.as_ref().map_or("", |_| &connection.name);
                format!("{scope} {} {}", connection.site.url, identifier.to_lowercase())
            }
            None => source::without_credentials(&self.url),
        };
        text::hex(&Digest::of(identity.as_bytes()).as_bytes()[..16])
    }

    pub(crate) fn name(&self) -> String {
        self.link
            .as_ref()
            .map_or_else(|| source::without_credentials(&self.url), |link| link.identifier.clone())
    }

    pub(super) fn poll_interval(&self, default: Duration) -> Duration {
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

    pub(super) async fn access(
        &self,
        forge: Option<&dyn ForgeApi>,
        host: &HostEnvironment,
        time_limit: Duration,
    ) -> Result<Access, Error> {
        let environment = host.for_git(&self.environment);
        let url = self.with_token(&self.url, forge, false).await?;
        let (url, login) = source::git_access(&url, environment.get("GIT_CONFIG_COUNT").map(String::as_str))
            .map_err(|why| Error::Other(format!("invalid repository URL: {why}")))?;
        let environment =
            environment.into_iter().map(|(name, value)| (name, OsString::from(value))).chain(login).collect();
        let follow_redirects = self.link.as_ref().is_none_or(|link| link.tenant.is_none());
        Ok(Access { url, environment, time_limit, follow_redirects })
    }
}

/// The result of contacting one repository.
#[derive(Debug)]
pub struct ConnectionCheck {
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// A description of the verified access, or the error.
    pub result: Result<&'static str, String>,
}

/// The access to a repository that the config file requires.
struct Usage<'a> {
    remote: Remote,
    /// Whether commit statuses are posted. False for policy and module repositories.
    reports: bool,
    /// The branches whose pushes start runs.
    branches: BTreeSet<&'a str>,
}

/// Contacts each repository that the config file watches, with git and through its forge's API. It changes nothing.
pub async fn check_repositories(config: &Config, host: &HostEnvironment) -> Vec<ConnectionCheck> {
    let mut usages = BTreeMap::new();
    let mut add = |remote: Remote, reports, branch| {
        let entry = usages.entry((remote.name(), remote.key()));
        entry
            .or_insert(Usage { remote, reports, branches: BTreeSet::new() })
            .branches
            .extend::<Option<&str>>(branch);
    };
    for workspace in config.workspaces.values() {
        if let (Some(config::Source::Git(git)), Some(vcs)) = (&workspace.source, &workspace.vcs) {
            let branch =
                (vcs.push && vcs.tags.is_none()).then(|| git.reference.trim_start_matches("refs/heads/"));
            add(Remote::of_config(config, git, Some(workspace)), true, branch);
        }
    }
    for set in config.policy_sets.values() {
        if let PolicySource::Git { repository, .. } = &set.source {
            add(Remote::of_config(config, repository, None), false, None);
        }
    }
    for module in config.modules.values() {
        add(Remote::of_config(config, &module.repository, None), false, None);
    }
    let checks = usages.into_values().map(async |usage| ConnectionCheck {
        repository: usage.remote.name(),
        result: check(&usage, host).await.map_err(|error| error.to_string()),
    });
    futures::stream::iter(checks).buffered(8).collect().await
}

async fn check(usage: &Usage<'_>, host: &HostEnvironment) -> Result<&'static str, Error> {
    let forge = usage.remote.link.as_ref().map(Link::client);
    let permissions = match forge.as_ref().filter(|_| usage.reports) {
        Some(forge) => forge.permissions(&usage.branches).await?,
        None => Permissions::default(),
    };
    let forge = forge.as_ref().map(|forge| forge as &dyn ForgeApi);
    let access = usage.remote.access(forge, host, Duration::from_secs(30)).await?;
    Mirror::new(PathBuf::from("/nonexistent"), host.path.clone()).default_branch(&access).await?;
    match permissions {
        Permissions { can_report: Some(false), .. } => Err(Error::Other(
            "the connection's user cannot set commit statuses; give it write access".to_owned(),
        )),
        Permissions { refused_branch: Some(branch), .. } => Err(Error::Other(format!(
            "the connection's user cannot set commit statuses on the protected branch {branch}; give it the Maintainer role"
        ))),
        Permissions { is_renamed: true, .. } => Ok("readable, but it was renamed; update its URL"),
        Permissions { can_report: Some(true), .. } => {
            Ok("readable, and the connection's user has write access")
        }
        Permissions { can_report: None, .. } => Ok("readable"),
    }
}
