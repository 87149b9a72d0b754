//! Publishes why a run makes no progress.

use std::time::Duration;

use lifecycle::readiness::Stall;
use store::Run;
use tokio::time::Instant;

use crate::context::Context;

/// Shorter faults are only logged.
const REPORT_AFTER: Duration = Duration::from_secs(10);
/// Longer than the longest pause between retries.
const RESOLVED_AFTER: Duration = Duration::from_secs(40);

/// The faults that were seen in one version of a run.
#[derive(Default)]
pub(super) struct Stalls {
    version: i64,
    of_driver: Option<(Instant, Stall)>,
    pub(super) of_agent: Option<Stall>,
}

impl Stalls {
    pub(super) fn driver_failed(&mut self, context: &Context, error: &impl ToString, failing_for: Duration) {
        if failing_for >= REPORT_AFTER {
            let stall =
                Stall { machine: context.machine().to_owned(), cause: text::escaped(&error.to_string()) };
            self.of_driver = Some((Instant::now(), stall));
        }
    }

    /// Stores the current fault in the run's record, if it has changed.
    pub(super) async fn publish(&mut self, context: &Context, run: &Run) {
        if self.version != run.version {
            // The next turn shows whether the fault remains.
            *self = Self { version: run.version, ..Self::default() };
            return;
        }
        let of_driver = self.of_driver.as_ref().filter(|(at, _)| at.elapsed() < RESOLVED_AFTER);
        let stall = of_driver.map(|(_, stall)| stall).or(self.of_agent.as_ref());
        if stall != run.stall.as_deref()
            && let Err(error) = context.store.set_stall(run, stall.cloned()).await
        {
            tracing::warn!(%error, "cannot record why the run waits");
        }
    }
}
