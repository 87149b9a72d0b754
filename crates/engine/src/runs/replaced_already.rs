//! Keeps a retry from replacing a resource a second time.

use std::collections::HashSet;

use lifecycle::State;
use store::Run;

use crate::context::Context;
use crate::state::apply_log::{self, Progress};

/// Terraform accepts spaces around the key of an address, and logs it without them.
fn is_same(address: &str, instance: &str) -> bool {
    address.replace(' ', "") == instance.replace(' ', "")
}

impl Context {
    /// Removes the addresses that the unsuccessful apply of `original` has replaced. Whoever repeats a successful run wants all of it.
    pub(super) async fn omit_replaced(
        &self,
        original: &Run,
        addresses: &mut Vec<String>,
    ) -> Result<(), store::Error> {
        if addresses.is_empty() || !original.has_launched_apply() || original.state == State::Applied {
            return Ok(());
        }
        let progress = apply_log::of_run(self, original).await?.progress.into_iter();
        let created = progress.filter(|(_, progress)| matches!(progress, Progress::Created { .. }));
        let created = HashSet::<String>::from_iter(created.map(|(instance, _)| instance));
        let was_asked_for = |address: &String| original.options.plan.replace_addrs.contains(address);
        addresses
            .retain(|address| !(was_asked_for(address) && created.iter().any(|one| is_same(address, one))));
        Ok(())
    }
}
