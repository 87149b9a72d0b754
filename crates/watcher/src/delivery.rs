//! Sends statuses and comments until the forge has accepted them.
//!
//! Each pass derives what the forge lacks from the newest records, and sends the most urgent part of it.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use lifecycle::id::WorkspaceId;
use store::{Digest, Tracked as _};
use tokio::time::Instant;
use vcs_types::StatusState;
use watcher_rules::commands::Reply;
use watcher_rules::outbox::{
    Change, Changes, Kind, Order, Place, Report, Retries, into_pipelines, separate_pipelines,
};
use watcher_rules::statuses::{Naming, unresolved, wanted};
use watcher_rules::{Entry, Hold, PostedComment, PostedStatus, Progress, PullRequest, Pushed};

use crate::comments::{Comments, needs_comment};
use crate::head_pipelines::HeadPipelines;
use crate::lost_comments::LostComments;
use crate::posting::{post_comment, post_reply, post_status, withdraw_comment};
use crate::pull_requests::PullRequests;
use engine::repositories::Error;

/// How long the record of a finished push is kept, for a forge that is slow to say which pull request it merged.
const PUSH_RETENTION: SignedDuration = SignedDuration::from_hours(1);
/// How long the statuses of finished pushes and outdated commits, and replies, are retried while the forge refuses them.
const REFUSED_RETENTION: Duration = Duration::from_hours(24);
/// A pass starts no further request after this long.
const PASS: Duration = Duration::from_millis(500);
/// The number of consecutive transient failures that counts as an outage.
const MAX_FAILURES: u32 = 5;
/// While a pull request's runs are active, its comment on GitHub is written at most this often in each `EDIT_PERIOD`.
const MAX_EDITS: u32 = 3;
const EDIT_PERIOD: Duration = Duration::from_mins(1);

/// A repository's records, after they were brought up to date with their runs.
pub(crate) struct Settled {
    pub(crate) records: Vec<PullRequest>,
    pub(crate) pushes: Vec<Pushed>,
    /// The round and time of the last successful listing before that.
    pub(crate) listed: Option<(u64, Timestamp)>,
}

/// One repository's sender.
#[derive(Default)]
pub(crate) struct Reporter {
    comments: Comments,
    lost: LostComments,
    pipelines: HeadPipelines,
    order: Order,
    retries: Retries,
    failures_in_a_row: u32,
    /// For each recently written comment, the start of its `EDIT_PERIOD` and the writes since.
    edits: HashMap<u64, (Instant, u32)>,
    /// The workspaces whose pushes the forge refuses statuses for.
    refused: HashMap<WorkspaceId, forge_client::Error>,
}

enum Write<'a> {
    Status(&'a Change<'a>),
    Comment(&'a PullRequest, Option<PostedComment>),
    Withdrawal(PostedComment),
    Reply(Reply),
}

