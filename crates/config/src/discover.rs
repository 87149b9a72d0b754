//! `workspace` blocks with `discover`, and the root modules that they find.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use vcs_types::{PathPatterns, Tip};
use versions::Engine;

const MAX_NAME: usize = 90;

/// The identity of a root module or Terragrunt unit within a repository.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RootId {
    /// The working directory.
    pub directory: String,
    /// Distinguishes the workspaces of one directory. Empty if it has no environments.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub environment: String,
}

impl std::fmt::Display for RootId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(if self.directory.is_empty() { "." } else { &self.directory })?;
        if self.environment.is_empty() { Ok(()) } else { write!(f, " ({})", self.environment) }
    }
}

/// Everything that a repository may decide about a workspace. This type is stored as JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Root {
    /// The directory and environment.
    pub id: RootId,
    /// Variable files, relative to the directory.
    pub var_files: Vec<String>,
    /// Backend files, relative to the directory.
    pub backend_config_files: Vec<String>,
    /// Those of these files that the commit lacks. Runs omit them until they return.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missing_files: Vec<String>,
    /// Whether the directory has variable files that Terraform loads by itself.
    pub has_automatic_files: bool,
    /// The Terraform workspace.
    pub terraform_workspace: Option<String>,
    /// Whether it is a Terragrunt unit.
    pub terragrunt: bool,
    /// The engine that a lock file or a pin names.
    pub engine: Option<Engine>,
    /// The version constraint.
    pub version: Option<String>,
    /// Further trigger paths.
    pub trigger_paths: Vec<String>,
    /// The roots that are applied first.
    pub after: Vec<RootId>,
    /// A digest of the state's location, if the repository determines all of it.
    pub location: Option<String>,
    /// A digest of the server that has this location, if the repository names one, such as an S3 endpoint.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server: Option<String>,
    /// A digest of the table, partition or the like that has this location, unless that is the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
}

impl Root {
    /// Digests a location, whose arguments may be secret.
    pub fn location_digest(location: &str) -> String {
        hex::encode(&Sha256::digest(location)[..16])
    }

    /// Whether two [servers](Self::server) may be the same. The environment can supply one that is not named.
    pub fn may_be_one_server(one: Option<&String>, other: Option<&String>) -> bool {
        one.zip(other).is_none_or(|(one, other)| one == other)
    }

    /// What [`Scan::modules`] would list if other code used this root.
    pub fn as_module(&self) -> String {
        if self.terragrunt { Scan::template(&self.id.directory) } else { self.id.directory.clone() }
    }

    /// Whether both select the same variables and state in a directory.
    pub fn has_options_of(&self, other: &Self) -> bool {
        (&self.var_files, &self.backend_config_files, &self.terraform_workspace)
            == (&other.var_files, &other.backend_config_files, &other.terraform_workspace)
    }
}

/// The roots that workspaces have, which the search of a commit must not reinterpret.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Known {
    /// Those of the branch.
    pub live: BTreeMap<RootId, Root>,
    /// Those of removed workspaces, which a commit may restore.
    pub former: BTreeMap<RootId, Root>,
}

impl<'a> FromIterator<&'a Discovered> for Known {
    /// Of two workspaces with one root, the later one counts.
    fn from_iter<I: IntoIterator<Item = &'a Discovered>>(all: I) -> Self {
        let mut known = Self::default();
        for Discovered { root, presence, .. } in all {
            let roots = match presence {
                Presence::Present => &mut known.live,
                Presence::Deleted | Presence::Held(_) | Presence::Left => &mut known.former,
                Presence::Proposed => continue,
            };
            roots.insert(root.id.clone(), root.clone());
        }
        known.former.retain(|id, _| !known.live.contains_key(id));
        known
    }
}

/// The result of discovery in one commit.
#[derive(Debug, Default)]
pub struct Scan {
    /// What the commit was searched with.
    pub known: Known,
    /// All root modules and units, sorted by identity.
    pub roots: Vec<Root>,
    /// Every directory with configuration files or a unit.
    pub directories: BTreeSet<String>,
    /// What is no root because other code uses it: the directories of modules, and the [templates](Self::template) of stacks.
    pub modules: BTreeSet<String>,
    /// The roots that are roots only because no other code uses them, [as modules](Root::as_module).
    pub unproven: BTreeSet<String>,
    /// The directories with a file that cannot be parsed, and the known ones that are now in a submodule or behind a link.
    pub unreadable: BTreeSet<String>,
    /// The directories below which a stack may generate units that could not be listed.
    pub unlisted: BTreeSet<String>,
    /// The directories that exceed a limit or cannot be searched, with the reason.
    pub refused: Vec<(String, String)>,
    /// The settings and directories that have no effect, with the reason.
    pub ignored: Vec<(String, String)>,
}

impl Scan {
    /// The entry of [`Self::modules`] for a unit's template in a directory.
    pub fn template(directory: &str) -> String {
        format!("{directory}/terragrunt.hcl")
    }

    /// The roots of one directory.
    pub fn roots_in(&self, directory: &str) -> &[Root] {
        let start = self.roots.partition_point(|root| root.id.directory.as_str() < directory);
        let rest = &self.roots[start..];
        &rest[..rest.partition_point(|root| root.id.directory == directory)]
    }
}

/// Whether a discovered workspace is in its repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Presence {
    /// The tracked branch has it.
    Present,
    /// Only open pull requests have it.
    Proposed,
    /// Its directory was deleted. The block still supplies the settings of destroy runs.
    Deleted,
    /// Like `Deleted`, but it may have moved to one of these directories, which get no workspace while it has resources.
    Held(BTreeSet<String>),
    /// The block no longer covers it, or it is gone but its resources are not to be destroyed.
    Left,
}

