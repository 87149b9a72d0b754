//! Decryption with random access.

use std::io;
use std::os::unix::fs::FileExt;

use aead_stream::StreamPrimitive as _;

use crate::format::{CHUNK_SIZE, HEADER_SIZE, Header, Stream, TAG};
use crate::key::{KeyId, Keyring};

/// An error from decrypting a file.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The file's key is not in the keyring.
    #[error("it is encrypted with key {0}, which is not among the keys of the configuration")]
    UnknownKey(KeyId),
    /// The file is truncated, or failed authentication.
    #[error("it was damaged or changed since it was encrypted")]
    Damaged,
    /// The file cannot be read.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// An open encrypted file. Each read decrypts and authenticates the chunk that it needs.
pub struct EncryptedFile<F> {
    file: F,
    head: Header,
    stream: Stream,
    /// The plaintext length in bytes.
    length: u64,
}

impl<F> std::fmt::Debug for EncryptedFile<F> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Opened")
            .field("key", &self.head.key())
            .field("length", &self.length)
            .finish_non_exhaustive()
    }
}

impl<F: FileExt> EncryptedFile<F> {
    /// Opens an encrypted file of size `bytes`. Authenticates the last chunk, to detect truncation early.
    pub fn new(file: F, bytes: u64, keys: &Keyring) -> Result<Self, OpenError> {
        let mut head = [0; HEADER_SIZE];
        file.read_exact_at(&mut head, 0).map_err(map_read_error)?;
        let head = Header::read(head).ok_or(OpenError::Damaged)?;
        let key = keys.key(head.key()).ok_or(OpenError::UnknownKey(head.key()))?;
        let body = bytes.checked_sub(HEADER_SIZE as u64).ok_or(OpenError::Damaged)?;
        let length = content_length(body).ok_or(OpenError::Damaged)?;
        let opened = Self { file, stream: head.stream(key), head, length };
        opened.chunk(opened.last())?;
        Ok(opened)
    }

    /// Returns the plaintext length in bytes.
    pub const fn len(&self) -> u64 {
        self.length
    }

    /// Whether the plaintext is empty.
    pub const fn is_empty(&self) -> bool {
        self.length == 0
    }

    /// Returns the encryption key's ID.
    pub fn key(&self) -> KeyId {
        self.head.key()
    }

    /// Reads plaintext from `offset`, returning 0 at the end.
    pub fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, OpenError> {
        if offset >= self.length || buffer.is_empty() {
            return Ok(0);
        }
        let piece = self.chunk(offset / CHUNK_SIZE as u64)?;
        let from = usize::try_from(offset % CHUNK_SIZE as u64).map_err(|_| OpenError::Damaged)?;
        let bytes = piece.get(from..).unwrap_or_default();
        let read = bytes.len().min(buffer.len());
        buffer[..read].copy_from_slice(&bytes[..read]);
        Ok(read)
    }

    /// Returns the index of the last chunk.
    const fn last(&self) -> u64 {
        self.length.saturating_sub(1) / CHUNK_SIZE as u64
    }

    fn chunk(&self, number: u64) -> Result<Vec<u8>, OpenError> {
        let last = number == self.last();
        let length = if last { self.length - number * CHUNK_SIZE as u64 } else { CHUNK_SIZE as u64 };
        let length = usize::try_from(length).map_err(|_| OpenError::Damaged)?;
        let mut bytes = vec![0; length + TAG];
        let place = HEADER_SIZE as u64 + number * (CHUNK_SIZE + TAG) as u64;
        self.file.read_exact_at(&mut bytes, place).map_err(map_read_error)?;
        let position = u32::try_from(number).map_err(|_| OpenError::Damaged)?;
        self.stream
            .decrypt_in_place(position, last, &self.head.0, &mut bytes)
            .map_err(|_| OpenError::Damaged)?;
        Ok(bytes)
    }
}

/// Computes the plaintext length from the total size of the chunks and tags. Returns `None` for an impossible size.
fn content_length(body: u64) -> Option<u64> {
    let whole = (CHUNK_SIZE + TAG) as u64;
    let (full, rest) = (body / whole, body % whole);
    match rest {
        0 if full > 0 => Some(full * CHUNK_SIZE as u64),
        0 => None,
        rest => {
            let rest = rest.checked_sub(TAG as u64)?;
            // Only an empty file has an empty chunk.
            (rest > 0 || full == 0).then_some(full * CHUNK_SIZE as u64 + rest)
        }
    }
}

fn map_read_error(error: io::Error) -> OpenError {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => OpenError::Damaged,
        _ => OpenError::Io(error),
    }
}

/// Returns the key ID in an encrypted file's header, or `None` if there is no such header.
pub fn sealed_with(bytes: &[u8]) -> Option<KeyId> {
    let head = bytes.get(..HEADER_SIZE)?.try_into().ok()?;
    Header::read(head).map(|head| head.key())
}

