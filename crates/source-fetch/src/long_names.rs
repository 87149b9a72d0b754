//! Limits the size of extended headers in a tar stream.

use std::io::{self, Read};

use tar::{EntryType, Header};

/// The maximum size of a long name or PAX header. Linux limits paths to 4 KiB.
const MAX_EXTENDED_HEADER_BYTES: u64 = 64 * 1024;

const BLOCK: usize = 512;

/// A reader that fails on an oversized extended header, which the tar decoder would load into memory.
pub(crate) struct LongNames<R> {
    inner: R,
    /// The header that is being read.
    header: [u8; BLOCK],
    filled: usize,
    /// The remaining bytes of the current entry, including padding.
    content: u64,
}

impl<R> LongNames<R> {
    pub(crate) fn new(inner: R) -> Self {
        Self { inner, header: [0; BLOCK], filled: 0, content: 0 }
    }

    pub(crate) fn into_inner(self) -> R {
        self.inner
    }

    fn scan(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let content = usize::try_from(self.content).unwrap_or(usize::MAX).min(bytes.len());
            self.content -= content as u64;
            bytes = &bytes[content..];
            let part = bytes.len().min(BLOCK - self.filled);
            self.header[self.filled..self.filled + part].copy_from_slice(&bytes[..part]);
            self.filled += part;
            bytes = &bytes[part..];
            if self.filled == BLOCK {
                self.filled = 0;
                // Leave malformed headers for the decoder to report.
                let header = Header::from_byte_slice(&self.header);
                let size = header.entry_size().unwrap_or_default();
                let is_about_another = matches!(
                    header.entry_type(),
                    EntryType::GNULongName
                        | EntryType::GNULongLink
                        | EntryType::XHeader
                        | EntryType::XGlobalHeader
                );
                if is_about_another && size > MAX_EXTENDED_HEADER_BYTES {
                    return Err(io::Error::new(
                        io::ErrorKind::InvalidData,
                        format!("a name in it has {}", text::bytes(size)),
                    ));
                }
                self.content = size.div_ceil(BLOCK as u64).saturating_mul(BLOCK as u64);
            }
        }
        Ok(())
    }
}

impl<R: Read> Read for LongNames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.scan(&buffer[..count])?;
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use std::iter::repeat_n;

    use super::*;

    fn read(name: usize) -> io::Result<usize> {
        let mut archive = tar::Builder::new(Vec::new());
        for (name, content) in [(String::from("a"), 700), (repeat_n("b/", name).collect(), 3)] {
            let mut header = Header::new_gnu();
            header.set_size(content);
            archive.append_data(&mut header, name, io::repeat(0).take(content)).unwrap();
        }
        let bytes = archive.into_inner().unwrap();
        let mut entries = tar::Archive::new(LongNames::new(bytes.as_slice()));
        entries.entries()?.try_fold(0, |count, entry| entry.map(|_| count + 1))
    }

    #[test]
    fn oversized_name_is_rejected_before_buffering() {
        assert_eq!(read(2000).unwrap(), 2);
        assert!(read(40_000).unwrap_err().to_string().contains("a name in it has"));
    }
}
