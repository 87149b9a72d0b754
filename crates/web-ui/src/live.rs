//! Server-sent events for live page updates.

use axum::body::Body;
use axum::extract::{Path, Query};
use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use client::Update;
use futures::stream::{self, StreamExt as _};
use serde::Deserialize;

use crate::log::{LogPath, stage_of};
use crate::log_lines::{Lines, markup};
use crate::problem::Result;
use crate::session::CurrentUser;

const LAST_EVENT_ID: &str = "last-event-id";
/// Disables nginx's response buffering.
const UNBUFFERED: [(HeaderName, HeaderValue); 1] =
    [(HeaderName::from_static("x-accel-buffering"), HeaderValue::from_static("no"))];

fn last_event_id(headers: &HeaderMap) -> Option<&str> {
    headers.get(LAST_EVENT_ID).and_then(|id| id.to_str().ok()).filter(|id| !id.is_empty())
}

/// Relays the API's change events that the user may see.
pub(crate) async fn changes(user: CurrentUser, headers: HeaderMap) -> Result<Response> {
    let events = user.client.changes(last_event_id(&headers)).await?;
    let kind = [(header::CONTENT_TYPE, HeaderValue::from_static("text/event-stream"))];
    Ok((UNBUFFERED, kind, Body::from_stream(events)).into_response())
}

#[derive(Deserialize)]
pub(crate) struct OffsetQuery {
    /// The byte offset to stream from.
    #[serde(default)]
    from: u64,
}

/// Streams a log as `lines` events, followed by `end`. Each holds HTML, and the event ID is the next byte offset.
pub(crate) async fn log(
    user: CurrentUser,
    Path(of): Path<LogPath>,
    Query(OffsetQuery { from }): Query<OffsetQuery>,
    headers: HeaderMap,
) -> Result<impl IntoResponse> {
    let stage = stage_of(&of.stage)?;
    let from = last_event_id(&headers).and_then(|id| id.parse().ok()).unwrap_or(from);
    let log = user.client.follow_log(&of.run, stage, from);
    let events = stream::unfold(Some((log, Lines::at(from))), |following| async move {
        let (mut log, mut lines) = following?;
        loop {
            let new = match log.next().await {
                Some(Ok(Update::New(chunk))) => lines.push(&chunk.bytes),
                // The browser reconnects, and resumes from its last event ID.
                Some(Ok(Update::Interrupted(_)) | Err(_)) => return None,
                None => {
                    let rest: Vec<_> = lines.finish().into_iter().collect();
                    let end = Event::default().event("end").data(markup(&rest));
                    return Some((end, None));
                }
            };
            if !new.is_empty() {
                let event = Event::default().event("lines").id(lines.offset().to_string()).data(markup(&new));
                return Some((event, Some((log, lines))));
            }
        }
    });
    Ok((UNBUFFERED, Sse::new(events.map(Ok::<_, !>)).keep_alive(KeepAlive::default())))
}
