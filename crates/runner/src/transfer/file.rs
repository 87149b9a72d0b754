//! Files in [`RunDir::transfers`].

use std::fs::File;
use std::io::{self, Write};
use std::path::{Component, Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use lifecycle::StageError;
use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use crate::run_dir::RunDir;
use crate::run_files::{create_directory, open_optional};

/// The size limit of a transferred file.
pub const MAX_FILE_BYTES: u64 = 4 << 30;

/// The SHA-256 of a file, in lower-case hexadecimal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct FileId(String);

impl TryFrom<String> for FileId {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let is_digest =
            text.len() == 64 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        is_digest.then_some(Self(text)).ok_or("a SHA-256 has 64 lower-case hexadecimal digits")
    }
}

/// Both machines hash every transfer. On CPUs without SHA instructions, `ring` takes 40% less time than [`files::Hashed`].
struct Checksum {
    sha256: Box<Context>,
    size: u64,
}

impl Checksum {
    fn new() -> Self {
        Self { sha256: Box::new(Context::new(&SHA256)), size: 0 }
    }
}

impl Write for Checksum {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.sha256.update(bytes);
        self.size += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl FileId {
    fn of(Checksum { sha256, size }: Checksum) -> Result<Self, StageError> {
        if size > MAX_FILE_BYTES {
            return Err(StageError::Permanent(format!(
                "a file of this run has {}, and agents transfer at most {}; make the working directory smaller",
                text::bytes(size),
                text::bytes(MAX_FILE_BYTES)
            )));
        }
        Ok(Self(hex::encode(sha256.finish())))
    }

    /// The digest.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the file's path in `run_dir`.
    pub fn path(&self, run_dir: &RunDir) -> PathBuf {
        run_dir.transfers().join(&self.0)
    }
}

/// Content to upload. It is never copied to the disk first, which may be full or read-only.
pub enum Outgoing {
    /// A file, at any offset.
    File(File),
    /// Bytes in memory.
    Bytes(bytes::Bytes),
}

impl Outgoing {
    /// Hashes the content. `path` is used only in errors.
    pub(super) fn id(&mut self, path: &Path) -> Result<FileId, StageError> {
        let mut checksum = Checksum::new();
        match self {
            Self::File(file) => io::copy(file, &mut checksum).map(drop),
            Self::Bytes(bytes) => checksum.write_all(bytes),
        }
        .map_err(|error| StageError::file("read", path, &error))?;
        FileId::of(checksum)
    }
}

/// A temporary file that is renamed when finished and deleted if dropped.
pub struct Incoming {
    file: File,
    checksum: Checksum,
    partial: Partial,
}

struct Partial(PathBuf);

impl Partial {
    fn rename(&self, file: &File, path: &Path, durable: bool) -> Result<(), StageError> {
        let rename = || {
            if durable {
                file.sync_data()?;
            }
            std::fs::rename(&self.0, path)?;
            path.ancestors().skip(1).take(if durable { 2 } else { 0 }).try_for_each(files::sync_directory)
        };
        rename().map_err(|error| StageError::file("write", path, &error))
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        let _ = files::remove(&self.0);
    }
}

impl Incoming {
    /// Creates a temporary file in the run's transfer directory.
    pub fn begin(run_dir: &RunDir) -> Result<Self, StageError> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        create_directory(&run_dir.transfers())?;
        let path = run_dir.transfers().join(format!("partial-{}", NEXT.fetch_add(1, Ordering::Relaxed)));
        let file = files::remove(&path).and_then(|()| files::create_private(&path));
        let file = file.map_err(|error| StageError::file("create", &path, &error))?;
        Ok(Self { file, checksum: Checksum::new(), partial: Partial(path) })
    }

    /// Returns the temporary path.
    pub fn path(&self) -> &Path {
        &self.partial.0
    }

    /// Syncs the file and renames it to `path`, within the run's directory.
    pub fn persist(self, path: &Path) -> Result<(), StageError> {
        self.partial.rename(&self.file, path, true)
    }

    /// Renames the file to its digest, syncing it if `durable` is set.
    pub fn finish(self, durable: bool) -> Result<FileId, StageError> {
        let id = FileId::of(self.checksum)?;
        let path = self.partial.0.with_file_name(id.as_str());
        self.partial.rename(&self.file, &path, durable)?;
        Ok(id)
    }
}

impl Write for Incoming {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.checksum.write(&bytes[..written])
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Joins an untrusted relative path to `base`, rejecting path traversal.
pub(super) fn safe_join(base: &Path, relative: &Path) -> Result<PathBuf, StageError> {
    let mut path = base.to_owned();
    for part in relative.components() {
        match part {
            Component::Normal(name) => path.push(name),
            Component::CurDir => {}
            _ => return Err(outside(relative)),
        }
    }
    Ok(path)
}

/// The inverse of [`safe_join`].
pub(super) fn relative(base: &Path, path: &Path) -> Result<PathBuf, StageError> {
    path.strip_prefix(base).map(Path::to_owned).map_err(|_| outside(path))
}

/// Opens a file of a working directory, in which the run may have replaced a directory with a link.
pub(super) fn open_within(work: &Path, path: &Path) -> Result<Option<File>, StageError> {
    let Some(file) = open_optional(path)? else { return Ok(None) };
    let real = path.canonicalize().map_err(|error| StageError::file("resolve", path, &error))?;
    if real.starts_with(work) { Ok(Some(file)) } else { Err(outside(path)) }
}

fn outside(path: &Path) -> StageError {
    StageError::Permanent(format!("{} is outside the working directory", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_path_traversal() {
        let base = Path::new("/data/work");
        assert_eq!(safe_join(base, Path::new("./a/b")).unwrap(), base.join("a/b"));
        assert_eq!(safe_join(base, Path::new("")).unwrap(), base);
        for path in ["/etc/passwd", "../a", "a/../../b"] {
            assert!(safe_join(base, Path::new(path)).is_err(), "{path}");
        }
        assert!(FileId::try_from("a".repeat(64)).is_ok());
        assert!(FileId::try_from(format!("../{}", "a".repeat(61))).is_err());
    }
}
