//! Encryption keys and the keyring.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use chacha20poly1305::{KeyInit as _, XChaCha20Poly1305};
use sha2::{Digest as _, Sha256};

/// The key length in bytes.
const LENGTH: usize = 32;

/// A non-secret key identifier: a truncated hash of the key.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct KeyId(pub(crate) [u8; 8]);

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "KeyId({self})")
    }
}

/// The error returned when parsing an invalid [`KeyId`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a key ID, which has sixteen hexadecimal digits")]
pub struct InvalidKeyId(String);

impl FromStr for KeyId {
    type Err = InvalidKeyId;

    fn from_str(text: &str) -> Result<Self, InvalidKeyId> {
        hex::FromHex::from_hex(text).map(Self).map_err(|_| InvalidKeyId(text.to_owned()))
    }
}

/// The error returned when parsing an invalid [`Key`]. It omits the input, which may be a mistyped secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("is not a key: write 32 bytes in base64, as `signalbox encryption key` prints them")]
pub struct InvalidKey;

/// An XChaCha20-Poly1305 key.
#[derive(Clone)]
pub struct Key {
    id: KeyId,
    cipher: XChaCha20Poly1305,
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({})", self.id)
    }
}

impl Key {
    /// Parses a key from [`generate`](Self::generate), ignoring surrounding whitespace.
    ///
    /// # Errors
    /// [`InvalidKey`] unless the text is 32 bytes in base64.
    pub fn parse(text: &str) -> Result<Self, InvalidKey> {
        let bytes = BASE64_STANDARD.decode(text.trim()).map_err(|_| InvalidKey)?;
        let bytes: [u8; LENGTH] = bytes.try_into().map_err(|_| InvalidKey)?;
        Ok(Self::of(&bytes))
    }

    /// Generates a base64-encoded key.
    ///
    /// # Errors
    /// Fails if the OS random number generator fails.
    pub fn generate() -> std::io::Result<String> {
        Ok(BASE64_STANDARD.encode(random::<LENGTH>()?))
    }

    /// Generates a key that exists only in memory.
    ///
    /// # Errors
    /// Fails if the OS random number generator fails.
    pub fn ephemeral() -> std::io::Result<Self> {
        Ok(Self::of(&random::<LENGTH>()?))
    }

    fn of(bytes: &[u8; LENGTH]) -> Self {
        let mut digest = Sha256::new_with_prefix("signalbox key id\0");
        digest.update(bytes);
        let mut id = [0; 8];
        id.copy_from_slice(&digest.finalize()[..8]);
        Self { id: KeyId(id), cipher: XChaCha20Poly1305::new(bytes.into()) }
    }

    /// Returns the key's ID.
    pub const fn id(&self) -> KeyId {
        self.id
    }

    pub(crate) fn cipher(&self) -> XChaCha20Poly1305 {
        self.cipher.clone()
    }
}

pub(crate) fn random<const N: usize>() -> std::io::Result<[u8; N]> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(std::io::Error::other)?;
    Ok(bytes)
}

/// The current encryption key, if any, and previous keys for decryption.
#[derive(Clone, Default)]
pub struct Keyring {
    current: Option<Key>,
    previous: Arc<[Key]>,
}

impl fmt::Debug for Keyring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.ids()).finish()
    }
}

/// Compares key IDs.
impl PartialEq for Keyring {
    fn eq(&self, other: &Self) -> bool {
        self.current_id() == other.current_id() && self.ids().eq(other.ids())
    }
}

impl Eq for Keyring {}

impl Keyring {
    /// Creates a keyring. Without `current`, new files are unencrypted.
    pub fn new(current: Option<Key>, previous: impl IntoIterator<Item = Key>) -> Self {
        Self { current, previous: previous.into_iter().collect() }
    }

    /// Returns the key that encrypts new files.
    pub const fn current(&self) -> Option<&Key> {
        self.current.as_ref()
    }

    /// Returns the current key's ID.
    pub fn current_id(&self) -> Option<KeyId> {
        self.current.as_ref().map(Key::id)
    }

    /// Looks up a key by ID.
    pub fn key(&self, id: KeyId) -> Option<&Key> {
        self.current.iter().chain(self.previous.iter()).find(|key| key.id == id)
    }

    /// Returns all key IDs, starting with the current one.
    pub fn ids(&self) -> impl Iterator<Item = KeyId> {
        self.current.iter().chain(self.previous.iter()).map(Key::id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_round_trips_and_debug_hides_secret() {
        let text = Key::generate().unwrap();
        let key = Key::parse(&format!(" {text}\n")).unwrap();
        assert_eq!(key.id(), Key::parse(&text).unwrap().id());
        assert_eq!(key.id().to_string().parse(), Ok(key.id()));
        assert!("0123".parse::<KeyId>().is_err() && "+123456789abcdef".parse::<KeyId>().is_err());
        assert_ne!(key.id(), Key::ephemeral().unwrap().id());
        let shown = format!("{key:?} {:?}", Keyring::new(Some(key.clone()), []));
        assert!(
            !shown.contains(text.trim_end_matches('=')) && shown.contains(&key.id().to_string()),
            "{shown}"
        );
        for wrong in ["", "hunter2", "aGVsbG8=", &text[..text.len() - 2]] {
            assert_eq!(Key::parse(wrong).map(|key| key.id()), Err(InvalidKey), "{wrong}");
        }
    }
}
