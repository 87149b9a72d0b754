//! The interface of provider installation methods.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use versions::Version;

use crate::error::Bypass;

/// An installation method, bound to one provider.
pub(crate) trait Source {
    /// The available versions, for any platform. Notices such as a deprecation are passed to `warn`.
    fn versions(&self, warn: &dyn Fn(&str)) -> Result<Vec<Version>, Bypass>;

    /// The platforms of a version, each with the hashes that are known without a download.
    fn listing(&self, version: &Version) -> Result<Listing, Bypass>;

    /// Whether the provider's publisher makes the listing. The engine then locks all its hashes.
    fn is_origin(&self) -> bool {
        false
    }

    /// The package for a platform, if the source has one.
    fn offer(&self, version: &Version, platform: &str) -> Result<Option<Offer<'_>>, Bypass>;

    /// Returns the absolute directory of a platform's package, if the source has it unpacked.
    fn unpacked(&self, _: &Version, _platform: &str) -> Option<PathBuf> {
        None
    }
}

/// Hashes by platform.
pub(crate) type Listing = BTreeMap<String, Vec<String>>;

/// Writes a package's archive to a new file.
pub(crate) type Fetch<'s> = Box<dyn FnOnce(&Path) -> Result<(), Bypass> + 's>;

/// A package that the run is authorized to fetch.
pub(crate) struct Offer<'s> {
    /// The cache key, covering the package, its source and the credentials. A workspace must be unable to forge
    /// another's key. `None` if the package must be fetched every time.
    pub(crate) identity: Option<String>,
    /// The package must match one of these, if there are any.
    pub(crate) checksums: Vec<String>,
    /// The host or directory, for the log.
    pub(crate) origin: String,
    pub(crate) fetch: Fetch<'s>,
}
