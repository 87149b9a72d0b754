//! Middleware for all routes: common headers, tracing, ETags and panic handling.

use std::any::Any;

use axum::Router;
use axum::extract::{MatchedPath, Request};
use axum::http::{HeaderName, HeaderValue};
use axum::middleware::{Next, from_fn, map_response};
use axum::response::{IntoResponse as _, Response};
use tower_http::catch_panic::CatchPanicLayer;
use tower_http::classify::ServerErrorsFailureClass;
use tower_http::trace::TraceLayer;
use tracing::Span;

use super::{ApiError, etag};

/// Headers for every response, because clients may read them from any. With the app name "Terraform Enterprise",
/// clients fail unless there is a version to parse.
///
/// The snapshot interval makes a local `terraform apply` upload its state periodically, in case it crashes.
const HEADERS: [(HeaderName, HeaderValue); 5] = [
    (HeaderName::from_static(wire::VERSION_HEADER), HeaderValue::from_static(env!("CARGO_PKG_VERSION"))),
    (HeaderName::from_static("tfp-api-version"), HeaderValue::from_static("2.7")),
    (HeaderName::from_static("tfp-appname"), HeaderValue::from_static("Terraform Enterprise")),
    (HeaderName::from_static("x-tfe-version"), HeaderValue::from_static("v202507-1")),
    (HeaderName::from_static("x-terraform-snapshot-interval"), HeaderValue::from_static("60")),
];

/// An ID that correlates a response with the daemon's log.
#[derive(Clone)]
struct RequestId(String);

async fn assign_request_id(mut request: Request, next: Next) -> Response {
    let mut id = [0; 8];
    // On failure, request IDs are merely not unique.
    let _ = getrandom::fill(&mut id);
    let id = hex::encode(id);
    request.extensions_mut().insert(RequestId(id.clone()));
    let mut response = next.run(request).await;
    if let Ok(id) = HeaderValue::from_str(&id) {
        response.headers_mut().insert(HeaderName::from_static("x-request-id"), id);
    }
    response
}

/// Wraps the router in the common middleware.
pub(crate) fn layered(router: Router) -> Router {
    let trace = TraceLayer::new_for_http()
        .make_span_with(|request: &Request| {
            // Log the route pattern, because the URL may contain a signature.
            let route = request.extensions().get::<MatchedPath>().map_or("none", MatchedPath::as_str);
            let id = request.extensions().get::<RequestId>().map_or("", |id| &id.0);
            tracing::info_span!("http", request = id, method = %request.method(), route)
        })
        .on_request(())
        .on_response(|response: &Response, latency: std::time::Duration, _: &Span| {
            let (status, ms) = (response.status().as_u16(), latency.as_secs_f64() * 1000.0);
            tracing::debug!(status, ms, "answered");
        })
        .on_failure(|failure: ServerErrorsFailureClass, _: std::time::Duration, _: &Span| {
            tracing::warn!(%failure, "a request failed");
        });
    router
        .layer(CatchPanicLayer::custom(|panic: Box<dyn Any + Send>| {
            tracing::error!(panic = text::panic_message(&*panic), "a request handler panicked");
            ApiError::internal().into_response()
        }))
        .layer(trace)
        .layer(from_fn(assign_request_id))
        .layer(from_fn(etag::compare))
        .layer(map_response(async |mut response: Response| {
            for (name, value) in HEADERS {
                response.headers_mut().insert(name, value);
            }
            response
        }))
}

#[cfg(test)]
mod tests {
    use axum::body::{Body, to_bytes};
    use axum::http::header;
    use axum::routing::get;
    use tower::ServiceExt as _;

    use super::*;

    #[tokio::test]
    async fn matching_etag_returns_304() {
        let document = async || ([(header::CONTENT_TYPE, crate::jsonapi::MEDIA_TYPE)], "{}");
        let router = layered(Router::new().route("/it", get(document)));
        let ask = async |known: &str| {
            let request =
                Request::get("/it").header(header::IF_NONE_MATCH, known).body(Body::empty()).unwrap();
            let response = router.clone().oneshot(request).await.unwrap();
            let tag = response.headers()[header::ETAG].to_str().unwrap().to_owned();
            (response.status().as_u16(), tag, to_bytes(response.into_body(), 100).await.unwrap())
        };
        let (status, tag, body) = ask("W/\"other\"").await;
        assert_eq!((status, &body[..]), (200, &b"{}"[..]));
        assert_eq!(ask(&tag).await, (304, tag, "".into()));
    }

    #[tokio::test]
    async fn panic_returns_500_without_message() {
        async fn broken() -> &'static str {
            assert_eq!(std::hint::black_box("hunter2"), "", "the secret is");
            ""
        }
        let router = layered(Router::new().route("/broken", get(broken)));
        let response = router.oneshot(Request::get("/broken").body(Body::empty()).unwrap()).await.unwrap();
        assert_eq!(response.status(), 500);
        assert!(response.headers().contains_key("tfp-api-version"));
        let body = to_bytes(response.into_body(), 10_000).await.unwrap();
        let body = String::from_utf8_lossy(&body);
        assert!(body.contains("\"500\"") && !body.contains("hunter2"), "{body}");
    }
}
