//! How many follow logs. A crowd gets its lines in larger pieces, so that watching runs does not take the processors from them.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

/// So many get each line as it is written.
const AT_ONCE: usize = 100;
const FOR_EACH_FURTHER: Duration = Duration::from_millis(10);
const LONGEST: Duration = Duration::from_secs(1);

/// All who follow a log, and the moment from which their pauses are counted.
pub(crate) struct Followers(Arc<Instant>);

impl Default for Followers {
    fn default() -> Self {
        Self(Arc::new(Instant::now()))
    }
}

/// One of them, as long as it is kept.
pub(crate) struct Following(Arc<Instant>);

impl Followers {
    pub(crate) fn join(&self) -> Following {
        Following(Arc::clone(&self.0))
    }
}

impl Following {
    /// Waits while lines are gathered. The pauses of all end together, so that the daemon wakes up once for them.
    pub(crate) async fn gathered(&self) {
        if let Some(pause) = self.pause() {
            let gone = self.0.elapsed().as_nanos() % pause.as_nanos();
            sleep(pause.saturating_sub(Duration::from_nanos(u64::try_from(gone).unwrap_or_default()))).await;
        }
    }

    /// From one piece to the next, if lines are gathered.
    fn pause(&self) -> Option<Duration> {
        let further = (Arc::strong_count(&self.0) - 1).saturating_sub(AT_ONCE);
        let pause = FOR_EACH_FURTHER.saturating_mul(u32::try_from(further).unwrap_or(u32::MAX));
        (further > 0).then_some(pause.min(LONGEST))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_comes_and_goes_with_the_crowd() {
        let (followers, mut all) = (Followers::default(), Vec::new());
        for (count, pause) in [(100, None), (101, Some(10)), (150, Some(500)), (4000, Some(1000)), (1, None)]
        {
            all.resize_with(count, || followers.join());
            assert_eq!(all[0].pause(), pause.map(Duration::from_millis), "{count}");
        }
    }
}
