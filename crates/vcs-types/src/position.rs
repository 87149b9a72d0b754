//! Tracks a workspace's position on its branch or tags.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::patterns::TagFilter;
use crate::refs::{Refs, Tip};

/// The refs that a workspace has already processed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The current commit.
    pub tip: Option<Tip>,
    /// The matching tags, each as `name sha`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    tags: BTreeSet<String>,
}

/// The change in refs since a [`Position`].
#[derive(Debug, PartialEq, Eq)]
pub enum Movement {
    /// Nothing that could start a run.
    None(Position),
    /// The branch has another commit, or a new tag has become the current one.
    Push(Position),
    /// A tag that already existed, or none, has become the current one.
    Fallback(Position),
    /// The position cannot advance, for this reason.
    Blocked(String),
}

impl Position {
    /// The position of a workspace that starts to follow now.
    pub fn at(refs: &Refs, reference: &str, filter: Option<&TagFilter>) -> Self {
        let Some(filter) = filter else {
            return Self { tip: refs.resolve(reference), tags: BTreeSet::new() };
        };
        let tags: Vec<&Tip> = refs.tags.iter().filter(|tag| filter.matches(tag.name.as_str())).collect();
        Self { tip: crate::tags::current(&tags).cloned(), tags: tags.into_iter().map(tag_key).collect() }
    }

    /// The position of a workspace that has processed this commit, but no tags.
    pub const fn after(tip: Option<Tip>) -> Self {
        Self { tip, tags: BTreeSet::new() }
    }

    /// Compares the position with the current refs.
    pub fn movement(&self, refs: &Refs, reference: &str, filter: Option<&TagFilter>) -> Movement {
        let now = Self::at(refs, reference, filter);
        if filter.is_some() {
            return match &now.tip {
                tip if *tip == self.tip => Movement::None(now),
                Some(tag) if !self.tags.contains(&tag_key(tag)) => Movement::Push(now),
                _ => Movement::Fallback(now),
            };
        }
        match (&self.tip, &now.tip) {
            (_, None) => Movement::Blocked(format!("the repository has no branch or tag for {reference}")),
            (Some(old), Some(new)) if old.name != new.name => Movement::Blocked(format!(
                "{reference} was {} and is now the {} {}; start a run to accept that",
                old.name.as_str(),
                new.name.branch().map_or("tag", |_| "branch"),
                new.name.as_str()
            )),
            (old, new) if old == new => Movement::None(now),
            _ => Movement::Push(now),
        }
    }
}

fn tag_key(tag: &Tip) -> String {
    format!("{} {}", tag.name.as_str(), tag.sha)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refs(default: &str, all: &[(&str, &str)]) -> Refs {
        let mut refs = Refs { default_branch: Some(default.to_owned()), ..Refs::default() };
        for (name, sha) in all {
            refs.add(&format!("refs/{name}"), sha);
        }
        refs
    }

    fn pushed(movement: Movement) -> Option<String> {
        match movement {
            Movement::Push(position) => position.tip.map(|tip| tip.sha),
            Movement::None(_) | Movement::Fallback(_) | Movement::Blocked(_) => None,
        }
    }

    #[test]
    fn push_requires_new_commit_on_same_branch() {
        let start = Position::at(&refs("main", &[("heads/main", "a")]), "main", None);
        let after = |all| start.movement(&refs("main", all), "main", None);
        assert_eq!(after(&[("heads/main", "a"), ("tags/main", "b")]), Movement::None(start.clone()));
        assert_eq!(pushed(after(&[("heads/main", "b")])).as_deref(), Some("b"));
        assert!(matches!(after(&[]), Movement::Blocked(_)));
        assert!(
            matches!(after(&[("tags/main", "b")]), Movement::Blocked(why) if why.contains("now the tag main"))
        );
    }

    #[test]
    fn changed_default_branch_blocks() {
        let all = [("heads/main", "a"), ("heads/next", "b")];
        let start = Position::at(&refs("main", &all), "HEAD", None);
        assert!(matches!(start.movement(&refs("next", &all), "HEAD", None), Movement::Blocked(_)));
    }

    #[test]
    fn push_requires_new_current_tag() {
        let filter = TagFilter::Wildcards(vec!["v*".to_owned()]);
        let start = Position::at(&refs("main", &[("tags/v1", "a"), ("tags/v2", "b")]), "HEAD", Some(&filter));
        let after = |all| pushed(start.movement(&refs("main", all), "HEAD", Some(&filter)));
        assert_eq!(after(&[("tags/v1", "a"), ("tags/other", "c"), ("heads/main", "d")]), None);
        assert_eq!(after(&[("tags/v2", "b"), ("tags/v1.5", "c")]), None);
        assert_eq!(after(&[("tags/v2", "b"), ("tags/v3", "c"), ("tags/v4", "d")]).as_deref(), Some("d"));
        assert_eq!(after(&[("tags/v1", "a"), ("tags/v2", "moved")]).as_deref(), Some("moved"));
    }
}
