//! Deprecated names, which existing programs still use.

use std::convert::Infallible;
use std::time::Duration;

use crate::{Client, PlanFingerprint, Run};

/// Deprecated name of [`LogPosition`](crate::LogPosition).
// A type alias would break `use LogPlace::At`.
pub use crate::LogPosition as LogPlace;

/// Deprecated name of [`PlanFingerprint`].
#[deprecated(note = "renamed to `PlanFingerprint`")]
pub type Shown = PlanFingerprint;

impl Client {
    /// Deprecated name of [`Self::in_process`].
    #[deprecated(note = "renamed to `in_process`")]
    #[must_use]
    pub fn within<S, B>(self, service: S) -> Self
    where
        S: tower::Service<http::Request<reqwest::Body>, Response = http::Response<B>, Error = Infallible>
            + Clone
            + Send
            + Sync
            + 'static,
        S::Future: Send,
        B: http_body::Body<Data = bytes::Bytes> + Send + 'static,
        B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        self.in_process(service)
    }

    /// Deprecated name of [`Self::with_reconnect_timeout`].
    #[deprecated(note = "renamed to `with_reconnect_timeout`")]
    #[must_use]
    pub fn with_patience(self, timeout: Duration) -> Self {
        self.with_reconnect_timeout(timeout)
    }
}

impl Run {
    /// Deprecated name of [`Self::awaits_user`].
    #[deprecated(note = "renamed to `awaits_user`")]
    pub fn waits_for_person(&self) -> bool {
        self.awaits_user()
    }
}
