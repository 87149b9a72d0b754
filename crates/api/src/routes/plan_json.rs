//! Locates and opens a run's plan JSON.

use std::io::{BufReader, Read};

use lifecycle::wire as status;
use review::MaskedPlan;
use store::{Blob, Blobs, Digest, Run};

use crate::jsonapi::{ApiError, Result};

/// Returns the digest of the unmasked plan JSON, or `None` if the plan has not finished.
pub(crate) fn unmasked_digest(run: &Run) -> Result<Option<Digest>> {
    match run.plan.as_ref().and_then(|plan| plan.plan_json) {
        Some(digest) => Ok(Some(digest)),
        None if matches!(status::plan_status(run.state), "pending" | "queued" | "running") => Ok(None),
        None => Err(ApiError::not_found(format_args!("JSON output of the plan of {}", run.id))),
    }
}

/// Returns the digest of the plan JSON with workspace secrets masked, from which readers' views are built.
pub(crate) fn masked_digest(run: &Run) -> Result<Option<Digest>> {
    let whole = unmasked_digest(run)?;
    Ok(run.plan.as_ref().and_then(|plan| plan.masked_plan_json).or(whole))
}

/// The input for reviews and redaction: like [`shown`], but distinct secrets get distinct masks.
pub(crate) struct Reviewed {
    shown: Blob,
    /// The unmasked plan, if `shown` is masked.
    original: Option<Blob>,
}

impl Reviewed {
    /// `digest` is the result of [`shown`].
    pub(crate) async fn open(blobs: &Blobs, run: &Run, digest: Digest) -> Result<Self> {
        let open = async |digest| {
            // Never return 404, which clients read as "this run has no plan".
            blobs.open_verified(digest).await.map_err(|error| match error {
                store::Error::NotFound(_) => {
                    tracing::error!(%error, run = %run.id, "the JSON of a plan is missing");
                    ApiError::internal()
                }
                other => other.into(),
            })
        };
        let shown = open(digest).await?;
        let original = match unmasked_digest(run)?.filter(|whole| *whole != digest) {
            Some(whole) => Some(open(whole).await?),
            None => None,
        };
        Ok(Self { shown, original })
    }

    pub(crate) const fn size(&self) -> u64 {
        self.shown.len()
    }

    /// Returns a blocking reader over the plan JSON.
    pub(crate) fn reader(&self) -> BufReader<Box<dyn Read + '_>> {
        self.reader_with(false)
    }

    /// The same, [for a diff](MaskedPlan::for_diff).
    pub(crate) fn diff_reader(&self) -> BufReader<Box<dyn Read + '_>> {
        self.reader_with(true)
    }

    fn reader_with(&self, is_for_diff: bool) -> BufReader<Box<dyn Read + '_>> {
        let masked =
            self.original.as_ref().map(|original| MaskedPlan::new(original.reader(), self.shown.reader()));
        let plan: Box<dyn Read + '_> = match masked {
            Some(masked) if is_for_diff => Box::new(masked.for_diff()),
            Some(masked) => Box::new(masked),
            None => Box::new(self.shown.reader()),
        };
        BufReader::with_capacity(64 * 1024, plan)
    }
}
