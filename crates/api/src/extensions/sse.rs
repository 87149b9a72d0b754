//! Server-sent event streams. Each is written by a task that ends on client disconnect or daemon shutdown.

use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::IntoResponse as _;
use axum::response::sse::{Event, KeepAlive, Sse};
use serde::Serialize;
use tokio::sync::mpsc;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::ReceiverStream;

use crate::ApiState;
use crate::changes::Closed;
use crate::jsonapi::{ApiError, Query, Result};
use crate::operation::{EventStream, Raw};

/// The number of events buffered for a slow client before the writer blocks.
const BUFFER_SIZE: usize = 8;

/// The polling interval in the absence of change notifications.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The sending half of an event stream.
#[derive(Clone)]
pub(super) struct EventSender(mpsc::Sender<Event>);

/// The stream ended early. The client is expected to reconnect and resume.
pub(super) struct StreamAborted;

impl From<ApiError> for StreamAborted {
    fn from(_: ApiError) -> Self {
        Self
    }
}

impl From<store::Error> for StreamAborted {
    fn from(error: store::Error) -> Self {
        ApiError::from(error).into()
    }
}

impl From<std::io::Error> for StreamAborted {
    fn from(error: std::io::Error) -> Self {
        ApiError::from(error).into()
    }
}

impl From<Closed> for StreamAborted {
    fn from(_: Closed) -> Self {
        Self
    }
}

impl EventSender {
    /// Sends an event, waiting if the buffer is full.
    pub(super) async fn send(
        &self,
        event: &str,
        id: Option<String>,
        data: &impl Serialize,
    ) -> Result<(), StreamAborted> {
        let mut sent = Event::default().event(event).json_data(data).map_err(|_| StreamAborted)?;
        if let Some(id) = id {
            sent = sent.id(id);
        }
        self.0.send(sent).await.map_err(|_| StreamAborted)
    }
}

/// Spawns `work` and returns a response that streams its events.
pub(super) fn response<D, W, F>(api: &ApiState, work: W) -> Raw<EventStream<D>>
where
    W: FnOnce(EventSender) -> F,
    F: Future<Output = Result<(), StreamAborted>> + Send + 'static,
{
    let (sender, receiver) = mpsc::channel(BUFFER_SIZE);
    let shutdown = api.shutdown().clone();
    let work = work(EventSender(sender.clone()));
    async_util::spawn(async move {
        tokio::select! {
            () = shutdown.cancelled() => {}
            () = sender.closed() => {}
            _ = work => {}
        }
    });
    let events = ReceiverStream::new(receiver).map(Ok::<_, !>);
    let unbuffered = [(HeaderName::from_static("x-accel-buffering"), HeaderValue::from_static("no"))];
    (unbuffered, Sse::new(events).keep_alive(KeepAlive::default())).into_response().into()
}

/// Returns the resume position from `Last-Event-ID`, falling back to the query parameter.
pub(super) fn resume<T: std::str::FromStr>(
    headers: &HeaderMap,
    query: &Query,
    parameter: &str,
) -> Result<Option<T>> {
    match headers.get("last-event-id").filter(|id| !id.is_empty()) {
        None => query.number(parameter),
        Some(id) => {
            let id = id.to_str().ok().and_then(|id| id.trim().parse().ok());
            id.map(Some).ok_or_else(|| ApiError::bad_request("Last-Event-ID is not an ID from this stream"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_event_id_overrides_query_parameter() {
        let resumed = |id: Option<&'static str>, query: &str| {
            let headers =
                id.map(|id| (HeaderName::from_static("last-event-id"), HeaderValue::from_static(id)));
            resume::<u64>(&headers.into_iter().collect(), &Query::parse("/", query), "offset")
        };
        assert_eq!(resumed(None, ""), Ok(None));
        assert_eq!(resumed(None, "offset=7"), Ok(Some(7)));
        assert_eq!(resumed(Some("12"), "offset=7"), Ok(Some(12)));
        assert_eq!(resumed(Some(""), "offset=7"), Ok(Some(7)));
        assert_eq!(resumed(Some("x"), "").unwrap_err().status(), 400);
        assert_eq!(resumed(None, "offset=-1").unwrap_err().status(), 400);
    }
}
