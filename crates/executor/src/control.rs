//! The control protocol: one JSON line per request and reply over `control.sock`. All requests are idempotent.
//!
//! Stop requests must include the contents of `control.key`, because sandboxed code can connect to the socket even
//! though it cannot read the execution directory.

use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::directory::Directory;

/// The request size limit, far above the size of any valid request.
pub(crate) const MAX_REQUEST_BYTES: usize = 4096;

/// The socket timeout, so that a stuck executor cannot block the caller.
const SOCKET_TIMEOUT: Duration = Duration::from_secs(10);

/// A request with its authentication key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Keyed {
    #[serde(flatten)]
    pub(crate) request: Request,
    /// The contents of `control.key`. Older executors do not require it.
    #[serde(default)]
    pub(crate) key: String,
}

/// Encodes `request` as a JSON line, with the key from `directory`.
pub(crate) fn line(directory: &Directory, request: Request) -> io::Result<Vec<u8>> {
    let key = match std::fs::read_to_string(directory.control_key()) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
        key => key?,
    };
    let mut line = serde_json::to_vec(&Keyed { request, key })?;
    line.push(b'\n');
    Ok(line)
}

/// A control request. Older executors reply to unknown requests with an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "request", rename_all = "snake_case")]
pub(crate) enum Request {
    /// End gracefully; kill after the grace period.
    Interrupt { grace_ms: u64 },
    /// Kill everything now.
    Kill,
    /// Report the current status.
    Status,
    /// Reply once the execution has finished and its result is readable.
    Wait,
}

/// The reply to a control request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "reply", rename_all = "snake_case")]
pub(crate) enum Reply {
    /// The request was accepted and recorded.
    Accepted(Status),
    /// The request was rejected.
    Refused { why: String },
}

/// An executor's current status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) format: u32,
    pub(crate) label: String,
    pub(crate) executor_pid: u32,
    pub(crate) step: Option<String>,
    pub(crate) child_pid: Option<u32>,
    pub(crate) interrupted: bool,
    pub(crate) killed: bool,
}

/// Sends `request` to the executor of `directory` and blocks until it replies or times out.
pub(crate) fn send(directory: &Directory, request: Request) -> io::Result<Reply> {
    let socket = directory.control_socket()?;
    let mut stream = UnixStream::connect(socket.path())?;
    stream.set_read_timeout(Some(SOCKET_TIMEOUT))?;
    stream.set_write_timeout(Some(SOCKET_TIMEOUT))?;
    stream.write_all(&line(directory, request)?)?;
    let mut answer = String::new();
    if BufReader::new(stream).read_line(&mut answer)? == 0 {
        return Err(io::Error::new(
            io::ErrorKind::UnexpectedEof,
            "it closed the connection without a response",
        ));
    }
    Ok(serde_json::from_str(&answer)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_allows_missing_key_and_unknown_fields() {
        let read = |text: &str| serde_json::from_str::<Keyed>(text).map(|keyed| (keyed.request, keyed.key));
        let status = read(r#"{"request":"status","a_field_of_tomorrow":1}"#);
        assert_eq!(status.unwrap(), (Request::Status, String::new()));
        let interrupt = read(r#"{"request":"interrupt","grace_ms":7,"key":"k"}"#);
        assert_eq!(interrupt.unwrap(), (Request::Interrupt { grace_ms: 7 }, "k".to_owned()));
    }
}
