//! Log framing (docs/reference/api.md, "Logs"): STX, the file's bytes, and ETX once the stage has finished.
//!
//! The markers are not stored. The file is complete before the run record marks the stage finished, so reading the
//! record before the file's length ensures that ETX never precedes the last byte.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use engine::Log;
use futures::{StreamExt as _, stream};

/// The start of a log.
const STX: u8 = 0x02;
/// The end of a complete log.
const ETX: u8 = 0x03;

/// The cap on a client's `limit`, in bytes.
pub(crate) const MAX_LIMIT: u64 = 65_536;

/// A snapshot of a log's length and completion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Framed {
    /// Bytes in the file.
    file: u64,
    /// Whether ETX follows the file's bytes.
    finished: bool,
}

/// A part of a framed log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Part {
    stx: bool,
    file: Range<u64>,
    etx: bool,
}

impl Framed {
    pub(crate) const fn new(file: u64, over: bool) -> Self {
        Self { file, finished: over }
    }

    const fn len(self) -> u64 {
        1 + self.file + self.finished as u64
    }

    /// Whether a reader at this offset has read all there is.
    pub(crate) const fn ends_at(self, offset: u64) -> bool {
        offset == self.len()
    }

    /// Returns bytes `[offset, offset + limit)`, counting the markers. Empty past the end.
    pub(crate) fn part(self, offset: u64, limit: Option<u64>) -> Part {
        let start = offset.min(self.len());
        let end = limit.map_or(self.len(), |limit| start.saturating_add(limit)).min(self.len());
        let in_file = |place: u64| place.saturating_sub(1).min(self.file);
        Part {
            stx: start == 0 && end > 0,
            file: in_file(start)..in_file(end),
            etx: self.finished && start < end && end == self.len(),
        }
    }
}

impl Part {
    /// Returns the first `len` bytes, without markers.
    pub(crate) const fn raw(len: u64) -> Self {
        Self { stx: false, file: 0..len, etx: false }
    }

    /// Returns whether the part includes ETX.
    pub(crate) const fn has_end(&self) -> bool {
        self.etx
    }

    pub(crate) const fn len(&self) -> u64 {
        self.stx as u64 + (self.file.end - self.file.start) + self.etx as u64
    }
}

/// The readable length of the log, which is 0 until it exists. See [`Log::len`].
pub(crate) async fn length(log: Option<&Arc<Log>>, over: bool) -> io::Result<u64> {
    let Some(log) = log.cloned() else { return Ok(0) };
    if over || !log.has_secrets() {
        return log.len(over);
    }
    async_util::spawn_blocking(move || log.len(over)).await.map_err(io::Error::other)?
}

/// A part of the log, at most `limit` bytes from `offset`; fewer only at its end.
pub(crate) async fn read(log: &Arc<Log>, offset: u64, limit: u64) -> io::Result<Bytes> {
    if log.is_likely_cached(offset) && !log.has_secrets() {
        return log.read(offset, limit).map(Bytes::from);
    }
    let log = Arc::clone(log);
    let read = async_util::spawn_blocking(move || log.read(offset, limit).map(Bytes::from));
    read.await.map_err(io::Error::other)?
}

