//! How far a workspace has followed its branch or tags.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::patterns::TagFilter;
use crate::refs::{Refs, Tip};

/// What a workspace has already handled.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// Its current commit.
    pub tip: Option<Tip>,
    /// The matching tags, each as `name sha`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    tags: BTreeSet<String>,
}

/// What happened since a [`Position`].
#[derive(Debug, PartialEq, Eq)]
pub enum Movement {
    /// Nothing that could start a run.
    None(Position),
    /// The branch has another commit, or there is a new tag.
    Push(Position),
    /// The workspace stays where it is, for this reason.
    Blocked(String),
}

impl Position {
    /// The position of a workspace that starts to follow now.
    pub fn at(refs: &Refs, reference: &str, filter: Option<&TagFilter>) -> Self {
        let Some(filter) = filter else {
            return Self { tip: refs.resolve(reference), tags: BTreeSet::new() };
        };
        Self {
            tip: matching(refs, filter).next_back().cloned(),
            tags: matching(refs, filter).map(tag_key).collect(),
        }
    }

    /// Compares it with the current refs. Of several new tags, the newest counts.
    pub fn movement(&self, refs: &Refs, reference: &str, filter: Option<&TagFilter>) -> Movement {
        let now = Self::at(refs, reference, filter);
        if let Some(filter) = filter {
            return match matching(refs, filter).rfind(|tag| !self.tags.contains(&tag_key(tag))) {
                Some(tag) => Movement::Push(Self { tip: Some(tag.clone()), ..now }),
                None => Movement::None(Self { tip: self.tip.clone(), ..now }),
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

fn matching<'a>(refs: &'a Refs, filter: &'a TagFilter) -> impl DoubleEndedIterator<Item = &'a Tip> {
    refs.tags.iter().filter(|tag| filter.matches(tag.name.as_str()))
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
            Movement::None(_) | Movement::Blocked(_) => None,
        }
    }

    #[test]
    fn only_a_new_commit_on_the_same_branch_is_a_push() {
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
    fn a_changed_default_branch_blocks() {
        let all = [("heads/main", "a"), ("heads/next", "b")];
        let start = Position::at(&refs("main", &all), "HEAD", None);
        assert!(matches!(start.movement(&refs("next", &all), "HEAD", None), Movement::Blocked(_)));
    }

    #[test]
    fn the_newest_new_tag_is_a_push_and_a_deleted_tag_is_not() {
        let filter = TagFilter::Wildcards(vec!["v*".to_owned()]);
        let start = Position::at(&refs("main", &[("tags/v1", "a"), ("tags/v2", "b")]), "HEAD", Some(&filter));
        let after = |all| pushed(start.movement(&refs("main", all), "HEAD", Some(&filter)));
        assert_eq!(after(&[("tags/v1", "a"), ("tags/other", "c"), ("heads/main", "d")]), None);
        assert_eq!(after(&[("tags/v2", "b"), ("tags/v3", "c"), ("tags/v4", "d")]).as_deref(), Some("d"));
        assert_eq!(after(&[("tags/v1", "a"), ("tags/v2", "moved")]).as_deref(), Some("moved"));
    }
}
