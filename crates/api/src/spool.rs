//! Streams large request and response bodies, in chunks or through an anonymous temporary file.

use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, BodyDataStream};
use axum::http::{HeaderMap, header};
use bytes::Bytes;
use engine::Engine;
use futures::{StreamExt as _, stream};
use serde::Serialize;
use store::{Blob, Blobs};

use crate::jsonapi::{ApiError, Result};

/// The chunk size for file I/O.
const CHUNK_SIZE: u64 = 256 * 1024;

/// Documents up to this size are serialized inline, which is faster than waking a blocking thread.
const MAX_INLINE_BYTES: usize = 16 * 1024;

/// A body, and its length.
pub(crate) struct Spooled {
    pub(crate) body: Body,
    pub(crate) length: u64,
}

/// Streams a byte range of a blob.
pub(crate) fn blob(blob: Blob, Range { start, end }: Range<u64>) -> Body {
    let pieces = stream::try_unfold((Arc::new(blob), start), move |(blob, offset)| async move {
        if offset >= end {
            return Ok::<_, io::Error>(None);
        }
        let from = Arc::clone(&blob);
        let read = move || {
            let size = usize::try_from((end - offset).min(CHUNK_SIZE)).map_err(io::Error::other)?;
            let mut piece = vec![0; size];
            from.read_exact_at(&mut piece, offset).map(|()| piece)
        };
        let piece = async_util::spawn_blocking(read).await.map_err(io::Error::other)??;
        let next = offset + piece.len() as u64;
        Ok(Some((Bytes::from(piece), (blob, next))))
    });
    Body::from_stream(pieces)
}

/// Buffers the output of `write` as a response body, spilling to a temporary file if it is large.
pub(crate) async fn written<E: Into<io::Error>>(
    blobs: &Blobs,
    write: impl FnOnce(&mut Buffered<'_>) -> Result<(), E> + Send + 'static,
) -> Result<Spooled> {
    let mut scratch = blobs.scratch();
    let work = move || {
        let mut into = Buffered::with_capacity(MAX_INLINE_BYTES, &mut scratch);
        write(&mut into).map_err(Into::into)?;
        into.into_inner().map_err(io::IntoInnerError::into_error)?;
        Ok(scratch.finish())
    };
    let done: io::Result<_> = async_util::spawn_blocking(work).await.map_err(io::Error::other)?;
    let done = done??;
    Ok(match done.into_memory() {
        Ok(bytes) => Spooled { length: bytes.len() as u64, body: bytes.into() },
        Err(done) => {
            let length = done.len();
            Spooled { body: blob(done, 0..length), length }
        }
    })
}

/// The only writer that documents are serialized to, because each further type would compile every serializer again.
type Buffered<'w> = BufWriter<&'w mut dyn Write>;

/// A type-erased serializable document.
pub(crate) trait Json: Send {
    fn write(&self, into: &mut Buffered<'_>) -> serde_json::Result<()>;
}

impl<D: Serialize + Send> Json for D {
    fn write(&self, into: &mut Buffered<'_>) -> serde_json::Result<()> {
        serde_json::to_writer(into, self)
    }
}

/// Serializes a document into a response body.
pub(crate) async fn json(blobs: &Blobs, document: Box<dyn Json>) -> Result<Spooled> {
    match small_json(&*document) {
        Some(bytes) => Ok(Spooled { length: bytes.len() as u64, body: bytes.into() }),
        None => written(blobs, move |into| document.write(into)).await,
    }
}

/// `None` unless the document fits into the buffer.
fn small_json(document: &dyn Json) -> Option<Vec<u8>> {
    let mut no_space: &mut [u8] = &mut [];
    let mut into = Buffered::with_capacity(MAX_INLINE_BYTES, &mut no_space);
    document.write(&mut into).ok()?;
    into.into_parts().1.ok()
}

/// Limits on a request body.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Limits {
    /// The maximum size in bytes.
    pub(crate) size: u64,
    /// The timeout for receiving the whole body.
    pub(crate) time: Duration,
}

/// Streams a request body into a writer.
///
/// # Errors
/// 413 or 408 if a limit is exceeded, and 400 if the body is incomplete.
pub(crate) async fn receive<W: Write + Send + 'static>(
    headers: &HeaderMap,
    body: Body,
    limits: Limits,
    into: W,
) -> Result<W> {
    // Reject early if `Content-Length` exceeds the limit.
    let announced = headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok());
    if announced.is_some_and(|length: u64| length > limits.size) {
        drain(body.into_data_stream());
        return Err(ApiError::too_large(limits.size));
    }
    tokio::time::timeout(limits.time, receive_all(body, limits.size, into))
        .await
        .map_err(|_| ApiError::request_timeout(limits.time))?
}

/// Receives a configuration or policy set archive.
///
/// # Errors
/// As [`receive`], with the configuration upload limits.
pub(crate) async fn archive(engine: &Engine, headers: &HeaderMap, body: Body) -> Result<Blob> {
    let server = &engine.config().server;
    let limits = Limits { size: server.max_configuration_size, time: server.upload_time_limit };
    let scratch = receive(headers, body, limits, engine.store().blobs().scratch()).await;
    let scratch = scratch.map_err(|error| error.limited_by("max_configuration_size"))?;
    Ok(async_util::spawn_blocking(|| scratch.finish()).await.map_err(io::Error::other)??)
}

/// The timeout for draining a rejected body.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

/// Discards the rest of a body. Closing a connection with unread bytes resets it, and the client may then miss the
/// error response.
fn drain(mut body: BodyDataStream) {
    async_util::spawn(async move {
        let _ =
            tokio::time::timeout(DRAIN_TIMEOUT, async { while let Some(Ok(_)) = body.next().await {} }).await;
    });
}

async fn receive_all<W: Write + Send + 'static>(body: Body, limit: u64, mut into: W) -> Result<W> {
    let mut body = body.into_data_stream();
    let mut received = 0;
    let mut pending = Vec::new();
    loop {
        let piece = match body.next().await {
            Some(Ok(piece)) => Some(piece),
            Some(Err(_)) => return Err(ApiError::bad_request("the request body is incomplete")),
            None => None,
        };
        if let Some(piece) = &piece {
            received += piece.len() as u64;
            if received > limit {
                drain(body);
                return Err(ApiError::too_large(limit));
            }
            pending.extend_from_slice(piece);
        }
        if pending.len() as u64 >= CHUNK_SIZE || piece.is_none() {
            let bytes = std::mem::take(&mut pending);
            let write = move || into.write_all(&bytes).map(|()| into);
            into = async_util::spawn_blocking(write).await.map_err(io::Error::other)??;
        }
        if piece.is_none() {
            return Ok(into);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn document_at_buffer_size_is_not_truncated() {
        for length in (MAX_INLINE_BYTES - 4..MAX_INLINE_BYTES + 4).chain([0, 3 * MAX_INLINE_BYTES]) {
            let document = "x".repeat(length);
            let expected = serde_json::to_vec(&document).unwrap();
            assert_eq!(
                small_json(&document),
                (expected.len() <= MAX_INLINE_BYTES).then_some(expected),
                "{length}"
            );
        }
    }
}
