//! Batches log output when many clients follow logs, so that streaming does not starve runs of CPU.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

/// Up to this many followers receive output without batching.
const MAX_UNBATCHED: usize = 100;
const DELAY_PER_FOLLOWER: Duration = Duration::from_millis(10);
const MAX_DELAY: Duration = Duration::from_secs(1);

/// Counts log followers through the `Arc`'s reference count. Batch intervals are aligned to the instant.
pub(crate) struct Followers(Arc<Instant>);

impl Default for Followers {
    fn default() -> Self {
        Self(Arc::new(Instant::now()))
    }
}

/// A guard that counts as one follower until dropped.
pub(crate) struct FollowerGuard(Arc<Instant>);

impl Followers {
    pub(crate) fn join(&self) -> FollowerGuard {
        FollowerGuard(Arc::clone(&self.0))
    }
}

impl FollowerGuard {
    /// Waits for the next batch. All followers share the deadline, so the daemon wakes up only once.
    pub(crate) async fn next_batch(&self) {
        if let Some(pause) = self.pause() {
            let gone = self.0.elapsed().as_nanos() % pause.as_nanos();
            sleep(pause.saturating_sub(Duration::from_nanos(u64::try_from(gone).unwrap_or_default()))).await;
        }
    }

    /// Returns the batch interval, or `None` if output is not batched.
    fn pause(&self) -> Option<Duration> {
        let further = (Arc::strong_count(&self.0) - 1).saturating_sub(MAX_UNBATCHED);
        let pause = DELAY_PER_FOLLOWER.saturating_mul(u32::try_from(further).unwrap_or(u32::MAX));
        (further > 0).then_some(pause.min(MAX_DELAY))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batch_interval_scales_with_follower_count() {
        let (followers, mut all) = (Followers::default(), Vec::new());
        for (count, pause) in [(100, None), (101, Some(10)), (150, Some(500)), (4000, Some(1000)), (1, None)]
        {
            all.resize_with(count, || followers.join());
            assert_eq!(all[0].pause(), pause.map(Duration::from_millis), "{count}");
        }
    }
}
