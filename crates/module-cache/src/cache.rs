//! The cache on disk.
//!
//! ```text
//! <key>        a package; the modification time is its last use
//! <key>.part   locked during the download, then filled and renamed
//! ```
//!
//! Nothing is synced, because the checksum reveals an entry that a power failure has damaged.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::error::Bypass;
use crate::package::Package;

const PART: &str = "part";
/// Sizes are rounded up to this, which also bounds the number of entries.
const BLOCK_BYTES: u64 = 4096;

pub(crate) struct Cache<'c> {
    pub(crate) directory: &'c Path,
    pub(crate) max_bytes: u64,
}

impl Cache<'_> {
    /// Finds the package, or downloads it while other runs that need it wait.
    pub(crate) fn obtain(
        &self,
        key: &str,
        download: impl FnOnce() -> Result<Package, Bypass>,
    ) -> Result<Package, Bypass> {
        let (entry, failed) = (self.directory.join(key), Bypass::failed("write to the cache"));
        let mut part = loop {
            if let Some(package) = load(&entry) {
                return Ok(package);
            }
            if let Some(part) = Part::lock(entry.with_extension(PART)).map_err(&failed)? {
                break part;
            }
        };
        // Another run may have finished between the lookup and the lock.
        if let Some(package) = load(&entry) {
            return Ok(package);
        }
        let package = download()?;
        part.commit(&package, &entry).and_then(|()| self.trim()).map_err(failed)?;
        Ok(package)
    }

    /// Removes files left by killed steps, and evicts the least recently used entries.
    fn trim(&self) -> io::Result<()> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(self.directory)? {
            let path = entry?.path();
            if path.extension().is_some_and(|extension| extension == PART) {
                drop(Part::abandoned(path));
            } else if let Ok(metadata) = path.symlink_metadata() {
                entries.push((metadata.modified()?, metadata.len().next_multiple_of(BLOCK_BYTES), path));
            }
        }
        entries.sort();
        let mut total = 0;
        for (_, bytes, path) in entries.into_iter().rev() {
            total += bytes;
            if total > self.max_bytes {
                files::remove(&path)?;
            }
        }
        Ok(())
    }
}

fn load(entry: &Path) -> Option<Package> {
    let (mut file, mut bytes) = (File::open(entry).ok()?, Vec::new());
    file.read_to_end(&mut bytes).ok()?;
    // A failure only affects the order of eviction.
    let _ = file.set_modified(SystemTime::now());
    Package::decode(&bytes)
}

/// A locked, unfinished entry, which is removed on drop. The lock ends when its process dies.
struct Part {
    path: PathBuf,
    file: File,
}

impl Part {
    /// Returns `None` if the previous holder has renamed or removed the file.
    fn lock(path: PathBuf) -> io::Result<Option<Self>> {
        let file = File::options().write(true).create(true).truncate(false).mode(0o600).open(&path)?;
        file.lock()?;
        Ok(Some(Self { path, file }).filter(Self::is_in_place))
    }

    fn abandoned(path: PathBuf) -> Option<Self> {
        let file = File::open(&path).ok()?;
        file.try_lock().ok().map(|()| Self { path, file })
    }

    fn is_in_place(&self) -> bool {
        matches!((self.file.metadata(), self.path.metadata()), (Ok(own), Ok(found)) if own.ino() == found.ino())
    }

    fn commit(&mut self, package: &Package, entry: &Path) -> io::Result<()> {
        self.file.set_len(0)?;
        self.file.write_all(&package.encode()?)?;
        self.file.set_modified(SystemTime::now())?;
        fs::rename(&self.path, entry)
    }
}

impl Drop for Part {
    fn drop(&mut self) {
        if self.is_in_place() {
            // On failure, the next trim removes it.
            let _ = fs::remove_file(&self.path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether obtaining the entry needs a download.
    fn downloads(cache: &Cache<'_>, key: &str) -> bool {
        let mut downloaded = false;
        let download = || {
            downloaded = true;
            Ok(Package::refused(key))
        };
        assert_eq!(cache.obtain(key, download).unwrap(), Package::refused(key));
        downloaded
    }

    #[test]
    fn least_recently_used_entry_is_evicted() {
        let directory = tempfile::tempdir().unwrap();
        let cache = Cache { directory: directory.path(), max_bytes: 2 * BLOCK_BYTES };
        let found = ["a", "b", "a", "c", "a", "b"].map(|key| downloads(&cache, key));
        assert_eq!(found, [true, true, false, true, false, true]);
    }

    #[test]
    fn damaged_and_unfinished_entries_are_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let cache = Cache { directory: directory.path(), max_bytes: u64::MAX };
        let intact = Package::refused("a").encode().unwrap();
        let mut changed = intact.clone();
        changed.push(b'x');
        for damaged in [&[], &intact[..intact.len() - 1], changed.as_slice()] {
            for name in ["a", "a.part", "b.part"] {
                fs::write(directory.path().join(name), damaged).unwrap();
            }
            assert!(downloads(&cache, "a") && !downloads(&cache, "a"));
            assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
        }
    }
}
