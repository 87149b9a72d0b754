//! The provider registry protocol.

use cli_config::CliConfig;
use serde::Deserialize;
use serde_json::{Value, json};
use toolchain::{PublicKey, VerifyError};
use url::Url;
use versions::Version;

use super::http::{self, Document, Http};
use super::offer::{Listing, Offer, Source};
use crate::constraint::parse_version;
use crate::error::Bypass;

const SERVICE: &str = "providers.v1";

pub(super) struct Registry<'s> {
    pub(super) http: &'s Http,
    pub(super) token: Option<&'s str>,
    /// The service URL, followed by the provider's namespace and type.
    pub(super) url: Url,
    /// Whether a package without signing keys is acceptable.
    pub(super) allow_unsigned: bool,
}

#[derive(Deserialize)]
struct Releases {
    versions: Option<Vec<Release>>,
    warnings: Option<Vec<String>>,
}

#[derive(Deserialize)]
struct Release {
    version: String,
}

#[derive(Deserialize)]
struct Package {
    protocols: Option<Vec<String>>,
    os: String,
    arch: String,
    filename: String,
    shasum: String,
    download_url: String,
    shasums_url: String,
    shasums_signature_url: String,
    #[serde(default)]
    signing_keys: Value,
}

impl Package {
    fn keys(&self) -> Vec<&str> {
        let keys = self.signing_keys["gpg_public_keys"].as_array().into_iter().flatten();
        keys.map(|key| key["ascii_armor"].as_str().unwrap_or_default()).collect()
    }

    fn is_compatible(&self, platform: &str) -> bool {
        let protocols = self.protocols.as_deref().unwrap_or_default();
        let supported = |protocol: &String| matches!(protocol.split('.').next(), Some("5" | "6"));
        format!("{}_{}", self.os, self.arch) == platform
            && (protocols.is_empty() || protocols.iter().any(supported))
    }
}

/// Finds a host's provider registry, from a `host` block or by service discovery.
pub(super) fn discover(http: &Http, config: &CliConfig, host: &str) -> Result<Url, Bypass> {
    let missing = || Bypass::new(format!("{host} has no provider registry"));
    let url = Url::parse(&format!("https://{host}/.well-known/terraform.json")).map_err(|_| missing())?;
    if let Some(services) = config.services(host) {
        return http::join(&url, services.get(SERVICE).ok_or_else(missing)?);
    }
    let document = http.get(&url, config.token(host))?;
    document.link(document.json::<Value>()?[SERVICE].as_str().ok_or_else(missing)?)
}

impl Registry<'_> {
    fn package_url(&self, version: &Version, platform: &str) -> Url {
        http::below(&self.url, &format!("{version}/download/{}", platform.replace('_', "/")))
    }

    /// Checks that the package's checksum is in a list that one of its keys has signed, and returns the list.
    fn authenticate(&self, document: &Document, package: &Package) -> Result<String, Bypass> {
        let sums = self.http.get(&document.link(&package.shasums_url)?, None)?.body;
        let listing = String::from_utf8_lossy(&sums).into_owned();
        if !toolchain::sum_of(&listing, &package.filename)
            .is_some_and(|sum| sum.eq_ignore_ascii_case(&package.shasum))
        {
            return Err(Bypass::new("the package's checksum is not in the registry's checksum list"));
        }
        let keys = package.keys();
        if keys.is_empty() && self.allow_unsigned {
            return Ok(listing);
        }
        let signature = self.http.get(&document.link(&package.shasums_signature_url)?, None)?.body;
        let mut refusal = VerifyError::NotSigned;
        for key in keys {
            match PublicKey::read(key.as_bytes()).and_then(|key| key.verify(&sums, &signature)) {
                Ok(()) => return Ok(listing),
                Err(error) => refusal = error,
            }
        }
        Err(Bypass::new(format!("cannot verify the registry's signature: {refusal}")))
    }
}

impl Source for Registry<'_> {
    fn versions(&self, warn: &dyn Fn(&str)) -> Result<Vec<Version>, Bypass> {
        let Some(document) = self.http.find(&http::below(&self.url, "versions"), self.token)? else {
            return Ok(Vec::new());
        };
        let Releases { versions, warnings } = document.json()?;
        warnings.iter().flatten().for_each(|warning| warn(warning));
        Ok(versions.iter().flatten().filter_map(|release| parse_version(&release.version)).collect())
    }

    fn listing(&self, version: &Version) -> Result<Listing, Bypass> {
        let url = self.package_url(version, &toolchain::platform());
        let Some(document) = self.http.find(&url, self.token)? else { return Ok(Listing::new()) };
        let sums = self.authenticate(&document, &document.json()?)?;
        let mut listing = Listing::new();
        for (sum, file) in sums.lines().filter_map(|line| line.split_once(char::is_whitespace)) {
            // The list also has other files, such as the release's manifest. They count as the platform "".
            let platform =
                file.split_once(&format!("_{version}_")).and_then(|(_, end)| end.strip_suffix(".zip"));
            listing
                .entry(platform.unwrap_or_default().to_owned())
                .or_default()
                .push(format!("zh:{}", sum.to_lowercase()));
        }
        Ok(listing)
    }

    fn is_origin(&self) -> bool {
        true
    }

    fn offer(&self, version: &Version, platform: &str) -> Result<Option<Offer<'_>>, Bypass> {
        let url = self.package_url(version, platform);
        let Some(document) = self.http.find(&url, self.token)? else { return Ok(None) };
        let package: Package = document.json()?;
        if !package.is_compatible(platform) {
            return Err(Bypass::new("the package is for another platform or plugin protocol"));
        }
        let checksums = vec![format!("zh:{}", package.shasum.to_lowercase())];
        // The download URL is omitted because private registries sign a new one for every request.
        let signers = (package.keys(), self.allow_unsigned);
        let identity = json!(["registry", url.as_str(), self.token, self.http.trust, checksums, signers]);
        Ok(Some(Offer {
            identity: Some(identity.to_string()),
            checksums,
            origin: http::host(&url).to_owned(),
            fetch: Box::new(move |to| {
                self.authenticate(&document, &package)?;
                self.http.download(&document.link(&package.download_url)?, to)
            }),
        }))
    }
}
