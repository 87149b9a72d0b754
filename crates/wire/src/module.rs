//! The private module registry.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;

/// A module and its versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct RegistryModule {
    /// `NAME/PROVIDER`.
    pub name: String,
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// The module's directory in the repository; empty for the root.
    pub path: String,
    /// The prefix before the version number in Git tags.
    pub tag_prefix: String,
    /// Why new versions may be missing.
    pub error: Option<String>,
    /// The highest published version that is not a prerelease.
    pub latest: Option<String>,
    /// The versions, highest first.
    pub versions: Vec<ModuleVersion>,
}

/// A version of a module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ModuleVersion {
    /// The version number.
    pub version: String,
    /// `published`, `pending`, `refused` or `withdrawn`.
    pub status: String,
    /// The Git tag.
    pub tag: String,
    /// The commit that the version was built from.
    pub commit: String,
    /// When the archive was stored.
    #[schemars(with = "Option<DateTime>")]
    pub published_at: Option<Timestamp>,
    /// The archive's SHA-256 checksum.
    pub sha256: Option<String>,
    /// Why the version was refused, or how its source has changed since publication.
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
