use std::path::{Path, PathBuf};

use url::Url;
use versions::{Engine, Version};

use crate::openpgp::{Fingerprint, Refused};

/// Why a version was not installed. Nothing of it is there then.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The network, or who is there.
    #[error("can't get {url}: {why}")]
    Unreachable {
        /// What was asked for.
        url: Url,
        /// In words.
        why: String,
    },
    /// No release is as it was wanted.
    #[error("there is no release of {engine} {wanted} at {url}")]
    NoRelease {
        /// Of which engine.
        engine: Engine,
        /// The version or the constraint.
        wanted: String,
        /// Where it was looked for.
        url: Url,
    },
    /// The release is not built for this kind of machine.
    #[error("{engine} {version} is not published for {platform}")]
    NoBuild {
        /// Of which engine.
        engine: Engine,
        /// Which release.
        version: Version,
        /// As the publisher names it.
        platform: String,
    },
    /// The list of checksums is not signed by who should have.
    #[error("{url} is not signed by the publisher of {engine} (key {key}): {why}")]
    BadSignature {
        /// Of which engine.
        engine: Engine,
        /// The checksums.
        url: Url,
        /// Whose signature it should have.
        key: Fingerprint,
        /// What is wrong.
        why: Refused,
    },
    /// The publisher's key can't be used.
    #[error("the key of {from} can't be used: {why}")]
    BadKey {
        /// Where it came from.
        from: String,
        /// What is wrong.
        why: String,
    },
    /// What came is not what was published.
    #[error("{url} does not match its signed checksum: its SHA-256 is {found} instead of {signed}")]
    BadSum {
        /// The archive.
        url: Box<Url>,
        /// The digest that the publisher signed.
        signed: String,
        /// That of what came.
        found: String,
    },
    /// The archive has not in it what it should have.
    #[error("the archive {archive} can't be unpacked: {why}")]
    BadArchive {
        /// Its name.
        archive: String,
        /// In words.
        why: String,
    },
    /// A file.
    #[error("can't {what} {path}: {error}")]
    File {
        /// What was to be done.
        what: &'static str,
        /// With which file.
        path: PathBuf,
        /// Why not.
        error: std::io::Error,
    },
}

impl Error {
    pub(crate) fn file(what: &'static str, path: &Path) -> impl FnOnce(std::io::Error) -> Self {
        move |error| Self::File { what, path: path.to_owned(), error }
    }
}
