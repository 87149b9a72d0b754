//! Drains request bodies that the handler did not read, typically after a rejection.
//!
//! A connection with unread data is closed after the response, so a client that reuses it would lose its next request.
//! Small bodies are therefore discarded, and larger ones get `Connection: close`.

use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use axum::http::{HeaderValue, header};
use axum::middleware::Next;
use axum::response::Response;
use futures::future::poll_fn;
use hyper::body::{Frame, SizeHint};

/// The maximum number of bytes to drain, which exceeds any document that clients send.
const MAX_DRAIN_BYTES: usize = 1 << 20;

const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// A request body shared between the handler and the middleware.
#[derive(Clone)]
struct Shared(Arc<Mutex<Reading>>);

struct Reading {
    body: Body,
    /// Whether the body reached EOF or failed.
    ended: bool,
}

type NextFrame = Option<Result<Frame<Bytes>, axum::Error>>;

impl Shared {
    fn new(body: Body) -> Self {
        Self(Arc::new(Mutex::new(Reading { body, ended: false })))
    }

    fn poll(&self, context: &mut Context<'_>) -> Poll<NextFrame> {
        let mut reading = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if reading.ended {
            return Poll::Ready(None);
        }
        let piece = Pin::new(&mut reading.body).poll_frame(context);
        reading.ended = matches!(piece, Poll::Ready(None | Some(Err(_))));
        piece
    }

    fn with_state<T>(&self, request: impl FnOnce(&Reading) -> T) -> T {
        request(&self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl HttpBody for Shared {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<NextFrame> {
        self.poll(context)
    }

    fn is_end_stream(&self) -> bool {
        self.with_state(|reading| reading.ended || reading.body.is_end_stream())
    }

    fn size_hint(&self) -> SizeHint {
        self.with_state(|reading| reading.body.size_hint())
    }
}

/// Runs the handler, then drains the remaining body or marks the connection for closing.
pub(crate) async fn drain_body(request: Request, next: Next) -> Response {
    let (parts, body) = request.into_parts();
    if body.is_end_stream() {
        return next.run(Request::from_parts(parts, body)).await;
    }
    // With `Expect`, reading would send `100 Continue` and solicit the body.
    let waits = parts.headers.contains_key(header::EXPECT);
    let body = Shared::new(body);
    let mut response = next.run(Request::from_parts(parts, Body::new(body.clone()))).await;
    if !body.is_end_stream() && (waits || !discard(&body).await) {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

/// Discards the remaining body and returns whether it reached EOF.
async fn discard(body: &Shared) -> bool {
    let rest = async {
        let mut read = 0;
        while read <= MAX_DRAIN_BYTES {
            let frame = poll_fn(|context| body.poll(context)).await;
            match frame {
                None => return true,
                Some(Err(_)) => return false,
                Some(Ok(frame)) => read += frame.data_ref().map_or(0, Bytes::len),
            }
        }
        false
    };
    tokio::time::timeout(DRAIN_TIMEOUT, rest).await.unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::middleware::from_fn;
    use axum::routing::post;
    use futures::stream;
    use tower::ServiceExt as _;

    use super::*;

    /// Returns whether the response has `Connection: close`.
    async fn is_closed(path: &str, pieces: usize, expect: Option<&str>) -> bool {
        let router = Router::new()
            .route("/read", post(async |body: Bytes| body.len().to_string()))
            .fallback(async || "nothing is here")
            .layer(from_fn(drain_body));
        let pieces =
            stream::iter((0..pieces).map(|_| Ok::<_, std::io::Error>(Bytes::from(vec![b' '; 64 << 10]))));
        let mut request = Request::post(path);
        if let Some(expect) = expect {
            request = request.header(header::EXPECT, expect);
        }
        let response = router.oneshot(request.body(Body::from_stream(pieces)).unwrap()).await.unwrap();
        response.headers().get(header::CONNECTION).is_some_and(|value| value == "close")
    }

    #[tokio::test]
    async fn unread_body_is_drained_or_closes_connection() {
        assert!(!is_closed("/read", 3, None).await);
        assert!(!is_closed("/nowhere", 3, None).await, "a little is thrown away");
        assert!(is_closed("/nowhere", 40, None).await, "an upload is not");
        assert!(is_closed("/nowhere", 3, Some("100-continue")).await, "who asks first is not told to send");
    }
}