/// A name that a block has given to a root. This type is stored as JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Discovered {
    /// The workspace's name, which never changes.
    pub name: String,
    /// Its settings as of the last commit that had it.
    pub root: Root,
    /// Whether it is in the repository.
    pub presence: Presence,
    /// The commit before the one that added or deleted it, if that is known.
    #[serde(default)]
    pub before: Option<Tip>,
    /// The removed workspace of the same directory that it has replaced.
    #[serde(default)]
    pub renamed_from: Option<String>,
    /// The names that a new root would have got in the places that it has moved to. They are never dropped.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub other_names: BTreeSet<String>,
}

impl Discovered {
    /// What becomes of the workspace if `wanted` is a move that it cannot follow. Left as it is, it would count as deleted, and
    /// the root as a new one.
    pub fn held_back_from(&self, wanted: &Self) -> Option<Self> {
        let directory = &wanted.root.id.directory;
        (self.presence == Presence::Present && self.root.id.directory != *directory).then(|| Self {
            presence: Presence::Held([directory.clone()].into()),
            before: wanted.before.clone(),
            ..self.clone()
        })
    }

    /// The names that bind it besides its own: the stored ones, and that of its current place, which records of earlier
    /// releases lack.
    pub fn other_names_in(&self, selector: &Selector) -> BTreeSet<String> {
        let current = selector.covers(&self.root.id.directory).then(|| selector.name_for(&self.root.id));
        self.other_names.iter().cloned().chain(current).filter(|name| *name != self.name).collect()
    }
}

/// The `discover` attribute of a block with this label.
#[derive(Debug, Clone, PartialEq)]
pub struct Selector {
    /// The start of every name.
    pub label: String,
    /// The directories that the block covers.
    pub patterns: PathPatterns,
}

impl Selector {
    /// Whether the patterns include a directory.
    pub fn covers(&self, directory: &str) -> bool {
        self.patterns.selects_directory(directory) == Some(true)
    }

    /// Returns the key of a name that starts with the block's label.
    pub fn key_of<'n>(&self, name: &'n str) -> Option<&'n str> {
        name.strip_prefix(&self.label)?.strip_prefix('-')
    }

    /// The name for a new root: the label, the path below the directory that all patterns share, and the environment.
    pub fn name_for(&self, id: &RootId) -> String {
        let segments: Vec<_> = id.directory.split('/').filter(|name| !name.is_empty()).collect();
        let own =
            segments.get(self.shared_depth().min(segments.len().saturating_sub(1))..).unwrap_or_default();
        let words =
            own.iter().copied().filter(|name| *name != ".terragrunt-stack").chain([id.environment.as_str()]);
        let text = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
        let key = text.replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "-");
        let name = format!("{}-{}", self.label, if text.is_empty() { "root" } else { key.trim_matches('-') });
        // A name that has lost part of the path ends in a digest of it.
        match name.len() <= MAX_NAME && text.is_ascii() && !name.ends_with('-') {
            true => name,
            false => {
                let start = &name[..name.len().min(MAX_NAME - 9)];
                format!("{}-{:.8}", start.trim_end_matches('-'), Root::location_digest(&id.to_string()))
            }
        }
    }

    /// A directory that the block could cover.
    pub(crate) fn example(&self) -> String {
        let segments = self.included().next().into_iter().flatten();
        let example = segments.map(|name| if name.contains(WILDCARDS) { "example" } else { name });
        example.collect::<Vec<_>>().join("/")
    }

    fn included(&self) -> impl Iterator<Item = Vec<&str>> {
        let patterns = self.patterns.as_slice().iter().filter(|pattern| !pattern.starts_with('!'));
        patterns.map(|pattern| pattern.split('/').filter(|name| !matches!(*name, "" | ".")).collect())
    }

    fn shared_depth(&self) -> usize {
        let all: Vec<_> = self.included().collect();
        let is_shared = |(depth, name): &(usize, &&str)| {
            !name.contains(WILDCARDS) && all.iter().all(|other| other.get(*depth) == Some(*name))
        };
        all.first().map_or(0, |first| first.iter().enumerate().take_while(is_shared).count())
    }
}

const WILDCARDS: [char; 4] = ['*', '?', '[', '{'];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_come_from_the_path_below_the_patterns() {
        let long = format!("live/prod/{}", "a".repeat(100));
        for (patterns, directory, environment, expected) in [
            (&["live/prod/**", "!**/examples/**"][..], "live/prod/dns", "", "prod-dns"),
            (&["live/prod/**", "live/global"], "live/prod/eu/app.v2", "blue", "prod-prod-eu-app-v2-blue"),
            (&["live/prod/**"], "live/prod", "", "prod-prod"),
            (&["**"], "", "", "prod-root"),
            (&["**"], "app/.terragrunt-stack/db", "", "prod-app-db"),
            (&["**"], "网络", "", "prod-"),
            (&["live/prod/*"], &long, "", "prod-aaaa"),
        ] {
            let patterns = PathPatterns::new(patterns.iter().map(|&text| text.into()).collect()).unwrap();
            let selector = Selector { label: "prod".into(), patterns };
            let name =
                selector.name_for(&RootId { directory: directory.into(), environment: environment.into() });
            assert!(
                selector.covers(directory) && name.starts_with(expected) && name.len() <= MAX_NAME,
                "{name}"
            );
            assert_eq!(name == expected, directory.is_ascii() && directory != long, "{name}");
        }
    }
}
