//! A memory budget shared by all requests.
//!
//! Small requests bypass the budget. A request that loads a large document first waits for a share, so memory use is
//! bounded regardless of the number of clients. The share is released once the response is built. Large responses are
//! on disk by then ([`spool`](crate::spool)), so a slow reader cannot hold a share.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::jsonapi::{ApiError, Result};

/// The total budget in bytes.
const TOTAL: u64 = 64 << 20;
/// The size of a permit.
const UNIT: u64 = 1024;
/// How long a request waits for a share.
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(30);

/// A semaphore over the memory available to requests.
#[derive(Clone)]
pub(crate) struct Budget {
    permits: Arc<Semaphore>,
    timeout: Duration,
}

/// A reservation from the [`Budget`], released on drop.
pub(crate) struct Share(OwnedSemaphorePermit);

tokio::task_local! {
    /// The shares that the current request holds until its response is built.
    static HELD: RefCell<Vec<Share>>;
}

/// Runs a request's future, then releases its shares.
pub(crate) async fn request<F: Future>(work: F) -> F::Output {
    HELD.scope(RefCell::default(), work).await
}

impl Default for Budget {
    fn default() -> Self {
        Self::new(ACQUIRE_TIMEOUT)
    }
}

/// Releases the current request's shares early.
pub(crate) fn release() {
    let _ = HELD.try_with(|held| held.borrow_mut().clear());
}

fn units(bytes: u64) -> u32 {
    u32::try_from(bytes.clamp(1, TOTAL).div_ceil(UNIT)).unwrap_or(u32::MAX)
}

impl Budget {
    fn new(timeout: Duration) -> Self {
        let all = usize::try_from(TOTAL / UNIT).unwrap_or(usize::MAX);
        Self { permits: Arc::new(Semaphore::new(all)), timeout }
    }

    /// Reserves `bytes`, capped at the whole budget.
    ///
    /// # Errors
    /// 503 on timeout, and 422 if the request's shares together would exceed the budget.
    pub(crate) async fn take(&self, bytes: u64) -> Result<Share> {
        let wanted = units(bytes);
        let held = HELD.try_with(|held| held.borrow().iter().map(|share| share.0.num_permits()).sum());
        let held: usize = held.unwrap_or_default();
        if held + wanted as usize > units(TOTAL) as usize {
            return Err(ApiError::not_supported(
                "the response would be too large; use a smaller page[size], or leave out include",
            ));
        }
        let taken = tokio::time::timeout(self.timeout, self.permits.clone().acquire_many_owned(wanted)).await;
        match taken {
            Ok(Ok(permit)) => Ok(Share(permit)),
            Ok(Err(_)) | Err(_) => Err(ApiError::busy()),
        }
    }
}

impl Share {
    /// Shrinks the share to `bytes` and holds it until the response is built.
    pub(crate) fn hold(mut self, bytes: u64) {
        let more = self.0.num_permits().saturating_sub(units(bytes) as usize);
        drop(self.0.split(more));
        // Outside a request, the share is released immediately.
        let _ = HELD.try_with(|held| held.borrow_mut().push(self));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn share_is_released_when_request_ends() {
        let budget = Budget::new(Duration::from_millis(10));
        request(async {
            budget.take(10 * TOTAL).await.unwrap().hold(TOTAL / 2);
            assert_eq!(request(budget.take(TOTAL)).await.err(), Some(ApiError::busy()));
            assert!(request(budget.take(TOTAL / 2)).await.is_ok());
            // Waiting would deadlock on the request's own share.
            assert_eq!(budget.take(TOTAL).await.err().map(|error| error.status().as_u16()), Some(422));
            release();
            assert!(budget.take(TOTAL).await.is_ok());
        })
        .await;
        assert!(request(budget.take(TOTAL)).await.is_ok());
    }
}
