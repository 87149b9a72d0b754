//! The part of gRPC that unary calls need.

use bytes::Bytes;
use h2::RecvStream;

use crate::error::Error;
use crate::schemas::MAX_BYTES;

/// How the paths of a provider's methods begin. The others belong to the plugin system, which tolerates a refusal.
pub(crate) const PROVIDER: &str = "/tfplugin5.Provider/";
pub(crate) const GET_SCHEMA: &str = "GetSchema";
pub(crate) const GET_IDENTITIES: &str = "GetResourceIdentitySchemas";
pub(crate) const SHUTDOWN: &str = "/plugin.GRPCController/Shutdown";

pub(crate) const CONTENT_TYPE: &str = "application/grpc";
pub(crate) const STATUS: &str = "grpc-status";
pub(crate) const OK: &str = "0";
pub(crate) const UNIMPLEMENTED: &str = "12";

/// Prefixes a message with "not compressed" and its length.
pub(crate) fn frame(message: &[u8]) -> Result<Bytes, Error> {
    let length = u32::try_from(message.len()).map_err(Error::other)?;
    Ok([&[0][..], &length.to_be_bytes(), message].concat().into())
}

/// The message of a body that has exactly one.
pub(crate) fn unframe(body: Vec<u8>) -> Result<Bytes, Error> {
    match body.split_first_chunk::<5>() {
        Some(([0, length @ ..], message)) if u32::from_be_bytes(*length) as usize == message.len() => {
            Ok(Bytes::from(body).slice(5..))
        }
        _ => Err(Error::Damaged),
    }
}

pub(crate) async fn read_body(stream: &mut RecvStream) -> Result<Vec<u8>, Error> {
    let mut body = Vec::new();
    while let Some(chunk) = stream.data().await.transpose()? {
        stream.flow_control().release_capacity(chunk.len())?;
        body.extend_from_slice(&chunk);
        if body.len() as u64 > MAX_BYTES / 2 {
            return Err(Error::Unsupported(format!("a message exceeds {}", text::bytes(MAX_BYTES / 2))));
        }
    }
    Ok(body)
}

/// Runs a helper's work on the current thread.
///
/// # Errors
/// Those of the work, or if the runtime cannot start.
pub fn block_on<T>(work: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(work)
}