/// Decrypts a whole file in memory.
pub fn open(keys: &Keyring, sealed: &[u8]) -> Result<Vec<u8>, OpenError> {
    let opened = EncryptedFile::new(Bytes(sealed), sealed.len() as u64, keys)?;
    let mut content = vec![0; usize::try_from(opened.len()).map_err(|_| OpenError::Damaged)?];
    let mut offset = 0;
    while offset < content.len() {
        match opened.read_at(&mut content[offset..], offset as u64)? {
            0 => return Err(OpenError::Damaged),
            read => offset += read,
        }
    }
    Ok(content)
}

struct Bytes<'a>(&'a [u8]);

impl FileExt for Bytes<'_> {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let from = usize::try_from(offset).unwrap_or(usize::MAX).min(self.0.len());
        let rest = &self.0[from..];
        let read = rest.len().min(buffer.len());
        buffer[..read].copy_from_slice(&rest[..read]);
        Ok(read)
    }

    fn write_at(&self, _: &[u8], _: u64) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::key::Key;
    use crate::write::seal;

    fn keys() -> (Key, Keyring) {
        let key = Key::ephemeral().unwrap();
        (key.clone(), Keyring::new(Some(key), []))
    }

    fn content(length: usize) -> Vec<u8> {
        (0..length).map(|at| (at % 251) as u8).collect()
    }

    #[test]
    fn round_trips_at_chunk_boundaries() {
        let (key, keys) = keys();
        for length in
            [0, 1, CHUNK_SIZE - 1, CHUNK_SIZE, CHUNK_SIZE + 1, 2 * CHUNK_SIZE, 3 * CHUNK_SIZE - 1, 200_000]
        {
            let sealed = seal(&key, &content(length)).unwrap();
            assert_eq!(open(&keys, &sealed).unwrap(), content(length), "{length}");
        }
    }

    #[test]
    fn unknown_key_error_includes_id() {
        let (key, _) = keys();
        let error = open(&keys().1, &seal(&key, b"secret").unwrap()).unwrap_err();
        assert!(matches!(error, OpenError::UnknownKey(id) if id == key.id()), "{error}");
        assert!(error.to_string().contains(&key.id().to_string()));
        let both = Keyring::new(Some(Key::ephemeral().unwrap()), [key.clone()]);
        assert_eq!(open(&both, &seal(&key, b"secret").unwrap()).unwrap(), b"secret");
    }

    #[test]
    fn encryption_is_randomized() {
        let (key, _) = keys();
        assert_ne!(seal(&key, b"secret").unwrap(), seal(&key, b"secret").unwrap());
    }

    #[test]
    fn detects_truncated_missing_and_reordered_chunks() {
        let (key, keys) = keys();
        let sealed = seal(&key, &content(3 * CHUNK_SIZE + 5)).unwrap();
        let piece = CHUNK_SIZE + TAG;
        for end in [
            0,
            5,
            HEADER_SIZE,
            HEADER_SIZE + 5,
            HEADER_SIZE + piece,
            HEADER_SIZE + 3 * piece,
            sealed.len() - 1,
        ] {
            assert!(open(&keys, &sealed[..end]).is_err(), "{end}");
        }
        let mut without = sealed.clone();
        without.drain(HEADER_SIZE..HEADER_SIZE + piece);
        assert!(matches!(open(&keys, &without), Err(OpenError::Damaged)));
        let mut exchanged = sealed.clone();
        exchanged[HEADER_SIZE..HEADER_SIZE + 2 * piece].rotate_left(piece);
        assert!(matches!(open(&keys, &exchanged), Err(OpenError::Damaged)));
        let mut longer = sealed;
        longer.extend_from_slice(&[0; 16]);
        assert!(matches!(open(&keys, &longer), Err(OpenError::Damaged)));
    }

    proptest! {
        #[test]
        fn detects_any_bit_flip(length in 0_usize..300, at in any::<prop::sample::Index>(), bit in 0_u8..8) {
            let (key, keys) = keys();
            let mut sealed = seal(&key, &content(length)).unwrap();
            let at = at.index(sealed.len());
            sealed[at] ^= 1 << bit;
            prop_assert!(open(&keys, &sealed).is_err());
        }

        #[test]
        fn reads_arbitrary_ranges(length in 0_usize..200_000, offset in 0_usize..210_000, wanted in 1_usize..70_000) {
            let (key, keys) = keys();
            let content = content(length);
            let sealed = seal(&key, &content).unwrap();
            let opened = EncryptedFile::new(Bytes(&sealed), sealed.len() as u64, &keys).unwrap();
            let mut buffer = vec![0; wanted];
            let read = opened.read_at(&mut buffer, offset as u64).unwrap();
            let expected = content.get(offset..).unwrap_or_default();
            prop_assert_eq!(read == 0, expected.is_empty());
            prop_assert_eq!(&buffer[..read], &expected[..read]);
        }
    }
}
