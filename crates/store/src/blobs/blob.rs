//! Reads a blob's content.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use encryption::{EncryptedFile, Keyring, OpenError};

use crate::Error;

/// Immutable content in memory or in a file, decrypted transparently on read.
#[derive(Debug)]
pub struct Blob(Kind);

#[derive(Debug)]
enum Kind {
    Memory(Vec<u8>),
    Clear { file: File, length: u64 },
    Sealed(EncryptedFile<File>),
}

impl Blob {
    pub(super) const fn in_memory(bytes: Vec<u8>) -> Self {
        Self(Kind::Memory(bytes))
    }

    /// Wraps an unencrypted file.
    pub(super) fn plaintext(file: File) -> io::Result<Self> {
        let length = file.metadata()?.len();
        Ok(Self(Kind::Clear { file, length }))
    }

    /// Wraps an encrypted file.
    pub(super) fn encrypted(file: File, path: &Path, keys: &Keyring) -> Result<Self, Error> {
        let length = file.metadata().map_err(|error| Error::blob(path, &error))?.len();
        let opened = EncryptedFile::new(file, length, keys).map_err(|error| Error::sealed(path, error))?;
        Ok(Self(Kind::Sealed(opened)))
    }

    /// Returns the bytes of an in-memory blob.
    ///
    /// # Errors
    /// Returns `self` if the blob is backed by a file.
    pub fn into_memory(self) -> Result<Vec<u8>, Self> {
        match self.0 {
            Kind::Memory(bytes) => Ok(bytes),
            other => Err(Self(other)),
        }
    }

    /// Returns the content's length in bytes.
    pub const fn len(&self) -> u64 {
        match &self.0 {
            Kind::Memory(bytes) => bytes.len() as u64,
            Kind::Clear { length, .. } => *length,
            Kind::Sealed(opened) => opened.len(),
        }
    }

    /// Whether the content is empty.
    pub const fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the encryption key's ID, or `None` for plaintext.
    pub fn key(&self) -> Option<encryption::KeyId> {
        match &self.0 {
            Kind::Memory(_) | Kind::Clear { .. } => None,
            Kind::Sealed(opened) => Some(opened.key()),
        }
    }

    /// Reads from `offset`, returning 0 at the end. Blocks.
    ///
    /// # Errors
    /// Fails on I/O errors, or if decryption fails.
    pub fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        match &self.0 {
            Kind::Memory(bytes) => {
                let from = usize::try_from(offset).unwrap_or(usize::MAX).min(bytes.len());
                (&bytes[from..]).read(buffer)
            }
            Kind::Clear { file, .. } => file.read_at(buffer, offset),
            Kind::Sealed(opened) => opened.read_at(buffer, offset).map_err(|error| match error {
                OpenError::Io(error) => error,
                other => io::Error::new(io::ErrorKind::InvalidData, other),
            }),
        }
    }

    /// Fills the buffer from this offset on.
    ///
    /// # Errors
    /// As [`read_at`](Self::read_at); [`io::ErrorKind::UnexpectedEof`] when there are fewer bytes.
    pub fn read_exact_at(&self, mut buffer: &mut [u8], mut offset: u64) -> io::Result<()> {
        while !buffer.is_empty() {
            match self.read_at(buffer, offset) {
                Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Ok(read) => {
                    buffer = &mut buffer[read..];
                    offset += read as u64;
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Returns a blocking reader over the content.
    pub const fn reader(&self) -> impl Read + Seek {
        Reader { blob: self, offset: 0 }
    }
}

struct Reader<'a> {
    blob: &'a Blob,
    offset: u64,
}

impl Seek for Reader<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let offset = match to {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::End(by) => self.blob.len().checked_add_signed(by),
            SeekFrom::Current(by) => self.offset.checked_add_signed(by),
        };
        self.offset = offset.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.offset)
    }
}

impl Read for Reader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.blob.read_at(buffer, self.offset)?;
        self.offset += read as u64;
        Ok(read)
    }
}
