//! Restores a backup: unpacks it into a staging directory, verifies it, and moves it into place.
//!
//! A data directory that does not exist is staged beside its path and created by one rename. An existing one may be a
//! mount point, or have a parent that the user cannot write to. It is staged inside itself, and the database is moved
//! last; until then the store refuses to open it.

use std::collections::HashSet;
use std::fs::{self, File, Permissions, TryLockError};
use std::io::{self, Read, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use async_util::blocking;
use encryption::Keyring;
use flate2::read::GzDecoder;

use crate::Error;
use crate::backup::{FORMAT, MANIFEST, Manifest};
use crate::blobs::{KeysInUse, checksum, digest_of};
use crate::data_dir::{BLOBS, DATABASE, KEYS, RESTORING, private_dir};
use crate::examine::{BlobSource, Findings, Inventory, Problem, blob_paths};

/// The entries that are moved into an existing data directory before the database.
const BEFORE_DATABASE: [&str; 3] = [BLOBS, KEYS, "signalbox.db-wal"];

/// A backup that is unpacked and verified, but not in place yet. Dropping it removes the unpacked files.
#[derive(Debug)]
pub struct StagedRestore {
    /// Its manifest.
    pub manifest: Manifest,
    /// Missing or damaged data. Everything else is restored.
    pub problems: Vec<Problem>,
    staging: Staging,
}

/// Unpacks and verifies a backup for `data_dir`, which must be empty or not exist.
///
/// # Errors
/// [`Error::Refused`] when the directory is not empty, or when the archive or its database is damaged;
/// [`Error::NoKey`]; [`Error::DataDir`]. Nothing is restored.
pub async fn restore(
    from: impl Read + Send + 'static,
    data_dir: &Path,
    keys: &Keyring,
) -> Result<StagedRestore, Error> {
    let data_dir = data_dir.to_owned();
    let (staging, manifest, blobs) = blocking(move || {
        let staging = Staging::create(data_dir)?;
        let (manifest, blobs) = unpack(from, &staging.path)?;
        Ok::<_, Error>((staging, manifest, blobs))
    })
    .await?;
    KeysInUse::read(&staging.path)?.check(keys)?;
    let findings = match Findings::of_file(&staging.path.join(DATABASE), true).await {
        Err(Error::NewerRelease { .. }) => return Err(too_new(&manifest)),
        findings => findings?,
    };
    let inventory =
        Inventory::of(findings, &BlobSource::local(&staging.path), &staging.path, keys, true).await?;
    // some readers do not verify a blob, so a corrupt one is worse than a missing one
    for path in inventory.corrupt.iter().map(|path| staging.path.join(path)) {
        files::remove(&path).map_err(|error| Error::data_dir(&path, &error))?;
    }
    // a blob that could not be verified at backup time may be intact after all
    let restored: HashSet<_> = inventory.blobs.iter().map(|blob| &blob.path).collect();
    let is_lost = |problem: &&Problem| {
        !inventory.problems.iter().any(|found| found.repeats(problem))
            && !problem.blob.is_some_and(|blob| blob_paths(blob).iter().any(|path| restored.contains(&path)))
    };
    let mut problems: Vec<_> = manifest.problems.iter().filter(is_lost).cloned().collect();
    problems.extend(inventory.problems);
    if blobs != manifest.blobs {
        let listed = manifest.blobs;
        problems
            .push(Problem::new(format!("the archive holds {blobs} blobs, but its manifest lists {listed}")));
    }
    Ok(StagedRestore { manifest, problems, staging })
}

impl StagedRestore {
    /// The staging directory, which can be opened as a store.
    pub fn path(&self) -> &Path {
        &self.staging.path
    }

    /// Moves the data into place.
    ///
    /// # Errors
    /// [`Error::DataDir`]. The restore can be run again.
    pub fn finish(mut self) -> Result<(Manifest, Vec<Problem>), Error> {
        self.staging.commit().map_err(|error| Error::data_dir(&self.staging.data_dir, &error))?;
        Ok((self.manifest, self.problems))
    }
}

#[derive(Debug)]
struct Staging {
    path: PathBuf,
    data_dir: PathBuf,
    /// Cleared once files start to move: the directory then marks the restore as unfinished.
    remove_on_drop: bool,
    _lock: File,
}

impl Staging {
    fn create(data_dir: PathBuf) -> Result<Self, Error> {
        let path = if data_dir.exists() {
            require_empty(&data_dir)?;
            data_dir.join(RESTORING)
        } else {
            let mut name = data_dir.file_name().unwrap_or_default().to_owned();
            name.push(RESTORING);
            data_dir.with_file_name(name)
        };
        let unusable = |error: io::Error| Error::data_dir(&data_dir, &error);
        private_dir(&path).map_err(unusable)?;
        let lock = File::open(&path).map_err(unusable)?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::Error(error)) => return Err(unusable(error)),
            Err(TryLockError::WouldBlock) => {
                let directory = data_dir.display();
                return Err(Error::Refused(format!(
                    "another restore into {directory} is running: wait for it"
                )));
            }
        }
        if was_interrupted(&data_dir) {
            for leftover in BEFORE_DATABASE.map(|name| data_dir.join(name)) {
                let remove = if leftover.is_dir() { files::remove_tree } else { files::remove };
                remove(&leftover).map_err(unusable)?;
            }
        }
        files::empty_directory(&path).map_err(unusable)?;
        Ok(Self { path, data_dir, remove_on_drop: true, _lock: lock })
    }

    fn commit(&mut self) -> io::Result<()> {
        let Self { path, data_dir, remove_on_drop, .. } = self;
        if !path.starts_with(&data_dir) {
            fs::rename(&path, &data_dir)?;
            *remove_on_drop = false;
            let parent = data_dir.parent().filter(|parent| !parent.as_os_str().is_empty());
            return files::sync_directory(parent.unwrap_or(Path::new(".")));
        }
        if data_dir.join(DATABASE).exists() {
            return Err(io::Error::other("a database was created in it during the restore"));
        }
        // Only the owner can do this. The files are private either way.
        let _ = fs::set_permissions(&data_dir, Permissions::from_mode(0o700));
        *remove_on_drop = false;
        for name in BEFORE_DATABASE.into_iter().filter(|name| path.join(name).exists()) {
            fs::rename(path.join(name), data_dir.join(name))?;
        }
        files::sync_directory(data_dir)?;
        fs::rename(path.join(DATABASE), data_dir.join(DATABASE))?;
        *remove_on_drop = true;
        files::sync_directory(data_dir)
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        if self.remove_on_drop
            && let Err(error) = files::remove_tree(&self.path)
        {
            tracing::warn!(path = %self.path.display(), %error, "cannot remove the staging directory");
        }
    }
}

