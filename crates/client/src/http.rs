//! The HTTP transport: authentication, timeouts, retries and error mapping.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use http_body_util::BodyDataStream;
use reqwest::header::{ACCEPT, AUTHORIZATION, CONTENT_LENGTH, CONTENT_TYPE, HeaderValue};
use reqwest::redirect::Policy;
use reqwest::{Method, RequestBuilder, Response, StatusCode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tower::ServiceExt as _;
use tower::util::BoxCloneSyncService;
use url::Url;
use wire::{Document, Identifier, Many, One};

use crate::document::{self, FromDocument};
use crate::error::{ClientError, Problem, VERSION};
use crate::page::Page;

pub(crate) const MEDIA_TYPE: &str = "application/vnd.api+json";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout for requests that make the daemon read a whole state.
const STATE_TIMEOUT: Duration = Duration::from_secs(10 * 60);
/// The timeout for large uploads and downloads.
pub(crate) const TRANSFER_TIMEOUT: Duration = Duration::from_secs(60 * 60);
/// The maximum number of retries after a 429 response.
const MAX_RATE_LIMIT_RETRIES: usize = 20;
const MAX_RATE_LIMIT_PAUSE: Duration = Duration::from_secs(5);
/// How long a stream keeps reconnecting. Long enough to outlast a daemon restart.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(300);

/// Query parameters.
pub(crate) type Query<'a> = [(&'a str, String)];

/// An in-process daemon.
type Service = BoxCloneSyncService<http::Request<reqwest::Body>, Response, !>;

/// A client of one daemon, for one user. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Client {
    http: reqwest::Client,
    /// The in-process daemon; `None` to use the network.
    service: Option<Service>,
    authorization: HeaderValue,
    base: Url,
    pub(crate) reconnect_timeout: Duration,
    timeout: Duration,
    organization: Arc<OnceLock<String>>,
    /// The version in the latest response, if it is not this program's. An upgrade can change it while a run is followed.
    other_version: Arc<Mutex<Option<String>>>,
}

impl Client {
    /// Creates a client for the daemon at `address`, such as `http://127.0.0.1:8080`. Sends no request.
    ///
    /// # Errors
    /// [`ClientError::BadAddress`] or [`ClientError::BadToken`] if an argument is malformed.
    pub fn new(address: &str, token: &str) -> Result<Self, ClientError> {
        let bad_address = |why: String| ClientError::BadAddress { address: address.to_owned(), why };
        let schemes = ["http://", "https://"];
        if !schemes.iter().any(|scheme| address.starts_with(scheme)) {
            return Err(bad_address(match address.split_once("://") {
                Some(_) => "it has to begin with http:// or https://".to_owned(),
                None => format!("it has to begin with http:// or https://, as http://{address}"),
            }));
        }
        let mut base = Url::parse(address).map_err(|error| bad_address(error.to_string()))?;
        if base.host_str().is_none() {
            return Err(bad_address("it has to name a host".to_owned()));
        }
        if !base.path().ends_with('/') {
            base.set_path(&format!("{}/", base.path()));
        }
        base.set_query(None);
        base.set_fragment(None);

        let authorization = authorization(token)?;
        let http = http_for(&base, Policy::default).map_err(|error| bad_address(text::innermost(&error)))?;
        let organization = Arc::default();
        Ok(Self {
            http,
            service: None,
            authorization,
            base,
            reconnect_timeout: RECONNECT_TIMEOUT,
            timeout: REQUEST_TIMEOUT,
            organization,
            other_version: Arc::default(),
        })
    }

