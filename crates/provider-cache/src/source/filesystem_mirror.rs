//! Filesystem mirrors, in the packed and the unpacked layout.

use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use serde_json::json;
use versions::Version;

use super::offer::{Listing, Offer, Source};
use crate::address::Address;
use crate::constraint::parse_version;
use crate::error::{Bypass, Error};
use crate::request::InstallRequest;

const MAX_ARCHIVE_BYTES: u64 = 1 << 30;

pub(super) struct FilesystemMirror<'s> {
    request: &'s InstallRequest,
    root: PathBuf,
    /// The packages, in the engine's search order.
    packages: Vec<Package>,
}

struct Package {
    version: Version,
    platform: String,
    path: PathBuf,
    is_archive: bool,
}

impl<'s> FilesystemMirror<'s> {
    pub(super) fn scan(request: &'s InstallRequest, root: &Path, address: &Address) -> Result<Self, Bypass> {
        // The engine ignores case here, and follows symbolic links only to the root and to packages.
        let is_directory = |path: &PathBuf| path.symlink_metadata().is_ok_and(|found| found.is_dir());
        let mut directories = vec![request.working_dir.join(root)];
        for part in [&address.host, &address.namespace, &address.name] {
            for parent in std::mem::take(&mut directories) {
                let names = request.list(&parent)?.into_iter().filter(|name| name.eq_ignore_ascii_case(part));
                directories.extend(names.map(|name| parent.join(name)).filter(is_directory));
            }
        }
        let mut packages = Vec::new();
        for directory in directories {
            for name in request.list(&directory)? {
                let path = directory.join(&name);
                if let Some(version) = parse_version(&name).filter(|_| is_directory(&path)) {
                    let platforms = request.list(&path)?.into_iter();
                    let platforms = platforms.filter(|name| is_platform(name) && path.join(name).is_dir());
                    packages.extend(platforms.map(|platform| Package {
                        version: version.clone(),
                        path: path.join(&platform),
                        platform,
                        is_archive: false,
                    }));
                } else if let Some((version, platform)) =
                    parse_archive_name(&name, address).filter(|_| path.is_file())
                {
                    packages.push(Package { version, platform, path, is_archive: true });
                }
            }
        }
        Ok(Self { request, root: root.to_owned(), packages })
    }

    fn package(&self, version: &Version, platform: &str) -> Option<&Package> {
        self.packages.iter().find(|package| package.version == *version && package.platform == platform)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.packages.is_empty()
    }
}

fn is_platform(name: &str) -> bool {
    name.split('_').count() == 2
}

fn parse_archive_name(name: &str, address: &Address) -> Option<(Version, String)> {
    let name = name.to_lowercase();
    let name = name.strip_prefix(&format!("terraform-provider-{}_", address.name))?.strip_suffix(".zip")?;
    let mut parts = name.split('_');
    Some((parse_version(parts.next()?)?, format!("{}_{}", parts.next()?, parts.next()?)))
}

impl Source for FilesystemMirror<'_> {
    fn versions(&self, _: &dyn Fn(&str)) -> Result<Vec<Version>, Bypass> {
        Ok(self.packages.iter().map(|package| package.version.clone()).collect())
    }

    fn listing(&self, version: &Version) -> Result<Listing, Bypass> {
        let packages = self.packages.iter().filter(|package| package.version == *version);
        Ok(packages.map(|package| (package.platform.clone(), Vec::new())).collect())
    }

    fn unpacked(&self, version: &Version, platform: &str) -> Option<PathBuf> {
        self.package(version, platform)
            .filter(|package| !package.is_archive && self.root.is_absolute())
            .map(|package| package.path.clone())
    }

    fn offer(&self, version: &Version, platform: &str) -> Result<Option<Offer<'_>>, Bypass> {
        let Some(Package { path, is_archive, .. }) = self.package(version, platform) else { return Ok(None) };
        let origin = self.root.display().to_string();
        if !is_archive {
            return Err(Bypass::new(format!("it is already unpacked in {origin}")));
        }
        let file = self.request.scope.open(path).map_err(Error::file("read", path))?;
        let stat = file.metadata().map_err(Error::file("read", path))?;
        if stat.len() > MAX_ARCHIVE_BYTES {
            return Err(Bypass::new(format!(
                "{} is larger than {}",
                path.display(),
                text::bytes(MAX_ARCHIVE_BYTES)
            )));
        }
        // Opening the file proved access to it, and no user can set a ctime. A relative mirror is part of the
        // checkout, so its files are new in every run.
        let identity = json!([
            "file",
            path.to_string_lossy(),
            stat.dev(),
            stat.ino(),
            stat.len(),
            stat.ctime(),
            stat.ctime_nsec()
        ]);
        let identity = self.root.is_absolute().then(|| identity.to_string());
        let fetch = Box::new(move |to: &Path| {
            let copied =
                File::create_new(to).and_then(|mut copy| io::copy(&mut file.take(stat.len()), &mut copy));
            copied.map_err(Error::file("copy", path))?;
            Ok(())
        });
        Ok(Some(Offer { identity, checksums: Vec::new(), origin, fetch }))
    }
}
