//! Installation errors.

use std::path::{Path, PathBuf};

use url::Url;
use versions::{Engine, Version};

use crate::openpgp::{Fingerprint, VerifyError};

/// An installation error. No partial installation remains.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A network or server error.
    #[error("can't get {url}: {why}")]
    Unreachable {
        /// The requested URL.
        url: Url,
        /// The error message.
        why: String,
    },
    /// No release matches the version or constraint.
    #[error("there is no release of {engine} {wanted} at {url}")]
    NoRelease {
        /// The requested engine.
        engine: Engine,
        /// The version or the constraint.
        wanted: String,
        /// The URL that was searched.
        url: Url,
    },
    /// The release has no build for this platform.
    #[error("{engine} {version} is not published for {platform}")]
    NoBuild {
        /// The requested engine.
        engine: Engine,
        /// The requested version.
        version: Version,
        /// The platform, such as `linux_amd64`.
        platform: String,
    },
    /// The checksum list is not signed by the expected key.
    #[error("{url} is not signed by the publisher of {engine} (key {key}): {why}")]
    BadSignature {
        /// The requested engine.
        engine: Engine,
        /// The URL of the checksum list.
        url: Url,
        /// The expected signer.
        key: Fingerprint,
        /// The verification error.
        why: VerifyError,
    },
    /// The publisher's key can't be used.
    #[error("the key of {from} can't be used: {why}")]
    BadKey {
        /// The key's source.
        from: String,
        /// The error message.
        why: String,
    },
    /// The download does not match its signed checksum.
    #[error("{url} does not match its signed checksum: its SHA-256 is {found} instead of {signed}")]
    BadSum {
        /// The archive.
        url: Box<Url>,
        /// The digest that the publisher signed.
        signed: String,
        /// The digest of the download.
        found: String,
    },
    /// The archive is invalid, or lacks the binary.
    #[error("the archive {archive} can't be unpacked: {why}")]
    BadArchive {
        /// The archive's file name.
        archive: String,
        /// The error message.
        why: String,
    },
    /// A file operation failed.
    #[error("can't {what} {path}: {error}")]
    File {
        /// The operation, such as `read`.
        what: &'static str,
        /// The file's path.
        path: PathBuf,
        /// The I/O error.
        error: std::io::Error,
    },
}

impl Error {
    pub(crate) fn file(what: &'static str, path: &Path) -> impl FnOnce(std::io::Error) -> Self {
        move |error| Self::File { what, path: path.to_owned(), error }
    }
}