/// Whether an earlier restore stopped before it moved its database into place.
fn was_interrupted(data_dir: &Path) -> bool {
    data_dir.join(RESTORING).join(DATABASE).exists() && !data_dir.join(DATABASE).exists()
}

fn require_empty(data_dir: &Path) -> Result<(), Error> {
    let unusable = |error: io::Error| Error::data_dir(data_dir, &error);
    let leftovers: &[&str] = if was_interrupted(data_dir) { &BEFORE_DATABASE } else { &[] };
    for entry in fs::read_dir(data_dir).map_err(unusable)? {
        let name = entry.map_err(unusable)?.file_name();
        if ![RESTORING, "lost+found"].iter().chain(leftovers).any(|allowed| name == *allowed) {
            return Err(Error::Refused(format!(
                "{} is not empty ({}): move its contents away, or restore to another directory",
                data_dir.display(),
                name.display()
            )));
        }
    }
    Ok(())
}

fn broken(reason: impl std::fmt::Display) -> Error {
    Error::Refused(format!(
        "this is not a complete backup: {reason}. Nothing was restored; use another backup"
    ))
}

fn too_new(manifest: &Manifest) -> Error {
    let release = &manifest.release;
    Error::Refused(format!(
        "this backup was written by a newer release: install signalbox {release} to restore it"
    ))
}

/// Returns the manifest and the number of blobs.
fn unpack(from: impl Read, into: &Path) -> Result<(Manifest, u64), Error> {
    let mut archive = tar::Archive::new(GzDecoder::new(io::BufReader::new(from)));
    let mut entries = archive.entries().map_err(broken)?;
    let first = entries.next().ok_or_else(|| broken("the archive is empty"))?.map_err(broken)?;
    if first.path().map_err(broken)? != Path::new(MANIFEST) {
        return Err(broken("the archive does not start with a manifest"));
    }
    let manifest: Manifest = serde_json::from_reader(io::BufReader::new(first)).map_err(broken)?;
    if manifest.format > FORMAT {
        return Err(too_new(&manifest));
    }
    let mut blobs = 0;
    for entry in entries {
        let entry = entry.map_err(broken)?;
        let path = entry.path().map_err(broken)?.into_owned();
        let is_blob = digest_of(&path).is_some_and(|digest| blob_paths(digest).contains(&path));
        let is_expected = is_blob || path == Path::new(DATABASE) || path == Path::new(KEYS);
        if !is_expected || !entry.header().entry_type().is_file() {
            return Err(broken(format_args!("unexpected entry {}", path.display())));
        }
        extract(entry, &into.join(path))?;
        blobs += u64::from(is_blob);
    }
    // gzip verifies its checksum only at the end of the stream
    io::copy(&mut archive.into_inner(), &mut io::sink()).map_err(broken)?;
    let database = into.join(DATABASE);
    if !database.exists() {
        return Err(broken("the database is missing"));
    }
    if manifest.database.is_some() && manifest.database != Some(checksum(&database)?) {
        return Err(broken("the database does not match its checksum"));
    }
    Ok((manifest, blobs))
}

fn extract(mut entry: impl Read, to: &Path) -> Result<(), Error> {
    let unwritable = |error: io::Error| Error::data_dir(to, &error);
    let parent = to.parent().unwrap_or(to);
    private_dir(parent).map_err(unwritable)?;
    let mut file = files::create_private(to).map_err(unwritable)?;
    let mut buffer = vec![0; 64 * 1024];
    loop {
        match entry.read(&mut buffer).map_err(broken)? {
            0 => break,
            read => file.write_all(&buffer[..read]).map_err(unwritable)?,
        }
    }
    file.sync_all().and_then(|()| files::sync_directory(parent)).map_err(unwritable)
}
