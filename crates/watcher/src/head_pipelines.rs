//! Tracks the head pipeline of each open GitLab merge request. It can change without a push.

use std::collections::HashMap;
use std::time::Duration;

use automation::PullRequest;
use automation::outbox::retry_pause;
use store::Digest;
use tokio::time::Instant;
use vcs::Pipeline;

use crate::pull_requests::PullRequests;
use engine::repositories::Error;

/// How long CI has to create a pipeline, before statuses create an external one.
const GRACE: Duration = Duration::from_secs(5);
const GRACE_POLL: Duration = Duration::from_secs(1);

/// Pipeline lookups, keyed by merge request number.
#[derive(Default)]
pub(crate) struct HeadPipelines(HashMap<u64, Lookup>);

struct Lookup {
    head: String,
    first_seen: Instant,
    pipeline: Option<Pipeline>,
    /// The listing and the record for which it was last read.
    listing: u64,
    digest: Option<Digest>,
    retry_at: Option<Instant>,
    failure: Option<(u32, forge::Error)>,
}

impl HeadPipelines {
    /// Reads pipelines again after each listing, and first those whose reports have changed. Returns when to continue.
    pub(crate) async fn refresh(
        &mut self,
        of: &PullRequests<'_>,
        records: &[PullRequest],
        listing: u64,
        deadline: Instant,
    ) -> Result<Option<Instant>, Error> {
        let (mut known, mut due, now) = (std::mem::take(&mut self.0), Vec::new(), Instant::now());
        for record in records.iter().filter(|record| record.closed.is_none() && !record.dormant) {
            let (number, digest) = (record.link.number, Some(record.comment_digest()));
            let lookup = known.remove(&number).filter(|lookup| lookup.head == record.head);
            let lookup = lookup.unwrap_or_else(|| Lookup::new(&record.head));
            if lookup.retry_at.map_or((lookup.listing, lookup.digest) != (listing, digest), |at| at <= now) {
                due.push(((lookup.digest == digest, lookup.listing), number, digest));
            }
            self.0.insert(number, lookup);
        }
        due.sort_by_key(|(rank, ..)| *rank);
        for (_, number, digest) in due {
            let Some(lookup) = self.0.get_mut(&number) else { continue };
            of.link.check_reach().await?;
            (lookup.listing, lookup.digest) = (listing, digest);
            let found = of.forge.head_pipeline(number, &lookup.head).await;
            lookup.record(found, Instant::now());
            if Instant::now() >= deadline {
                return Ok(Some(deadline));
            }
        }
        Ok(self.0.values().filter_map(|lookup| lookup.retry_at).min())
    }

    /// Each head, with its pipeline if that is known.
    pub(crate) fn heads(&self) -> impl Iterator<Item = (&str, Option<&Pipeline>)> {
        self.0.values().map(|lookup| (lookup.head.as_str(), lookup.pipeline.as_ref()))
    }

    pub(crate) fn error(&self) -> Option<&forge::Error> {
        let failed = self.0.iter().filter_map(|(number, lookup)| Some((number, &lookup.failure.as_ref()?.1)));
        failed.min_by_key(|(number, _)| *number).map(|(_, error)| error)
    }
}

impl Lookup {
    fn new(head: &str) -> Self {
        Self {
            head: head.to_owned(),
            first_seen: Instant::now(),
            pipeline: None,
            listing: 0,
            digest: None,
            retry_at: None,
            failure: None,
        }
    }

    fn record(&mut self, found: Result<Option<Pipeline>, forge::Error>, now: Instant) {
        let failures = self.failure.take().map_or(1, |(count, _)| count + 1);
        self.retry_at = match found {
            Ok(None | Some(Pipeline { id: None, .. })) if now < self.first_seen + GRACE => {
                Some(now + GRACE_POLL)
            }
            Ok(pipeline) => {
                self.pipeline = pipeline;
                None
            }
            Err(error) => {
                self.failure = Some((failures, error));
                Some(now + retry_pause(failures))
            }
        };
    }
}
