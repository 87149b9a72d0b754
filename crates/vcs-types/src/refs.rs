//! A repository's branches and tags.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};

/// A branch or a tag, by its short name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GitName {
    /// A branch.
    Branch(String),
    /// A tag.
    Tag(String),
}

impl GitName {
    /// The name.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Branch(name) | Self::Tag(name) => name,
        }
    }

    /// The name, if it is a branch.
    pub fn branch(&self) -> Option<&str> {
        matches!(self, Self::Branch(_)).then(|| self.as_str())
    }

    /// The name, if it is a tag.
    pub fn tag(&self) -> Option<&str> {
        matches!(self, Self::Tag(_)).then(|| self.as_str())
    }
}

/// A commit, and the branch or tag that points to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tip {
    /// The branch or tag.
    pub name: GitName,
    /// The commit's full hash.
    pub sha: String,
}

/// The refs of a repository at one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Refs {
    /// The branch that `HEAD` names, if it is known.
    pub default_branch: Option<String>,
    /// The commit of each branch.
    pub branches: HashMap<String, String>,
    /// The tags, oldest first.
    pub tags: Vec<Tip>,
}

impl Refs {
    /// Adds a ref by its full name.
    pub fn add(&mut self, name: &str, sha: &str) {
        if let Some(branch) = name.strip_prefix("refs/heads/") {
            self.branches.insert(branch.to_owned(), sha.to_owned());
        } else if let Some(tag) = name.strip_prefix("refs/tags/") {
            self.tags.push(Tip { name: GitName::Tag(tag.to_owned()), sha: sha.to_owned() });
        }
    }

    /// Resolves `HEAD`, a short name or a full one. A branch wins over a tag of the same name, because tags are rarely protected.
    pub fn resolve(&self, reference: &str) -> Option<Tip> {
        let branch = |name: &str| {
            Some(Tip { name: GitName::Branch(name.to_owned()), sha: self.branches.get(name)?.clone() })
        };
        let tag = |name: &str| self.tags.iter().find(|tag| tag.name.as_str() == name).cloned();
        match (reference.strip_prefix("refs/heads/"), reference.strip_prefix("refs/tags/")) {
            _ if reference == "HEAD" => branch(self.default_branch.as_ref()?),
            (Some(name), _) => branch(name),
            (_, Some(name)) => tag(name),
            (None, None) => branch(reference).or_else(|| tag(reference)),
        }
    }
}
