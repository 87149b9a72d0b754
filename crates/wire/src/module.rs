//! The private module registry.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A module and its versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RegistryModule {
    /// `NAME/PROVIDER`.
    pub name: String,
    /// Its repository's `owner/name` or URL.
    pub repository: String,
    /// Its directory there; empty for the root.
    pub path: String,
    /// The text before the version in its tags.
    pub tag_prefix: String,
    /// Why new versions may be missing.
    pub error: Option<String>,
    /// The highest published version that is not a prerelease.
    pub latest: Option<String>,
    /// Highest first.
    pub versions: Vec<ModuleVersion>,
}

/// A version of a module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ModuleVersion {
    /// Its number.
    pub version: String,
    /// `published`, `pending`, `refused` or `withdrawn`.
    pub status: String,
    /// Its tag.
    pub tag: String,
    /// The commit of its content.
    pub commit: String,
    /// When its content was stored.
    pub published_at: Option<Timestamp>,
    /// The checksum of its archive.
    pub sha256: Option<String>,
    /// Why it is refused, or how its source has changed since it was published.
    pub problem: Option<String>,
}

/// The version list of Terraform's module registry protocol.
#[derive(Debug, Serialize, JsonSchema)]
pub struct AvailableVersions {
    modules: [AvailableModule; 1],
}

/// The requested module.
#[derive(Debug, Serialize, JsonSchema)]
struct AvailableModule {
    versions: Vec<AvailableVersion>,
}

/// A version that a constraint can select.
#[derive(Debug, Serialize, JsonSchema)]
struct AvailableVersion {
    version: String,
}

impl FromIterator<String> for AvailableVersions {
    fn from_iter<I: IntoIterator<Item = String>>(versions: I) -> Self {
        let versions = versions.into_iter().map(|version| AvailableVersion { version }).collect();
        Self { modules: [AvailableModule { versions }] }
    }
}
