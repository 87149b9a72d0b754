//! Authentication, redirects, rate limits and retries.

use std::cell::Cell;
use std::time::Duration;

use async_util::Backoff;
use bytes::Bytes;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderValue, LOCATION};
use reqwest::{Method, RequestBuilder, Response};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use url::Url;

use crate::error::{Error, Result};

pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_FAILURES: u32 = 9;
const BACKOFF: Backoff = Backoff { first: Duration::from_millis(50), max: Duration::from_secs(15) };
const MAX_REDIRECTS: usize = 5;
const MAX_THROTTLING: Duration = Duration::from_secs(15 * 60);
/// HCP Terraform's requests per second, until a response reports the limit.
const DEFAULT_RATE: f64 = 30.0;

/// An authenticated client for one server.
pub struct Api {
    name: &'static str,
    pub(super) base: Url,
    pub(super) token: String,
    authorization: HeaderValue,
    http: reqwest::Client,
    rate: Cell<f64>,
    next_turn: Cell<Instant>,
    is_enterprise: Cell<bool>,
}

/// Why one attempt failed.
pub(super) enum AttemptError {
    Throttled(Duration),
    Transient(String),
    Final(Error),
}

impl<E: Into<Error>> From<E> for AttemptError {
    fn from(error: E) -> Self {
        Self::Final(error.into())
    }
}

impl Api {
    /// Creates a client for the server to import from.
    ///
    /// # Errors
    /// If the URL or the token is malformed, or the token would cross the network unencrypted.
    pub fn source(address: &str, token: &str) -> Result<Self> {
        let api = Self::new("the source", address, token)?;
        if api.base.scheme() != "https" && !http_client::is_loopback(&api.base) {
            return Err(Error::Invalid("the source must use HTTPS, unless it is on this machine".into()));
        }
        Ok(api)
    }

    /// Creates a client for the daemon to import into.
    ///
    /// # Errors
    /// If the URL or the token is malformed.
    pub fn destination(address: &str, token: &str) -> Result<Self> {
        Self::new("Signalbox", address, token)
    }

