//! Keeps a record of each pull request, and the plans that its head needs.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use automation::{Closed, Entry, Followed, Hold, Listed, Progress, PullRequest};
use forge::PullRequestState;
use futures::StreamExt as _;
use jiff::SignedDuration;
use lifecycle::access::DAEMON;
use lifecycle::id::{RunId, WorkspaceId};
use store::{Cause, PullRequestLink, RunOptions, Tracked as _};
use vcs::{GitName, Refs, Tip};

use super::error::Error;
use super::ports::ForgeApi;
use super::pushes::{QUEUED_AT_ONCE, SOURCE, one_line};
use super::remote::Link;
use super::triggers::{Diffs, Verdict};
use super::watched::Repository;
use crate::context::Context;
use crate::runs::queue::Asked;
use crate::{Refusal, RunRequest};

/// How long the record of a closed pull request is kept.
const KEPT: SignedDuration = SignedDuration::from_hours(30 * 24);

/// The records of one repository on a forge.
pub(super) struct PullRequests<'a> {
    pub(super) context: &'a Context,
    pub(super) repository: &'a Repository,
    pub(super) link: &'a Link,
    pub(super) forge: &'a dyn ForgeApi,
}

impl<'a> PullRequests<'a> {
    pub(super) fn of(context: &'a Context, repository: &'a Repository) -> Option<Self> {
        Some(Self {
            context,
            repository,
            link: repository.remote.link.as_ref()?,
            forge: repository.forge.as_deref()?,
        })
    }

    pub(super) async fn all(&self) -> Result<BTreeMap<u64, PullRequest>, store::Error> {
        let records = self.context.store.tracked::<PullRequest>(&self.repository.key).await?;
        Ok(records.into_iter().map(|record| (record.link.number, record)).collect())
    }

    /// Brings the records in line with the forge. One pull request that fails does not hold up the others.
    pub(super) async fn list(&self) -> Result<(), Error> {
        let (store, key) = (&self.context.store, &self.repository.key);
        let mut known = self.all().await?;
        let is_first = store.tracked::<Listed>(key).await?.is_empty();
        if self.repository.reviewers().next().is_none() {
            let marker = (!is_first).then(|| Listed {}.removed(key));
            return Ok(store
                .track(known.values().map(|record| record.removed(key)).chain(marker).collect())
                .await?);
        }
        self.refs()?;
        self.link.check_reach().await?;
        let mut result = Ok(());
        for listed in self.forge.open_pull_requests().await? {
            let old = known.remove(&listed.number);
            result = result.and(self.update(&listed, old.as_ref(), is_first).await);
        }
        for old in known.into_values() {
            match &old.closed {
                Some(closed) if self.context.now().duration_since(closed.at) > KEPT => {
                    store.track(vec![old.removed(key)]).await?
                }
                Some(_) => {}
                None => result = result.and(self.look_up(&old).await),
            }
        }
        if is_first {
            store.track(vec![Listed {}.saved(key)]).await?;
        }
        result
    }

    /// Handles a pull request that is missing from the list of open ones.
    async fn look_up(&self, old: &PullRequest) -> Result<(), Error> {
        let found = self.forge.pull_request(old.link.number).await?;
        let (merged_as, merged_at, head_was_planned) = match found {
            // Pages shift while they are read.
            Some(open) if open.state == PullRequestState::Open => {
                return self.update(&open, Some(old), false).await;
            }
            Some(forge::PullRequest { state: PullRequestState::Merged { commit, at }, head, .. }) => {
                let is_same = head == old.head;
                (Some(commit.unwrap_or(head)), at, is_same)
            }
            _ => (None, None, false),
        };
        let closed = Closed { at: self.context.now(), merged_as, merged_at, head_was_planned };
        self.change(old.link.number, |record| record.map(|record| record.close(closed))).await
    }

