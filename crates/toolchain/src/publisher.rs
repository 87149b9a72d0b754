//! Release URLs and signing keys.

use std::collections::HashMap;

use serde::Deserialize;
use serde::de::IgnoredAny;
use url::Url;
use versions::{Engine, Version};

use crate::Error;
use crate::openpgp::{Fingerprint, PublicKey};

/// HashiCorp's release signing key, from its `@hashicorp/js-releases` package.
const HASHICORP: &[u8] = include_bytes!("../keys/hashicorp.asc");

/// The pinned fingerprint of OpenTofu's signing key, which is downloaded with the releases.
const OPENTOFU: Fingerprint = Fingerprint([
    0xe3, 0xe6, 0xe4, 0x3d, 0x84, 0xcb, 0x85, 0x2e, 0xad, 0xb0, 0x05, 0x1d, 0x0c, 0x0a, 0xf3, 0x13, 0xe5,
    0xfd, 0x9f, 0x80,
]);

/// An engine's release source and expected signing key.
#[derive(Debug, Clone)]
pub struct Publisher {
    pub(crate) engine: Engine,
    /// The list of releases.
    pub(crate) index: Url,
    /// The base URL of release files, with a trailing slash.
    files: Url,
    pub(crate) key: Key,
}

#[derive(Debug, Clone)]
pub(crate) enum Key {
    Known(Box<PublicKey>),
    /// A key to download, with its expected fingerprint.
    Published(Url, Fingerprint),
}

impl Publisher {
    /// Uses the engine's official releases, or a mirror of them (docs/guides/terraform-versions.md, "Mirrors"). `key`
    /// overrides the publisher's signing key.
    ///
    /// # Errors
    /// [`Error::BadKey`] if the key is invalid.
    pub fn new(engine: Engine, mirror: Option<&Url>, key: Option<&[u8]>) -> Result<Self, Error> {
        let (index, files, published) = match (engine, mirror.map(with_trailing_slash)) {
            (Engine::Terraform, None) => {
                let files = known("https://releases.hashicorp.com/terraform/");
                (join(&files, "index.json"), files, None)
            }
            (Engine::Terraform, Some(mirror)) => (join(&mirror, "index.json"), mirror, None),
            (Engine::Tofu, None) => (
                known("https://get.opentofu.org/tofu/api.json"),
                known("https://github.com/opentofu/opentofu/releases/download/"),
                Some(known("https://get.opentofu.org/opentofu.asc")),
            ),
            (Engine::Tofu, Some(mirror)) => {
                (join(&mirror, "api.json"), mirror.clone(), Some(join(&mirror, "opentofu.asc")))
            }
        };
        let key = match (key, published) {
            (None, Some(url)) => Key::Published(url, OPENTOFU),
            (key, _) => {
                let read = PublicKey::read(key.unwrap_or(HASHICORP));
                let from = engine.title().to_owned();
                Key::Known(Box::new(read.map_err(|why| Error::BadKey { from, why: why.to_string() })?))
            }
        };
        Ok(Self { engine, index, files, key })
    }

    /// Returns the download host, for display.
    pub fn host(&self) -> &str {
        self.files.host_str().unwrap_or_default()
    }

    /// Returns the URL of a release file.
    pub(crate) fn file(&self, version: &Version, name: &str) -> Url {
        let folder = match self.engine {
            Engine::Terraform => format!("{version}/{name}"),
            Engine::Tofu => format!("v{version}/{name}"),
        };
        join(&self.files, &folder)
    }

    /// The name of the archive for this machine.
    pub(crate) fn archive(&self, version: &Version) -> String {
        format!("{}_{version}_{}.zip", self.engine, platform())
    }

    pub(crate) fn sums(&self, version: &Version) -> String {
        format!("{}_{version}_SHA256SUMS", self.engine)
    }

    pub(crate) fn signature(&self, version: &Version) -> String {
        let ending = match self.engine {
            Engine::Terraform => "sig",
            // OpenTofu's `.sig` files are cosign signatures.
            Engine::Tofu => "gpgsig",
        };
        format!("{}.{ending}", self.sums(version))
    }

    /// Parses the release index, skipping invalid versions.
    pub(crate) fn releases(&self, index: &[u8]) -> Result<Vec<Version>, serde_json::Error> {
        #[derive(Deserialize)]
        struct TerraformIndex {
            versions: HashMap<String, IgnoredAny>,
        }
        #[derive(Deserialize)]
        struct TofuIndex {
            versions: Vec<Release>,
        }
        #[derive(Deserialize)]
        struct Release {
            id: String,
        }
        let names: Vec<String> = match self.engine {
            Engine::Terraform => {
                serde_json::from_slice::<TerraformIndex>(index)?.versions.into_keys().collect()
            }
            Engine::Tofu => serde_json::from_slice::<TofuIndex>(index)?
                .versions
                .into_iter()
                .map(|release| release.id)
                .collect(),
        };
        Ok(names.iter().filter_map(|name| Version::parse(name).ok()).collect())
    }
}

