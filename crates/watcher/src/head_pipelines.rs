//! Tracks the head pipeline of each open GitLab merge request. It can change without a push.

use std::collections::HashMap;
use std::time::Duration;

use forge_client::RecentPipelines;
use store::Digest;
use tokio::time::Instant;
use vcs_types::Pipeline;
use watcher_rules::PullRequest;
use watcher_rules::outbox::retry_pause;

use crate::pull_requests::PullRequests;
use engine::repositories::Error;

/// How long CI has to create a pipeline before statuses create an external one, and GitLab to make it the head pipeline.
const GRACE: Duration = Duration::from_secs(5);
const GRACE_POLL: Duration = Duration::from_millis(2500);
/// How many merge requests each listing reads in turn, among those whose pipelines the repository does not list.
const MAX_UNLISTED: usize = 5;

#[derive(Default)]
pub(crate) struct HeadPipelines {
    /// Keyed by merge request number.
    lookups: HashMap<u64, Lookup>,
    /// The listing after which the newest pipelines were last read, and the highest ID among them.
    listing: u64,
    newest: Option<u64>,
}

struct Lookup {
    head: String,
    pipeline: Option<Pipeline>,
    /// The highest ID among the listed pipelines that may belong to it.
    expected: u64,
    grace_until: Instant,
    /// The listing and the record for which it was last read.
    listing: u64,
    digest: Option<Digest>,
    due: Option<Instant>,
    failure: Option<(u32, forge_client::Error)>,
}

impl HeadPipelines {
    /// Reads the merge requests whose reports have changed, and then those that have a new pipeline. Returns when to continue.
    pub(crate) async fn refresh(
        &mut self,
        of: &PullRequests<'_>,
        records: &[PullRequest],
        listing: u64,
        deadline: Instant,
    ) -> Result<Option<Instant>, Error> {
        let (mut known, now) = (std::mem::take(&mut self.lookups), Instant::now());
        let open = Vec::from_iter(records.iter().filter(|record| record.closed.is_none()));
        for record in &open {
            let lookup = known.remove(&record.link.number).filter(|lookup| lookup.head == record.head);
            self.lookups.insert(record.link.number, lookup.unwrap_or_else(|| Lookup::new(&record.head, now)));
        }
        if self.listing != listing && !open.is_empty() {
            of.link.check_reach().await?;
            let recent = of.forge.recent_pipelines().await;
            self.listing = listing;
            self.note_pipelines(&open, recent.ok().as_ref(), now);
        }
        let mut due = Vec::from_iter(open.iter().filter_map(|record| {
            let (lookup, digest) = (self.lookups.get(&record.link.number)?, Some(record.comment_digest()));
            let is_due = lookup.due.map_or(lookup.digest != digest, |at| at <= now);
            is_due.then_some(((lookup.digest == digest, lookup.listing), record.link.number, digest))
        }));
        due.sort_by_key(|(rank, ..)| *rank);
        for (_, number, digest) in due {
            let Some(lookup) = self.lookups.get_mut(&number) else { continue };
            of.link.check_reach().await?;
            (lookup.listing, lookup.digest) = (listing, digest);
            let found = of.forge.head_pipeline(number, &lookup.head, lookup.pipeline.as_ref()).await;
            lookup.record(found, Instant::now());
            if Instant::now() >= deadline {
                return Ok(Some(deadline));
            }
        }
        Ok(self.lookups.values().filter_map(|lookup| lookup.due).min())
    }

    /// Schedules the lookups that the newest pipelines call for. `recent` is `None` if they could not be read.
    fn note_pipelines(&mut self, open: &[&PullRequest], recent: Option<&RecentPipelines>, now: Instant) {
        let has_gap = recent.is_some_and(|recent| recent.oldest > self.newest.unwrap_or_default());
        let mut unlisted = Vec::new();
        for record in open {
            let Some(lookup) = self.lookups.get_mut(&record.link.number) else { continue };
            let prefix = format!("refs/merge-requests/{}/", record.link.number);
            let own = recent.iter().flat_map(|recent| &recent.started).filter(|pipeline| {
                pipeline.reference.starts_with(&prefix)
                    || (&pipeline.reference, &pipeline.commit) == (&record.head_branch, &record.head)
            });
            if let Some(id) = own.filter_map(|pipeline| pipeline.id).max().filter(|id| *id > lookup.expected)
            {
                lookup.expected = id;
                if lookup.is_behind() {
                    (lookup.due, lookup.grace_until) = (Some(now), now + GRACE);
                }
            }
            if has_gap || lookup.pipeline.is_none() {
                lookup.due.get_or_insert(now);
            } else if recent.is_none() || !record.trusted {
                unlisted.push((lookup.listing, record.link.number));
            }
        }
        unlisted.sort_unstable();
        for (_, number) in unlisted.into_iter().take(MAX_UNLISTED) {
            self.lookups.entry(number).and_modify(|lookup| lookup.due = lookup.due.or(Some(now)));
        }
        self.newest = recent.map(|recent| recent.newest).or(self.newest);
    }

    /// Each head, with its pipeline if that is known.
    pub(crate) fn heads(&self) -> impl Iterator<Item = (&str, Option<&Pipeline>)> {
        self.lookups.values().map(|lookup| (lookup.head.as_str(), lookup.pipeline.as_ref()))
    }

    pub(crate) fn of(&self, number: u64) -> Option<&Pipeline> {
        self.lookups.get(&number)?.pipeline.as_ref()
    }

    pub(crate) fn error(&self) -> Option<&forge_client::Error> {
        self.failures().min_by_key(|(number, _)| *number).map(|(_, error)| error)
    }

    /// Like [`Self::error`], without refusals, as by a private fork. A token that may read no merge request fails the listing.
    pub(crate) fn outage(&self) -> Option<&forge_client::Error> {
        let general = self.failures().filter(|(_, error)| !error.is_refusal());
        general.min_by_key(|(number, _)| *number).map(|(_, error)| error)
    }

    /// Whether the forge refuses to name the merge request's pipeline.
    pub(crate) fn refuses(&self, number: u64) -> bool {
        let failure = self.lookups.get(&number).and_then(|lookup| lookup.failure.as_ref());
        failure.is_some_and(|(_, error)| error.is_refusal())
    }

    fn failures(&self) -> impl Iterator<Item = (u64, &forge_client::Error)> {
        self.lookups.iter().filter_map(|(number, lookup)| Some((*number, &lookup.failure.as_ref()?.1)))
    }
}

impl Lookup {
    fn new(head: &str, now: Instant) -> Self {
        Self {
            head: head.to_owned(),
            pipeline: None,
            expected: 0,
            grace_until: now + GRACE,
            listing: 0,
            digest: None,
            due: None,
            failure: None,
        }
    }

    /// Whether CI may have a newer pipeline than the known one.
    fn is_behind(&self) -> bool {
        self.pipeline.as_ref().and_then(|pipeline| pipeline.id).is_none_or(|id| id < self.expected)
    }

    fn record(&mut self, found: Result<Option<Pipeline>, forge_client::Error>, now: Instant) {
        let failures = self.failure.take().map_or(1, |(count, _)| count + 1);
        let is_early = now < self.grace_until;
        self.due = match found {
            Ok(pipeline) => {
                if !is_early || pipeline.as_ref().is_some_and(|pipeline| pipeline.id.is_some()) {
                    self.pipeline = pipeline;
                }
                (is_early && self.is_behind()).then(|| now + GRACE_POLL)
            }
            Err(error) => {
                self.failure = Some((failures, error));
                Some(now + retry_pause(failures))
            }
        };
    }
}
