//! File encryption at rest, with streaming writes and random-access reads.
//!
//! ```text
//! key      keys, key IDs and the keyring
//! format   the file format
//! write    encryption
//! read     decryption at any offset
//! ```
//!
//! The cipher is XChaCha20-Poly1305 in the STREAM construction (Hoang, Reyhanitabar, Rogaway, Vizár, 2015). The nonce
//! of each 64 KiB chunk includes its index and a last-chunk flag, so reads detect modified, reordered, missing and
//! truncated chunks. Each file has a random nonce, long enough to avoid collisions.
//!
//! Invariants:
//! * Keys are never written to disk. Files identify their key by a hash.
//! * A failed decryption returns an error, never empty or raw bytes.
//!
//! [`OpenError::UnknownKey`], which names the missing key, and [`OpenError::Damaged`] are both permanent failures.

mod format;
mod key;
mod read;
mod write;

pub use crate::format::CHUNK_SIZE;
pub use crate::key::{InvalidKey, InvalidKeyId, Key, KeyId, Keyring};
pub use crate::read::{EncryptedFile, OpenError, open, sealed_with};
pub use crate::write::{Sealer, seal};
