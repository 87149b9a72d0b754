//! Detects requests that make no progress. A daemon that hangs does not close its connections.

use std::pin::pin;
use std::time::Duration;

use tokio::time::timeout;

/// How long the first attempt at a request may make no progress.
pub(crate) const LIMIT: Duration = Duration::from_secs(60);

/// Returns `None` if `progress` stays the same for a whole `limit`.
pub(crate) async fn watch<T, P: PartialEq>(
    limit: Duration,
    progress: impl Fn() -> P,
    request: impl Future<Output = T>,
) -> Option<T> {
    let mut request = pin!(request);
    loop {
        let before = progress();
        match timeout(limit, &mut request).await {
            Ok(done) => return Some(done),
            Err(_) if progress() == before => return None,
            Err(_) => {}
        }
    }
}

/// Repeats an attempt that returns `None`. Its limit doubles each time, because the daemon may only be slow: it packs or
/// stores a file before it replies.
pub(crate) async fn retry<T, F: Future<Output = Option<T>>>(attempt: impl Fn(Duration) -> F) -> T {
    let mut limit = LIMIT;
    loop {
        if let Some(done) = attempt(limit).await {
            return done;
        }
        tracing::warn!(?limit, "a request to the daemon made no progress; retrying");
        limit = limit.saturating_mul(2);
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn times_out_only_without_progress() {
        let began = Instant::now();
        assert_eq!(watch(LIMIT, || began.elapsed().min(LIMIT * 10), pending::<()>()).await, None);
        assert_eq!(began.elapsed(), LIMIT * 11);
    }

    #[tokio::test(start_paused = true)]
    async fn retries_slow_request_with_longer_timeout() {
        let began = Instant::now();
        retry(|limit| watch(limit, || (), sleep(LIMIT * 3))).await;
        assert_eq!(began.elapsed(), LIMIT * (1 + 2 + 3));
    }
}
