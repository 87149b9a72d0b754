//! A server-sent event source that reconnects with backoff.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use async_util::Backoff;
use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use reqwest::Method;
use reqwest::header::{ACCEPT, CONTENT_TYPE, HeaderName};
use url::Url;

use crate::sse::{Event, Parser};
use crate::{Client, ClientError};

const EVENT_STREAM: &str = "text/event-stream";
const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
const INITIAL_BACKOFF: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(5);
/// The timeout for receiving response headers.
const HEAD_TIMEOUT: Duration = Duration::from_secs(30);
/// A connection with no data or keep-alives for this long is considered dead, because the peer may have vanished
/// without closing it.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// An event stream that reconnects automatically.
pub(super) struct Source {
    client: Client,
    url: Url,
    connection: Option<Connection>,
    outage: Option<Outage>,
    /// The initial reconnection delay requested by the server.
    retry: Option<Duration>,
}

struct Connection {
    body: BoxStream<'static, Result<Bytes, reqwest::Error>>,
    parser: Parser,
    events: VecDeque<Event>,
}

/// Tracks consecutive connection failures since the last event.
struct Outage {
    since: Instant,
    attempts: u32,
}

/// An event, or notice of a lost connection.
pub(super) enum Incoming {
    Event(Event),
    /// The connection was lost; the next call connects again.
    Interrupted(ClientError),
}

impl Source {
    pub(super) fn new(client: Client, url: Url) -> Self {
        Self { client, url, connection: None, outage: None, retry: None }
    }

    pub(super) fn unexpected(&self, why: impl std::fmt::Display) -> ClientError {
        self.client.unexpected(&self.url, why)
    }

    /// Drops the connection, so that the next call reconnects.
    pub(super) fn disconnect(&mut self) {
        self.connection = None;
    }

    /// Returns the next event. A new connection resumes after `last_event_id`.
    ///
    /// # Errors
    /// A permanent error, or a transient one that outlasted the client's reconnect timeout.
    pub(super) async fn next(&mut self, last_event_id: Option<&str>) -> Result<Incoming, ClientError> {
        loop {
            let lost = match &mut self.connection {
                None => match self.connect(last_event_id).await {
                    Ok(connection) => {
                        self.connection = Some(connection);
                        continue;
                    }
                    Err(error) if error.is_transient() => error,
                    Err(error) => return Err(error),
                },
                Some(connection) => match connection.next().await {
                    Ok(Some(event)) => {
                        self.retry = connection.parser.retry().map(Duration::from_millis);
                        self.outage = None;
                        return Ok(Incoming::Event(event));
                    }
                    // Replace an idle connection silently, since no error has occurred.
                    Ok(None) => {
                        self.connection = None;
                        continue;
                    }
                    Err(StreamError::Ended) => self.client.connection_error("the connection was closed"),
                    Err(StreamError::Failed(error)) if error.is_timeout() => self.client.unreachable(&error),
                    // The transport's details are not useful to the user.
                    Err(StreamError::Failed(_)) => {
                        self.client.connection_error("the connection was interrupted")
                    }
                    Err(StreamError::Unreadable(error)) => return Err(self.unexpected(error)),
                },
            };
            self.connection = None;
            let outage = self.outage.get_or_insert_with(|| Outage { since: Instant::now(), attempts: 0 });
            if outage.since.elapsed() >= self.client.reconnect_timeout {
                return Err(lost);
            }
            outage.attempts += 1;
            if outage.attempts == 1 {
                return Ok(Incoming::Interrupted(lost));
            }
        }
    }

    async fn connect(&mut self, last_event_id: Option<&str>) -> Result<Connection, ClientError> {
        if let Some(outage) = &self.outage {
            let backoff = Backoff { first: self.retry.unwrap_or(INITIAL_BACKOFF), max: MAX_BACKOFF };
            let pause = backoff.pause(outage.attempts.saturating_sub(1));
            let left = self.client.reconnect_timeout.saturating_sub(outage.since.elapsed());
            tokio::time::sleep(pause.min(left)).await;
        }
        let mut request = self.client.request(Method::GET, &self.url).header(ACCEPT, EVENT_STREAM);
        if let Some(id) = last_event_id {
            request = request.header(LAST_EVENT_ID, id);
        }
        let answer = tokio::time::timeout(HEAD_TIMEOUT, self.client.send(request, &self.url)).await;
        let response =
            answer.unwrap_or_else(|_| Err(self.client.connection_error("the request timed out")))?;
        let content_type = response.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        if !content_type.is_some_and(|given| given.starts_with(EVENT_STREAM)) {
            let given = content_type.unwrap_or("nothing");
            return Err(self.unexpected(format_args!("it sent {given} instead of an event stream")));
        }
        Ok(Connection {
            body: response.bytes_stream().boxed(),
            parser: Parser::new(),
            events: VecDeque::new(),
        })
    }
}

enum StreamError {
    Ended,
    Failed(reqwest::Error),
    Unreadable(crate::sse::TooLarge),
}

impl Connection {
    /// Returns the next event, or `None` after the idle timeout.
    async fn next(&mut self) -> Result<Option<Event>, StreamError> {
        loop {
            if let Some(event) = self.events.pop_front() {
                return Ok(Some(event));
            }
            match tokio::time::timeout(IDLE_TIMEOUT, self.body.next()).await {
                Err(_) => return Ok(None),
                Ok(None) => return Err(StreamError::Ended),
                Ok(Some(Err(error))) => return Err(StreamError::Failed(error)),
                Ok(Some(Ok(bytes))) => {
                    self.events.extend(self.parser.feed(&bytes).map_err(StreamError::Unreadable)?)
                }
            }
        }
    }
}
