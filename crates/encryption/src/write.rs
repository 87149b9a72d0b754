//! Streaming encryption.

use std::io::{self, Write};

use aead_stream::StreamPrimitive as _;

use crate::format::{CHUNK_SIZE, Header, Stream, TAG};
use crate::key::{Key, random};

/// An encrypting writer. The output is unreadable until [`finish`](Self::finish) is called.
pub struct Sealer<W> {
    into: W,
    head: Header,
    stream: Stream,
    position: u32,
    /// The buffered plaintext of the current chunk.
    chunk: Vec<u8>,
}

impl<W: Write> Sealer<W> {
    /// Creates the writer, and writes the file header.
    ///
    /// # Errors
    /// Fails if `into` or the OS random number generator fails.
    pub fn new(key: &Key, mut into: W) -> io::Result<Self> {
        let head = Header::new(key.id(), random()?);
        into.write_all(&head.0)?;
        let stream = head.stream(key);
        Ok(Self { into, head, stream, position: 0, chunk: Vec::with_capacity(CHUNK_SIZE + TAG) })
    }

    /// Writes the final chunk, and returns the flushed inner writer.
    pub fn finish(mut self) -> io::Result<W> {
        self.write_chunk(true)?;
        self.into.flush()?;
        Ok(self.into)
    }

    fn write_chunk(&mut self, last: bool) -> io::Result<()> {
        self.stream
            .encrypt_in_place(self.position, last, &self.head.0, &mut self.chunk)
            .map_err(|_| io::Error::other("the file is too long to be encrypted"))?;
        self.into.write_all(&self.chunk)?;
        self.chunk.clear();
        if !last {
            let next = self.position.checked_add(1);
            self.position = next.ok_or_else(|| io::Error::other("the file is too long to be encrypted"))?;
        }
        Ok(())
    }
}

impl<W: Write> Write for Sealer<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // Hold a full chunk until more data shows that it is not the last.
        if self.chunk.len() == CHUNK_SIZE && !bytes.is_empty() {
            self.write_chunk(false)?;
        }
        let taken = bytes.len().min(CHUNK_SIZE - self.chunk.len());
        self.chunk.extend_from_slice(&bytes[..taken]);
        Ok(taken)
    }

    /// Flushes the inner writer. The current chunk stays buffered.
    fn flush(&mut self) -> io::Result<()> {
        self.into.flush()
    }
}

/// Encrypts a whole file in memory.
///
/// # Errors
/// Fails if the OS random number generator fails.
pub fn seal(key: &Key, bytes: &[u8]) -> io::Result<Vec<u8>> {
    let mut sealer = Sealer::new(key, Vec::with_capacity(bytes.len() + CHUNK_SIZE))?;
    sealer.write_all(bytes)?;
    sealer.finish()
}
