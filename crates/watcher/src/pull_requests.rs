//! Syncs pull request records with the forge.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use forge_client::PullRequestState;
use jiff::SignedDuration;
use store::{PullRequestLink, Tracked as _};
use vcs_types::Refs;
use watcher_rules::{Closed, Listed, Merge, PullRequest, stacks};

use crate::pushes::one_line;
use crate::trees::tip_of;
use engine::WatcherPort;
use engine::repositories::Error;
use engine::repositories::ForgeApi;
use engine::repositories::Link;
use engine::repositories::Repository;

/// How long a merged pull request is read again while the forge gives no time for the merge.
const MERGE_TIME_AWAITED: SignedDuration = SignedDuration::from_mins(10);
/// How long the record of a closed pull request is kept.
const CLOSED_RETENTION: SignedDuration = SignedDuration::from_hours(30 * 24);

/// A pull request with the destination of its stack as its target, and the number of the one below it.
type Stacked = (forge_client::PullRequest, Option<u64>);

/// The records of one repository on a forge.
pub(crate) struct PullRequests<'a> {
    pub(crate) context: &'a WatcherPort,
    pub(crate) repository: &'a Repository,
    pub(crate) link: &'a Link,
    pub(crate) forge: &'a dyn ForgeApi,
}

impl<'a> PullRequests<'a> {
    pub(crate) fn of(context: &'a WatcherPort, repository: &'a Repository) -> Option<Self> {
        Some(Self {
            context,
            repository,
            link: repository.remote.link.as_ref()?,
            forge: repository.forge.as_deref()?,
        })
    }

    pub(crate) async fn all(&self) -> Result<BTreeMap<u64, PullRequest>, store::Error> {
        let records = self.context.store().tracked::<PullRequest>(&self.repository.key).await?;
        Ok(records.into_iter().map(|record| (record.link.number, record)).collect())
    }

    /// Syncs the records and their plans with the forge. One failing pull request does not block the others.
    pub(crate) async fn list(&self) -> Result<(), Error> {
        let listed = self.read_forge().await;
        // The target branch can move while the forge's API is down.
        listed.and(self.reconcile(true).await.map(drop))
    }

    async fn read_forge(&self) -> Result<(), Error> {
        let (store, key) = (self.context.store(), &self.repository.key);
        let mut known = self.all().await?;
        let is_first = store.tracked::<Listed>(key).await?.is_empty();
        if !self.repository.plans_pull_requests() {
            let marker = (!is_first).then(|| Listed {}.removed(key));
            return Ok(store
                .track(known.values().map(|record| record.removed(key)).chain(marker).collect())
                .await?);
        }
        let followed = self.followed_branches(&*self.refs()?);
        self.link.check_reach().await?;
        let (open, mut result) = (self.forge.open_pull_requests().await?, Ok(()));
        let is_followed = |branch: &str| followed.contains(branch);
        let stacked = |one: &forge_client::PullRequest| {
            let base = stacks::destination(one, &open, is_followed).to_owned();
            (forge_client::PullRequest { base, ..one.clone() }, stacks::below(one, &open, is_followed))
        };
        for listed in &open {
            let old = known.remove(&listed.number);
            result = result.and(self.update(&stacked(listed), old.as_ref(), is_first).await);
        }
        for old in known.into_values() {
            match &old.closed {
                Some(closed) if self.context.now().duration_since(closed.at) > CLOSED_RETENTION => {
                    store.track(vec![old.removed(key)]).await?
                }
                Some(closed)
                    if !closed.lacks_merge_time()
                        || self.context.now().duration_since(closed.at) > MERGE_TIME_AWAITED => {}
                _ => result = result.and(self.look_up(&old, &stacked).await),
            }
        }
        if is_first {
            store.track(vec![Listed {}.saved(key)]).await?;
        }
        result
    }

    /// The branches that the repository's workspaces and `discover` blocks follow.
    pub(crate) fn followed_branches(&self, refs: &Refs) -> HashSet<String> {
        let watches = self
            .repository
            .watches
            .values()
            .filter(|watch| watch.tags.is_none() || watch.pull_requests.is_some());
        let references = HashSet::<_>::from_iter(watches.map(|watch| &watch.reference));
        let of_blocks = self.repository.blocks.iter().filter_map(|block| Some(tip_of(block, refs)?.0));
        let tips = references.into_iter().filter_map(|reference| refs.resolve(reference)).chain(of_blocks);
        tips.filter_map(|tip| Some(tip.name.branch()?.to_owned())).collect()
    }

    /// Handles a pull request that is missing from the list of open ones.
    async fn look_up(
        &self,
        old: &PullRequest,
        stacked: impl Fn(&forge_client::PullRequest) -> Stacked,
    ) -> Result<(), Error> {
        let found = self.forge.pull_request(old.link.number).await?;
        let (merged_as, merged_at, head_was_planned) = match found {
            // Pages shift while they are read.
            Some(open) if open.state == PullRequestState::Open => {
                return self.update(&stacked(&open), Some(old), false).await;
            }
            Some(forge_client::PullRequest {
                state: PullRequestState::Merged { commit, at },
                head,
                base,
                ..
            }) => {
                let is_same = head == old.head && base == old.base;
                (Some(commit.unwrap_or(head)), at, is_same)
            }
            _ => (None, None, false),
        };
        let at = old.closed.as_ref().map_or_else(|| self.context.now(), |closed| closed.at);
        let closed = Closed { at, merged_as, merged_at, head_was_planned };
        self.change(old.link.number, |record| record.map(|record| record.close(closed))).await
    }

