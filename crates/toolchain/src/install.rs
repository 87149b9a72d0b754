//! Finds, installs and removes engine versions.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use reqwest::Client;
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;
use versions::{Constraint, Engine, Version};

use crate::openpgp::PublicKey;
use crate::publisher::{Key, platform, sum_of};
use crate::{Error, Publisher, archive, download};

/// The engine versions installed in one or more directories. New versions go into the first.
#[derive(Debug, Clone)]
pub struct Toolchain {
    directories: Vec<PathBuf>,
}

/// A version that is installed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Installed {
    /// The engine.
    pub engine: Engine,
    /// The version.
    pub version: Version,
    /// The path of the binary.
    pub program: PathBuf,
}

/// A progress update during installation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress<'a> {
    /// Another process is installing the same version.
    Waiting,
    /// The archive is being downloaded.
    Downloading {
        /// The archive's file name.
        archive: &'a str,
        /// The download host.
        host: &'a str,
        /// The number of bytes downloaded.
        bytes: u64,
        /// The total size, if the server reports it.
        of: Option<u64>,
    },
}

/// The subdirectory for partial downloads and lock files.
const INCOMING: &str = "incoming";
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(100);

impl Toolchain {
    /// Creates a toolchain over these directories, which need not exist.
    pub fn new(first: PathBuf, others: impl IntoIterator<Item = PathBuf>) -> Self {
        Self { directories: std::iter::once(first).chain(others).collect() }
    }

    /// The directories.
    pub fn directories(&self) -> &[PathBuf] {
        &self.directories
    }

    /// Lists the installed versions by engine, newest first.
    pub fn installed(&self) -> Vec<Installed> {
        let mut all: Vec<Installed> = Vec::new();
        for (place, engine) in
            self.directories.iter().flat_map(|place| Engine::ALL.map(|engine| (place, engine)))
        {
            let entries = fs::read_dir(place.join(engine.as_str())).into_iter().flatten().flatten();
            for version in entries.filter_map(|entry| Version::parse(entry.file_name().to_str()?).ok()) {
                let known = all.iter().any(|other| (other.engine, &other.version) == (engine, &version));
                let program = program(place, engine, &version);
                if !known && program.is_file() {
                    all.push(Installed { engine, version, program });
                }
            }
        }
        all.sort_by(|a, b| a.engine.cmp(&b.engine).then_with(|| b.version.cmp(&a.version)));
        all
    }

    /// The version, if it is installed.
    pub fn find(&self, engine: Engine, version: &Version) -> Option<Installed> {
        let programs = self.directories.iter().map(|place| program(place, engine, version));
        let program = programs.into_iter().find(|program| program.is_file())?;
        Some(Installed { engine, version: version.clone(), program })
    }

    /// Lists all published versions, unordered.
    ///
    /// # Errors
    /// [`Error::Unreachable`] if the index cannot be fetched or parsed.
    pub async fn releases(publisher: &Publisher) -> Result<Vec<Version>, Error> {
        let url = &publisher.index;
        let unreadable = |why: String| Error::Unreachable { url: url.clone(), why };
        let index = download::get(&download::client(url)?, url).await?;
        let index = index.ok_or_else(|| unreadable("there is no list of releases".to_owned()))?;
        let releases = publisher.releases(&index);
        releases.map_err(|error| unreadable(format!("it is not a list of releases: {error}")))
    }

    /// Returns the newest release that satisfies the constraint, if one is given.
    ///
    /// # Errors
    /// [`Error`] if the publisher is unreachable, or no release matches.
    pub async fn newest_release(
        publisher: &Publisher,
        wanted: Option<&Constraint>,
    ) -> Result<Version, Error> {
        let engine = publisher.engine;
        if let Some(exact) = wanted.and_then(Constraint::exact) {
            return Ok(exact.clone());
        }
        let releases = Self::releases(publisher).await?;
        let url = publisher.index.clone();
        let newest = versions::newest(&releases, wanted).cloned();
        let wanted = wanted.map_or_else(|| "that is not a pre-release".to_owned(), Constraint::to_string);
        newest.ok_or(Error::NoRelease { engine, wanted, url })
    }

