//! Finds the authors of a run's code. Whatever cannot be established counts as an unknown author.

use std::collections::HashMap;
use std::time::Duration;

use lifecycle::access::DAEMON;
use lifecycle::approvals::Authors;
use serde::{Deserialize, Serialize};
use store::{ConfigurationVersion, Run, Tracked};

use crate::context::Context;
use crate::repositories::{Error, ForgeApi, Repository};
use crate::workspaces::derived::ACCOUNTS;

const MAX_COMMITS: usize = 30;
const TIME_LIMIT: Duration = Duration::from_secs(60);

/// The ID that a linked login had when it was first looked up. It stays, because a login can pass to another person.
#[derive(Serialize, Deserialize)]
struct PinnedAccount {
    /// The forge's URL, the user and the login.
    link: String,
    id: i64,
}

impl Tracked for PinnedAccount {
    const KIND: &'static str = "vcs-account";

    fn name(&self) -> String {
        self.link.clone()
    }
}

pub(super) async fn of(
    context: &Context,
    run: &Run,
    configuration: Option<&ConfigurationVersion>,
) -> Result<Authors, store::Error> {
    let uploader = configuration.and_then(|version| version.created_by.as_ref());
    let users =
        uploader.into_iter().chain([&run.created_by]).filter(|name| *name != DAEMON).cloned().collect();
    let mut authors = Authors {
        users,
        unknown: configuration.is_none().then(|| "its configuration is not recorded".to_owned()),
    };
    let fetched = configuration.and_then(|version| version.commit.as_ref()).map(|commit| commit.sha.as_str());
    let Some(commit) = run.pinned_key().or(fetched).filter(|_| uploader.is_none()) else {
        return Ok(authors);
    };
    let baseline = context.store.baseline(run.workspace).await?;
    let proven = baseline.rollout.doubts.proven();
    if proven == Some(commit) {
        return Ok(authors);
    }
    let lookup = Box::pin(add_contributors(context, run, proven, commit, &mut authors));
    let result =
        tokio::time::timeout(TIME_LIMIT, lookup).await.unwrap_or(Err(Error::Other("timed out".to_owned())));
    if let Err(error) = &result {
        tracing::warn!(%error, "cannot identify the authors, so the plan needs one more approval");
    }
    authors.unknown = result
        .unwrap_or_else(|_| Some("the lookup of its authors failed; see the daemon's log".to_owned()))
        .or(authors.unknown);
    Ok(authors)
}

/// Covers all commits since the last successful run, including those of discarded runs. Returns why an author is unknown.
async fn add_contributors(
    context: &Context,
    run: &Run,
    since: Option<&str>,
    commit: &str,
    authors: &mut Authors,
) -> Result<Option<String>, Error> {
    let registry = context.registry().await?;
    let connected = registry
        .watch_of(run.workspace)
        .and_then(|(repository, watch)| Some((repository, watch, repository.forge.as_ref()?)));
    let Some((repository, watch, forge)) = connected else {
        return Ok(Some("no forge names its authors".to_owned()));
    };
    // An excluded path starts no run, but its changes are applied all the same.
    let root = watch
        .root
        .clone()
        .map(|root| change_impact::Root { patterns: root.patterns.without_exclusions(), ..root });
    let (commits, is_cut_off) = repository.commits_affecting(root.as_ref(), since, commit).await?;
    // A force push can remove code without leaving a commit.
    let is_rewritten = match since {
        Some(since) => repository.live.mirror.merge_base(since, commit).await.as_deref() != Some(since),
        None => commits.is_empty(),
    };
    let mut unknown =
        is_rewritten.then(|| "the branch was rewritten since the last successful run".to_owned());
    if is_cut_off || commits.len() > MAX_COMMITS {
        unknown = Some(format!("it has over {MAX_COMMITS} new commits"));
    }
    let users = linked_users(context, repository, &**forge).await?;
    for one in commits.iter().take(MAX_COMMITS) {
        let Some(found) = forge.contributors(&one.sha).await? else {
            unknown.get_or_insert_with(|| format!("commit {:.7} has no pull request", one.sha));
            continue;
        };
        if found.has_unknown || found.accounts.iter().any(|id| !users.contains_key(id)) {
            unknown
                .get_or_insert_with(|| format!("an author of commit {:.7} is not linked to a user", one.sha));
        }
        authors.users.extend(found.accounts.iter().filter_map(|id| users.get(id)).flatten().cloned());
    }
    Ok(unknown)
}

/// The users of each account ID on the repository's forge.
async fn linked_users(
    context: &Context,
    repository: &Repository,
    forge: &dyn ForgeApi,
) -> Result<HashMap<i64, Vec<String>>, Error> {
    let mut users: HashMap<i64, Vec<String>> = HashMap::new();
    let Some(link) = repository.remote.link.as_ref().filter(|link| link.tenant.is_none()) else {
        return Ok(users);
    };
    let (config, connection) = (context.config(), &link.connection);
    let pinned = context.store.tracked::<PinnedAccount>(ACCOUNTS).await?;
    for user in config.users.values() {
        let Some(login) = user.vcs_accounts.get(&connection.name) else { continue };
        let link = format!("{} {} {}", connection.site.url, user.name, login.to_lowercase());
        let mut id = pinned.iter().find(|account| account.link == link).map(|account| account.id);
        if id.is_none() {
            id = forge.account_id(login).await?;
            context
                .store
                .track(Vec::from_iter(id.map(|id| PinnedAccount { link, id }.saved(ACCOUNTS))))
                .await?;
        }
        match id {
            Some(id) => users.entry(id).or_default().push(user.name.clone()),
            None => {
                tracing::warn!(user = user.name, login, "the forge has no such account; check `vcs_accounts`")
            }
        }
    }
    Ok(users)
}