/// Returns this platform's name in release archives, such as `linux_amd64`.
pub fn platform() -> String {
    let machine = match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        "x86" => "386",
        other => other,
    };
    format!("{}_{machine}", std::env::consts::OS)
}

/// Looks up a file's digest in `sha256sum` output.
pub fn sum_of<'s>(sums: &'s str, name: &str) -> Option<&'s str> {
    sums.lines().find_map(|line| {
        let (sum, file) = line.split_once(char::is_whitespace)?;
        (file.trim_start().trim_start_matches('*') == name && sum.len() == 64).then_some(sum)
    })
}

/// Adds a trailing slash, so that joined paths are nested under the URL.
fn with_trailing_slash(mirror: &Url) -> Url {
    let mut mirror = mirror.clone();
    if !mirror.path().ends_with('/') {
        mirror.set_path(&format!("{}/", mirror.path()));
    }
    mirror
}

fn join(base: &Url, path: &str) -> Url {
    let mut url = base.clone();
    url.set_path(&format!("{}{path}", base.path()));
    url
}

#[expect(clippy::expect_used, reason = "they are written here, and read by a test")]
fn known(url: &str) -> Url {
    Url::parse(url).expect("a URL")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "these are tests")]

    use super::*;

    #[test]
    fn built_in_keys_have_expected_fingerprints() {
        let Key::Known(key) = Publisher::new(Engine::Terraform, None, None).unwrap().key else { panic!() };
        assert_eq!(key.fingerprint().to_string(), "C874011F0AB405110D02105534365D9472D7468F");
        assert_eq!(OPENTOFU.to_string(), "E3E6E43D84CB852EADB0051D0C0AF313E5FD9F80");
    }

    #[test]
    fn urls_follow_publisher_layout() {
        let version = Version::new(1, 11, 4);
        let mirror = Url::parse("http://mirror.example/of/releases").unwrap();
        for (engine, mirror, index, signature) in [
            (
                Engine::Terraform,
                None,
                "https://releases.hashicorp.com/terraform/index.json",
                "https://releases.hashicorp.com/terraform/1.11.4/terraform_1.11.4_SHA256SUMS.sig",
            ),
            (
                Engine::Terraform,
                Some(&mirror),
                "http://mirror.example/of/releases/index.json",
                "http://mirror.example/of/releases/1.11.4/terraform_1.11.4_SHA256SUMS.sig",
            ),
            (
                Engine::Tofu,
                None,
                "https://get.opentofu.org/tofu/api.json",
                "https://github.com/opentofu/opentofu/releases/download/v1.11.4/tofu_1.11.4_SHA256SUMS.gpgsig",
            ),
            (
                Engine::Tofu,
                Some(&mirror),
                "http://mirror.example/of/releases/api.json",
                "http://mirror.example/of/releases/v1.11.4/tofu_1.11.4_SHA256SUMS.gpgsig",
            ),
        ] {
            let publisher = Publisher::new(engine, mirror, None).unwrap();
            assert_eq!(publisher.index.as_str(), index);
            assert_eq!(publisher.file(&version, &publisher.signature(&version)).as_str(), signature);
        }
    }

    #[test]
    fn parses_terraform_and_tofu_indexes() {
        let releases = |engine, index: &str| {
            let publisher = Publisher::new(engine, None, None).unwrap();
            let mut releases = publisher.releases(index.as_bytes()).unwrap();
            releases.sort();
            releases.iter().map(Version::to_string).collect::<Vec<_>>()
        };
        let terraform =
            r#"{"name": "terraform", "versions": {"1.11.4": {"builds": []}, "1.9.8": {}, "odd": {}}}"#;
        assert_eq!(releases(Engine::Terraform, terraform), ["1.9.8", "1.11.4"]);
        let tofu = r#"{"versions": [{"id": "1.10.0-beta1", "files": ["a"]}, {"id": "1.9.1", "files": []}]}"#;
        assert_eq!(releases(Engine::Tofu, tofu), ["1.9.1", "1.10.0-beta1"]);
    }

    #[test]
    fn checksum_lookup_requires_exact_name() {
        let sums = format!(
            "{}  a.zip\n{}  b.zip\n{} *c.zip\nshort  d.zip\n",
            "a".repeat(64),
            "b".repeat(64),
            "c".repeat(64)
        );
        let first = |name| sum_of(&sums, name).map(|sum| sum.chars().next().unwrap());
        assert_eq!([first("a.zip"), first("b.zip"), first("c.zip")], [Some('a'), Some('b'), Some('c')]);
        assert_eq!([first("zip"), first("d.zip"), first("a")], [None; 3]);
    }
}