impl Reporter {
    /// Runs one pass, and returns when the next is due if no record changes. An error means that nothing can be sent now.
    pub(crate) async fn send(
        &mut self,
        of: &PullRequests<'_>,
        settled: &Settled,
    ) -> Result<Option<Instant>, Error> {
        let (context, key, summary) = (of.context, &of.repository.key, of.link.status_context());
        let pages = of.pages();
        let posted = context.store().tracked::<PostedStatus>(key).await?;
        let posted: BTreeMap<_, _> = posted.into_iter().map(|status| (status.name(), status)).collect();
        let naming = Naming {
            context: &summary,
            reviews: &|change| pages.review(change),
            pages: &|id, name, run| pages.of(id, name, run),
        };
        let mut wanted = wanted(naming, &settled.records, &settled.pushes, &posted);
        let mut next_lookup = None;
        if of.link.connection.site.kind.profile().has_pipelines {
            let listing = settled.listed.map_or(0, |(round, _)| round);
            next_lookup =
                self.pipelines.refresh(of, &settled.records, listing, Instant::now() + PASS).await?;
            wanted = into_pipelines(wanted, &posted, self.pipelines.heads());
            wanted = separate_pipelines(wanted, naming, &settled.records, &posted, |number| {
                self.pipelines.of(number)
            });
        }
        let changes = Changes::between(&wanted, &posted);
        self.forget(of, settled, &changes).await?;
        crate::unwatched::note(of).await?;
        self.comments.read_visibility(of, settled.listed.map(|(round, _)| round)).await?;
        let has_listed = settled.listed.is_some() || of.repository.live.listings.error().is_some();
        Box::pin(self.lost.search(of, has_listed)).await?;
        let (mut unsent, current) = self.compare_comments(of, &settled.records).await?;
        crate::sightings::note(of, &settled.records, &posted, &current).await?;
        unsent.extend(unsent_replies(of, &self.retries).await?);
        unsent.extend(changes.send.iter().map(|change| (change.report(), Write::Status(change))));

        let is_result = |status: &&PostedStatus| {
            status.is_summary() && status.state().is_some_and(|state| state != StatusState::Pending)
        };
        let finished = posted.values().filter(is_result).map(|status| status.commit.as_str()).collect();
        let reports: Vec<&Report> = unsent.iter().map(|(report, _)| report).collect();
        self.order.update(
            &wanted.values().map(|status| status.commit.as_str()).collect(),
            &finished,
            &reports,
        );
        self.retries.retain(&reports);
        unsent.sort_by_cached_key(|(report, _)| (self.retries.rank(report), self.order.rank(report)));
        let next_write = self.send_due(of, &unsent).await?;
        let refusals = unsent
            .iter()
            .filter_map(|(report, _)| Some((&report.commit, self.retries.refusal_of_push(report)?)));
        let refusals: HashMap<_, _> = refusals.collect();
        let refused = |push: &Pushed| Some((push.workspace, (*refusals.get(&push.tip.sha)?).clone()));
        self.refused = settled.pushes.iter().filter_map(refused).collect();
        Ok(next_write.into_iter().chain(next_lookup).chain(self.lost.retry_at()).min())
    }

    /// Why some reports have not been accepted.
    pub(crate) fn error(&self) -> Option<&forge_client::Error> {
        self.pipelines.error().or(self.retries.error()).or(self.lost.error())
    }

    /// The workspaces whose pushes get no statuses, although the repository's other reports may arrive.
    pub(crate) const fn refused_workspaces(&self) -> &HashMap<WorkspaceId, forge_client::Error> {
        &self.refused
    }

    /// Like [`Self::error`], without those refusals, and those that concern only one pull request.
    pub(crate) fn outage(&self) -> Option<&forge_client::Error> {
        self.pipelines.outage().or(self.retries.outage())
    }

    fn lacks_statuses(&self, record: &PullRequest) -> bool {
        record.closed.is_none()
            && (self.pipelines.refuses(record.link.number) || self.retries.refuses(&record.head))
    }

    fn comment_digest(&self, of: &PullRequests<'_>, record: &PullRequest) -> Digest {
        let mut digest = record.comment_digest();
        // The comment of a finished pull request has no command, and is not written again when the setting changes.
        let unfinished = record.applies.iter().filter(|(_, entry)| entry.decision().is_some());
        let entries = record.plans.iter().filter(|_| record.closed.is_none()).chain(unfinished);
        let commanded =
            Vec::from_iter(entries.map(|(id, _)| *id).filter(|id| of.repository.takes_commands_for(*id)));
        if !commanded.is_empty() {
            digest = Digest::of_json(&(digest, commanded));
        }
        // Values are withdrawn from every comment when the repository turns public, or a workspace no longer shows them.
        if let Some(choices) = self.comments.choices_of_values(of.repository, record) {
            digest = Digest::of_json(&(digest, choices));
        }
        // A release that shows or masks plans differently corrects the comments of open pull requests.
        if record.closed.is_none() {
            digest = Digest::of_json(&(digest, review::stored_diff::FORMAT));
        }
        if self.lacks_statuses(record) { Digest::of(digest.as_bytes()) } else { digest }
    }

