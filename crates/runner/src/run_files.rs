//! Reads and writes the files passed between stages. The run's code may have removed or replaced them.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use files::{Found, Replacement};
use lifecycle::StageError;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Encrypts the files that only the runner's owner reads, if encryption is on.
pub trait Cipher {
    /// Encrypts `bytes` if encryption is enabled.
    fn seal(&self, bytes: Vec<u8>) -> io::Result<Vec<u8>>;

    /// Decrypts `bytes`, which were read from `path`.
    ///
    /// # Errors
    /// If the key is missing or the file is corrupt.
    fn unseal(&self, bytes: Vec<u8>, path: &Path) -> Result<Vec<u8>, StageError>;
}

/// Runs work on a thread that may block.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StageError> + Send + 'static,
) -> Result<T, StageError> {
    async_util::spawn_blocking(work).await.map_err(|error| StageError::from_join_error(&error))?
}

/// Creates a directory and its parents with mode 0700.
pub fn create_directory(path: &Path) -> Result<(), StageError> {
    let created = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(path);
    created.map_err(|error| StageError::file("create", path, &error))
}

/// Atomically writes a JSON file that only this user can read.
///
/// The file is not synced, because that would delay every run. An apply's inputs are synced after the plan.
pub fn write_private(path: &Path, content: &impl Serialize) -> Result<(), StageError> {
    try_write_private(path, content).map_err(|error| StageError::file("write", path, &error))
}

/// Like [`write_private`], for plain text.
pub fn write_private_text(path: &Path, text: &str) -> Result<(), StageError> {
    replace(path, text.as_bytes()).map_err(|error| StageError::file("write", path, &error))
}

fn try_write_private(path: &Path, content: &impl Serialize) -> io::Result<()> {
    replace(path, &serde_json::to_vec_pretty(content)?)
}

/// Like [`write_private`], but encrypted with `cipher`. Steps cannot read such a file.
pub fn write_sealed(cipher: &impl Cipher, path: &Path, content: &impl Serialize) -> io::Result<()> {
    replace(path, &cipher.seal(serde_json::to_vec_pretty(content)?)?)
}

/// Writes these bytes unchanged, as [`write_private`] does. Creates missing directories.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if let Some(parent) = path.parent() {
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(parent)?;
    }
    let mut new = Replacement::begin(path)?;
    new.file().write_all(bytes)?;
    new.commit()
}

/// Opens a file that an earlier stage wrote; `None` if there is none.
pub fn open_optional(path: &Path) -> Result<Option<File>, StageError> {
    match files::open(path) {
        Ok(Found::File(file)) => Ok(Some(file)),
        Ok(Found::Nothing) => Ok(None),
        Ok(Found::Other(_)) => Err(StageError::Permanent(format!(
            "{} is not a regular file: the run's code has replaced it",
            path.display()
        ))),
        Err(error) => Err(StageError::file("read", path, &error)),
    }
}

/// Opens a required file that an earlier stage wrote.
pub fn open_required(path: &Path) -> Result<File, StageError> {
    open_optional(path)?.ok_or_else(|| {
        StageError::Permanent(format!("{} is missing: the run's code has removed it", path.display()))
    })
}

/// Reads a file that an earlier stage wrote.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, StageError> {
    read_bytes(path)?.map(|bytes| parsed(path, &bytes)).transpose()
}

/// Reads what [`write_sealed`] wrote.
pub fn read_sealed<T: DeserializeOwned>(cipher: &impl Cipher, path: &Path) -> Result<Option<T>, StageError> {
    let Some(bytes) = read_bytes(path)? else { return Ok(None) };
    parsed(path, &cipher.unseal(bytes, path)?).map(Some)
}

/// Reads a regular file. `None` if there is none.
pub fn read_bytes(path: &Path) -> Result<Option<Vec<u8>>, StageError> {
    let Some(mut file) = open_optional(path)? else { return Ok(None) };
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes).map_err(|error| StageError::file("read", path, &error))?;
    Ok(Some(bytes))
}

fn parsed<T: DeserializeOwned>(path: &Path, bytes: &[u8]) -> Result<T, StageError> {
    serde_json::from_slice(bytes)
        .map_err(|error| StageError::Permanent(format!("{} is damaged: {error}", path.display())))
}
