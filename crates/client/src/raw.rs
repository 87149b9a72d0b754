//! Arbitrary API requests, which never leave the daemon's origin.

use reqwest::Method;
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HOST, HeaderMap, HeaderName, HeaderValue};
use url::Url;

use crate::http::{MEDIA_TYPE, TRANSFER_TIMEOUT};
use crate::{Client, ClientError};

/// A request for [`Client::raw`].
#[derive(Clone, Default)]
pub struct RawRequest {
    /// The HTTP method.
    pub method: String,
    /// A path relative to `/api/v2`, a path that starts with `/api/`, or a URL of the daemon. It may have a query.
    pub path: String,
    /// Additional query parameters, which replace those of the same name in the path.
    pub query: Vec<(String, String)>,
    /// Additional headers.
    pub headers: Vec<(String, String)>,
    /// The body, if there is one.
    pub body: Option<Vec<u8>>,
}

/// A response of any status.
#[derive(Debug, Clone)]
pub struct RawResponse {
    /// The status.
    pub status: http::StatusCode,
    /// The headers.
    pub headers: HeaderMap,
    /// The body.
    pub body: Vec<u8>,
}

fn resolve(base: &Url, path: &str) -> Result<Url, ClientError> {
    let relative = path.trim_start_matches('/');
    let is_complete = ["api/", ".well-known/"].iter().any(|start| relative.starts_with(start));
    let url = match Url::parse(path) {
        Ok(url) => Ok(url),
        Err(_) if path.starts_with("//") => base.join(path),
        Err(_) if is_complete => base.join(relative),
        Err(_) => base.join(&format!("api/v2/{relative}")),
    };
    let is_own = |url: &Url| {
        url.origin() == base.origin()
            && url.path().starts_with(base.path())
            && url.username().is_empty()
            && url.password().is_none()
    };
    url.ok().filter(is_own).ok_or_else(|| {
        ClientError::invalid(format!(
            "the URL is outside the daemon at {base}; use a path such as account/details"
        ))
    })
}

fn headers(given: &[(String, String)]) -> Result<HeaderMap, ClientError> {
    let mut headers = HeaderMap::new();
    for (name, value) in given {
        let (Ok(name), Ok(value)) = (HeaderName::try_from(name), HeaderValue::try_from(value)) else {
            return Err(ClientError::invalid(format!("the header {name:?} has an invalid name or value")));
        };
        if name == HOST || name == AUTHORIZATION {
            return Err(ClientError::invalid(format!("the {name} header cannot be set; remove it")));
        }
        headers.append(name, value);
    }
    Ok(headers)
}

impl Client {
    /// Sends a request to the daemon. An error status is a response, and redirects are not followed.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] for another origin, or an invalid method or header; [`ClientError::Unreachable`].
    pub async fn raw(&self, request: &RawRequest) -> Result<RawResponse, ClientError> {
        let method = Method::from_bytes(request.method.as_bytes())
            .map_err(|_| ClientError::invalid(format!("{:?} is not an HTTP method", request.method)))?;
        let mut url = resolve(self.address(), &request.path)?;
        if !request.query.is_empty() {
            let is_kept = |(name, _): &(String, String)| request.query.iter().all(|(other, _)| other != name);
            let kept: Vec<_> = url.query_pairs().into_owned().filter(is_kept).collect();
            url.query_pairs_mut().clear().extend_pairs(kept).extend_pairs(&request.query);
        }
        let client = self.without_redirects()?;
        let mut builder = client.request(method, &url).timeout(TRANSFER_TIMEOUT);
        if let Some(body) = &request.body {
            builder = builder.header(CONTENT_TYPE, MEDIA_TYPE).body(body.clone());
        }
        let response = Box::pin(client.send_with_retries(builder.headers(headers(&request.headers)?))).await;
        let response = response.map_err(|error| self.unreachable(&error))?;
        let (status, headers) = (response.status(), response.headers().clone());
        let body = response.bytes().await.map_err(|error| self.unreachable(&error))?;
        Ok(RawResponse { status, headers, body: body.into() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_resolve_only_under_base_url() {
        let base = Url::parse("https://tools.example/box/").unwrap();
        for (path, expected) in [
            ("runs?a=b:c", "api/v2/runs?a=b:c"),
            ("/runs", "api/v2/runs"),
            ("/api/signalbox/v1/config", "api/signalbox/v1/config"),
            ("https://tools.example/box/api/v2/ping", "api/v2/ping"),
        ] {
            assert_eq!(resolve(&base, path).unwrap().as_str(), format!("{base}{expected}"));
        }
        for path in [
            "https://other.example/box/",
            "//other.example/box/",
            "http://tools.example/box/",
            "https://tools.example:8443/box/",
            "https://tools.example@other.example/box/",
            "https://user@tools.example/box/",
            "../../../other",
            "api/%2e%2e/%2e%2e/other",
        ] {
            assert!(resolve(&base, path).is_err(), "{path}");
        }
    }
}