    /// The comments to write, and the pull requests whose comments are up to date. Deletes the comment records of pull requests
    /// that are no longer tracked. If that is because the repository has none planned, their values are withdrawn first.
    async fn compare_comments<'a>(
        &self,
        of: &PullRequests<'_>,
        records: &'a [PullRequest],
    ) -> Result<(Vec<(Report, Write<'a>)>, HashSet<u64>), store::Error> {
        let (store, key) = (of.context.store(), &of.repository.key);
        let mut posted: HashMap<u64, PostedComment> =
            store.tracked::<PostedComment>(key).await?.into_iter().map(|one| (one.number, one)).collect();
        let report = |number: u64, commit: &str| {
            let name = format!("comment {number}");
            Report {
                scope: name.clone(),
                name,
                commit: commit.to_owned(),
                kind: Kind::Comment,
                place: Place::Conversation(number),
            }
        };
        let mut outdated = Vec::new();
        let mut current = HashSet::new();
        for record in records {
            let number = record.link.number;
            let known = posted.remove(&number);
            match &known {
                Some(known) if known.digest == Some(self.comment_digest(of, record)) => {
                    current.insert(number);
                    continue;
                }
                Some(PostedComment { id: Some(_), .. }) => {}
                _ if self.lost.delays_new_comments() => continue,
                None if !needs_comment(of.repository, record) => continue,
                _ => {}
            }
            outdated.push((report(number, &record.head), Write::Comment(record, known)));
        }
        // The search for lost comments adds records that `records` does not have yet.
        if !posted.is_empty() {
            let stored = of.all().await?;
            posted.retain(|number, _| !stored.contains_key(number));
        }
        if !of.repository.plans_pull_requests() {
            let with_values = posted.extract_if(|_, comment| comment.has_values);
            outdated.extend(
                with_values.map(|(number, comment)| (report(number, ""), Write::Withdrawal(comment))),
            );
        }
        store.track(posted.values().map(|comment| comment.removed(key)).collect()).await?;
        Ok((outdated, current))
    }

    /// Deletes the records of statuses and pushes that need no further request.
    async fn forget(
        &self,
        of: &PullRequests<'_>,
        settled: &Settled,
        changes: &Changes<'_>,
    ) -> Result<(), store::Error> {
        let (key, now) = (&of.repository.key, Instant::now().into_std());
        let mut writes: Vec<_> = changes.forget.iter().map(|status| status.removed(key)).collect();
        let mut needed = HashSet::new();
        for change in &changes.send {
            if self
                .retries
                .refused_since(&change.report())
                .is_none_or(|since| now < since + REFUSED_RETENTION)
            {
                needed.insert(&change.status.commit);
            } else if change.kind == Kind::Obsolete {
                writes.push(change.status.removed(key));
            }
        }
        let is_old = |push: &Pushed| {
            push.followed.ended
                && settled.listed.is_some_and(|(_, at)| at.duration_since(push.at) > PUSH_RETENTION)
        };
        // The summary of a push needs all of its runs while one is unfinished, and afterwards those that a retry can replace.
        needed.extend(settled.pushes.iter().filter(|push| !is_old(push)).map(|push| &push.tip.sha));
        let unresolved = unresolved(&settled.pushes);
        let is_needed = |push: &Pushed| {
            needed.contains(&push.tip.sha)
                || of.repository.watches.contains_key(&push.workspace)
                    && unresolved.contains(&(push.workspace, push.tip.sha.as_str()))
        };
        for push in settled.pushes.iter().filter(|push| !is_needed(push)) {
            writes.push(push.removed(key));
            of.repository.live.report.notify_one();
        }
        of.context.store().track(writes).await
    }

    /// Sends reports in order until the pass ends, and returns when the next is due.
    async fn send_due(
        &mut self,
        of: &PullRequests<'_>,
        unsent: &[(Report, Write<'_>)],
    ) -> Result<Option<Instant>, Error> {
        self.edits.retain(|_, (since, _)| since.elapsed() < EDIT_PERIOD);
        let affordable = unsent.iter().filter(|(_, write)| self.quota_delay(of, write).is_zero());
        let probe = self.retries.probe(affordable.map(|(report, _)| report));
        let (began, mut due) = (Instant::now(), Vec::new());
        for (report, write) in unsent {
            if self.retries.refused_since(report).is_some() && probe.is_some_and(|probe| probe != report) {
                continue;
            }
            let now = Instant::now();
            let delay = self.retries.delay(report, now.into_std()).max(self.quota_delay(of, write));
            due.push(now + delay);
            if delay.is_zero() {
                self.attempt(of, report, write).await?;
                if began.elapsed() >= PASS {
                    break;
                }
            }
        }
        Ok(due.into_iter().min())
    }

    /// How long a write waits in order to save quota.
    fn quota_delay(&self, of: &PullRequests<'_>, write: &Write<'_>) -> Duration {
        let of_kind =
            |kind: Kind| kind.allowance().map_or(Duration::ZERO, |writes| of.forge.write_delay(writes));
        match write {
            Write::Status(change) => of_kind(change.kind),
            Write::Comment(record, _) if is_throttled(of, record) => {
                match self.edits.get(&record.link.number) {
                    Some((since, MAX_EDITS..)) => EDIT_PERIOD.saturating_sub(since.elapsed()),
                    _ if record.applies.values().any(|entry| entry.decision().is_some()) => {
                        of_kind(Kind::Failure)
                    }
                    _ => of_kind(Kind::Progress),
                }
            }
            Write::Comment(..) | Write::Withdrawal(_) | Write::Reply(_) => Duration::ZERO,
        }
    }

    /// Sends one report. A refusal is recorded; an outage also ends the pass.
    async fn attempt(
        &mut self,
        of: &PullRequests<'_>,
        report: &Report,
        write: &Write<'_>,
    ) -> Result<(), Error> {
        of.link.check_reach().await?;
        let sent = match write {
            Write::Status(change) => post_status(of, change).await,
            Write::Comment(record, known) => self.send_comment(of, record, known.as_ref()).await,
            Write::Withdrawal(comment) => {
                withdraw_comment(of.context.store(), of.forge, &of.repository.key, comment).await
            }
            Write::Reply(reply) => post_reply(of, reply).await,
        };
        match sent {
            Ok(()) => {
                self.retries.succeeded(report);
                self.failures_in_a_row = 0;
                Ok(())
            }
            Err(Error::Forge(error)) if !matches!(error, forge_client::Error::RateLimited(_)) => {
                let lacks_permission = match self.retries.permission_in_doubt(report, &error) {
                    Some(writing) => of.forge.check_permission(writing).await.is_err(),
                    None => false,
                };
                self.retries.failed(report, &error, lacks_permission, Instant::now().into_std());
                self.failures_in_a_row = if error.is_permanent() { 0 } else { self.failures_in_a_row + 1 };
                if self.failures_in_a_row < MAX_FAILURES { Ok(()) } else { Err(error.into()) }
            }
            Err(error) => Err(error),
        }
    }

    async fn send_comment(
        &mut self,
        of: &PullRequests<'_>,
        record: &PullRequest,
        known: Option<&PostedComment>,
    ) -> Result<(), Error> {
        let lacks_statuses = self.lacks_statuses(record);
        let (text, offer) = self.comments.render(of, record, lacks_statuses).await?;
        let has_values =
            self.comments.choices_of_values(of.repository, record).is_some_and(|(_, are_shown)| are_shown);
        post_comment(of, record, known, self.comment_digest(of, record), &text, has_values, &offer).await?;
        if is_throttled(of, record) {
            self.edits.entry(record.link.number).or_insert((Instant::now(), 0)).1 += 1;
        } else {
            self.edits.remove(&record.link.number);
        }
        Ok(())
    }
}

/// Whether the comment will change again by itself, on a forge that allows few writes.
fn is_throttled(of: &PullRequests<'_>, record: &PullRequest) -> bool {
    let awaits_apply = record.plans.values().any(|entry| entry.progress == Progress::Held(Hold::AwaitsApply));
    let is_working = |entry: &Entry| entry.progress.active_run().is_some() && entry.wait().is_none();
    of.link.connection.site.kind.profile().limits_writes
        && (awaits_apply || record.plans.values().chain(record.applies.values()).any(is_working))
}

/// The replies to write, oldest first. Deletes those that the forge has refused for too long.
async fn unsent_replies<'a>(
    of: &PullRequests<'_>,
    retries: &Retries,
) -> Result<Vec<(Report, Write<'a>)>, store::Error> {
    let (store, key, now) = (of.context.store(), &of.repository.key, of.context.now());
    let (mut replies, mut unsent) = (store.tracked::<Reply>(key).await?, Vec::new());
    replies.sort_by_key(|reply| reply.to);
    for reply in replies.into_iter().filter(|reply| reply.text.is_some()) {
        let name = format!("reply {}", reply.to);
        let report = Report {
            scope: name.clone(),
            name,
            commit: String::new(),
            kind: Kind::Comment,
            place: Place::Conversation(reply.number),
        };
        if retries.refused_since(&report).is_some()
            && now.duration_since(reply.at).unsigned_abs() > REFUSED_RETENTION
        {
            store.track(vec![reply.removed(key)]).await?;
        } else {
            unsent.push((report, Write::Reply(reply)));
        }
    }
    Ok(unsent)
}