    /// Routes requests to an in-process daemon instead of the network. The client's address still determines which URLs
    /// belong to the daemon.
    #[must_use]
    pub fn in_process<S, B>(self, service: S) -> Self
    where
        S: tower::Service<http::Request<reqwest::Body>, Response = http::Response<B>, Error = !>
            + Clone
            + Send
            + Sync
            + 'static,
        S::Future: Send,
        B: http_body::Body<Data = bytes::Bytes> + Send + 'static,
        B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        let read = |answer: http::Response<B>| {
            Response::from(answer.map(|body| reqwest::Body::wrap_stream(BodyDataStream::new(body))))
        };
        Self { service: Some(BoxCloneSyncService::new(service.map_response(read))), ..self }
    }

    /// Returns a client that uses another token.
    ///
    /// # Errors
    /// [`ClientError::BadToken`] if the token is malformed.
    pub fn with_token(&self, token: &str) -> Result<Self, ClientError> {
        let organization = Arc::default();
        Ok(Self { authorization: authorization(token)?, organization, ..self.clone() })
    }

    /// Returns a client for the named organization, instead of the user's first.
    #[must_use]
    pub fn in_organization(&self, name: &str) -> Self {
        Self { organization: Arc::new(name.to_owned().into()), ..self.clone() }
    }

    /// Sets how long a stream keeps reconnecting before it fails. Defaults to five minutes.
    #[must_use]
    pub fn with_reconnect_timeout(self, timeout: Duration) -> Self {
        Self { reconnect_timeout: timeout, ..self }
    }

    /// Returns a client with a longer timeout, for requests whose duration grows with the size of a state.
    pub(crate) fn for_state(&self) -> Self {
        Self { timeout: STATE_TIMEOUT, ..self.clone() }
    }

    pub(crate) fn without_redirects(&self) -> Result<Self, ClientError> {
        let http = http_for(&self.base, Policy::none).map_err(|error| self.unreachable(&error))?;
        Ok(Self { http, ..self.clone() })
    }

    /// The daemon's address.
    pub fn address(&self) -> &Url {
        &self.base
    }

    /// The names of the organizations that the user belongs to.
    pub async fn organizations(&self) -> Result<Vec<String>, ClientError> {
        let url = self.v2(["organizations"]);
        let all: Document<Vec<Identifier>> = self.json(self.request(Method::GET, &url), &url).await?;
        // An organization's ID is its name.
        Ok(all.data.into_iter().map(|organization| organization.id).collect())
    }

    /// Returns the current organization's name, which defaults to the user's first and is cached.
    pub async fn organization(&self) -> Result<&str, ClientError> {
        if let Some(known) = self.organization.get() {
            return Ok(known);
        }
        let first = self.organizations().await?.into_iter().next();
        let first = first.ok_or_else(|| self.unexpected(&self.base, "it has no organization"))?;
        Ok(self.organization.get_or_init(|| first))
    }

    /// Builds a URL under `/api/v2`, escaping each segment.
    pub(crate) fn v2<'a>(&self, segments: impl IntoIterator<Item = &'a str>) -> Url {
        self.url(["api", "v2"].into_iter().chain(segments))
    }

    /// Builds a URL under `/api/signalbox/v1`.
    pub(crate) fn extension_url<'a>(&self, segments: impl IntoIterator<Item = &'a str>) -> Url {
        self.url(["api", "signalbox", "v1"].into_iter().chain(segments))
    }

    /// Builds a URL under the daemon's base URL.
    pub(crate) fn url<'a>(&self, segments: impl IntoIterator<Item = &'a str>) -> Url {
        let mut url = self.base.clone();
        if let Ok(mut path) = url.path_segments_mut() {
            path.pop_if_empty().extend(segments);
        }
        url
    }

    /// Starts a request. The token is sent only to the daemon's origin, because log URLs may point to another host.
    pub(crate) fn request(&self, method: Method, url: &Url) -> RequestBuilder {
        let request = self.http.request(method, url.clone()).header(ACCEPT, MEDIA_TYPE);
        if url.origin() == self.base.origin() {
            request.header(AUTHORIZATION, self.authorization.clone())
        } else {
            request
        }
    }

    pub(crate) fn with_body(&self, method: Method, url: &Url, body: &impl Serialize) -> RequestBuilder {
        self.request(method, url).header(CONTENT_TYPE, MEDIA_TYPE).json(body)
    }

    pub(crate) fn post_request(&self, url: &Url, body: &impl Serialize) -> RequestBuilder {
        self.with_body(Method::POST, url, body)
    }

    pub(crate) async fn get<T: FromDocument>(&self, url: Url, query: &Query<'_>) -> Result<T, ClientError> {
        self.one(self.request(Method::GET, &url).query(query), &url).await
    }

    pub(crate) async fn list<T: FromDocument>(
        &self,
        url: Url,
        query: &Query<'_>,
    ) -> Result<Page<T>, ClientError> {
        let Many { data, included, meta, .. }: Many<T::Attributes> =
            self.json(self.request(Method::GET, &url).query(query), &url).await?;
        let items = data.into_iter().map(|resource| T::from_document_of(resource, &included));
        let items = items.collect::<document::Result<_>>().map_err(|why| self.unexpected(&url, why))?;
        Ok(Page { items, pagination: meta.and_then(|meta| meta.pagination) })
    }

    /// Sends a POST request and decodes the returned resource.
    pub(crate) async fn post<T: FromDocument>(
        &self,
        url: Url,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        self.one(self.post_request(&url, body), &url).await
    }

    /// Sends a PATCH request and decodes the updated resource.
    pub(crate) async fn patch<T: FromDocument>(
        &self,
        url: Url,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        self.one(self.with_body(Method::PATCH, &url, body), &url).await
    }

    /// Sends a POST request and discards the response body.
    pub(crate) async fn act(&self, url: Url, body: &impl Serialize) -> Result<(), ClientError> {
        self.send(self.post_request(&url, body).timeout(self.timeout), &url).await.map(drop)
    }

    /// Downloads a response body, which may be large.
    pub(crate) async fn bytes(&self, url: Url, query: &Query<'_>) -> Result<Vec<u8>, ClientError> {
        let request = self.request(Method::GET, &url).query(query).timeout(TRANSFER_TIMEOUT);
        let response = self.send(request, &url).await?;
        response.bytes().await.map(Into::into).map_err(|error| self.unreachable(&error))
    }

    /// Uploads a file to a presigned URL.
    pub(crate) async fn put_file(
        &self,
        url: Url,
        file: tokio::fs::File,
        length: u64,
    ) -> Result<(), ClientError> {
        let request = self.http.put(url.clone()).header(CONTENT_TYPE, "application/octet-stream");
        let request = request.header(CONTENT_LENGTH, length).body(file).timeout(TRANSFER_TIMEOUT);
        self.send(request, &url).await.map(drop).map_err(|error| match error {
            // A proxy may close the connection before its 413 can be read.
            ClientError::Unreachable { why, .. } => self.connection_error(format!(
                "{why}, during an upload of {}; check the request size limit of any proxy",
                text::bytes(length)
            )),
            other => other,
        })
    }

    /// Resolves a URL from a response against the daemon's base URL.
    pub(crate) fn resolve_url(&self, address: &str, from: &Url) -> Result<Url, ClientError> {
        let url = Url::options().base_url(Some(&self.base)).parse(address);
        url.map_err(|error| self.unexpected(from, format_args!("the address {address:?}: {error}")))
    }

    /// Fetches plain JSON instead of a JSON:API document.
    pub(crate) async fn get_json<T: DeserializeOwned>(
        &self,
        url: Url,
        query: &Query<'_>,
    ) -> Result<T, ClientError> {
        self.json(self.request(Method::GET, &url).query(query), &url).await
    }

    /// Fetches plain JSON that may be large. Returns `None` for an empty response.
    pub(crate) async fn get_optional_json<T: DeserializeOwned>(
        &self,
        url: Url,
        query: &Query<'_>,
    ) -> Result<Option<T>, ClientError> {
        let json = self.bytes(url.clone(), query).await?;
        if json.is_empty() {
            return Ok(None);
        }
        serde_json::from_slice(&json).map(Some).map_err(|error| self.unexpected(&url, error))
    }

    /// Sends a POST request with a longer timeout, for operations that wait on an external service. Decodes plain JSON.
    pub(crate) async fn post_with_long_timeout<T: DeserializeOwned>(
        &self,
        url: Url,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        let response = self.send(self.post_request(&url, body).timeout(4 * REQUEST_TIMEOUT), &url).await?;
        let body = response.bytes().await.map_err(|error| self.unreachable(&error))?;
        serde_json::from_slice(&body).map_err(|error| self.unexpected(&url, error))
    }

    async fn one<T: FromDocument>(&self, request: RequestBuilder, url: &Url) -> Result<T, ClientError> {
        let One { data, included, .. }: One<T::Attributes> = self.json(request, url).await?;
        T::from_document_of(data, &included).map_err(|why| self.unexpected(url, why))
    }

    pub(crate) async fn json<T: DeserializeOwned>(
        &self,
        request: RequestBuilder,
        url: &Url,
    ) -> Result<T, ClientError> {
        let body = self.response_body(request, url).await?;
        serde_json::from_slice(&body).map_err(|error| self.unexpected(url, error))
    }

    pub(crate) async fn response_body(
        &self,
        request: RequestBuilder,
        url: &Url,
    ) -> Result<Vec<u8>, ClientError> {
        let response = self.send(request.timeout(self.timeout), url).await?;
        response.bytes().await.map(Into::into).map_err(|error| self.unreachable(&error))
    }

    /// Sends a request, and converts an error status to a [`ClientError`].
    pub(crate) async fn send(&self, request: RequestBuilder, url: &Url) -> Result<Response, ClientError> {
        // Boxed because the future holds two requests of about 1 KiB each.
        let response = Box::pin(self.send_with_retries(request));
        let response = response.await.map_err(|error| self.unreachable(&error))?;
        let version = response.headers().get(wire::VERSION_HEADER).and_then(|value| value.to_str().ok());
        let other_version = version.filter(|version| *version != VERSION).map(str::to_owned);
        let lacks_route =
            other_version.is_some() && response.headers().contains_key(wire::UNKNOWN_ROUTE_HEADER);
        *self.other_version.lock().unwrap_or_else(PoisonError::into_inner) = other_version;
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }
        let body = response.bytes().await.unwrap_or_default();
        let mut problems = document::problems(&body);
        if problems.0.is_empty() && status != StatusCode::NOT_FOUND {
            problems.0.push(Problem::of_status(status));
        }
        Err(match status {
            StatusCode::UNAUTHORIZED => ClientError::Unauthorized { address: self.display_address() },
            StatusCode::FORBIDDEN => ClientError::Forbidden(problems),
            StatusCode::NOT_FOUND if lacks_route => self.unexpected(url, problems),
            // The daemon always includes an error document with a 404.
            StatusCode::NOT_FOUND if problems.0.is_empty() => self.unexpected(url, "404 without a reason"),
            StatusCode::NOT_FOUND => ClientError::NotFound(problems),
            StatusCode::CONFLICT => ClientError::Conflict(problems),
            StatusCode::BAD_REQUEST
            | StatusCode::REQUEST_TIMEOUT
            | StatusCode::PAYLOAD_TOO_LARGE
            | StatusCode::UNSUPPORTED_MEDIA_TYPE
            | StatusCode::UNPROCESSABLE_ENTITY => ClientError::Invalid(problems),
            StatusCode::TOO_MANY_REQUESTS => ClientError::Server { status: status.as_u16(), problems },
            _ if status.is_server_error() => ClientError::Server { status: status.as_u16(), problems },
            _ => self.unexpected(url, format_args!("it responded with {status}")),
        })
    }

    /// Sends a request, retrying 429 responses.
    pub(crate) async fn send_with_retries(&self, request: RequestBuilder) -> reqwest::Result<Response> {
        let send = |request| self.execute(request);
        http_client::send_throttled(request, MAX_RATE_LIMIT_RETRIES, MAX_RATE_LIMIT_PAUSE, send).await
    }

    async fn execute(&self, request: RequestBuilder) -> reqwest::Result<Response> {
        let Some(service) = self.service.clone() else { return request.send().await };
        match service.oneshot(request.build()?.try_into()?).await {
            Ok(response) => Ok(response),
            Err(never) => match never {},
        }
    }

    /// The error for a response that this program can't use. If the daemon has another version, that is the likely cause.
    pub(crate) fn unexpected(&self, url: &Url, why: impl std::fmt::Display) -> ClientError {
        let why = why.to_string();
        match self.other_version.lock().unwrap_or_else(PoisonError::into_inner).clone() {
            Some(daemon) => ClientError::OtherVersion { daemon, path: url.path().to_owned(), why },
            None => ClientError::Unexpected { url: url.clone(), why },
        }
    }

    pub(crate) fn unreachable(&self, error: &reqwest::Error) -> ClientError {
        let why =
            if error.is_timeout() { "the request timed out".to_owned() } else { text::innermost(error) };
        // This is the TLS error for a plaintext response.
        if self.base.scheme() == "https" && why.contains("InvalidContentType") {
            return self.connection_error("it does not use TLS; write http:// instead of https://");
        }
        self.connection_error(why)
    }

    pub(crate) fn connection_error(&self, why: impl Into<String>) -> ClientError {
        ClientError::Unreachable { address: self.display_address(), why: why.into() }
    }

    /// Formats the daemon's address without a trailing slash.
    fn display_address(&self) -> String {
        self.base.as_str().trim_end_matches('/').to_owned()
    }
}

