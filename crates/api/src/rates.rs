//! Per-token rate limiting, so that a runaway script does not slow down other clients.
//!
//! Clients throttle themselves based on the headers: go-tfe, and hence the Terraform CLI, uses two thirds of the
//! advertised limit (docs/reference/api.md, "Headers").

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use axum::extract::{Request, State};
use axum::http::{HeaderName, HeaderValue, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use runner::protocol::{KEY_HEADER, PATH};

use crate::ApiState;
use crate::jsonapi::ApiError;

const SECOND: Duration = Duration::from_secs(1);

/// Expired windows are evicted once this many tokens are tracked.
const EVICTION_THRESHOLD: usize = 4096;

/// Request counts per token, in one-second windows.
#[derive(Debug, Default)]
struct Rates {
    /// Randomly seeded at startup, so that the stored hashes do not reveal tokens.
    keys: RandomState,
    seconds: Mutex<HashMap<u64, Window>>,
}

#[derive(Debug, Clone, Copy)]
struct Window {
    began: Instant,
    requests: u32,
}

/// A token's remaining quota.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Quota {
    /// Whether this request is within the limit.
    allowed: bool,
    /// The number of requests left in this window.
    remaining: u32,
    /// The time until the window resets.
    resets_in: Duration,
}

impl Rates {
    fn count(&self, token: &[u8], limit: u32, now: Instant) -> Quota {
        let mut seconds = self.seconds.lock().unwrap_or_else(PoisonError::into_inner);
        let is_over = |current: &Window| now.duration_since(current.began) >= SECOND;
        if seconds.len() >= EVICTION_THRESHOLD {
            seconds.retain(|_, current| !is_over(current));
        }
        let fresh = Window { began: now, requests: 0 };
        let current = seconds.entry(self.keys.hash_one(token)).or_insert(fresh);
        if is_over(current) {
            *current = fresh;
        }
        current.requests = current.requests.saturating_add(1);
        Quota {
            allowed: current.requests <= limit,
            remaining: limit.saturating_sub(current.requests),
            resets_in: SECOND.saturating_sub(now.duration_since(current.began)),
        }
    }
}

/// The state of the rate limiting middleware.
#[derive(Clone)]
pub(crate) struct RateLimiter {
    api: ApiState,
    rates: Arc<Rates>,
}

impl RateLimiter {
    pub(crate) fn new(api: ApiState) -> Self {
        Self { api, rates: Arc::default() }
    }
}

/// Enforces the per-token rate limit. Requests without a token are subject only to the connection limits.
pub(crate) async fn count(State(counted): State<RateLimiter>, request: Request, next: Next) -> Response {
    let Some(token) = request.headers().get(header::AUTHORIZATION) else { return next.run(request).await };
    let limit = counted.api.engine().config().server.max_requests_per_second;
    // The agents of a pool share a token, so count each separately.
    let agent = request.headers().get(KEY_HEADER).filter(|_| request.uri().path().starts_with(PATH));
    let caller = [token.as_bytes(), agent.map_or(&[], HeaderValue::as_bytes)].concat();
    let left = counted.rates.count(&caller, limit, Instant::now());
    let mut response =
        if left.allowed { next.run(request).await } else { ApiError::rate_limited(limit).into_response() };
    let headers = [
        (HeaderName::from_static("x-ratelimit-limit"), HeaderValue::from(limit)),
        (HeaderName::from_static("x-ratelimit-remaining"), HeaderValue::from(left.remaining)),
    ];
    response.headers_mut().extend(headers);
    if let Ok(reset) = HeaderValue::from_str(&format!("{:.3}", left.resets_in.as_secs_f64())) {
        response.headers_mut().insert(HeaderName::from_static("x-ratelimit-reset"), reset);
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_each_token_per_second() {
        let (rates, start) = (Rates::default(), Instant::now());
        let at = |millis| start + Duration::from_millis(millis);
        let left = |allowed, remaining, millis| Quota {
            allowed,
            remaining,
            resets_in: Duration::from_millis(millis),
        };
        assert_eq!(rates.count(b"one", 2, at(0)), left(true, 1, 1000));
        assert_eq!(rates.count(b"one", 2, at(400)), left(true, 0, 600));
        assert_eq!(rates.count(b"one", 2, at(999)), left(false, 0, 1));
        assert_eq!(rates.count(b"two", 2, at(999)), left(true, 1, 1000));
        assert_eq!(rates.count(b"one", 2, at(1000)), left(true, 1, 1000));
    }

    #[test]
    fn evicts_expired_windows() {
        let (rates, start) = (Rates::default(), Instant::now());
        for number in 0..EVICTION_THRESHOLD {
            rates.count(&number.to_be_bytes(), 1, start);
        }
        rates.count(b"later", 1, start + SECOND);
        assert_eq!(rates.seconds.lock().unwrap().len(), 1);
    }
}
