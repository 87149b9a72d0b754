//! The cache on disk.
//!
//! ```text
//! packages/<archive SHA-256>/files/          the unpacked package
//! packages/<archive SHA-256>/manifest.json   its checksums; the modification time is the last use
//! packages/<archive SHA-256>/verify          present if the next use must hash the files again
//! receipts/<SHA-256 of a source identity>    the SHA-256 of the archive that this source delivered
//! engines/<SHA-256 of an engine's path>      the verdict of its self-test
//! staging/<name>/                            the lock and scratch space for a package or a receipt
//! ```
//!
//! A receipt is always locked before a package, and a package is never locked during a download.

mod manifest;
mod staging;

use std::fs::{self, DirBuilder, File};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use sha2::{Digest as _, Sha256};

use self::manifest::Manifest;
pub(crate) use self::manifest::{Flush, h1};
use self::staging::Staging;

const PACKAGES: &str = "packages";
const RECEIPTS: &str = "receipts";
const ENGINES: &str = "engines";
const STAGING: &str = "staging";
const FILES: &str = "files";
const MANIFEST: &str = "manifest.json";
const SCHEMAS: &str = "schemas";
const VERIFY: &str = "verify";
const MAX_RECEIPTS: usize = 4096;

/// An exclusive lock for fetching a package from one source.
pub(crate) struct Slot<'c> {
    root: &'c Path,
    receipt: PathBuf,
    staging: Staging,
}

/// An intact package. It cannot be evicted while this value exists.
pub(crate) struct Entry {
    /// The SHA-256 of the archive.
    pub(crate) digest: String,
    directory: PathBuf,
    manifest: Manifest,
    _lock: Staging,
}

impl<'c> Slot<'c> {
    /// Waits until no other installation is using the source with this identity.
    pub(crate) fn lock(root: &'c Path, identity: &str) -> io::Result<Self> {
        for name in [PACKAGES, RECEIPTS, STAGING] {
            DirBuilder::new().recursive(true).mode(0o700).create(root.join(name))?;
        }
        let key = hex::encode(Sha256::digest(identity));
        let staging = Staging::lock(&root.join(STAGING).join(format!("receipt-{key}")))?;
        Ok(Self { root, receipt: root.join(RECEIPTS).join(key), staging })
    }

    /// The package that this source delivered before, if it is still cached and intact.
    pub(crate) fn cached(&self) -> io::Result<Option<Entry>> {
        let is_digest = |text: &String| text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let Some(digest) = fs::read_to_string(&self.receipt).ok().filter(is_digest) else { return Ok(None) };
        let (directory, lock) = self.lock_package(&digest)?;
        touch(&self.receipt);
        Ok(intact(&directory).map(|manifest| Entry { digest, directory, manifest, _lock: lock }))
    }

    /// Returns the download path. Only a private copy cannot change between hashing and unpacking.
    pub(crate) fn archive(&self) -> PathBuf {
        self.staging.join("package.zip")
    }

    /// Adds the [archive](Self::archive) to the cache, if it matches one of the source's checksums.
    pub(crate) fn store(&self, checksums: &[String], flush: Flush) -> io::Result<Entry> {
        let digest = manifest::sha256(&self.archive())?;
        let (directory, lock) = self.lock_package(&digest)?;
        let verify = |manifest| {
            let verified = matches(&digest, &manifest, checksums).then_some(manifest);
            verified.ok_or_else(|| io::Error::other("the package does not match its source's checksum"))
        };
        let manifest = if let Some(manifest) = intact(&directory) {
            verify(manifest)?
        } else {
            let staged = lock.join("new");
            fs::create_dir(&staged)?;
            let manifest = verify(Manifest::unpack(&self.archive(), &staged.join(FILES), flush)?)?;
            let mut file = File::create_new(staged.join(MANIFEST))?;
            file.write_all(&serde_json::to_vec(&manifest)?)?;
            file.sync_all()?;
            files::sync_directory(&staged)?;
            files::remove_tree(&directory)?;
            fs::rename(&staged, &directory)?;
            manifest
        };
        Ok(Entry { digest, directory, manifest, _lock: lock })
    }

