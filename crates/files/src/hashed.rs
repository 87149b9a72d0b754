//! SHA-256 of streams.

use std::io::{self, Read, Write};

use sha2::{Digest as _, Sha256};

/// Reads to the end, and returns the SHA-256 and the byte count.
pub fn sha256(mut reader: impl Read) -> io::Result<([u8; 32], u64)> {
    let mut hashed = Hashed::new(io::sink());
    io::copy(&mut reader, &mut hashed)?;
    hashed.finish()
}

/// A writer that counts and hashes the bytes passing through it.
#[derive(Debug)]
pub struct Hashed<W> {
    inner: W,
    sha256: Sha256,
    size: u64,
}

impl<W: Write> Hashed<W> {
    /// Wraps `inner`.
    pub fn new(inner: W) -> Self {
        Self { inner, sha256: Sha256::new(), size: 0 }
    }

    /// Flushes the inner writer, and returns the SHA-256 and the byte count.
    pub fn finish(mut self) -> io::Result<([u8; 32], u64)> {
        self.inner.flush()?;
        let (_, sha256, size) = self.into_parts();
        Ok((sha256, size))
    }

    /// Returns the inner writer, the SHA-256 and the byte count, without flushing.
    pub fn into_parts(self) -> (W, [u8; 32], u64) {
        (self.inner, self.sha256.finalize().into(), self.size)
    }
}

impl<W: Write> Write for Hashed<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.sha256.update(&bytes[..written]);
        self.size += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A writer that accepts at most two bytes per call.
    struct Slow(Vec<u8>);

    impl Write for Slow {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.extend(bytes.iter().take(2));
            Ok(bytes.len().min(2))
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn short_writes_are_hashed_once() {
        let mut hashed = Hashed::new(Slow(Vec::new()));
        hashed.write_all(b"abcde").unwrap();
        assert_eq!(hashed.inner.0, b"abcde");
        let expected: [u8; 32] = Sha256::digest(b"abcde").into();
        assert_eq!(hashed.finish().unwrap(), (expected, 5));
        assert_eq!(sha256(&b"abcde"[..]).unwrap(), (expected, 5));
    }
}