fn http_for(base: &Url, redirects: fn() -> Policy) -> reqwest::Result<reqwest::Client> {
    http_client::build(|builder| {
        let builder = builder.connect_timeout(CONNECT_TIMEOUT).redirect(redirects());
        // A proxy would connect to its own loopback interface, and would see the token.
        if http_client::is_loopback(base) { builder.no_proxy() } else { builder }
    })
}

fn authorization(token: &str) -> Result<HeaderValue, ClientError> {
    let mut value = HeaderValue::try_from(format!("Bearer {token}"))
        .ok()
        .filter(|_| !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic()))
        .ok_or(ClientError::BadToken)?;
    value.set_sensitive(true);
    Ok(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_keeps_base_path_and_escapes_segments() {
        let client = Client::new("https://tools.example/signalbox?x=1#y", "t").unwrap();
        let url = client.v2(["runs", "../organizations", "plan"]);
        assert_eq!(url.as_str(), "https://tools.example/signalbox/api/v2/runs/..%2Forganizations/plan");
    }

    #[test]
    fn rejects_invalid_address_or_token() {
        for address in ["127.0.0.1:8080", "localhost:8080", "ftp://host", "http://", "unix:/run/x"] {
            let error = Client::new(address, "t").unwrap_err();
            assert!(matches!(error, ClientError::BadAddress { .. }), "{address}: {error}");
        }
        for token in ["", "a b", "a\nb", "ä"] {
            assert!(matches!(Client::new("http://host", token), Err(ClientError::BadToken)), "{token:?}");
        }
    }

    #[test]
    fn loopback_addresses_bypass_proxy() {
        for (address, loopback) in [
            ("http://127.0.0.1:8080", true),
            ("http://127.9.9.9", true),
            ("http://[::1]:8080", true),
            ("http://localhost", true),
            ("http://a.localhost", true),
            ("http://localhost.example", false),
            ("http://10.0.0.1", false),
            ("https://signalbox.example", false),
        ] {
            assert_eq!(http_client::is_loopback(&Url::parse(address).unwrap()), loopback, "{address}");
        }
    }

    #[test]
    fn debug_output_hides_token() {
        let client = Client::new("http://host", "top-secret").unwrap();
        assert!(!format!("{client:?}").contains("top-secret"));
    }
}
