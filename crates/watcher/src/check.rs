//! Checks that the repositories of a config file can be reached.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use config::{Config, PolicySource};
use engine::HostEnvironment;
use engine::repositories::{Error, ForgeApi, Link, Remote};
use forge_client::{Forge, Permissions};
use futures::StreamExt as _;
use git_mirror::Mirror;
use jiff::Timestamp;

/// The result of contacting one repository.
#[derive(Debug)]
pub struct ConnectionCheck {
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// A description of the verified access, or the error.
    pub result: Result<&'static str, String>,
    /// The name of its connection and when that connection's token expires, if the forge reports it.
    pub token_expiry: Option<(String, Timestamp)>,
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
    for workspace in config.workspaces_and_templates() {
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
    let checks = usages.into_values().map(async |usage| {
        let forge = usage.remote.link.as_ref().map(Link::client);
        let permissions = permissions(&usage, forge.as_ref()).await;
        let expires_at = permissions.as_ref().ok().and_then(|permissions| permissions.expires_at);
        let result = async { check(&usage, forge.as_ref(), permissions?, host).await }.await;
        ConnectionCheck {
            repository: usage.remote.name(),
            result: result.map_err(|error| error.to_string()),
            token_expiry: usage.remote.link.as_ref().map(|link| link.connection.name.clone()).zip(expires_at),
        }
    });
    futures::stream::iter(checks).buffered(8).collect().await
}

/// A repository that gets no statuses needs no access to the API, so only the token's expiry counts there.
async fn permissions(usage: &Usage<'_>, forge: Option<&Forge>) -> Result<Permissions, forge_client::Error> {
    let Some(forge) = forge else { return Ok(Permissions::default()) };
    let found = forge.permissions(&usage.branches).await;
    if usage.reports {
        return found;
    }
    Ok(Permissions { expires_at: found.ok().and_then(|found| found.expires_at), ..Permissions::default() })
}

async fn check(
    usage: &Usage<'_>,
    forge: Option<&Forge>,
    permissions: Permissions,
    host: &HostEnvironment,
) -> Result<&'static str, Error> {
    let forge = forge.map(|forge| forge as &dyn ForgeApi);
    let access = usage.remote.access(forge, host, Duration::from_secs(30)).await?;
    let mirror = Mirror::new(PathBuf::from("/nonexistent"), host.path.clone());
    mirror.default_branch(&access).await.map_err(|error| usage.remote.explain(error))?;
    match permissions {
        Permissions { can_report: Some(false), .. } => Err(Error::Other(
            "the connection's user cannot set commit statuses; give it write access".to_owned(),
        )),
        Permissions { refused_branch: Some(branch), .. } => Err(Error::Other(format!(
            "the connection's user cannot set commit statuses on the protected branch {branch}; give it the Maintainer role"
        ))),
        Permissions { unsupported: Some(why), .. } => Err(Error::Other(why)),
        Permissions { is_renamed: true, .. } => Ok("readable, but it was renamed; update its URL"),
        Permissions { can_report: Some(true), .. } => {
            Ok("readable, and the connection's user has write access")
        }
        Permissions { can_report: None, .. } => Ok("readable"),
    }
}
