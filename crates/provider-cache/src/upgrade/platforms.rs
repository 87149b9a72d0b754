//! Decides which hashes of a new version cover the platforms that the old hashes did.
//!
//! A lock file does not name its platforms, so each old hash is looked up among the old version's packages. `zh:` is the hash of an
//! archive, which registries list. `h1:` is that of its files, and the only one that verifies an unpacked package: one in a plugin
//! cache, in an unpacked mirror, or in `.terraform` after `init -lockfile=readonly`. So `h1:` can replace `zh:`, but not the reverse.

use std::collections::{BTreeMap, BTreeSet};

use crate::error::Bypass;
use crate::source::Listing;

/// Their packages are hashed first, because that often saves the download of the others.
const COMMON: [&str; 5] = ["linux_amd64", "darwin_arm64", "darwin_amd64", "linux_arm64", "windows_amd64"];
const H1: &str = "h1:";
const ZH: &str = "zh:";

/// The packages of one version.
pub(super) trait Packages {
    fn listing(&self) -> &Listing;

    /// Whether the listing is the publisher's, so that a missing platform exists nowhere.
    fn is_origin(&self) -> bool;

    /// Hashes a package, which may need a download.
    fn measure(&self, platform: &str) -> Result<Vec<String>, Bypass>;
}

/// The new hashes.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Kept {
    pub(super) hashes: BTreeSet<String>,
    /// The platforms for which the publisher has stopped releasing, and which nobody had added to the lock file.
    pub(super) discontinued: Vec<String>,
}

/// Why a platform would be lost.
#[derive(Debug, thiserror::Error)]
pub(super) enum Loss {
    #[error("{} of the locked version match no package that the run can install, so their platforms are unknown", text::count(*.0, "checksum"))]
    Unknown(usize),
    #[error("the new version has no package for {0} that the run can install")]
    Missing(String),
    #[error("{0}")]
    Failed(#[from] Bypass),
}

pub(super) fn keep(locked: &[String], old: &impl Packages, new: &impl Packages) -> Result<Kept, Loss> {
    let mut kept = Kept::default();
    for (platform, schemes) in identify(locked, old)? {
        let Some(listed) = new.listing().get(platform) else {
            if !new.is_origin() || schemes.contains(H1) {
                return Err(Loss::Missing(platform.to_owned()));
            }
            kept.discontinued.push(platform.to_owned());
            continue;
        };
        for scheme in schemes {
            let hash = match first(listed, scheme) {
                Some(hash) => Some(hash),
                None => new.measure(platform).map(|all| first(&all, scheme).or_else(|| first(&all, H1)))?,
            };
            kept.hashes.insert(hash.ok_or_else(|| Loss::Missing(platform.to_owned()))?);
        }
    }
    Ok(kept)
}

fn first(hashes: &[String], scheme: &str) -> Option<String> {
    hashes.iter().find(|hash| hash.starts_with(scheme)).cloned()
}

fn scheme(hash: &str) -> &'static str {
    if hash.starts_with(ZH) { ZH } else { H1 }
}

/// The schemes in which each platform is locked.
fn identify<'p>(
    locked: &[String],
    old: &'p impl Packages,
) -> Result<BTreeMap<&'p str, BTreeSet<&'static str>>, Loss> {
    let mut unknown = BTreeSet::from_iter(locked);
    let mut found = BTreeMap::<_, BTreeSet<_>>::new();
    let mut claim = |unknown: &mut BTreeSet<&String>, platform: &'p str, hashes: &[String]| {
        for hash in hashes.iter().filter(|hash| locked.contains(hash)) {
            unknown.remove(hash);
            found.entry(platform).or_default().insert(scheme(hash));
        }
    };
    for (platform, hashes) in old.listing() {
        claim(&mut unknown, platform, hashes);
    }
    let mut platforms = Vec::from_iter(old.listing().iter().filter(|(platform, _)| !platform.is_empty()));
    platforms
        .sort_by_key(|(platform, _)| COMMON.iter().position(|one| one == platform).unwrap_or(COMMON.len()));
    for (platform, listed) in platforms {
        if unknown.iter().any(|hash| first(listed, scheme(hash)).is_none()) {
            claim(&mut unknown, platform, &old.measure(platform)?);
        }
    }
    found.remove("");
    if unknown.is_empty() { Ok(found) } else { Err(Loss::Unknown(unknown.len())) }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    /// Its hashes are spelled `h1:VERSION-PLATFORM`.
    struct Fake {
        version: u8,
        listing: Listing,
        is_origin: bool,
        downloads: RefCell<Vec<String>>,
    }

    fn source(version: u8, is_origin: bool, platforms: &[&str]) -> Fake {
        let listed = |platform| Vec::from_iter(is_origin.then(|| format!("zh:{version}-{platform}")));
        let listing = platforms.iter().map(|platform| ((*platform).to_owned(), listed(platform))).collect();
        Fake { version, listing, is_origin, downloads: RefCell::default() }
    }

    impl Packages for Fake {
        fn listing(&self) -> &Listing {
            &self.listing
        }

        fn is_origin(&self) -> bool {
            self.is_origin
        }

        fn measure(&self, platform: &str) -> Result<Vec<String>, Bypass> {
            self.downloads.borrow_mut().push(platform.to_owned());
            Ok([H1, ZH].map(|scheme| format!("{scheme}{}-{platform}", self.version)).into())
        }
    }

    fn kept(locked: &[&str], old: &Fake, new: &Fake) -> Result<Kept, Loss> {
        keep(&Vec::from_iter(locked.iter().map(|hash| (*hash).to_owned())), old, new)
    }

    const ALL: [&str; 3] = ["aix_ppc", "darwin_arm64", "linux_amd64"];

    #[test]
    fn each_platform_keeps_its_schemes_with_few_downloads() {
        let [old, new] = [1, 2].map(|version| source(version, true, &ALL));
        let hashes = kept(&["h1:1-darwin_arm64", "zh:1-aix_ppc"], &old, &new).unwrap().hashes;
        assert_eq!(Vec::from_iter(hashes), ["h1:2-darwin_arm64", "zh:2-aix_ppc"]);
        assert_eq!(old.downloads.take(), ["linux_amd64", "darwin_arm64"]);
        assert_eq!(new.downloads.take(), ["darwin_arm64"]);
    }

    #[test]
    fn a_mirror_without_a_platform_is_a_loss() {
        let full = source(1, false, &ALL);
        let [old, new] = [1, 2].map(|version| source(version, false, &["linux_amd64"]));
        assert!(
            matches!(kept(&["zh:1-aix_ppc"], &full, &new), Err(Loss::Missing(name)) if name == "aix_ppc")
        );
        assert!(matches!(kept(&["h1:1-linux_amd64", "h1:1-aix_ppc"], &old, &new), Err(Loss::Unknown(1))));
    }

    #[test]
    fn a_discontinued_platform_is_a_loss_only_if_someone_used_it() {
        let old = source(1, true, &["", "aix_ppc", "linux_amd64"]);
        let new = source(2, true, &["linux_amd64"]);
        assert_eq!(kept(&["zh:1-", "zh:1-aix_ppc"], &old, &new).unwrap().discontinued, ["aix_ppc"]);
        assert!(matches!(kept(&["h1:1-aix_ppc", "zh:1-aix_ppc"], &old, &new), Err(Loss::Missing(_))));
    }
}
