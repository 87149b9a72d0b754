//! The files that Git LFS commits in place of content.

use std::fmt;
use std::path::PathBuf;

/// The maximum pointer size in the specification.
pub(crate) const MAX_POINTER_BYTES: u64 = 1024;
/// The current version, and the earlier ones that git-lfs still reads.
const VERSIONS: [&str; 3] =
    ["https://git-lfs.github.com/spec/", "https://hawser.github.com/spec/", "http://git-media.io/v/"];

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Pointer {
    /// The content's SHA-256, as 64 lower-case hexadecimal digits.
    pub(crate) oid: String,
    pub(crate) size: u64,
}

/// A file of a commit that starts like a pointer.
pub(crate) struct PointerFile {
    pub(crate) path: PathBuf,
    pub(crate) mode: u32,
    pub(crate) content: Vec<u8>,
}

/// Whether a file starts like a pointer, even a malformed one.
pub(crate) fn is_pointer(start: &[u8]) -> bool {
    let version = start.trim_ascii_start().strip_prefix(b"version ").unwrap_or_default();
    VERSIONS.iter().any(|known| version.starts_with(known.as_bytes()))
        && start.windows(12).any(|line| line == b"\noid sha256:")
}

impl Pointer {
    /// Parses a pointer. Returns `None` if it is malformed or uses an extension, which would run a program.
    pub(crate) fn parse(content: &[u8]) -> Option<Self> {
        let words: Vec<_> = str::from_utf8(content).ok()?.split_ascii_whitespace().collect();
        let ["version", _, "oid", oid, "size", size] = words[..] else { return None };
        let oid = oid.strip_prefix("sha256:")?;
        let is_hash = oid.len() == 64 && oid.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        is_hash.then_some(Self { oid: oid.to_owned(), size: size.parse().ok()? })
    }
}

impl fmt::Display for Pointer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "version {}v1\noid sha256:{}\nsize {}", VERSIONS[0], self.oid, self.size)
    }
}
