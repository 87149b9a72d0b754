//! The repositories and workspaces that a user's clone stands for, as far as that user may see them.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use authz::Principal;
use engine::Refusal;
use engine::repositories::{Registry, Repository, Watch};
use lifecycle::access::Action;
use lifecycle::id::OrganizationId;
use store::Workspace;

use super::remotes::is_same_repository;
use crate::Watcher;

const FETCH_TIME_LIMIT: Duration = Duration::from_secs(25);

/// A repository, with at least one workspace that the user may read.
pub(super) struct Visible<'r> {
    pub(super) repository: &'r Repository,
    pub(super) workspaces: Vec<(&'r Watch, Workspace)>,
    /// The names of all workspaces that the user may not read, here or elsewhere.
    hidden: HashSet<String>,
}

impl Visible<'_> {
    /// Whether a text names no workspace that the user may not read.
    pub(super) fn may_tell(&self, text: &str) -> bool {
        let mut words = text.split(|char: char| !char.is_alphanumeric() && !"-_".contains(char));
        !words.any(|word| self.hidden.contains(word))
    }

    /// Fetches it, so that the edits are merged into the current branch. An outage of its host leaves the last fetch.
    pub(super) async fn fetch(&self) -> Result<(), Refusal> {
        let live = &self.repository.live;
        match live.fetches.complete(FETCH_TIME_LIMIT).await {
            Err(why) if live.refs().is_none() => {
                Err(Refusal::Conflict(format!("cannot fetch the repository: {why}")))
            }
            _ => Ok(()),
        }
    }
}

impl Watcher {
    /// A repository in which the user may read nothing is refused like an unknown one.
    pub(super) async fn visible<'r>(
        &self,
        registry: &'r Registry,
        caller: Principal<'_>,
        organization: OrganizationId,
        remotes: &[String],
    ) -> Result<Vec<Visible<'r>>, Refusal> {
        let all = self.context.store().workspaces().await?;
        let (readable, hidden): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|one| self.engine.access(caller, one).allows(Action::Read));
        let hidden = HashSet::from_iter(hidden.into_iter().map(|one| one.name));
        let readable = readable.into_iter().filter(|one| one.organization == organization);
        let mut readable = HashMap::<_, _>::from_iter(readable.map(|one| (one.id, one)));
        let mut found = Vec::new();
        for repository in registry.repositories.values() {
            let link = repository.remote.link.as_ref();
            let on_forge = link.map(|link| link.connection.site.clone_url(&link.identifier));
            let mut urls = on_forge.iter().chain([&repository.remote.url]);
            if !urls.any(|url| remotes.iter().any(|remote| is_same_repository(url, remote))) {
                continue;
            }
            let watches = repository.watches.values().filter(|watch| !watch.is_proposed());
            let workspaces =
                Vec::from_iter(watches.filter_map(|watch| Some((watch, readable.remove(&watch.workspace)?))));
            if !workspaces.is_empty() {
                found.push(Visible { repository, workspaces, hidden: hidden.clone() });
            }
        }
        found.sort_by_key(|one| &one.repository.key);
        if found.is_empty() {
            return Err(Refusal::Conflict(
                "no workspace that you can see follows a remote of this clone; a workspace needs a git source that names a \
                 branch, so use `signalbox run start WORKSPACE --plan-only` for any other"
                    .to_owned(),
            ));
        }
        Ok(found)
    }
}
