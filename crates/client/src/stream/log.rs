//! Streams a stage's log without gaps or duplicates.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures::stream::{BoxStream, StreamExt as _};
use wire::LogEvent;

use super::Update;
use super::source::{Incoming, Source};
use crate::sse::Event;
use crate::{Client, ClientError, Stage};

/// The maximum number of consecutive gaps in a log before the stream fails.
const MAX_GAPS: u32 = 5;

/// A chunk of a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogChunk {
    /// The chunk's byte offset in the log.
    pub offset: u64,
    /// The bytes as terraform wrote them.
    pub bytes: Bytes,
}

impl Client {
    /// Streams a stage's log from `offset` until it is complete, without gaps or overlaps.
    ///
    /// Waits for the stage to start, and ends without data if it never does. The stream ends after the first error.
    pub fn follow_log(
        &self,
        run_id: &str,
        stage: Stage,
        offset: u64,
    ) -> BoxStream<'static, Result<Update<LogChunk>, ClientError>> {
        let url = self.extension_url(["runs", run_id, "logs", stage.as_str(), "stream"]);
        let follower =
            Follower { source: Source::new(self.clone(), url), position: offset, gaps: 0, finished: false };
        futures::stream::unfold(follower, |mut follower| async move {
            let update = follower.next().await.transpose()?;
            Some((update, follower))
        })
        .boxed()
    }
}

struct Follower {
    source: Source,
    /// The offset of the next byte to yield.
    position: u64,
    gaps: u32,
    finished: bool,
}

impl Follower {
    async fn next(&mut self) -> Result<Option<Update<LogChunk>>, ClientError> {
        while !self.finished {
            let position = (self.position > 0).then(|| self.position.to_string());
            let event = match self.source.next(position.as_deref()).await {
                Ok(Incoming::Event(event)) => event,
                Ok(Incoming::Interrupted(why)) => return Ok(Some(Update::Interrupted(why))),
                Err(error) => return self.end(error),
            };
            match event.name.as_str() {
                "end" => self.finished = true,
                "log" => match parse_chunk(&event, self.position) {
                    Ok(ChunkUpdate::New(chunk)) => {
                        self.gaps = 0;
                        self.position = chunk.offset + chunk.bytes.len() as u64;
                        return Ok(Some(Update::New(chunk)));
                    }
                    Ok(ChunkUpdate::Duplicate) => {}
                    Ok(ChunkUpdate::Gap { .. }) if self.gaps < MAX_GAPS => {
                        self.gaps += 1;
                        self.source.disconnect();
                    }
                    Ok(ChunkUpdate::Gap { from }) => {
                        let why = format!("it left out the bytes {} to {from} of a log", self.position);
                        return self.end(self.source.unexpected(why));
                    }
                    Err(why) => return self.end(self.source.unexpected(why)),
                },
                _ => {}
            }
        }
        Ok(None)
    }

    fn end<T>(&mut self, error: ClientError) -> Result<T, ClientError> {
        self.finished = true;
        Err(error)
    }
}

/// How a log event relates to the bytes already received.
#[derive(Debug, PartialEq, Eq)]
enum ChunkUpdate {
    New(LogChunk),
    Duplicate,
    Gap { from: u64 },
}

fn parse_chunk(event: &Event, position: u64) -> Result<ChunkUpdate, String> {
    let LogEvent { offset, data } = serde_json::from_str(&event.data)
        .map_err(|error| format!("an event of the log is not readable: {error}"))?;
    let bytes =
        STANDARD.decode(data).map_err(|error| format!("an event of the log is not base64: {error}"))?;
    let Some(end) = offset.checked_add(bytes.len() as u64) else {
        return Err("an event of the log has an invalid offset".to_owned());
    };
    if let Some(id) = &event.id
        && id.parse() != Ok(end)
    {
        return Err(format!("a log event declares the end offset {id}, but ends at {end}"));
    }
    if offset > position {
        return Ok(ChunkUpdate::Gap { from: offset });
    }
    let known = usize::try_from(position - offset).unwrap_or(usize::MAX);
    if known >= bytes.len() {
        return Ok(ChunkUpdate::Duplicate);
    }
    Ok(ChunkUpdate::New(LogChunk { offset: position, bytes: Bytes::from(bytes).slice(known..) }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(offset: u64, bytes: &[u8], id: Option<u64>) -> Event {
        let data = serde_json::json!({ "offset": offset, "data": STANDARD.encode(bytes) });
        Event { name: "log".into(), data: data.to_string(), id: id.map(|id| id.to_string()) }
    }

    #[test]
    fn yields_only_new_bytes() {
        let new = |offset, bytes: &'static [u8]| {
            ChunkUpdate::New(LogChunk { offset, bytes: Bytes::from_static(bytes) })
        };
        let table = [
            (0, new(0, b"plan")),
            (2, new(2, b"an")),
            (4, ChunkUpdate::Duplicate),
            (9, ChunkUpdate::Duplicate),
        ];
        for (position, expected) in table {
            assert_eq!(parse_chunk(&event(0, b"plan", Some(4)), position), Ok(expected), "{position}");
        }
        assert_eq!(parse_chunk(&event(7, b"plan", Some(11)), 5), Ok(ChunkUpdate::Gap { from: 7 }));
        assert_eq!(parse_chunk(&event(5, b"", None), 5), Ok(ChunkUpdate::Duplicate));
    }

    #[test]
    fn rejects_malformed_log_events() {
        let unreadable = Event { name: "log".into(), data: "plan".into(), id: None };
        let no_base64 = Event { data: r#"{"offset":0,"data":"§"}"#.into(), ..unreadable.clone() };
        for event in [unreadable, no_base64, event(0, b"plan", Some(5)), event(u64::MAX, b"plan", None)] {
            assert!(parse_chunk(&event, 0).is_err(), "{event:?}");
        }
    }
}
