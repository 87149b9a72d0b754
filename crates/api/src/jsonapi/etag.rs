//! `ETag` and `If-None-Match` support, so that polling clients do not download unchanged documents.

use axum::body::{Body, HttpBody as _, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use store::Digest;

use super::MEDIA_TYPE;

/// Larger documents are streamed from a file and get no `ETag`.
const MAX_DOCUMENT_BYTES: u64 = 256 * 1024;

/// Adds an `ETag`, and responds with 304 if it matches `If-None-Match`.
pub(super) async fn compare(request: Request, next: Next) -> Response {
    let known = request.headers().get(header::IF_NONE_MATCH).cloned();
    let is_read = request.method() == Method::GET;
    let response = next.run(request).await;
    let is_document = response.headers().get(header::CONTENT_TYPE) == Some(&MEDIA_TYPE);
    let is_small = response.body().size_hint().exact().is_some_and(|length| length <= MAX_DOCUMENT_BYTES);
    if !(is_read && is_document && is_small && response.status() == StatusCode::OK) {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    // The body is already in memory.
    let Ok(bytes) = to_bytes(body, usize::MAX).await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    let digest = Digest::of(&bytes).to_string();
    let tag = format!("W/\"{}\"", &digest[..32]);
    let is_known =
        known.as_ref().and_then(|known| known.to_str().ok()).is_some_and(|known| known.contains(&tag));
    if let Ok(tag) = HeaderValue::from_str(&tag) {
        parts.headers.insert(header::ETAG, tag);
    }
    if is_known {
        parts.status = StatusCode::NOT_MODIFIED;
        parts.headers.remove(header::CONTENT_LENGTH);
        parts.headers.remove(header::CONTENT_TYPE);
        return Response::from_parts(parts, Body::empty());
    }
    Response::from_parts(parts, Body::from(bytes))
}
