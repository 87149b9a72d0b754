//! The API of each forge, one module each (docs/internals/extending.md, "Add a forge").

mod dialect;
mod gitea;
mod github;
mod gitlab;
mod issue_comments;
mod pull_reviews;
mod pulls;

use vcs_types::ForgeKind;

pub(crate) use dialect::Dialect;

pub(crate) fn of(kind: ForgeKind) -> &'static dyn Dialect {
    match kind {
        ForgeKind::GitHub => &github::GitHub,
        ForgeKind::GitLab => &gitlab::GitLab,
        ForgeKind::Gitea => &gitea::Gitea,
    }
}
