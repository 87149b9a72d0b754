//! One HTTP exchange with a forge.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use reqwest::header::{ACCEPT, ETAG, HeaderMap, HeaderValue, IF_NONE_MATCH, LINK, LOCATION};
use reqwest::{Method, StatusCode, redirect};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::Instant;
use url::Url;
use vcs_types::Secret;
use webhooks::EgressPolicy;

use crate::clock::Clock;
use crate::error::Error;
use crate::graphql;
use crate::quota::{Cost, Limit, Quota};

const TIMEOUT: Duration = Duration::from_secs(30);
const MAX_RESPONSE_BYTES: usize = 32 << 20;
const MAX_REDIRECTS: usize = 3;
const MAX_MESSAGE_CHARS: usize = 300;

#[derive(Debug)]
pub(crate) struct Transport {
    http: Result<reqwest::Client, Error>,
    /// The API's base URL, with a trailing slash.
    base: String,
    pub(crate) quota: Arc<Quota>,
    pub(crate) clock: Clock,
}

#[derive(Clone, Copy)]
pub(crate) enum Request<'a> {
    Get,
    /// A GET without the token.
    Anonymous,
    /// A conditional GET with this ETag.
    Revalidate(&'a HeaderValue),
    Write(&'a Method, &'a Value),
    /// A GraphQL query, which is sent with POST but writes nothing.
    Query(&'a Value),
}

pub(crate) struct Response {
    status: StatusCode,
    headers: HeaderMap,
    body: Vec<u8>,
    /// The path, without its query, to which the request was redirected.
    pub(crate) moved_to: Option<String>,
}

impl Response {
    pub(crate) fn json<T: DeserializeOwned>(&self) -> Result<T, Error> {
        // The error's own text could quote a token.
        serde_json::from_slice(&self.body)
            .map_err(|error| Error::Unexpected(format!("invalid JSON at column {}", error.column())))
    }

    pub(crate) fn is_unmodified(&self) -> bool {
        self.status == StatusCode::NOT_MODIFIED
    }

    pub(crate) fn etag(&self) -> Option<HeaderValue> {
        self.headers.get(ETAG).cloned()
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// The length of a whole list, on Gitea.
    pub(crate) fn total_count(&self) -> Option<usize> {
        self.header("x-total-count")?.parse().ok()
    }

    pub(crate) fn has_next_page(&self) -> bool {
        let is_next = |link: &HeaderValue| link.to_str().is_ok_and(|link| link.contains("rel=\"next\""));
        self.headers.get_all(LINK).iter().any(is_next)
            || self.headers.get("x-next-page").is_some_and(|page| !page.is_empty())
    }

    fn explanation(&self) -> String {
        explanation(&self.body)
            .unwrap_or_else(|| self.status.canonical_reason().unwrap_or_default().to_owned())
    }
}

impl Transport {
    pub(crate) fn new(base: &Url, reach: Option<EgressPolicy>, quota: Arc<Quota>) -> Self {
        let http = http_client::build(|builder| {
            let builder = builder.redirect(redirect::Policy::none()).timeout(TIMEOUT);
            match reach {
                Some(reach) => builder.dns_resolver(Arc::new(reach)),
                None => builder,
            }
        });
        let base = format!("{}/", base.as_str().trim_end_matches('/'));
        Self { http: http.map_err(unreachable), base, quota, clock: Clock::default() }
    }

    /// Returns a transport that shares this connection pool, but uses another quota.
    pub(crate) fn with_quota(&self, quota: Arc<Quota>) -> Self {
        Self { http: self.http.clone(), base: self.base.clone(), quota, clock: Clock::default() }
    }

    /// `path` is already percent-encoded, and may have a query.
    pub(crate) async fn send(
        &self,
        request: Request<'_>,
        path: &str,
        token: &Secret,
    ) -> Result<Response, Error> {
        let mut response = self.exchange(request, path, token).await?;
        for _ in 0..MAX_REDIRECTS {
            let is_redirect = matches!(response.status.as_u16(), 301 | 302 | 307 | 308);
            let location = response.headers.get(LOCATION).filter(|_| is_redirect);
            let Some(target) = location.and_then(|location| below(&self.base, location.to_str().ok()?))
            else {
                break;
            };
            response = self.exchange(request, &target, token).await?;
            response.moved_to = target.split('?').next().map(str::to_owned);
        }
        if response.status.is_success() || response.is_unmodified() {
            return Ok(response);
        }
        let method = match request {
            Request::Get | Request::Anonymous | Request::Revalidate(_) => "GET",
            Request::Write(method, _) => method.as_str(),
            Request::Query(_) => "POST",
        };
        Err(Error::Status {
            request: format!("{method} /{path}"),
            status: response.status.as_u16(),
            message: quoted(&response.explanation(), token),
        })
    }

    /// The data in the response to a query that was sent with `token`.
    pub(crate) fn data_of(&self, response: &Response, token: &Secret) -> Result<Value, Error> {
        graphql::data(response.json()?).map_err(|graphql::Failure { message, is_permanent }| {
            let now = Timestamp::now();
            match Limit::read(response.status.as_u16(), &response.headers, &message, now) {
                Some(limit) => Error::RateLimited(self.quota.queries.start(limit, now)),
                None => Error::Query { message: quoted(&message, token), is_permanent },
            }
        })
    }

    async fn exchange(&self, request: Request<'_>, path: &str, token: &Secret) -> Result<Response, Error> {
        let (http, url) = (self.http.clone()?, format!("{}{path}", self.base));
        let builder = match request {
            Request::Get | Request::Anonymous => http.get(url),
            Request::Revalidate(etag) => http.get(url).header(IF_NONE_MATCH, etag),
            Request::Query(body) => http.post(url).json(body),
            Request::Write(method, body) => http.request(method.clone(), url).json(body),
        };
        let builder = builder.header(ACCEPT, "application/json");
        let builder =
            if matches!(request, Request::Anonymous) { builder } else { builder.bearer_auth(token.expose()) };
        let cost = match request {
            Request::Get | Request::Anonymous | Request::Revalidate(_) => Cost::Read,
            Request::Query(_) => Cost::Query,
            Request::Write(..) => Cost::Write,
        };
        let is_refused = |response: &Response| response.status.is_client_error();
        self.quota.spend(cost, Box::pin(self.receive(builder)), is_refused).await
    }

    async fn receive(&self, request: reqwest::RequestBuilder) -> Result<Response, Error> {
        let sent_at = Instant::now();
        let mut response = request.send().await.map_err(unreachable)?;
        let (status, headers, mut body) = (response.status(), response.headers().clone(), Vec::new());
        while let Some(chunk) = response.chunk().await.map_err(unreachable)? {
            body.extend_from_slice(&chunk);
            if body.len() > MAX_RESPONSE_BYTES {
                return Err(Error::Unexpected(format!(
                    "more than {}",
                    text::bytes(MAX_RESPONSE_BYTES as u64)
                )));
            }
        }
        let (response, now) = (Response { status, headers, body, moved_to: None }, Timestamp::now());
        // An error page may be a proxy's.
        if let Some(date) =
            response.header("date").filter(|_| status.is_success() || response.is_unmodified())
        {
            self.clock.observe(date, sent_at);
        }
        if !status.is_success()
            && let Some(limit) = Limit::read(status.as_u16(), &response.headers, &response.explanation(), now)
        {
            return Err(Error::RateLimited(self.quota.requests.start(limit, now)));
        }
        Ok(response)
    }
}

/// The forge's words, made safe for an error message.
fn quoted(message: &str, token: &Secret) -> String {
    text::escaped(&String::from_iter(message.replace(token.expose(), "***").chars().take(MAX_MESSAGE_CHARS)))
}

fn unreachable(error: reqwest::Error) -> Error {
    Error::Unreachable(text::innermost(&error.without_url()))
}

/// The path of a redirect's target, if that is below the API's URL.
fn below(base: &str, location: &str) -> Option<String> {
    Some(Url::parse(base).ok()?.join(location).ok()?.as_str().strip_prefix(base)?.to_owned())
}

/// The reason in an error document. GitLab's `message` can be an object, and its OAuth errors have none.
fn explanation(body: &[u8]) -> Option<String> {
    let document: Value = serde_json::from_slice(body).ok()?;
    let parts = ["message", "error", "error_description", "errors"].map(|name| match &document[name] {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    });
    Some(parts.into_iter().flatten().collect::<Vec<_>>().join(": ")).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirects_stay_below_api() {
        let target = |location| below("https://git.example/api/v3/", location);
        for inside in ["https://git.example/api/v3/repositories/1?page=2", "/api/v3/repositories/1?page=2"] {
            assert_eq!(target(inside).as_deref(), Some("repositories/1?page=2"));
        }
        for outside in [
            "http://git.example/api/v3/x",
            "https://git.example:8443/api/v3/x",
            "https://git.example@other.example/api/v3/x",
            "//other.example/api/v3/x",
            "/api/v3/%2e%2e/x",
            "/api/v30/x",
        ] {
            assert_eq!(target(outside), None, "{outside}");
        }
    }

    #[tokio::test]
    async fn limit_of_graphql_pauses_only_queries() {
        let quota = Arc::new(Quota::default());
        let transport = Transport::new(&"http://127.0.0.1/".parse().unwrap(), None, quota.clone());
        let answer = |body: &str| {
            let response = Response {
                status: StatusCode::OK,
                headers: HeaderMap::new(),
                body: body.into(),
                moved_to: None,
            };
            transport.data_of(&response, &Secret::new("hunter2").unwrap())
        };
        let is_allowed = async |cost| quota.spend(cost, async { Ok(()) }, |()| false).await.is_ok();
        let failure = Error::Query { message: "Timeout for ***".into(), is_permanent: false };
        assert_eq!(answer(r#"{"errors":[{"message":"Timeout for hunter2"}]}"#), Err(failure));
        assert!(is_allowed(Cost::Query).await);
        assert!(matches!(answer(r#"{"errors":[{"type":"RATE_LIMIT"}]}"#), Err(Error::RateLimited(_))));
        assert!(!is_allowed(Cost::Query).await && is_allowed(Cost::Write).await);
    }

    #[test]
    fn each_error_format_is_explained() {
        assert_eq!(explanation(br#"{"error":"a","error_description":"b"}"#).unwrap(), "a: b");
        assert_eq!(explanation(br#"{"message":{"name":["long"]}}"#).unwrap(), r#"{"name":["long"]}"#);
        assert_eq!([explanation(b"<html>"), explanation(b"[]")], [None, None]);
    }
}
