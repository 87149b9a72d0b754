//! The encrypted file format: a header, followed by authenticated chunks.
//!
//! ```text
//! "signalbox\0" version(1) key id(8) nonce(19) | chunk(65536) tag(16) | … | last chunk(0…65536) tag(16)
//! ```
//!
//! There is always a last chunk, and only it may be short or empty. Each chunk also authenticates the header.

use aead_stream::{NewStream as _, StreamBE32};
use chacha20poly1305::XChaCha20Poly1305;

use crate::key::{Key, KeyId};

/// The plaintext size of a full chunk, in bytes.
pub const CHUNK_SIZE: usize = 64 * 1024;
pub(crate) const TAG: usize = 16;
pub(crate) const NONCE: usize = 19;
pub(crate) const HEADER_SIZE: usize = MAGIC.len() + 8 + NONCE;
/// The last byte is the version of the format.
const MAGIC: &[u8; 11] = b"signalbox\0\x01";

pub(crate) type Stream = StreamBE32<XChaCha20Poly1305>;

/// The header of an encrypted file.
#[derive(Clone, Copy)]
pub(crate) struct Header(pub(crate) [u8; HEADER_SIZE]);

impl Header {
    pub(crate) fn new(key: KeyId, nonce: [u8; NONCE]) -> Self {
        let mut bytes = [0; HEADER_SIZE];
        bytes[..MAGIC.len()].copy_from_slice(MAGIC);
        bytes[MAGIC.len()..MAGIC.len() + 8].copy_from_slice(&key.0);
        bytes[MAGIC.len() + 8..].copy_from_slice(&nonce);
        Self(bytes)
    }

    /// Parses a header. Returns `None` if the magic or version differs.
    pub(crate) fn read(bytes: [u8; HEADER_SIZE]) -> Option<Self> {
        bytes.starts_with(MAGIC).then_some(Self(bytes))
    }

    pub(crate) fn key(&self) -> KeyId {
        let mut id = [0; 8];
        id.copy_from_slice(&self.0[MAGIC.len()..MAGIC.len() + 8]);
        KeyId(id)
    }

    pub(crate) fn stream(&self, key: &Key) -> Stream {
        let mut nonce = [0; NONCE];
        nonce.copy_from_slice(&self.0[MAGIC.len() + 8..]);
        Stream::from_aead(key.cipher(), &nonce.into())
    }
}
