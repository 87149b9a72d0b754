//! The versions of a registry module, derived from its tags and published versions.

use std::collections::BTreeMap;

use config::ModuleConfig;
use store::{ModuleVersion, Object};
use vcs_types::{Refs, Tip};
use versions::Version;

/// A version that is published, tagged, or both.
#[derive(Debug, Clone)]
pub struct Release {
    /// The version, without build metadata.
    pub version: Version,
    /// The version's Git tag.
    pub tag: String,
    /// The version's commit.
    pub commit: String,
    /// The published record, which no tag or setting can change.
    pub published: Option<Object<ModuleVersion>>,
    /// Whether the config file withdraws the version.
    pub is_withdrawn: bool,
    /// For a published version, how its source has changed. Otherwise, why it cannot be published.
    pub problem: Option<String>,
}

impl Release {
    /// Whether the version should be published now.
    pub const fn is_due(&self) -> bool {
        self.published.is_none() && !self.is_withdrawn && self.problem.is_none()
    }
}

/// A module's releases, newest first. `refs` is `None` until the repository has been fetched.
pub fn of(module: &ModuleConfig, refs: Option<&Refs>, stored: Vec<Object<ModuleVersion>>) -> Vec<Release> {
    let mut found = BTreeMap::<Version, (Option<Object<ModuleVersion>>, Vec<&Tip>)>::new();
    found.extend(
        stored.into_iter().filter_map(|one| Some((one.name().parse().ok()?, (Some(one), Vec::new())))),
    );
    for tag in refs.iter().flat_map(|refs| &refs.tags) {
        if let Some(version) = version_of(tag.name.as_str(), &module.tag_prefix) {
            found.entry(version).or_default().1.push(tag);
        }
    }
    let releases = found.into_iter().rev().filter_map(|(version, (published, tags))| {
        let (tag, commit, problem) = if let Some(Object { data, .. }) = &published {
            (data.tag.clone(), data.commit.clone(), refs.and_then(|_| difference(module, data, &tags)))
        } else {
            let first = tags.first()?;
            (first.name.as_str().to_owned(), first.sha.clone(), ambiguity(first, &tags))
        };
        let is_withdrawn = module.withdrawn_versions.contains(&version);
        Some(Release { version, tag, commit, published, is_withdrawn, problem })
    });
    releases.collect()
}

/// Terraform ignores build metadata when it compares versions, so `1.0.0+b` must not become a second `1.0.0`.
fn version_of(tag: &str, prefix: &str) -> Option<Version> {
    let text = tag.strip_prefix(prefix)?;
    let version = Version::parse(text.strip_prefix('v').unwrap_or(text)).ok()?;
    Some(Version { build: Default::default(), ..version })
}

fn ambiguity(first: &Tip, tags: &[&Tip]) -> Option<String> {
    let other = tags.iter().find(|tag| tag.sha != first.sha)?.name.as_str();
    Some(format!("the tags {} and {other} point to different commits; delete one", first.name.as_str()))
}

fn difference(module: &ModuleConfig, published: &ModuleVersion, tags: &[&Tip]) -> Option<String> {
    let change = match tags.iter().find(|tag| tag.sha != published.commit) {
        Some(moved) => format!("the tag {} now points to {:.12}", moved.name.as_str(), moved.sha),
        None if tags.is_empty() => format!("the tag {} was deleted, or no longer matches", published.tag),
        None if module.path != published.path => format!("`path` was {:?} at publication", published.path),
        None => return None,
    };
    Some(format!("{change}; the published content is unchanged"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_versions_from_tags() {
        for (tag, prefix, version) in [
            ("v1.2.3", "", Some("1.2.3")),
            ("1.2.3-rc.1+build", "", Some("1.2.3-rc.1")),
            ("vpc/v1.2.3", "vpc/", Some("1.2.3")),
            ("vpc-v1.2.3", "vpc-v", Some("1.2.3")),
            ("vpc-peering-1.2.3", "vpc-", None),
            ("v1.2.3", "vpc/", None),
            ("v1.2", "", None),
            ("v1.02.3", "", None),
        ] {
            assert_eq!(version_of(tag, prefix).map(|found| found.to_string()).as_deref(), version, "{tag}");
        }
    }
}
