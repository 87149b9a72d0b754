//! The reader for text files that users supply.
//!
//! Text is UTF-8, as it is for terraform. A UTF-8 byte order mark is skipped, other encodings are refused, and a size
//! limit is checked before the file is read. Errors never quote the content, which may be secret.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Why the content of a file is not usable text. `Display` gives the problem and the fix.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{}; {}", self.problem(), self.fix())]
pub enum TextError {
    /// The file contains a NUL. That is valid UTF-8, so UTF-16 without a byte order mark would otherwise pass.
    Nul {
        /// The line of the first one, from 1.
        line: usize,
    },
    /// The file has a byte order mark where none is allowed.
    ByteOrderMark,
    /// The file contains invalid UTF-8.
    NotUtf8 {
        /// The line of the first such byte, from 1.
        line: usize,
    },
    /// Its lines end in CR without LF.
    CarriageReturns,
}

impl TextError {
    /// Describes the problem, in a clause that begins with "it" or "its".
    pub fn problem(self) -> String {
        match self {
            Self::Nul { line } => {
                format!("it contains a NUL byte at line {line}, like UTF-16 or binary data")
            }
            Self::ByteOrderMark => {
                "it starts with a byte order mark (BOM), which terraform rejects".to_owned()
            }
            Self::NotUtf8 { line } => format!("it is not UTF-8 at line {line}"),
            Self::CarriageReturns => "its lines end in a carriage return (CR) alone".to_owned(),
        }
    }

    /// Describes how to fix the file.
    pub const fn fix(self) -> &'static str {
        match self {
            Self::Nul { .. } | Self::ByteOrderMark => "save it as UTF-8 without a BOM",
            Self::NotUtf8 { .. } => "save it as UTF-8",
            Self::CarriageReturns => "save it with LF or CRLF line endings",
        }
    }
}

impl From<TextError> for io::Error {
    fn from(error: TextError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// Reads a text file of at most `limit` bytes. It may be a pipe.
///
/// # Errors
/// As [`read_bytes`] and [`decode`].
pub fn read(path: &Path, limit: u64) -> io::Result<String> {
    Ok(decode(&read_bytes(File::open(path)?, limit)?)?.to_owned())
}

/// Reads a file of at most `limit` bytes without decoding it.
///
/// # Errors
/// It cannot be read, or [`io::ErrorKind::FileTooLarge`].
pub fn read_bytes(file: File, limit: u64) -> io::Result<Vec<u8>> {
    if file.metadata()?.len() > limit {
        return Err(too_large(limit));
    }
    read_stream(file, limit)
}

/// As [`read_bytes`], for input of unknown length.
///
/// # Errors
/// It cannot be read, or [`io::ErrorKind::FileTooLarge`].
pub fn read_stream(stream: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if stream.take(limit.saturating_add(1)).read_to_end(&mut bytes)? as u64 > limit {
        return Err(too_large(limit));
    }
    Ok(bytes)
}

fn too_large(limit: u64) -> io::Error {
    let size =
        if limit.is_multiple_of(1 << 20) { format!("{} MiB", limit >> 20) } else { format!("{limit} bytes") };
    io::Error::new(io::ErrorKind::FileTooLarge, format!("larger than {size}"))
}

/// The text in these bytes, without a byte order mark. Line endings are unchanged.
///
/// # Errors
/// It is not UTF-8, or contains a NUL.
pub fn decode(bytes: &[u8]) -> Result<&str, TextError> {
    let bytes = without_mark(bytes)?;
    str::from_utf8(bytes).map_err(|error| TextError::NotUtf8 { line: line_at(bytes, error.valid_up_to()) })
}

/// The bytes after a UTF-8 byte order mark, for formats that allow invalid UTF-8 in comments. The start of a file is enough.
///
/// # Errors
/// It contains a NUL.
pub fn without_mark(bytes: &[u8]) -> Result<&[u8], TextError> {
    match bytes.iter().position(|byte| *byte == 0) {
        Some(offset) => Err(TextError::Nul { line: line_at(bytes, offset) }),
        None => Ok(bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes)),
    }
}

fn line_at(bytes: &[u8], offset: usize) -> usize {
    bytes[..offset].split(|byte| *byte == b'\n').count()
}

/// Checks the start of a JSON file that terraform reads unchanged, such as a state.
///
/// # Errors
/// It has a byte order mark, or contains a NUL.
pub fn check_unmarked(start: &[u8]) -> Result<(), TextError> {
    if without_mark(start)?.len() == start.len() { Ok(()) } else { Err(TextError::ByteOrderMark) }
}

/// Checks a file in a format made of lines, where a comment would otherwise hide everything after it.
///
/// # Errors
/// Most of its lines end in CR alone.
pub fn check_line_endings(bytes: &[u8]) -> Result<(), TextError> {
    let line_feeds = bytes.split(|byte| *byte == b'\n').count() - 1;
    let alone = bytes.split(|byte| *byte == b'\r').skip(1).filter(|rest| !rest.starts_with(b"\n")).count();
    if alone > line_feeds { Err(TextError::CarriageReturns) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decode_strips_only_leading_bom() {
        assert_eq!(decode("\u{feff}é\r\n\u{feff} ".as_bytes()), Ok("é\r\n\u{feff} "));
        assert_eq!(decode(b""), Ok(""));
        assert_eq!(check_unmarked(b"\xef\xbb\xbf{}"), Err(TextError::ByteOrderMark));
        assert_eq!(check_unmarked(b"{}"), Ok(()));
    }

    #[test]
    fn other_encodings_are_refused() {
        for text in ["\u{feff}a = 1", "a = 1", "a"] {
            for order in [u16::to_le_bytes, u16::to_be_bytes] {
                let bytes: Vec<u8> = text.encode_utf16().flat_map(order).collect();
                assert_eq!(decode(&bytes), Err(TextError::Nul { line: 1 }));
            }
            for order in [u32::to_le_bytes, u32::to_be_bytes] {
                let bytes: Vec<u8> = text.chars().map(u32::from).flat_map(order).collect();
                assert_eq!(decode(&bytes), Err(TextError::Nul { line: 1 }));
            }
        }
        assert_eq!(decode(b"a\ncaf\xe9\n"), Err(TextError::NotUtf8 { line: 2 }));
    }

    #[test]
    fn only_cr_line_endings_are_refused() {
        for text in ["", "a", "a\nb\n", "a\r\nb\r\n", "# a\rb\nc\n"] {
            assert_eq!(check_line_endings(text.as_bytes()), Ok(()), "{text:?}");
        }
        for text in ["a\r", "# a\rb", "a\rb\rc\n"] {
            assert_eq!(check_line_endings(text.as_bytes()), Err(TextError::CarriageReturns), "{text:?}");
        }
    }

    #[test]
    fn large_and_endless_input_is_refused() {
        let file = tempfile::tempfile().unwrap();
        file.set_len(1 << 40).unwrap();
        assert_eq!(read_bytes(file, 1 << 39).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
        assert_eq!(read_stream(io::repeat(b'a'), 3).unwrap_err().to_string(), "larger than 3 bytes");
        assert_eq!(read_stream(&b"abc"[..], 3).unwrap(), b"abc");
    }
}
