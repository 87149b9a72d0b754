//! The contents of an unpacked package, and its checksums.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, BufReader, Read, Write};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use schema_cache::{Stamp, Stamps};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

const MAX_UNPACKED_BYTES: u64 = 4 << 30;
const MAX_FILES: usize = 4096;
const MAX_PATH_DEPTH: usize = 16;
const BLOCK_BYTES: u64 = 4096;

/// Whether unpacked files must survive a power failure. A slow disk needs longer to write a large provider than a plan takes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Flush {
    Wait,
    Skip,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Manifest {
    /// The package's files, by relative path.
    pub(super) files: BTreeMap<String, Record>,
    /// The `h1:` hash of the archive. Unlike that of the unpacked package, it covers directory entries.
    pub(super) archive_h1: String,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Record {
    sha256: String,
    stamp: Stamp,
}

impl Manifest {
    /// Unpacks a zip archive into read-only files.
    pub(super) fn unpack(archive: &Path, into: &Path, flush: Flush) -> io::Result<Self> {
        let mut zip = zip::ZipArchive::new(BufReader::with_capacity(1 << 18, File::open(archive)?))?;
        if zip.len() > MAX_FILES {
            return Err(io::Error::other(format!("the package has more than {MAX_FILES} files")));
        }
        let (mut files, mut sums) = (BTreeMap::new(), BTreeMap::new());
        let mut remaining = MAX_UNPACKED_BYTES;
        for index in 0..zip.len() {
            let entry = zip.by_index(index)?;
            let name = entry.name()?.into_owned();
            if entry.is_symlink() || !is_plain_path(&name) {
                return Err(io::Error::other(format!("the package has the unsupported entry {name:?}")));
            }
            if entry.is_dir() {
                sums.insert(name, hex::encode(Sha256::digest([])));
                continue;
            }
            let size = entry.size();
            remaining = remaining.checked_sub(size).ok_or_else(|| {
                io::Error::other(format!("the package is larger than {}", text::bytes(MAX_UNPACKED_BYTES)))
            })?;
            let mode = if entry.unix_mode().is_some_and(|mode| mode & 0o111 != 0) { 0o555 } else { 0o444 };
            let record = extract(entry.take(size + 1), &into.join(&name), mode, flush)?;
            if record.stamp.size != size {
                return Err(io::Error::other(format!("the package declares the wrong size for {name:?}")));
            }
            sums.insert(name.clone(), record.sha256.clone());
            files.insert(name, record);
        }
        let manifest = Self { files, archive_h1: h1(sums.iter()) };
        manifest.sync_directories(into)?;
        Ok(manifest)
    }

    fn directories(&self) -> BTreeSet<&Path> {
        self.files.keys().flat_map(|name| Path::new(name).ancestors().skip(1)).collect()
    }

    fn sync_directories(&self, root: &Path) -> io::Result<()> {
        self.directories().iter().try_for_each(|directory| files::sync_directory(&root.join(directory)))
    }

    /// Hard-links the files into another directory. Returns false if they had to be copied instead.
    pub(super) fn link(&self, from: &Path, to: &Path) -> io::Result<bool> {
        self.directories().iter().try_for_each(|directory| fs::create_dir_all(to.join(directory)))?;
        let mut linked = true;
        for name in self.files.keys() {
            let (source, target) = (from.join(name), to.join(name));
            if let Err(error) = fs::hard_link(&source, &target)
                && error.kind() != io::ErrorKind::AlreadyExists
            {
                linked = false;
                fs::copy(&source, &target)?;
                File::open(&target)?.sync_all()?;
            }
        }
        self.sync_directories(to)?;
        Ok(linked)
    }

    pub(super) fn h1(&self) -> String {
        h1(self.files.iter().map(|(name, record)| (name, &record.sha256)))
    }

    /// The hash of the package with one more file.
    pub(super) fn h1_with(&self, name: &str, content: &str) -> String {
        let added = (name.to_owned(), hex::encode(Sha256::digest(content)));
        let mut sums = BTreeMap::from_iter(self.files.iter().map(|(name, record)| (name, &record.sha256)));
        sums.insert(&added.0, &added.1);
        h1(sums.into_iter())
    }

    /// Approximate disk usage.
    pub(super) fn bytes(&self) -> u64 {
        let files: u64 =
            self.files.values().map(|record| record.stamp.size.next_multiple_of(BLOCK_BYTES)).sum();
        files + BLOCK_BYTES * (self.directories().len() as u64 + 2)
    }

    /// The files as they were when they were hashed.
    pub(super) fn stamps(&self) -> Stamps {
        Stamps(self.files.iter().map(|(name, record)| (name.clone(), record.stamp)).collect())
    }

    pub(super) fn content_matches(&self, root: &Path) -> bool {
        self.files.iter().all(|(name, record)| sha256(&root.join(name)).is_ok_and(|sum| sum == record.sha256))
    }

    /// Whether a run holds links to the files, so that removing them would free no space.
    pub(super) fn is_linked(&self, root: &Path) -> bool {
        self.files.keys().any(|name| root.join(name).metadata().is_ok_and(|file| file.nlink() > 1))
    }
}

fn is_plain_path(name: &str) -> bool {
    let mut parts = name.strip_suffix('/').unwrap_or(name).split('/').enumerate();
    !name.contains(['\n', '\\'])
        && parts.all(|(depth, part)| depth < MAX_PATH_DEPTH && !matches!(part, "" | "." | ".."))
}

fn extract(content: impl Read, path: &Path, mode: u32, flush: Flush) -> io::Result<Record> {
    path.parent().map(fs::create_dir_all).transpose()?;
    let file = File::create_new(path)?;
    let sha256 = copy_hashed(content, &file)?;
    file.set_permissions(fs::Permissions::from_mode(mode))?;
    if flush == Flush::Wait {
        file.sync_all()?;
    }
    Ok(Record { sha256, stamp: file.metadata()?.into() })
}

fn copy_hashed(from: impl Read, to: impl Write) -> io::Result<String> {
    let mut hashed = files::Hashed::new(to);
    io::copy(&mut BufReader::with_capacity(1 << 18, from), &mut hashed)?;
    Ok(hex::encode(hashed.finish()?.0))
}

pub(super) fn sha256(path: &Path) -> io::Result<String> {
    copy_hashed(File::open(path)?, io::sink())
}

/// Go's directory hash: the SHA-256 of a `sha256sum` listing that is sorted by name.
pub(crate) fn h1<'a>(sums: impl Iterator<Item = (&'a String, &'a String)>) -> String {
    let listing: String = sums.flat_map(|(name, sum)| [sum, "  ", name, "\n"]).collect();
    format!("h1:{}", BASE64_STANDARD.encode(Sha256::digest(listing)))
}
