//! Keeps a retry from replacing a resource a second time.

use std::collections::HashSet;

use lifecycle::{Stage, State};
use store::Run;

use crate::context::Context;
use crate::logs::log;
use crate::state::apply_log::{self, Progress};

const MAX_LOG_BYTES: u64 = 64 << 20;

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
        let Some(log) = log::open(self, original, Stage::Apply).await? else { return Ok(()) };
        let read = async_util::spawn_blocking(move || {
            let text = log.read(0, MAX_LOG_BYTES).unwrap_or_default();
            let progress = apply_log::read(text.as_slice(), |_| true).progress.into_iter();
            let created = progress.filter(|(_, progress)| matches!(progress, Progress::Created { .. }));
            HashSet::<String>::from_iter(created.map(|(instance, _)| instance))
        });
        let created = read.await.map_err(|_| store::Error::Closed)?;
        let was_asked_for = |address: &String| original.options.plan.replace_addrs.contains(address);
        addresses
            .retain(|address| !(was_asked_for(address) && created.iter().any(|one| is_same(address, one))));
        Ok(())
    }
}
