//! Tokio's spawn functions with boxed arguments, so that its task code is compiled per result type instead of per call.

use std::pin::Pin;

use tokio::task::JoinHandle;

/// Like [`tokio::spawn`].
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    let future: Pin<Box<dyn Future<Output = T> + Send>> = Box::pin(future);
    tokio::spawn(future)
}

/// Like [`tokio::task::spawn_blocking`], for callers that do not wait, or that treat a panic as an error.
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    let work: Box<dyn FnOnce() -> T + Send> = Box::new(work);
    tokio::task::spawn_blocking(work)
}

/// Runs `work` on the blocking pool, and continues its panic in the caller. Dropping the future does not cancel it.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match spawn_blocking(work).await.map_err(tokio::task::JoinError::try_into_panic) {
        Ok(value) => value,
        Err(Ok(panic)) => std::panic::resume_unwind(panic),
        // The runtime is shutting down, so this future is never polled again.
        Err(Err(_)) => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn panic_reaches_the_caller() {
        assert_eq!(blocking(|| 1).await, 1);
        let failed = spawn(blocking(|| panic!("out of range"))).await.unwrap_err();
        assert_eq!(failed.into_panic().downcast_ref(), Some(&"out of range"));
    }
}
