//! Reads the JSON of stored plans.

use std::io::BufReader;

use review::Review;
use store::{Blob, Digest, Run};

use crate::context::Context;

impl Context {
    /// Parses a plan's JSON on a thread that may block.
    pub(crate) async fn read_plan<T: Send + 'static>(
        &self,
        json: Digest,
        parse: impl FnOnce(Blob) -> Result<T, String> + Send + 'static,
    ) -> Result<T, store::Error> {
        let blob = self.store.blobs().open(json).await?;
        let parsed =
            tokio::task::spawn_blocking(move || parse(blob)).await.map_err(|_| store::Error::Closed)?;
        parsed.map_err(|reason| store::Error::Damaged { id: format!("plan {json}"), reason })
    }

    /// What a run's plan would do, without the workspace's secrets.
    pub(crate) async fn masked_review(&self, run: &Run) -> Result<Option<Review>, store::Error> {
        let Some(json) = run.plan.as_ref().and_then(|plan| plan.masked_plan_json.or(plan.plan_json)) else {
            return Ok(None);
        };
        self.read_plan(json, |blob| {
            Review::read(BufReader::new(blob.reader())).map_err(|error| error.to_string())
        })
        .await
        .map(Some)
    }
}