    async fn update(
        &self,
        listed: &forge::PullRequest,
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
            return Ok(());
        }
        let mut new = PullRequest {
            link: PullRequestLink {
                number: listed.number,
                title: one_line(&listed.title),
                author: one_line(&listed.author),
                url: self.link.connection.site.pull_request_url(&self.link.identifier, listed.number),
            },
            head: listed.head.clone(),
            head_branch: listed.head_branch.clone(),
            base: listed.base.clone(),
            draft: listed.draft,
            trusted,
            dormant: is_first && old.is_none(),
            behind: 0,
            closed: None,
            plans: BTreeMap::new(),
            applies: BTreeMap::new(),
            outdated: Vec::new(),
        };
        self.find_affected(&mut new, &refs).await?;
        let cancels = |id| self.repository.reviewer(id).is_none_or(|(_, config)| config.cancel_outdated);
        self.change(listed.number, |old| Some(new.succeed(old, cancels))).await
    }

    fn refs(&self) -> Result<std::sync::Arc<Refs>, Error> {
        self.repository
            .live
            .refs()
            .ok_or_else(|| Error::Other("the repository has not been fetched yet".to_owned()))
    }

    async fn find_affected(&self, record: &mut PullRequest, refs: &Refs) -> Result<(), Error> {
        let (mirror, base) = (&self.repository.live.mirror, GitName::Branch(record.base.clone()));
        let mut targets: HashMap<&str, Option<Tip>> = HashMap::new();
        let mut reviewers: Vec<_> = self.repository.reviewers().collect();
        reviewers.retain(|(watch, _)| {
            targets
                .entry(&watch.reference)
                .or_insert_with(|| refs.resolve(&watch.reference))
                .as_ref()
                .is_some_and(|tip| tip.name == base)
        });
        let Some(tip) = refs.branches.get(&record.base).filter(|_| !reviewers.is_empty()) else {
            return Ok(());
        };
        self.fetch_head(record, refs).await?;
        record.behind = mirror.distance(&record.head, tip).await?;
        let (from, mut diffs) = (mirror.merge_base(tip, &record.head).await, Diffs::new(self.repository));
        for (watch, config) in reviewers {
            if let Verdict::Affected(reason) = diffs.verdict(watch, from.as_deref(), &record.head).await? {
                let progress = record.hold(config).map_or_else(
                    || Progress::Requested { run: RunId::generate(), by: DAEMON.to_owned() },
                    Progress::Held,
                );
                record
                    .plans
                    .insert(watch.workspace, Entry { workspace: watch.name.clone(), reason, progress });
            }
        }
        Ok(())
    }

    /// Makes sure that the mirror has the head.
    pub(super) async fn fetch_head(&self, record: &PullRequest, refs: &Refs) -> Result<(), Error> {
        if refs.branches.get(&record.head_branch) == Some(&record.head) {
            return Ok(());
        }
        let (mirror, number) = (&self.repository.live.mirror, record.link.number);
        let access = self
            .repository
            .remote
            .access(
                Some(self.forge),
                self.context.runner.host(),
                self.context.config().server.fetch_time_limit,
            )
            .await?;
        mirror.fetch_commits(&access, &self.link.connection.site.kind.pull_request_ref(number)).await?;
        match mirror.has_commit(&record.head).await? {
            true => Ok(()),
            false => Err(Error::Other(format!(
                "the forge does not serve commit {:.10} of pull request {number} yet",
                record.head
            ))),
        }
    }

    pub(super) async fn one(&self, number: u64) -> Result<Option<PullRequest>, store::Error> {
        self.context.store.tracked_named(&self.repository.key, &number.to_string()).await
    }

    /// Changes one record, and then starts and cancels the runs that it asks for.
    pub(super) async fn change(
        &self,
        number: u64,
        change: impl FnOnce(Option<PullRequest>) -> Option<PullRequest>,
    ) -> Result<(), Error> {
        let _alone = self.repository.live.pull_requests.lock().await;
        let Some(record) = change(self.one(number).await?) else { return Ok(()) };
        self.context.store.track(vec![record.saved(&self.repository.key)]).await?;
        self.repository.live.report.notify_one();
        Ok(self.settle(record).await.map(drop)?)
    }

    /// Cancels outdated runs, queues requested ones, and copies the state of the others. The caller holds the lock.
    pub(super) async fn settle(&self, stored: PullRequest) -> Result<PullRequest, store::Error> {
        let mut record = stored.clone();
        let why = if record.closed.is_some() {
            "the pull request was closed"
        } else {
            "the pull request has changed"
        };
        for run in std::mem::take(&mut record.outdated) {
            self.context.cancel(run, why).await?;
        }
        let existing: HashSet<RunId> =
            self.context.store.runs_with(&record.active_runs()).await?.into_keys().collect();
        let (stored, existing) = (&stored, &existing);
        let starts: Vec<_> =
            record.plans.iter_mut().map(|(id, entry)| self.start(stored, *id, entry, existing)).collect();
        let started: Vec<_> = futures::stream::iter(starts).buffer_unordered(QUEUED_AT_ONCE).collect().await;
        started.into_iter().collect::<Result<(), _>>()?;
        let runs = self.context.store.runs_with(&record.active_runs()).await?;
        for entry in record.plans.values_mut().chain(record.applies.values_mut()) {
            if let Progress::Started(followed @ Followed { ended: false, .. }) = &mut entry.progress {
                followed.update(runs.get(&followed.run));
            }
        }
        if record != *stored {
            self.context.store.track(vec![record.saved(&self.repository.key)]).await?;
        }
        Ok(record)
    }

    async fn start(
        &self,
        record: &PullRequest,
        workspace: WorkspaceId,
        entry: &mut Entry,
        existing: &HashSet<RunId>,
    ) -> Result<(), store::Error> {
        let Progress::Requested { run, by } = &entry.progress else { return Ok(()) };
        entry.progress = match record.closed {
            _ if existing.contains(run) => Progress::Started(Followed::queued(*run)),
            Some(_) => Progress::Held(Hold::Closed),
            None => match self.queue(record, workspace, Asked { by, ..Asked::by_daemon(*run) }).await {
                Ok(()) => Progress::Started(Followed::queued(*run)),
                Err(Refusal::Failed(error)) if error.can_pass() => return Err(error),
                Err(why) => {
                    entry.reason = why.to_string();
                    Progress::Held(Hold::Refused)
                }
            },
        };
        Ok(())
    }

    async fn queue(&self, record: &PullRequest, id: WorkspaceId, asked: Asked<'_>) -> Result<(), Refusal> {
        let (watch, config) = self
            .repository
            .reviewer(id)
            .ok_or_else(|| Refusal::Conflict("the workspace no longer plans pull requests".to_owned()))?;
        let workspace = self.context.store.workspace(id).await?;
        let mut settings = self.context.settings_to_queue(&workspace).await?;
        if let Some((plain, sensitive)) = &config.environment {
            settings.api_environment.clear();
            settings.environment = plain.clone().into_iter().collect();
            settings.sensitive_environment =
                sensitive.iter().map(|(name, value)| (name.clone(), value.expose().clone())).collect();
        }
        let tip = Tip { name: GitName::Branch(record.head_branch.clone()), sha: record.head.clone() };
        let since = self.repository.live.refs().and_then(|refs| refs.branches.get(&record.base).cloned());
        let options = RunOptions {
            message: format!("Pull request #{}: {}", record.link.number, record.link.title),
            commit: Some(self.repository.pinned(
                watch,
                tip,
                Cause::PullRequest(record.link.clone()),
                since.as_deref(),
            )),
            ..RunOptions::default()
        };
        let request =
            RunRequest { options, source: SOURCE.to_owned(), plan_only: true, ..RunRequest::default() };
        self.context.queue_with(&workspace, settings, asked, &request).await.map(drop)
    }
}

/// Whoever can push a branch is trusted. Equal repository IDs do not show that: Gitea lets readers push to `refs/for/`.
fn is_branch_tip(listed: &forge::PullRequest, refs: &Refs) -> bool {
    listed.same_repository && refs.branches.get(&listed.head_branch) == Some(&listed.head)
}
