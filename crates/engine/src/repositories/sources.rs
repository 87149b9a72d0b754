//! Clone URLs and policy sets from watched repositories.

use std::sync::Arc;
use std::time::Duration;

use config::PullRequestConfig;
use lifecycle::StageError;
use lifecycle::id::WorkspaceId;
use store::PinnedCommit;
use vcs_types::Credentials;

use super::error::Error;
use super::ports::{ForgeApi, Git};
use super::remote::{Link, Remote};
use super::state::Repositories;

const POLICY_FETCH_TIME_LIMIT: Duration = Duration::from_secs(60);

/// The URL that a run's git uses, with the token of the workspace's connection if there is one.
pub(crate) async fn clone_url(
    repositories: &Repositories,
    workspace: WorkspaceId,
    url: &str,
    revision: &str,
    pinned: Option<&PinnedCommit>,
) -> Result<String, StageError> {
    let registry = repositories.registry().await?;
    let Some((repository, _)) = registry.watch_of(workspace) else {
        return Box::pin(unwatched_url(repositories, workspace, url)).await;
    };
    // Only a GitHub App has narrow tokens.
    let is_app = |link: &Link| matches!(link.connection.credentials, Credentials::App(_));
    let with_submodules = repository.remote.link.as_ref().is_some_and(is_app)
        && has_trusted_submodules(&*repository.live.mirror, revision, pinned).await;
    match repository.remote.with_token(url, repository.forge.as_deref(), with_submodules).await {
        // Only submodules and large files would need it.
        Err(_) if pinned.is_some() => Ok(url.to_owned()),
        with_token => with_token.map_err(|error| StageError::Transient(error.to_string())),
    }
}

/// The same for a workspace of the config file that has no `vcs` block, or whose root was deleted.
async fn unwatched_url(
    repositories: &Repositories,
    workspace: WorkspaceId,
    url: &str,
) -> Result<String, StageError> {
    let Some(Connected { remote, forge, .. }) = unwatched(repositories, workspace).await? else {
        return Ok(url.to_owned());
    };
    remote
        .with_token(url, Some(&*forge), true)
        .await
        .map_err(|error| StageError::Transient(error.to_string()))
}

/// A workspace's repository on a connected forge.
pub(crate) struct Connected {
    remote: Remote,
    forge: Arc<dyn ForgeApi>,
    pub(crate) link: Link,
    /// Set if the workspace is watched.
    pub(crate) mirror: Option<Arc<dyn Git>>,
    /// Set if the workspace plans pull requests.
    pub(crate) pull_requests: Option<PullRequestConfig>,
}

impl Connected {
    /// The forge's URL with the token that reads its other repositories. Only a GitHub App's is read-only.
    pub(crate) async fn url_for_modules(&self) -> Result<String, Error> {
        self.remote.with_token(self.link.connection.site.url.as_str(), Some(&*self.forge), true).await
    }
}

/// `None` if the workspace's source has no connection.
pub(crate) async fn connected(
    repositories: &Repositories,
    workspace: WorkspaceId,
) -> Result<Option<Connected>, StageError> {
    let registry = repositories.registry().await?;
    let Some((repository, watch)) = registry.watch_of(workspace) else {
        return Box::pin(unwatched(repositories, workspace)).await;
    };
    Ok(repository.remote.link.clone().zip(repository.forge.clone()).map(|(link, forge)| Connected {
        remote: repository.remote.clone(),
        forge,
        link,
        mirror: Some(repository.live.mirror.clone()),
        pull_requests: watch.pull_requests.clone(),
    }))
}

async fn unwatched(
    repositories: &Repositories,
    workspace: WorkspaceId,
) -> Result<Option<Connected>, StageError> {
    let (config, workspace) = (repositories.config(), repositories.store.workspace(workspace).await?);
    let block = config.block_of(&workspace.name).filter(|_| workspace.origin == store::Origin::ConfigFile);
    let Some(config::Source::Git(git)) = block.and_then(|block| block.source.as_ref()) else {
        return Ok(None);
    };
    let remote = Remote::of_config(&config, git, None);
    Ok(remote.link.clone().map(|link| {
        let forge = repositories.connector.forge(&link.connection, &link.identifier, None);
        Connected { remote, forge, link, mirror: None, pull_requests: None }
    }))
}

/// Unmerged code must not choose which private repositories its plan reads, so only its target branch's submodules count.
async fn has_trusted_submodules(mirror: &dyn Git, revision: &str, pinned: Option<&PinnedCommit>) -> bool {
    let Some(proposed) = pinned.filter(|commit| commit.is_unmerged()) else {
        // A revision that the mirror lacks may have submodules too.
        return mirror.has_submodules(revision).await.unwrap_or(true);
    };
    let Some(merge) = &proposed.merge else { return false };
    mirror.has_submodules(&merge.base).await.unwrap_or(false)
        && mirror.changed_paths(&merge.base, revision).await.is_ok_and(|paths| !paths.contains(".gitmodules"))
}

/// The current commit of a policy set, and its directory as a `.tar.gz`. Policies that may be outdated are never used.
pub(crate) async fn policy_set(
    repositories: &Repositories,
    name: &str,
    reference: &str,
    path: &str,
) -> Result<(String, Vec<u8>), StageError> {
    let cannot = |why: &dyn std::fmt::Display| format!("cannot read the policy set {name} from git: {why}");
    let registry = repositories.registry().await?;
    let repository = registry.policy_sets.get(name).and_then(|key| registry.repositories.get(key));
    let live = &repository
        .ok_or_else(|| StageError::Transient(cannot(&"the configuration is being reloaded")))?
        .live;
    live.fetches
        .complete(POLICY_FETCH_TIME_LIMIT)
        .await
        .map_err(|why| StageError::Transient(cannot(&why)))?;
    let is_commit =
        matches!(reference.len(), 40 | 64) && reference.bytes().all(|byte| byte.is_ascii_hexdigit());
    let commit = match live.refs().and_then(|refs| refs.resolve(reference)) {
        _ if is_commit => reference.to_owned(),
        Some(tip) => tip.sha,
        None => {
            return Err(StageError::Permanent(cannot(&format_args!(
                "it has no branch or tag for {reference}"
            ))));
        }
    };
    let archive =
        live.mirror.export(&commit, path).await.map_err(|error| StageError::Permanent(cannot(&error)))?;
    Ok((commit, archive))
}
