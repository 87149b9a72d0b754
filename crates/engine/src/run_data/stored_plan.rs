//! Reads the JSON of stored plans.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::{BufReader, Read};

use review::{Json, MaskedPlan, PlanDiff, Review, stored_diff};
use serde::Deserialize;
use store::{Blob, Blobs, Digest, Records, Run};

/// The root module's variables in a plan, by name.
#[derive(Default)]
pub struct PlanVariables {
    /// The planned values, each an object with a `value`.
    pub planned: BTreeMap<String, Json>,
    /// The variable declarations.
    pub declared: BTreeMap<String, Json>,
}

/// The input for reviews and redaction: a plan with its secrets masked, in which distinct secrets get distinct masks.
pub struct Reviewed {
    shown: Blob,
    /// The unmasked plan, if `shown` is masked.
    original: Option<Blob>,
}

impl Reviewed {
    /// Opens a plan's JSON. `shown` is its masked copy, or `original` if it needs none.
    pub async fn open(blobs: &Blobs, shown: Digest, original: Digest) -> Result<Self, store::Error> {
        let original = if shown == original { None } else { Some(blobs.open_verified(original).await?) };
        Ok(Self { shown: blobs.open_verified(shown).await?, original })
    }

    /// The length of the shown plan.
    pub const fn size(&self) -> u64 {
        self.shown.len()
    }

    /// Returns a blocking reader over the plan JSON.
    pub fn reader(&self) -> BufReader<Box<dyn Read + '_>> {
        self.reader_with(false)
    }

    /// The same, [for a diff](MaskedPlan::for_diff).
    pub fn diff_reader(&self) -> BufReader<Box<dyn Read + '_>> {
        self.reader_with(true)
    }

    /// Reads the original and the shown plan, which have the same length. It blocks.
    pub(crate) fn copies(&self) -> std::io::Result<[Vec<u8>; 2]> {
        let mut copies = [Vec::new(), Vec::new()];
        self.original.as_ref().unwrap_or(&self.shown).reader().read_to_end(&mut copies[0])?;
        self.shown.reader().read_to_end(&mut copies[1])?;
        Ok(copies)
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

/// Parses a plan's JSON on a thread that may block.
pub async fn read<T: Send + 'static, E: Display>(
    store: &Records,
    json: Digest,
    parse: impl FnOnce(BufReader<&mut dyn Read>) -> Result<T, E> + Send + 'static,
) -> Result<T, store::Error> {
    let blob = store.blobs().open(json).await?;
    let parse = move || parse(BufReader::new(&mut blob.reader())).map_err(|error| error.to_string());
    let parsed = async_util::spawn_blocking(parse).await.map_err(|_| store::Error::Closed)?;
    parsed.map_err(|reason| store::Error::Damaged { id: format!("plan {json}"), reason })
}

/// The diff from the end of the run's plan, if it has a usable one.
pub async fn diff(store: &Records, run: &Run) -> Result<Option<PlanDiff>, store::Error> {
    let Some(digest) = run.plan.as_ref().and_then(|plan| plan.diff) else { return Ok(None) };
    let Some(json) = store::unless_lost(store.blobs().read(digest).await)? else { return Ok(None) };
    async_util::spawn_blocking(move || stored_diff::read(&json)).await.map_err(|_| store::Error::Closed)
}

/// Returns the run's planned changes, with secrets masked.
pub async fn masked_review(store: &Records, run: &Run) -> Result<Option<Review>, store::Error> {
    let Some(json) = run.plan.as_ref().and_then(store::PlanSummary::shown_json) else {
        return Ok(None);
    };
    read(store, json, |json| Review::read(json)).await.map(Some)
}

/// Returns the root module's variables in a plan.
pub async fn variables(store: &Records, json: Digest) -> Result<PlanVariables, store::Error> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Part {
        variables: BTreeMap<String, Json>,
        #[serde(rename = "configuration", alias = "root_module")]
        inner: Option<Box<Part>>,
    }
    let plan: Part = read(store, json, |json| serde_json::from_reader(json)).await?;
    let root_module = plan.inner.and_then(|configuration| configuration.inner).unwrap_or_default();
    Ok(PlanVariables { planned: plan.variables, declared: root_module.variables })
}
