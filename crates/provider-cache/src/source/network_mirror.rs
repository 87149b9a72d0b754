//! The provider network mirror protocol.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;
use url::Url;
use versions::Version;

use super::http::{self, Http};
use super::offer::{Listing, Offer, Source};
use crate::constraint::parse_version;
use crate::error::Bypass;

pub(super) struct NetworkMirror<'s> {
    pub(super) http: &'s Http,
    pub(super) token: Option<&'s str>,
    /// The mirror's URL, followed by the provider's address.
    pub(super) url: Url,
}

#[derive(Deserialize)]
struct Index {
    versions: BTreeMap<String, IgnoredAny>,
}

#[derive(Deserialize)]
struct Release {
    archives: BTreeMap<String, Archive>,
}

#[derive(Deserialize)]
struct Archive {
    url: String,
    hashes: Option<Vec<String>>,
}

impl Source for NetworkMirror<'_> {
    fn versions(&self, _: &dyn Fn(&str)) -> Result<Vec<Version>, Bypass> {
        match self.http.find(&http::below(&self.url, "index.json"), self.token)? {
            Some(index) => {
                Ok(index.json::<Index>()?.versions.keys().filter_map(|key| parse_version(key)).collect())
            }
            None => Ok(Vec::new()),
        }
    }

    fn listing(&self, version: &Version) -> Result<Listing, Bypass> {
        let url = http::below(&self.url, &format!("{version}.json"));
        let Some(document) = self.http.find(&url, self.token)? else { return Ok(Listing::new()) };
        let archives = document.json::<Release>()?.archives.into_iter();
        Ok(archives.map(|(platform, archive)| (platform, archive.hashes.unwrap_or_default())).collect())
    }

    fn offer(&self, version: &Version, platform: &str) -> Result<Option<Offer<'_>>, Bypass> {
        let url = http::below(&self.url, &format!("{version}.json"));
        // The engine also treats 404 as an error here, and does not try the next method.
        let document = self.http.get(&url, self.token)?;
        let Some(archive) = document.json::<Release>()?.archives.remove(platform) else { return Ok(None) };
        let download = document.link(&archive.url)?;
        let checksums = archive.hashes.unwrap_or_default();
        let revision =
            if checksums.is_empty() { self.http.validator(&download) } else { Some(checksums.join(" ")) };
        let identity = revision.map(|revision| {
            json!(["mirror", url.as_str(), self.token, self.http.trust, platform, revision]).to_string()
        });
        let fetch = Box::new(move |to: &_| self.http.download(&download, to));
        Ok(Some(Offer { identity, checksums, origin: http::host(&url).to_owned(), fetch }))
    }
}