    fn new(name: &'static str, address: &str, token: &str) -> Result<Self> {
        let invalid = |why: &str| Error::Invalid(format!("invalid address of {name}: {why}"));
        let base = Url::parse(&format!("{}/", address.trim_end_matches('/')));
        let base = base.map_err(|error| invalid(&error.to_string()))?;
        if !["http", "https"].contains(&base.scheme()) || base.authority().contains('@') {
            return Err(invalid("expected an HTTP or HTTPS URL without credentials"));
        }
        let token = token.trim().to_owned();
        let mut authorization = HeaderValue::try_from(format!("Bearer {token}"))
            .ok()
            .filter(|_| !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic()))
            .ok_or_else(|| Error::Invalid(format!("the token for {name} has invalid characters")))?;
        authorization.set_sensitive(true);
        let http = http_client::build(|builder| {
            let builder = builder.redirect(reqwest::redirect::Policy::none());
            let builder = builder.connect_timeout(Duration::from_secs(10));
            if http_client::is_loopback(&base) { builder.no_proxy() } else { builder }
        });
        let http = http.map_err(|error| invalid(&text::innermost(&error)))?;
        let (rate, next_turn) = (Cell::new(DEFAULT_RATE), Cell::new(Instant::now()));
        Ok(Self { name, base, token, authorization, http, rate, next_turn, is_enterprise: Cell::new(false) })
    }

    pub(crate) const fn name(&self) -> &'static str {
        self.name
    }

    /// Whether a response has identified the server as Terraform Enterprise.
    pub(crate) fn is_enterprise(&self) -> bool {
        self.is_enterprise.get()
    }

    /// Resolves a path below `/api/v2`, or a URL from a response.
    pub(crate) fn url(&self, reference: &str) -> Result<Url> {
        self.resolve(&self.resolve(&self.base, "api/v2/")?, reference)
    }

    pub(super) fn resolve(&self, from: &Url, reference: &str) -> Result<Url> {
        let is_allowed = |url: &Url| {
            url.scheme() == "https"
                || url.origin() == self.base.origin()
                || (http_client::is_loopback(url) && http_client::is_loopback(&self.base))
        };
        let refused = || Error::Check(format!("{} returned an invalid or unencrypted URL", self.name));
        from.join(reference).ok().filter(is_allowed).ok_or_else(refused)
    }

    pub(super) fn request(&self, method: Method, url: &Url) -> RequestBuilder {
        let request = self.http.request(method, url.clone());
        if url.origin() == self.base.origin() {
            request.header(AUTHORIZATION, self.authorization.clone())
        } else {
            request
        }
    }

    /// Sends a GET, and follows its redirects.
    pub(super) async fn follow(&self, url: &Url, accept: &str) -> Result<Response, AttemptError> {
        let mut url = url.clone();
        for _ in 0..=MAX_REDIRECTS {
            let request = self.request(Method::GET, &url).header("accept", accept);
            let response = self.send(request, RESPONSE_TIMEOUT).await?;
            match response.headers().get(LOCATION).and_then(|location| location.to_str().ok()) {
                Some(location) if response.status().is_redirection() => url = self.resolve(&url, location)?,
                _ => return Ok(response),
            }
        }
        Err(Error::Check(format!("{} redirected too often", self.name)).into())
    }

    pub(super) async fn send(
        &self,
        request: RequestBuilder,
        limit: Duration,
    ) -> Result<Response, AttemptError> {
        while Instant::now() < self.next_turn.get() {
            sleep_until(self.next_turn.get()).await;
        }
        // The limit is per user, so a fifth is left for that user's other clients.
        self.next_turn.set(Instant::now() + Duration::from_secs_f64(1.25 / self.rate.get()));
        let response = with_timeout(limit, request.send()).await?;
        if let Some(rate) = number(response.headers(), "x-ratelimit-limit").filter(|rate| *rate >= 1.0) {
            self.rate.set(rate);
        }
        if response.headers().get("tfp-appname").is_some_and(|name| name == "Terraform Enterprise") {
            self.is_enterprise.set(true);
        }
        match response.status().as_u16() {
            429 => Err(AttemptError::Throttled(requested_pause(response.headers()))),
            408 | 500 | 502..=504 => Err(AttemptError::Transient(response.status().to_string())),
            _ => Ok(response),
        }
    }

    /// Repeats an attempt. A failed one may have taken effect, so callers must tolerate a duplicate.
    pub(super) async fn retry<T>(
        &self,
        action: &str,
        attempt: impl AsyncFn() -> Result<T, AttemptError>,
    ) -> Result<T> {
        let (mut failures, mut throttled) = (0, Duration::ZERO);
        let cause = loop {
            match Box::pin(attempt()).await {
                Ok(value) => return Ok(value),
                Err(AttemptError::Final(error)) => return Err(error),
                Err(AttemptError::Throttled(pause)) => {
                    throttled += pause;
                    if throttled >= MAX_THROTTLING {
                        break "rate-limited for 15 minutes or more".to_owned();
                    }
                    self.next_turn.set(self.next_turn.get().max(Instant::now() + pause));
                }
                Err(AttemptError::Transient(cause)) if failures == MAX_FAILURES => break cause,
                Err(AttemptError::Transient(_)) => {
                    sleep(BACKOFF.pause(failures)).await;
                    failures += 1;
                }
            }
        };
        Err(Error::Unavailable(format!("{} is unavailable ({action}): {cause}", self.name)))
    }
}

pub(super) async fn next_chunk(response: &mut Response) -> Result<Option<Bytes>, AttemptError> {
    with_timeout(RESPONSE_TIMEOUT, response.chunk()).await
}

async fn with_timeout<T>(
    limit: Duration,
    step: impl Future<Output = reqwest::Result<T>>,
) -> Result<T, AttemptError> {
    let result = timeout(limit, step).await.map_err(|_| AttemptError::Transient("timed out".into()))?;
    result.map_err(|error| AttemptError::Transient(text::innermost(&error.without_url())))
}

fn number(headers: &HeaderMap, name: &str) -> Option<f64> {
    headers.get(name)?.to_str().ok()?.parse().ok().filter(|number: &f64| number.is_finite())
}

fn requested_pause(headers: &HeaderMap) -> Duration {
    http_client::requested_pause(headers, MAX_THROTTLING).unwrap_or(Duration::from_secs(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_are_bounded() {
        for (value, millis) in [("0.25", 250), ("-1", 20), ("NaN", 1000), ("1e300", 900_000)] {
            let mut headers = HeaderMap::new();
            headers.insert("x-ratelimit-reset", HeaderValue::from_static(value));
            assert_eq!(requested_pause(&headers).as_millis(), millis, "{value}");
        }
    }

    /// Sends no request.
    #[test]
    fn unencrypted_urls_are_refused() {
        assert!(Api::source("http://tfe.invalid", "token").is_err());
        let api = Api::source("https://tfe.invalid", "token").unwrap();
        assert!(api.url("https://blobs.invalid/secret").is_ok());
        assert!(!api.url("http://tfe.invalid/secret").unwrap_err().to_string().contains("secret"));
    }
}
