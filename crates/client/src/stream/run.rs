//! Streams a run's updates.

use futures::stream::{BoxStream, StreamExt as _};

use super::Update;
use super::source::{Incoming, Source};
use crate::runs::INCLUDE;
use crate::{Client, ClientError, Run};

impl Client {
    /// Streams the run's current value and each update, until the run finishes. Rapid updates may be coalesced.
    ///
    /// The stream ends after the first error.
    pub fn follow_run(&self, run_id: &str) -> BoxStream<'static, Result<Update<Run>, ClientError>> {
        let mut url = self.extension_url(["runs", run_id, "events"]);
        url.query_pairs_mut().append_pair(INCLUDE.0, INCLUDE.1);
        let follower =
            Follower { source: Source::new(self.clone(), url), last: None, last_id: None, finished: false };
        futures::stream::unfold(follower, |mut follower| async move {
            let update = follower.next().await.transpose()?;
            Some((update, follower))
        })
        .boxed()
    }
}

struct Follower {
    source: Source,
    /// The last run yielded, used to skip the duplicate that follows a reconnect.
    last: Option<Run>,
    last_id: Option<String>,
    finished: bool,
}

impl Follower {
    async fn next(&mut self) -> Result<Option<Update<Run>>, ClientError> {
        while !self.finished {
            let event = match self.source.next(self.last_id.as_deref()).await {
                Ok(Incoming::Event(event)) => event,
                Ok(Incoming::Interrupted(why)) => return Ok(Some(Update::Interrupted(why))),
                Err(error) => {
                    self.finished = true;
                    return Err(error);
                }
            };
            self.last_id = event.id.filter(|id| !id.is_empty());
            if event.name != "run" {
                continue;
            }
            let run = Run::from_document(&event.data).map_err(|why| {
                self.finished = true;
                self.source.unexpected(why)
            })?;
            self.finished = run.is_final();
            if self.last.as_ref() != Some(&run) {
                self.last = Some(run.clone());
                return Ok(Some(Update::New(run)));
            }
        }
        Ok(None)
    }
}