    /// Returns the binary's path, whether or not the version is installed yet.
    pub fn program(&self, engine: Engine, version: &Version) -> PathBuf {
        let here = self.find(engine, version).map(|installed| installed.program);
        here.unwrap_or_else(|| self.first(|place| program(place, engine, version)))
    }

    /// Installs the version if it is missing. Concurrent callers in any process share one download.
    ///
    /// # Errors
    /// On any [`Error`], nothing is installed. The next call resumes a partial download.
    pub async fn install(
        &self,
        publisher: &Publisher,
        version: &Version,
        progress: &(dyn Fn(Progress<'_>) + Sync),
    ) -> Result<Installed, Error> {
        let engine = publisher.engine;
        if let Some(installed) = self.find(engine, version) {
            return Ok(installed);
        }
        let incoming = self.first(|place| place.join(INCOMING));
        fs::create_dir_all(&incoming).map_err(Error::file("create", &incoming))?;
        let name = format!("{engine}-{version}");
        let _turn =
            acquire_lock(&incoming.join(format!("{name}.lock")), || progress(Progress::Waiting)).await?;
        if let Some(installed) = self.find(engine, version) {
            return Ok(installed);
        }
        let client = download::client(&publisher.index)?;
        let archive_name = publisher.archive(version);
        let signed = signed_sum(&client, publisher, version, &archive_name).await?;
        let archive = incoming.join(format!("{name}.zip"));
        let told = |bytes, of| {
            let (archive, host) = (archive_name.as_str(), publisher.host());
            progress(Progress::Downloading { archive, host, bytes, of });
        };
        let url = publisher.file(version, &archive_name);
        loop {
            let went_on = download::fill(&client, &url, &archive, &told).await?;
            let found = sum(&archive)?;
            if found.eq_ignore_ascii_case(&signed) {
                break;
            }
            files::remove(&archive).map_err(Error::file("remove", &archive))?;
            // A resumed download may have started from stale data, so retry it from scratch.
            if !went_on {
                return Err(Error::BadSum { url: Box::new(url), signed, found });
            }
        }
        let unpacked = self.first(|place| staging(place, engine, version));
        remove_directory(&unpacked)?;
        fs::create_dir_all(&unpacked).map_err(Error::file("create", &unpacked))?;
        let taken = archive::unpack(&archive, engine.as_str(), &unpacked);
        files::remove(&archive).map_err(Error::file("remove", &archive))?;
        if let Err(error) = taken {
            remove_directory(&unpacked)?;
            return Err(error);
        }
        self.publish(&unpacked, engine, version)
    }

    /// Atomically moves an unpacked, synced version into place.
    fn publish(&self, unpacked: &Path, engine: Engine, version: &Version) -> Result<Installed, Error> {
        let of_engine = self.first(|place| place.join(engine.as_str()));
        let place = of_engine.join(version.to_string());
        // Remove any leftover directory that lacks its binary.
        let shown = files::remove_tree(&place)
            .and_then(|()| fs::rename(unpacked, &place))
            .and_then(|()| files::sync_directory(&of_engine));
        shown.map_err(Error::file("write", &place))?;
        Ok(Installed { engine, version: version.clone(), program: place.join(engine.as_str()) })
    }

    /// Removes the version from all directories, and returns whether it was installed. Running processes are
    /// unaffected.
    pub async fn uninstall(&self, engine: Engine, version: &Version) -> Result<bool, Error> {
        let mut found = false;
        for place in &self.directories {
            let installed = place.join(engine.as_str()).join(version.to_string());
            if !installed.exists() {
                continue;
            }
            let incoming = place.join(INCOMING);
            fs::create_dir_all(&incoming).map_err(Error::file("create", &incoming))?;
            let name = format!("{engine}-{version}");
            let _turn = acquire_lock(&incoming.join(format!("{name}.lock")), || {}).await?;
            let outgoing = staging(place, engine, version);
            remove_directory(&outgoing)?;
            // Rename first, so that a partially removed version is never visible.
            match fs::rename(&installed, &outgoing) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                moved => moved.map_err(Error::file("remove", &installed))?,
            }
            remove_directory(&outgoing)?;
            found = true;
        }
        Ok(found)
    }

    fn first(&self, path: impl Fn(&Path) -> PathBuf) -> PathBuf {
        self.directories.first().map(|place| path(place)).unwrap_or_default()
    }
}

fn program(place: &Path, engine: Engine, version: &Version) -> PathBuf {
    place.join(engine.as_str()).join(version.to_string()).join(engine.as_str())
}

/// Returns the temporary directory for unpacking or removing a version. It is next to the installed versions, because
/// the first Landlock ABI (Linux 5.13 to 5.18) forbids renames between directories.
fn staging(place: &Path, engine: Engine, version: &Version) -> PathBuf {
    place.join(engine.as_str()).join(format!(".partial-{version}"))
}

/// Fetches the archive's checksum, and verifies the publisher's signature on it.
async fn signed_sum(
    client: &Client,
    publisher: &Publisher,
    version: &Version,
    archive: &str,
) -> Result<String, Error> {
    let engine = publisher.engine;
    let url = publisher.file(version, &publisher.sums(version));
    let missing = |url| Error::NoRelease { engine, wanted: version.to_string(), url };
    let sums = download::get(client, &url).await?.ok_or_else(|| missing(url.clone()))?;
    let signature_url = publisher.file(version, &publisher.signature(version));
    let signature = download::get(client, &signature_url).await?.ok_or_else(|| missing(signature_url))?;
    let key = key(client, publisher).await?;
    let mut verified = key.verify(&sums, &signature);
    if verified.is_err() && engine == Engine::Terraform {
        // HashiCorp replaced its key in April 2021. Earlier releases have a second signature, named after the new key.
        let name = format!("{}.{}.sig", publisher.sums(version), &key.fingerprint().to_string()[32..]);
        if let Ok(Some(signature)) = download::get(client, &publisher.file(version, &name)).await {
            verified = key.verify(&sums, &signature);
        }
    }
    verified.map_err(|why| Error::BadSignature { engine, url, key: key.fingerprint(), why })?;
    let sums = String::from_utf8_lossy(&sums);
    let sum = sum_of(&sums, archive).map(str::to_owned);
    sum.ok_or_else(|| Error::NoBuild { engine, version: version.clone(), platform: platform() })
}

async fn key(client: &Client, publisher: &Publisher) -> Result<PublicKey, Error> {
    let (url, fingerprint) = match &publisher.key {
        Key::Known(key) => return Ok((**key).clone()),
        Key::Published(url, fingerprint) => (url, fingerprint),
    };
    let refused = |why: String| Error::BadKey { from: url.to_string(), why };
    let text = download::get(client, url).await?;
    let text =
        text.ok_or_else(|| refused("it was not found; set `key` to the publisher's public key".to_owned()))?;
    let key = PublicKey::read(&text).map_err(|why| refused(why.to_string()))?;
    match key.fingerprint() {
        found if found == *fingerprint => Ok(key),
        found => Err(refused(format!("it is {found} instead of {fingerprint}"))),
    }
}

/// Acquires an exclusive file lock, which is held until the file is dropped.
async fn acquire_lock(path: &Path, waits: impl Fn()) -> Result<File, Error> {
    let file = File::create(path).map_err(Error::file("write", path))?;
    let mut told = false;
    loop {
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => return Ok(file),
            Err(Errno::WOULDBLOCK) => {}
            Err(error) => return Err(Error::file("lock", path)(error.into())),
        }
        if !std::mem::replace(&mut told, true) {
            waits();
        }
        tokio::time::sleep(LOCK_POLL_INTERVAL).await;
    }
}

fn sum(path: &Path) -> Result<String, Error> {
    let (sum, _) = File::open(path).and_then(files::sha256).map_err(Error::file("read", path))?;
    Ok(hex::encode(sum))
}

fn remove_directory(path: &Path) -> Result<(), Error> {
    files::remove_tree(path).map_err(Error::file("remove", path))
}
