//! Middleware for security headers, and for protection against CSRF and DNS rebinding.

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use crate::Site;
use crate::problem::Problem;

/// The Content Security Policy: same-origin resources only, no inline code, and no framing.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
    form-action 'self'; frame-ancestors 'none'; base-uri 'none'";

/// Adds `address` to the policy's `form-action`, which browsers also apply to redirects.
pub(crate) fn policy_with_form_to(address: &str) -> String {
    POLICY.replace("form-action 'self'", &format!("form-action 'self' {address}"))
}

const HEADERS: [(HeaderName, HeaderValue); 4] = [
    (header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY)),
    (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    (header::REFERRER_POLICY, HeaderValue::from_static("same-origin")),
    (HeaderName::from_static("cross-origin-opener-policy"), HeaderValue::from_static("same-origin")),
];

/// Validates the request's host, path and origin, and adds security headers to the response.
pub(crate) async fn guard(State(site): State<Site>, request: Request, next: Next) -> Response {
    let mut response = if !is_allowed_host(&site, request.headers()) {
        let words = "This daemon listens on loopback, and does not accept that host name.";
        Problem::new(StatusCode::MISDIRECTED_REQUEST, words).into_response()
    } else if request.uri().path().contains('%') {
        // No valid name needs percent-encoding, and pages embed their path in links.
        Problem::not_found("There is no such page.").into_response()
    } else if request.method() == Method::POST && !is_same_origin(request.headers()) {
        Problem::new(StatusCode::FORBIDDEN, "The request came from another site, and was refused.")
            .into_response()
    } else {
        next.run(request).await
    };
    for (name, value) in HEADERS {
        response.headers_mut().entry(name).or_insert(value);
    }
    // Pages are per-user and dynamic. Cacheable responses set their own header.
    response.headers_mut().entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

/// Whether a request is same-origin. Requests without origin headers pass, because only browsers send cookies
/// implicitly.
fn is_same_origin(headers: &HeaderMap) -> bool {
    let text = |name: HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
    if let Some(site) = text(HeaderName::from_static("sec-fetch-site")) {
        return matches!(site, "same-origin" | "none");
    }
    let Some(origin) = text(header::ORIGIN) else { return true };
    let origin = origin.parse::<Uri>().ok();
    let origin = origin.as_ref().and_then(Uri::authority).map(|authority| authority.as_str());
    origin.is_some() && origin == text(header::HOST)
}

/// Prevents DNS rebinding: a daemon on loopback accepts only localhost names and IP addresses in `Host`.
fn is_allowed_host(site: &Site, headers: &HeaderMap) -> bool {
    if !site.is_on_loopback() {
        return true;
    }
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let Some(url) = host.and_then(|host| url::Url::parse(&format!("http://{host}")).ok()) else {
        return true;
    };
    match url.host() {
        Some(url::Host::Domain(name)) => name == "localhost" || name.ends_with(".localhost"),
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cross_origin_requests_are_detected() {
        let from = |headers: &[(&'static str, &'static str)]| {
            let pair = |(name, value): &(&'static str, &'static str)| {
                (HeaderName::from_static(name), HeaderValue::from_static(value))
            };
            is_same_origin(&headers.iter().map(pair).collect())
        };
        assert!(from(&[("sec-fetch-site", "same-origin")]));
        assert!(from(&[("sec-fetch-site", "none")]));
        assert!(!from(&[("sec-fetch-site", "same-site"), ("origin", "http://a"), ("host", "a")]));
        assert!(!from(&[("sec-fetch-site", "cross-site")]));
        assert!(from(&[("origin", "https://a.example:8443"), ("host", "a.example:8443")]));
        assert!(!from(&[("origin", "https://b.example"), ("host", "a.example")]));
        assert!(!from(&[("origin", "null"), ("host", "a.example")]));
        assert!(from(&[("host", "a.example")]));
    }
}
