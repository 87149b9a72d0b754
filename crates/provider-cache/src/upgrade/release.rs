//! Lists and hashes the packages of one version of a provider. Only the hashes are cached, so they displace no package.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use serde_json::json;
use versions::Version;

use super::platforms::Packages;
use crate::cache::{self, Slot};
use crate::error::Bypass;
use crate::request::InstallRequest;
use crate::source::{Listing, Source};

const MAX_ENTRIES: usize = 512;

pub(super) struct Release<'r> {
    request: &'r InstallRequest,
    version: &'r Version,
    pub(super) listing: Listing,
    /// The first source of each platform.
    sources: BTreeMap<String, &'r dyn Source>,
}

impl<'r> Release<'r> {
    pub(super) fn list(
        request: &'r InstallRequest,
        sources: &'r [Box<dyn Source + 'r>],
        version: &'r Version,
    ) -> Result<Self, Bypass> {
        let mut release = Self { request, version, listing: Listing::new(), sources: BTreeMap::new() };
        for source in sources.iter().rev() {
            let listing = source.listing(version)?;
            release.sources.extend(listing.keys().map(|platform| (platform.clone(), &**source)));
            release.listing.extend(listing);
        }
        Ok(release)
    }

    /// Calls `measure` unless the hashes of the package with this identity are known. Other runs that need them wait.
    fn once(
        &self,
        identity: Option<String>,
        measure: impl FnOnce(&Slot<'_>) -> Result<Vec<String>, Bypass>,
    ) -> Result<Vec<String>, Bypass> {
        let unshared = self.request.packages_dir.display().to_string();
        let key = format!("hashes of {}", identity.as_ref().unwrap_or(&unshared));
        let slot = Slot::lock(&self.request.cache_dir, &key).map_err(failed)?;
        if let Some(hashes) = slot.remembered() {
            return Ok(hashes);
        }
        let hashes = measure(&slot)?;
        identity.map(|_| slot.remember(&hashes)).transpose().map_err(failed)?;
        Ok(hashes)
    }

    fn measure_directory(&self, directory: &Path) -> Result<Vec<String>, Bypass> {
        let files = self.open_files(directory).map_err(failed)?;
        // Opening the files proved access to them, and no user can set a ctime.
        let stamp = |(name, file): (&String, &File)| {
            file.metadata().map(|it| json!([name, it.dev(), it.ino(), it.len(), it.ctime(), it.ctime_nsec()]))
        };
        let stamps = files.iter().map(stamp).collect::<io::Result<Vec<_>>>().map_err(failed)?;
        self.once(Some(json!(["directory", stamps]).to_string()), |_| {
            let sums = files.values().map(|file| files::sha256(file).map(|(sum, _)| hex::encode(sum)));
            let sums = sums.collect::<io::Result<Vec<_>>>().map_err(failed)?;
            Ok(vec![cache::h1(files.keys().zip(&sums))])
        })
    }

    fn open_files(&self, root: &Path) -> io::Result<BTreeMap<String, File>> {
        let scope = &self.request.scope;
        let mut files = BTreeMap::new();
        let mut pending = scope.list(root)?;
        for _ in 0..MAX_ENTRIES {
            let Some(name) = pending.pop() else { return Ok(files) };
            let path = root.join(&name);
            if path.is_dir() {
                pending.extend(scope.list(&path)?.iter().map(|inner| format!("{name}/{inner}")));
            } else {
                files.insert(name, scope.open(&path)?);
            }
        }
        Err(io::Error::other("it has too many files"))
    }
}

impl Packages for Release<'_> {
    fn listing(&self) -> &Listing {
        &self.listing
    }

    fn is_origin(&self) -> bool {
        self.sources.get(&toolchain::platform()).is_some_and(|source| source.is_origin())
    }

    fn measure(&self, platform: &str) -> Result<Vec<String>, Bypass> {
        let Some(source) = self.sources.get(platform) else { return Ok(Vec::new()) };
        if let Some(directory) = source.unpacked(self.version, platform) {
            return self.measure_directory(&directory);
        }
        let Some(offer) = source.offer(self.version, platform)? else { return Ok(Vec::new()) };
        self.once(offer.identity, |slot| {
            (offer.fetch)(&slot.archive())?;
            slot.measure(&offer.checksums).map_err(failed)
        })
    }
}

fn failed(error: io::Error) -> Bypass {
    Bypass::new(format!("cannot hash a package: {error}"))
}
