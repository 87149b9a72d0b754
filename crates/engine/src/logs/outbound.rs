//! Masks what is sent to a forge or a chat, where it has more readers than its run, and stays.

use std::collections::BTreeSet;
use std::sync::Arc;

use mask::Mask;
use review::PlanDiff;
use store::{Records, Run};

use crate::context::Context;
use crate::logs::run_secrets::{self, Credentials};
use crate::logs::secrets;
use crate::run_data::stored_plan;

/// A run's own secrets, its workspace's, and those for pull requests. A run with the weaker environment knows only the last.
#[derive(Clone)]
pub struct OutboundMask(Option<Arc<Mask>>);

/// The values of one plan that are kept. A comment has room for fewer.
const MAX_VALUE_BYTES: usize = 512 << 10;

impl Context {
    pub(crate) async fn outbound_mask(&self, run: &Run) -> Result<OutboundMask, store::Error> {
        let registry = self.repositories.registry().await?;
        let config =
            registry.repositories.values().find_map(|one| Some(one.planning_workspace(run.workspace)?.1));
        let environment = config.and_then(|config| config.environment.as_ref());
        let mut texts: Vec<String> = environment
            .iter()
            .flat_map(|(_, sensitive)| sensitive.iter())
            .filter(|(name, value)| !runner::is_public_variable(name, value.expose()))
            .map(|(_, value)| value.expose().clone())
            .collect();
        texts.extend(secrets::of_workspace(self, &self.store.workspace(run.workspace).await?).await?);
        if run.state.is_final() {
            // Its own secrets are gone, and what it has stored may predate one of these.
            let read = match &run.plan {
                Some(plan) => BTreeSet::from_iter(plan.inputs.iter().map(|input| input.workspace)),
                None => registry.dependencies.parents(run.workspace).iter().copied().collect(),
            };
            for source in read {
                texts.extend(secrets::of_outputs(self, source, None).await?.texts);
            }
        } else {
            texts.extend(run_secrets::texts(self, run, Credentials::NotInPlan).await?);
        }
        Ok(OutboundMask(secrets::mask_of(texts).await.map(Arc::new)))
    }
}

impl OutboundMask {
    /// Masks the keys of an address.
    pub fn address(&self, address: &mut String) {
        *address = self.apply(std::mem::take(address), Mask::masked_address);
    }

    /// Masks an error or a report, and also whatever looks generated in it.
    pub fn message(&self, message: String) -> String {
        review::without_generated_words(&self.apply(message, Mask::masked))
    }

    fn apply(&self, text: String, masked: fn(&Mask, String) -> String) -> String {
        let mut text = self.0.iter().fold(text, |text, mask| masked(mask, text));
        // A mask's length would tell secrets apart.
        while text.contains("*****") {
            text = text.replace("*****", "****");
        }
        text
    }

    /// The diff of the run's plan, with or without its values. The plan is masked before it is compared, because a diff divides
    /// and decodes its values.
    pub async fn diff(&self, store: &Records, run: &Run, has_values: bool) -> Result<PlanDiff, store::Error> {
        if !has_values && let Some(mut diff) = stored_plan::diff(store, run).await? {
            diff.remove_values();
            // Only the key of an instance can still hold a secret.
            if !diff.addresses_mut().any(|address| address.contains('"')) {
                return Ok(diff);
            }
        }
        let Some((json, shown)) = run.plan.as_ref().and_then(|plan| plan.plan_json.zip(plan.shown_json()))
        else {
            return Ok(PlanDiff::default());
        };
        let plan = stored_plan::Reviewed::open(store.blobs(), shown, json).await?;
        let masks = self.clone();
        let diff = async_util::spawn_blocking(move || {
            masks.compare(&plan, has_values).map_err(|error| error.to_string())
        });
        let diff = diff.await.map_err(|_| store::Error::Closed)?;
        diff.map_err(|reason| store::Error::Damaged { id: format!("plan {json}"), reason })
    }

    fn compare(
        &self,
        plan: &stored_plan::Reviewed,
        has_values: bool,
    ) -> Result<PlanDiff, Box<dyn std::error::Error>> {
        if plan.size() > PlanDiff::MAX_PLAN_BYTES {
            let mut outline = PlanDiff::of_stream(|| plan.diff_reader(), plan.size())?;
            outline.remove_values();
            return Ok(outline);
        }
        let [original, mut masked] = plan.copies()?;
        let unmarked = Mask::of(&review::unmarked_credentials(&original));
        for mask in self.0.iter().map(Arc::as_ref).chain(&unmarked) {
            mask.apply_to_plan(&mut masked)?;
        }
        let max_bytes = if has_values { MAX_VALUE_BYTES } else { PlanDiff::MAX_DIFF_BYTES };
        let mut diff = PlanDiff::read_masked(&original, (masked != original).then_some(&masked), max_bytes)?;
        if !has_values {
            diff.remove_values();
        }
        Ok(diff)
    }
}
