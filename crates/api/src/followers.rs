//! How many follow logs. A crowd gets its lines in larger pieces, so that watching runs does not take the processors from them.

use std::sync::Arc;
use std::time::Duration;

/// So many get each line as it is written.
const AT_ONCE: usize = 100;
const FOR_EACH_FURTHER: Duration = Duration::from_millis(10);
const LONGEST: Duration = Duration::from_secs(1);

/// All who follow a log.
#[derive(Default)]
pub(crate) struct Followers(Arc<()>);

/// One of them, as long as it is kept.
pub(crate) struct Following(Arc<()>);

impl Followers {
    pub(crate) fn join(&self) -> Following {
        Following(Arc::clone(&self.0))
    }
}

impl Following {
    /// For how long lines are gathered after a piece was sent, if they are.
    pub(crate) fn pause(&self) -> Option<Duration> {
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