    /// Records that this source delivered the package. A receipt that a crash truncates only costs a download.
    pub(crate) fn write_receipt(&self, entry: &Entry) -> io::Result<()> {
        fs::write(&self.receipt, &entry.digest)
    }

    /// The hashes of the [archive](Self::archive), if it matches one of the source's checksums. It is not added to the cache.
    pub(crate) fn measure(&self, checksums: &[String]) -> io::Result<Vec<String>> {
        let digest = manifest::sha256(&self.archive())?;
        let manifest = Manifest::unpack(&self.archive(), &self.staging.join(FILES), Flush::Skip)?;
        if !matches(&digest, &manifest, checksums) {
            return Err(io::Error::other("the package does not match its source's checksum"));
        }
        Ok(vec![manifest.h1(), format!("zh:{digest}"), manifest.archive_h1])
    }

    /// The hashes that [`Self::remember`] has stored in place of a receipt.
    pub(crate) fn remembered(&self) -> Option<Vec<String>> {
        touch(&self.receipt);
        serde_json::from_slice(&fs::read(&self.receipt).ok()?).ok()
    }

    pub(crate) fn remember(&self, hashes: &[String]) -> io::Result<()> {
        fs::write(&self.receipt, serde_json::to_vec(hashes)?)
    }

    fn lock_package(&self, digest: &str) -> io::Result<(PathBuf, Staging)> {
        Ok((self.root.join(PACKAGES).join(digest), Staging::lock(&self.root.join(STAGING).join(digest))?))
    }
}

impl Entry {
    /// The hash that the engine computes for the installed package.
    pub(crate) fn h1(&self) -> String {
        self.manifest.h1()
    }

    /// Its approximate size on disk.
    pub(crate) fn bytes(&self) -> u64 {
        self.manifest.bytes()
    }

    /// The files as they were when they got that hash.
    pub(crate) fn stamps(&self) -> schema_cache::Stamps {
        self.manifest.stamps()
    }

    /// Whether the package matches one of the hashes. An empty list accepts any package.
    pub(crate) fn matches(&self, hashes: &[String]) -> bool {
        matches(&self.digest, &self.manifest, hashes)
    }

    /// The hash of the installed package with one more file.
    pub(crate) fn h1_with(&self, name: &str, content: &str) -> String {
        self.manifest.h1_with(name, content)
    }

    /// The files that the engine would take for the provider's executable. It runs the first.
    pub(crate) fn executables(&self, provider: &str) -> Vec<&str> {
        let prefix = format!("terraform-provider-{provider}");
        let fits =
            |suffix: &str| !suffix.contains('/') && (suffix.is_empty() || suffix.starts_with(['_', '.']));
        self.manifest
            .files
            .keys()
            .map(String::as_str)
            .filter(|name| name.strip_prefix(&prefix).is_some_and(fits))
            .collect()
    }

    /// Where the package's schemas are stored, so that they are evicted with it.
    pub(crate) fn schemas(&self) -> PathBuf {
        self.directory.join(SCHEMAS)
    }

    /// Hard-links the package to `packages_dir/<digest>`. Returns false if it had to be copied instead.
    pub(crate) fn link(&self, packages_dir: &Path) -> io::Result<bool> {
        touch(&self.directory.join(MANIFEST));
        let linked = self.manifest.link(&self.directory.join(FILES), &packages_dir.join(&self.digest))?;
        files::sync_directory(packages_dir)?;
        Ok(linked)
    }

    /// Links the files that [`Self::link`] has put in `packages_dir` to another directory of the run.
    pub(crate) fn link_again(&self, packages_dir: &Path, to: &Path) -> io::Result<()> {
        self.manifest.link(&packages_dir.join(&self.digest), to).map(drop)
    }
}

