//! Reads log chunks and execution statistics.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use wire::{ExecutedStep, LogPart};

use crate::{Client, ClientError, LogChunk, Stage};

/// The position from which to read a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogPosition {
    /// A byte offset from the start.
    At(u64),
    /// A byte offset from the end.
    Last(u64),
}

/// A snapshot of part of a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogView {
    /// The bytes that were read.
    pub chunk: LogChunk,
    /// The log's total length, in bytes.
    pub length: u64,
    /// Whether the log was complete.
    pub complete: bool,
}

impl Client {
    /// Reads up to 64 KiB of a stage's log.
    pub async fn log_part(
        &self,
        run_id: &str,
        stage: Stage,
        place: LogPosition,
    ) -> Result<LogView, ClientError> {
        let url = self.extension_url(["runs", run_id, "logs", stage.as_str()]);
        let query = match place {
            LogPosition::At(offset) => ("offset", offset.to_string()),
            LogPosition::Last(bytes) => ("last", bytes.to_string()),
        };
        let part: LogPart = self.get_json(url.clone(), &[query]).await?;
        let bytes = STANDARD.decode(part.data).map_err(|error| self.unexpected(&url, error))?;
        let chunk = LogChunk { offset: part.offset, bytes: Bytes::from(bytes) };
        Ok(LogView { chunk, length: part.length, complete: part.complete })
    }

    /// Fetches the outcome and resource usage of each step of a stage. Empty until the stage has finished.
    pub async fn execution(&self, run_id: &str, stage: Stage) -> Result<Vec<ExecutedStep>, ClientError> {
        let url = self.extension_url(["runs", run_id, "executions", stage.as_str()]);
        Ok(self.get_optional_json(url, &[]).await?.unwrap_or_default())
    }
}
