//! Server-sent event payloads and log chunks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Text;

/// The payload of a `change` event, sent when a run or workspace visible to the caller changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChangeEvent {
    /// The run's ID; `null` if the workspace itself changed, such as its lock, state or config file block.
    pub run: Option<String>,
    /// The run's workspace.
    pub workspace: String,
    /// The run's new status.
    pub status: Option<Text>,
}

/// The payload of a `log` event. The event's ID is the offset just past this chunk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogEvent {
    /// The base64-encoded bytes.
    pub data: String,
    /// The chunk's byte offset in the log.
    pub offset: u64,
}

/// The payload of a log's `end` event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogEndEvent {
    /// The log's total length, in bytes.
    pub offset: u64,
}

/// A chunk of a log at the time of the request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogPart {
    /// The base64-encoded bytes.
    pub data: String,
    /// The chunk's byte offset in the log.
    pub offset: u64,
    /// The log's current length, in bytes.
    pub length: u64,
    /// Whether the log is complete, because its stage has finished or will never run.
    pub complete: bool,
}