/// Returns the file for the verdict on the engine at this path.
pub(crate) fn verdict_file(root: &Path, engine: &Path) -> PathBuf {
    root.join(ENGINES).join(hex::encode(Sha256::digest(engine.as_os_str().as_encoded_bytes())))
}

/// Waits until no other installation is testing an engine.
pub(crate) fn lock_verdicts(root: &Path) -> io::Result<impl Sized> {
    for name in [ENGINES, STAGING] {
        DirBuilder::new().recursive(true).mode(0o700).create(root.join(name))?;
    }
    Staging::lock(&root.join(STAGING).join(ENGINES))
}

fn matches(digest: &str, manifest: &Manifest, hashes: &[String]) -> bool {
    let own = [format!("zh:{digest}"), manifest.h1(), manifest.archive_h1.clone()];
    hashes.is_empty() || hashes.iter().any(|hash| own.contains(hash))
}

fn read_manifest(directory: &Path) -> Option<Manifest> {
    serde_json::from_slice(&fs::read(directory.join(MANIFEST)).ok()?).ok()
}

fn intact(directory: &Path) -> Option<Manifest> {
    let (files, marker) = (directory.join(FILES), directory.join(VERIFY));
    let manifest = read_manifest(directory).filter(|manifest| manifest.stamps().describe(&files))?;
    let verified = !marker.exists() || manifest.content_matches(&files) && fs::remove_file(marker).is_ok();
    verified.then_some(manifest)
}

/// Records a use. A failure only affects the order of eviction.
fn touch(path: &Path) {
    let _ = File::open(path).and_then(|file| file.set_modified(SystemTime::now()));
}

fn last_used(path: &Path) -> Option<SystemTime> {
    path.metadata().and_then(|file| file.modified()).ok()
}

fn children(directory: &Path) -> io::Result<Vec<fs::DirEntry>> {
    match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        entries => entries?.collect(),
    }
}

/// Makes the next installation hash a run's packages again, and replace those that are damaged.
///
/// Installations normally compare only file metadata. The engine hashes every package, so call this when it reports a mismatch.
///
/// # Errors
/// If the cache is not writable.
pub fn request_verification(cache_dir: &Path, packages_dir: &Path) -> io::Result<()> {
    for package in children(packages_dir)? {
        match fs::write(cache_dir.join(PACKAGES).join(package.file_name()).join(VERIFY), "") {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            written => written?,
        }
    }
    Ok(())
}

/// Removes files left by crashes, then evicts the least recently used packages until the cache fits in `max_bytes`.
/// Packages that runs still link to are retained.
///
/// # Errors
/// If the cache is not readable or writable.
pub fn trim(cache_dir: &Path, max_bytes: u64) -> io::Result<()> {
    let staging = cache_dir.join(STAGING);
    for abandoned in children(&staging)? {
        drop(Staging::try_lock(&abandoned.path())?);
    }

    let mut packages = Vec::new();
    for package in children(&cache_dir.join(PACKAGES))? {
        let bytes = read_manifest(&package.path()).map(|manifest| manifest.bytes());
        packages.push((last_used(&package.path().join(MANIFEST)), bytes, package.file_name()));
    }
    packages.sort();
    let mut total: u64 = packages.iter().filter_map(|(_, bytes, _)| *bytes).sum();
    for (_, bytes, name) in packages {
        let directory = cache_dir.join(PACKAGES).join(&name);
        if (total > max_bytes || bytes.is_none())
            && let Some(_lock) = Staging::try_lock(&staging.join(&name))?
            && !read_manifest(&directory).is_some_and(|manifest| manifest.is_linked(&directory.join(FILES)))
        {
            files::remove_tree(&directory)?;
            total -= bytes.unwrap_or(0);
        }
    }

    let mut receipts = children(&cache_dir.join(RECEIPTS))?;
    if let Some(excess) = receipts.len().checked_sub(MAX_RECEIPTS) {
        receipts.sort_by_cached_key(|receipt| last_used(&receipt.path()));
        receipts.iter().take(excess).try_for_each(|receipt| files::remove(&receipt.path()))?;
    }
    Ok(())
}