/// Converts a part to a response body. Large parts are streamed, so that memory use is bounded.
pub(crate) async fn body(log: Option<Arc<Log>>, part: Part) -> io::Result<Body> {
    let mark = |there: bool, byte: u8| there.then(|| Bytes::copy_from_slice(&[byte]));
    let (stx, etx) = (mark(part.stx, STX), mark(part.etx, ETX));
    let Range { start, end } = part.file;
    let log = match log {
        Some(log) if end - start > MAX_LIMIT => log,
        log => {
            let bytes = match log {
                Some(log) if end > start => read(&log, start, end - start).await?,
                _ => Bytes::new(),
            };
            let whole: Vec<u8> = [stx, Some(bytes), etx].into_iter().flatten().flatten().collect();
            return Ok(whole.into());
        }
    };
    let pieces = stream::try_unfold((log, start), move |(log, offset)| async move {
        if offset >= end {
            return Ok(None);
        }
        let piece = read(&log, offset, (end - offset).min(MAX_LIMIT)).await?;
        if piece.is_empty() {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof));
        }
        let next = offset + piece.len() as u64;
        Ok(Some((piece, (log, next))))
    });
    let marked = |mark: Option<Bytes>| stream::iter(mark.map(Ok));
    Ok(Body::from_stream(marked(stx).chain(pieces).chain(marked(etx))))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Builds the expected framed log in memory.
    fn whole(file: &[u8], over: bool) -> Vec<u8> {
        let end = over.then_some(ETX);
        [STX].into_iter().chain(file.iter().copied()).chain(end).collect()
    }

    fn bytes(file: &[u8], part: &Part) -> Vec<u8> {
        let range = part.file.start as usize..part.file.end as usize;
        let (stx, etx) = (part.stx.then_some(STX), part.etx.then_some(ETX));
        stx.into_iter().chain(file[range].iter().copied()).chain(etx).collect()
    }

    #[test]
    fn frames_log_with_stx_and_etx() {
        let table = [
            ("", false, 0, Some(10), "\u{2}"),
            ("", true, 0, Some(10), "\u{2}\u{3}"),
            ("", true, 0, Some(1), "\u{2}"),
            ("", true, 1, Some(1), "\u{3}"),
            ("abc", false, 0, None, "\u{2}abc"),
            ("abc", true, 0, None, "\u{2}abc\u{3}"),
            ("abc", true, 1, Some(3), "abc"),
            ("abc", true, 3, Some(1), "c"),
            ("abc", true, 4, Some(9), "\u{3}"),
            ("abc", true, 5, Some(9), ""),
            ("abc", false, 4, Some(9), ""),
            ("abc", true, u64::MAX, Some(u64::MAX), ""),
            ("abc", true, 0, Some(0), ""),
        ];
        for (file, over, offset, limit, expected) in table {
            let part = Framed::new(file.len() as u64, over).part(offset, limit);
            assert_eq!(
                bytes(file.as_bytes(), &part),
                expected.as_bytes(),
                "{file:?} {over} {offset} {limit:?}"
            );
            assert_eq!(part.len(), expected.len() as u64);
        }
    }

    proptest! {
        /// Sequential reads of a growing log return every byte exactly once.
        #[test]
        fn chunked_reads_return_each_byte_once(
            file in prop::collection::vec(any::<u8>(), 0..200),
            growth in prop::collection::vec(0_usize..60, 1..8),
            limits in prop::collection::vec(1_u64..50, 1..8),
        ) {
            let mut written = 0_usize;
            let mut got = Vec::new();
            let mut limits = limits.iter().cycle();
            for step in growth.iter().copied().chain([usize::MAX]) {
                written = file.len().min(written.saturating_add(step));
                let over = step == usize::MAX;
                let framed = Framed::new(written as u64, over);
                loop {
                    let part = framed.part(got.len() as u64, limits.next().copied());
                    let bytes = bytes(&file, &part);
                    prop_assert_eq!(bytes.len() as u64, part.len());
                    if bytes.is_empty() {
                        break;
                    }
                    got.extend(bytes);
                }
            }
            prop_assert_eq!(got, whole(&file, true));
        }
    }

    async fn collected(body: Body) -> Vec<u8> {
        axum::body::to_bytes(body, usize::MAX).await.unwrap().to_vec()
    }

    #[tokio::test]
    async fn streamed_and_chunked_reads_match() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log");
        let file: Vec<u8> = (0..300_000_u32).flat_map(u32::to_le_bytes).collect();
        std::fs::write(&path, &file).unwrap();
        let open = || Some(Arc::new(Log::from(std::fs::File::open(&path).unwrap())));
        let framed = Framed::new(open().unwrap().len(true).unwrap(), true);
        let expected = whole(&file, true);
        assert_eq!(collected(body(open(), framed.part(0, None)).await.unwrap()).await, expected);
        let mut pieces = Vec::new();
        loop {
            let part = framed.part(pieces.len() as u64, Some(MAX_LIMIT));
            if part.len() == 0 {
                break;
            }
            pieces.extend(collected(body(open(), part).await.unwrap()).await);
        }
        assert!(pieces == expected);
        // Bytes appended after the length was measured are excluded.
        std::fs::OpenOptions::new().append(true).open(&path).unwrap().set_len(file.len() as u64 + 5).unwrap();
        assert_eq!(collected(body(open(), framed.part(0, None)).await.unwrap()).await.len(), expected.len());
    }

    #[tokio::test]
    async fn missing_log_contains_only_markers() {
        let body = body(None, Framed::new(0, true).part(0, None)).await.unwrap();
        assert_eq!(collected(body).await, [STX, ETX]);
    }
}