    async fn update(
        &self,
        (listed, below): &Stacked,
        old: Option<&PullRequest>,
        is_first: bool,
    ) -> Result<(), Error> {
        let same_head = old.filter(|old| old.head == listed.head);
        let mut refs = self.refs()?;
        if same_head.is_none() && listed.same_repository && !is_branch_tip(listed, &refs) && !is_first {
            self.repository.live.fetches.complete(Duration::from_secs(60)).await.map_err(Error::Other)?;
            refs = self.refs()?;
        }
        let trusted = is_branch_tip(listed, &refs) || same_head.is_some_and(|old| old.trusted);
        if same_head.is_some_and(|old| {
            (&old.base, old.draft, old.trusted, &old.closed) == (&listed.base, listed.draft, trusted, &None)
        }) {
            if same_head.is_some_and(|old| old.below != *below) {
                self.change(listed.number, |old| Some(PullRequest { below: *below, ..old? })).await?;
            }
            return Ok(());
        }
        let new = PullRequest {
            below: *below,
            trusted,
            dormant: is_first && old.is_none(),
            ..self.new_record(listed)
        };
        let cancels =
            |id| self.repository.planning_workspace(id).is_none_or(|(_, config)| config.cancel_outdated);
        self.change(listed.number, |old| Some(new.supersede(old, cancels))).await
    }

    /// The record of an untrusted head without plans.
    fn new_record(&self, listed: &forge_client::PullRequest) -> PullRequest {
        PullRequest {
            link: PullRequestLink {
                number: listed.number,
                title: one_line(&listed.title),
                author: one_line(&listed.author),
                url: self.link.connection.site.pull_request_url(&self.link.identifier, listed.number),
            },
            head: listed.head.clone(),
            head_branch: listed.head_branch.clone(),
            base: listed.base.clone(),
            below: None,
            draft: listed.draft,
            trusted: false,
            dormant: false,
            merge: Merge::Unknown,
            analyzed: None,
            merge_queue: BTreeMap::new(),
            closed: None,
            plans: BTreeMap::new(),
            starts: BTreeMap::new(),
            planned_starts: BTreeMap::new(),
            refreshed: Default::default(),
            applies: BTreeMap::new(),
            roots: Default::default(),
            outdated: Vec::new(),
            previous: None,
            is_contained: false,
        }
    }

    /// Adds the record of a pull request that was opened and closed between two listings, and links it to the runs of its merge.
    pub(crate) async fn adopt(&self, number: u64) -> Result<(), Error> {
        let found = self.forge.pull_request(number).await?;
        let Some(record) = found.and_then(|found| self.closed_record(&found)) else { return Ok(()) };
        self.change(number, |old| old.is_none().then_some(record)).await?;
        Box::pin(self.reconcile(false)).await.map(drop)
    }

    /// Adds the record of a pull request that a restored backup lacks. If it is closed, it keeps the statuses that it has.
    pub(crate) async fn recover(&self, number: u64) -> Result<(), Error> {
        let Some(found) = self.forge.pull_request(number).await? else { return Ok(()) };
        match self.closed_record(&found) {
            Some(record) => {
                self.change(number, |old| old.or(Some(PullRequest { dormant: true, ..record }))).await
            }
            None => self.update(&(found, None), None, false).await,
        }
    }

    /// The record of a pull request without plans, unless it is open.
    fn closed_record(&self, found: &forge_client::PullRequest) -> Option<PullRequest> {
        let (merged_as, merged_at) = match &found.state {
            PullRequestState::Open => return None,
            PullRequestState::Closed => (None, None),
            PullRequestState::Merged { commit, at } => {
                (Some(commit.as_ref().unwrap_or(&found.head).clone()), *at)
            }
        };
        let closed = Closed { at: self.context.now(), merged_as, merged_at, head_was_planned: false };
        Some(self.new_record(found).close(closed))
    }

    fn refs(&self) -> Result<std::sync::Arc<Refs>, Error> {
        self.repository
            .live
            .refs()
            .ok_or_else(|| Error::Other("the repository has not been fetched yet".to_owned()))
    }

    pub(crate) async fn one(&self, number: u64) -> Result<Option<PullRequest>, store::Error> {
        self.context.store().tracked_named(&self.repository.key, &number.to_string()).await
    }

    /// Changes one record. Its runs follow when it is next reconciled.
    pub(crate) async fn change(
        &self,
        number: u64,
        change: impl FnOnce(Option<PullRequest>) -> Option<PullRequest>,
    ) -> Result<(), Error> {
        let _guard = self.repository.live.pull_requests.lock().await;
        let Some(record) = change(self.one(number).await?) else { return Ok(()) };
        self.context.store().track(vec![record.saved(&self.repository.key)]).await?;
        self.repository.live.report.notify_one();
        Ok(())
    }
}

/// Whether the head is a branch tip, which proves push access. Equal repository IDs do not: Gitea lets readers push to
/// `refs/for/`.
fn is_branch_tip(listed: &forge_client::PullRequest, refs: &Refs) -> bool {
    listed.same_repository && refs.branches.get(&listed.head_branch) == Some(&listed.head)
}
