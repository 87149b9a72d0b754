//! One HTTP exchange with a forge.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hooks::Reach;
use jiff::{SignedDuration, Timestamp};
use reqwest::header::{ACCEPT, HeaderMap, LINK};
use reqwest::{Method, StatusCode, redirect};
use serde::de::DeserializeOwned;
use serde_json::Value;
use url::Url;
use vcs::Secret;

use crate::error::Error;

const TIMEOUT: Duration = Duration::from_secs(30);
const MAX_RESPONSE_BYTES: usize = 32 << 20;
/// For a rate limit that names no time.
const DEFAULT_PAUSE: SignedDuration = SignedDuration::from_mins(1);
const MAX_PAUSE: SignedDuration = SignedDuration::from_hours(1);

#[derive(Debug)]
pub(crate) struct Transport {
    http: Result<reqwest::Client, Error>,
    base: Url,
    paused_until: Mutex<Timestamp>,
}

pub(crate) struct Response {
    body: Vec<u8>,
    pub(crate) has_next_page: bool,
}

impl Response {
    pub(crate) fn json<T: DeserializeOwned>(&self) -> Result<T, Error> {
        // The error's own text could quote a token.
        serde_json::from_slice(&self.body)
            .map_err(|error| Error::Unexpected(format!("invalid JSON at column {}", error.column())))
    }
}

impl Transport {
    pub(crate) fn new(base: Url, reach: Option<Reach>) -> Self {
        let http = http_client::build(|builder| {
            let builder = builder.redirect(redirect::Policy::none()).timeout(TIMEOUT);
            match reach {
                Some(reach) => builder.dns_resolver(Arc::new(reach)),
                None => builder,
            }
        });
        Self { http: http.map_err(unreachable), base, paused_until: Mutex::new(Timestamp::MIN) }
    }

    /// `path` is already percent-encoded, and may have a query.
    pub(crate) async fn send(
        &self,
        method: &Method,
        path: &str,
        token: &Secret,
        body: Option<&Value>,
    ) -> Result<Response, Error> {
        let paused_until = || self.paused_until.lock().unwrap_or_else(PoisonError::into_inner);
        let until = *paused_until();
        if until > Timestamp::now() {
            return Err(Error::RateLimited(until));
        }
        let url = format!("{}/{path}", self.base.as_str().trim_end_matches('/'));
        let mut request = self.http.clone()?.request(method.clone(), url).bearer_auth(token.expose());
        if let Some(body) = body {
            request = request.json(body);
        }
        let mut response = request.header(ACCEPT, "application/json").send().await.map_err(unreachable)?;
        let status = response.status();
        if let Some(until) = rate_limit(status, response.headers(), Timestamp::now()) {
            *paused_until() = until;
            return Err(Error::RateLimited(until));
        }
        let has_next_page = has_next_page(response.headers());
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(unreachable)? {
            body.extend_from_slice(&chunk);
            if body.len() > MAX_RESPONSE_BYTES {
                return Err(Error::Unexpected(format!(
                    "more than {}",
                    text::bytes(MAX_RESPONSE_BYTES as u64)
                )));
            }
        }
        if status.is_success() {
            return Ok(Response { body, has_next_page });
        }
        let explained = serde_json::from_slice::<Value>(&body)
            .ok()
            .and_then(|json| Some(json.get("message")?.as_str()?.to_owned()));
        let message = explained.unwrap_or_else(|| status.canonical_reason().unwrap_or_default().to_owned());
        let message: String = message.replace(token.expose(), "***").chars().take(200).collect();
        Err(Error::Status {
            request: format!("{method} /{path}"),
            status: status.as_u16(),
            message: text::escaped(&message),
        })
    }
}

fn unreachable(error: reqwest::Error) -> Error {
    Error::Unreachable(text::innermost(&error.without_url()))
}

fn has_next_page(headers: &HeaderMap) -> bool {
    headers.get_all(LINK).iter().any(|link| link.to_str().is_ok_and(|link| link.contains("rel=\"next\"")))
        || headers.get("x-next-page").is_some_and(|page| !page.is_empty())
}

/// When requests may resume, if the response asks for a pause. GitHub does so with 403 too.
fn rate_limit(status: StatusCode, headers: &HeaderMap, now: Timestamp) -> Option<Timestamp> {
    let number = |name: &str| headers.get(name)?.to_str().ok()?.parse::<i64>().ok();
    let reset = number("ratelimit-reset")
        .or(number("x-ratelimit-reset").filter(|_| number("x-ratelimit-remaining") == Some(0)));
    let seconds = |reset: Option<i64>| {
        number("retry-after").or(reset.map(|reset| reset.saturating_sub(now.as_second())))
    };
    let pause = match status.as_u16() {
        429 => seconds(reset).map_or(DEFAULT_PAUSE, SignedDuration::from_secs),
        403 if number("ratelimit-reset").is_none() => SignedDuration::from_secs(seconds(reset)?),
        503 => SignedDuration::from_secs(seconds(None)?),
        _ => return None,
    };
    Some(now + pause.clamp(SignedDuration::from_secs(1), MAX_PAUSE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_limits_are_told_from_other_refusals() {
        let pause = |status: u16, headers: &[(&'static str, &str)]| {
            let headers =
                headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect();
            rate_limit(status.try_into().unwrap(), &headers, Timestamp::UNIX_EPOCH).map(Timestamp::as_second)
        };
        assert_eq!(pause(429, &[]), Some(60));
        assert_eq!(pause(429, &[("retry-after", "7"), ("ratelimit-reset", "90")]), Some(7));
        assert_eq!(pause(429, &[("retry-after", "9999999999999")]), Some(3600));
        assert_eq!(pause(403, &[("x-ratelimit-remaining", "0"), ("x-ratelimit-reset", "90")]), Some(90));
        assert_eq!(pause(403, &[("x-ratelimit-remaining", "5"), ("x-ratelimit-reset", "90")]), None);
        assert_eq!(pause(403, &[("ratelimit-reset", "90")]), None);
        assert_eq!(pause(200, &[("x-ratelimit-remaining", "0"), ("x-ratelimit-reset", "90")]), None);
    }
}
