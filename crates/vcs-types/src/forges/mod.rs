//! The supported forges, one module each (docs/internals/extending.md, "Add a forge").

mod gitea;
mod github;
mod gitlab;
mod profile;

use serde::{Deserialize, Serialize};

pub(crate) use profile::Scheme;
pub use profile::{Hosted, Profile};

/// The supported forge APIs. Code asks the [`Profile`] instead of comparing kinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ForgeKind {
    /// GitHub and GitHub Enterprise.
    GitHub,
    /// GitLab.
    GitLab,
    /// Gitea and Forgejo.
    Gitea,
}

impl ForgeKind {
    /// Every forge.
    pub const ALL: [Self; 3] = [Self::GitHub, Self::GitLab, Self::Gitea];

    /// The forge's names, URLs, webhooks and features.
    pub const fn profile(self) -> &'static Profile {
        match self {
            Self::GitHub => &github::PROFILE,
            Self::GitLab => &gitlab::PROFILE,
            Self::Gitea => &gitea::PROFILE,
        }
    }

    /// Finds the forge that has `name` in one of its profile's lists.
    ///
    /// # Errors
    /// All names in those lists, if none matches.
    pub fn named(
        name: &str,
        list: fn(&Profile) -> &'static [&'static str],
    ) -> Result<Self, Vec<&'static str>> {
        let names = |kind: Self| list(kind.profile());
        let found = Self::ALL.into_iter().find(|kind| names(*kind).contains(&name));
        found.ok_or_else(|| Self::ALL.map(names).concat())
    }

    /// The ref at which the forge publishes a pull request's head.
    pub fn pull_request_ref(self, number: u64) -> String {
        format!("{}/{number}/head", self.profile().pull_request_refs)
    }
}
