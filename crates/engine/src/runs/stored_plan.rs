//! Reads the JSON of stored plans.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::{BufReader, Read};

use futures::future::OptionFuture;
use review::{Json, MaskedPlan, PlanDiff, Review};
use serde::Deserialize;
use store::{Digest, Run};

use crate::context::Context;

/// The root module's variables in a plan, by name.
#[derive(Default)]
pub struct PlanVariables {
    /// The planned values, each an object with a `value`.
    pub planned: BTreeMap<String, Json>,
    /// The variable declarations.
    pub declared: BTreeMap<String, Json>,
}

impl Context {
    /// Parses a plan's JSON on a thread that may block.
    pub(crate) async fn read_plan<T: Send + 'static, E: Display>(
        &self,
        json: Digest,
        parse: impl FnOnce(BufReader<&mut dyn Read>) -> Result<T, E> + Send + 'static,
    ) -> Result<T, store::Error> {
        let blob = self.store.blobs().open(json).await?;
        let parse = move || parse(BufReader::new(&mut blob.reader())).map_err(|error| error.to_string());
        let parsed = async_util::spawn_blocking(parse).await.map_err(|_| store::Error::Closed)?;
        parsed.map_err(|reason| store::Error::Damaged { id: format!("plan {json}"), reason })
    }

    /// Returns the run's planned changes, with secrets masked.
    pub(crate) async fn masked_review(&self, run: &Run) -> Result<Option<Review>, store::Error> {
        let Some(json) = run.plan.as_ref().and_then(store::PlanSummary::shown_json) else {
            return Ok(None);
        };
        self.read_plan(json, |json| Review::read(json)).await.map(Some)
    }

    /// Returns the diff of the run's plan, with secrets masked. Empty if it has no plan.
    pub(crate) async fn masked_diff(&self, run: &Run) -> Result<PlanDiff, store::Error> {
        let Some((json, masked)) =
            run.plan.as_ref().and_then(|plan| Some((plan.plan_json?, plan.masked_plan_json)))
        else {
            return Ok(PlanDiff::default());
        };
        let blobs = self.store.blobs();
        let (original, masked) = (
            blobs.open(json).await?,
            OptionFuture::from(masked.map(|json| blobs.open(json))).await.transpose()?,
        );
        let diff = async_util::spawn_blocking(move || match &masked {
            Some(masked) => {
                let open = || BufReader::new(MaskedPlan::new(original.reader(), masked.reader()).for_diff());
                PlanDiff::of_stream(open, original.len())
            }
            None => PlanDiff::of_stream(|| BufReader::new(original.reader()), original.len()),
        });
        let diff = diff.await.map_err(|_| store::Error::Closed)?;
        diff.map_err(|error| store::Error::Damaged { id: format!("plan {json}"), reason: error.to_string() })
    }

    pub(crate) async fn plan_variables(&self, json: Digest) -> Result<PlanVariables, store::Error> {
        #[derive(Default, Deserialize)]
        #[serde(default)]
        struct Part {
            variables: BTreeMap<String, Json>,
            #[serde(rename = "configuration", alias = "root_module")]
            inner: Option<Box<Part>>,
        }
        let plan: Part = self.read_plan(json, |json| serde_json::from_reader(json)).await?;
        let root_module = plan.inner.and_then(|configuration| configuration.inner).unwrap_or_default();
        Ok(PlanVariables { planned: plan.variables, declared: root_module.variables })
    }
}
