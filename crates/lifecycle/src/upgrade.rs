//! The rehearsal of a provider upgrade: what a plan-only run is asked to do, and what it reports.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Plans with the newest versions of providers that the configuration allows, whichever are locked.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Upgrade {
    /// The providers, such as `aws`, `hashicorp/aws` or `registry.terraform.io/hashicorp/aws`. Empty for all.
    pub providers: Vec<String>,
    /// Whether to produce the new lock file. That may download the packages of other platforms.
    pub lock_file: bool,
}

impl Upgrade {
    /// Whether `text` is a provider's source address, or its last parts.
    pub fn is_provider(text: &str) -> bool {
        let is_part = |part: &str| {
            part.starts_with(|first: char| first.is_ascii_alphanumeric())
                && part.chars().all(|one| one.is_ascii_alphanumeric() || "-_.:".contains(one))
        };
        text.len() <= 256 && text.split('/').count() <= 3 && text.split('/').all(is_part)
    }

    /// Whether it upgrades the provider with this full address.
    pub fn covers(&self, address: &str) -> bool {
        let address = format!("/{}", address.to_ascii_lowercase());
        self.providers.is_empty()
            || self.providers.iter().any(|name| address.ends_with(&format!("/{}", name.to_ascii_lowercase())))
    }
}

/// What a run has installed for an [`Upgrade`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct UpgradeReport {
    /// The providers of the upgrade that the root uses, including those that were already the newest.
    pub providers: Vec<UpgradedProvider>,
    /// Absent unless it was asked for, and differs from the old one.
    pub lock_file: Option<NewLockFile>,
}

/// The versions of one provider.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct UpgradedProvider {
    /// Its full source address.
    pub address: String,
    /// The version that was locked, if any.
    pub from: Option<String>,
    /// The version that the run has used.
    pub to: String,
}

/// The lock file of an upgraded root.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum NewLockFile {
    /// It covers the platforms of the old one.
    Complete {
        /// The content of the file that it replaces, if the root had one.
        original: Option<String>,
        /// Its content.
        text: String,
        /// Remarks on platforms for which a provider is no longer published.
        warnings: Vec<String>,
    },
    /// Why there is none.
    Refused(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_matches_whole_parts_at_the_end_of_an_address() {
        let covers = |names: &[&str]| {
            let providers = names.iter().map(|name| (*name).to_owned()).collect();
            Upgrade { providers, lock_file: false }.covers("registry.terraform.io/hashicorp/aws")
        };
        assert!(covers(&[]) && covers(&["AWS"]) && covers(&["google", "hashicorp/aws"]));
        assert!(covers(&["registry.terraform.io/hashicorp/aws"]));
        assert!(!covers(&["ws"]) && !covers(&["acme/aws"]) && !covers(&["hashicorp"]) && !covers(&["awscc"]));
    }

    #[test]
    fn patterns_and_versions_are_not_providers() {
        assert!(["aws", "localhost:8443/acme/my-cloud"].into_iter().all(Upgrade::is_provider));
        assert!(!["", "prod-*", "aws@6", "a/b/c/d", "/aws", "../aws"].into_iter().any(Upgrade::is_provider));
    }
}
