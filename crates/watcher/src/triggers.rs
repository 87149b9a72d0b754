//! Which workspaces a range of commits affects.

use std::collections::HashMap;

use automation::Impact;
use vcs::{Changes, Tree, Triggers};

use engine::repositories::{Repository, Watch};

/// Caches trees and diffs across workspaces.
pub(crate) struct Diffs<'r> {
    repository: &'r Repository,
    trees: HashMap<String, Tree>,
    /// `None` if the two commits cannot be compared.
    changes: HashMap<(String, String), Option<Changes>>,
}

impl<'r> Diffs<'r> {
    pub(crate) fn new(repository: &'r Repository) -> Self {
        Self { repository, trees: HashMap::new(), changes: HashMap::new() }
    }

    pub(crate) async fn impact(
        &mut self,
        watch: &Watch,
        from: Option<&str>,
        to: &str,
    ) -> Result<Impact, mirror::Error> {
        let Some(root) = &watch.root else {
            return Ok(Impact::Affected(
                "every change counts, because file triggers are disabled".to_owned(),
            ));
        };
        let Some(from) = from else {
            return Ok(Impact::Affected("there is no earlier commit to compare with".to_owned()));
        };
        let range = (from.to_owned(), to.to_owned());
        if !self.changes.contains_key(&range) {
            let changes = match self.read(from, to).await {
                Err(mirror::Error::TooLarge) => None,
                read => read?,
            };
            self.changes.insert(range.clone(), changes);
        }
        let (Some(Some(changes)), Some(tree)) = (self.changes.get(&range), self.trees.get(to)) else {
            return Ok(Impact::Affected(format!("the commit cannot be compared with {from:.10}")));
        };
        Ok(match Triggers::of(root, tree).affected_by(changes) {
            Some(reason) => Impact::Affected(text::escaped(&reason)),
            None => Impact::Unaffected(format!(
                "{} changed since {from:.10}, none in its trigger paths",
                text::count(changes.count(), "file")
            )),
        })
    }

    async fn read(&mut self, from: &str, to: &str) -> Result<Option<Changes>, mirror::Error> {
        let mirror = &self.repository.live.mirror;
        if !mirror.has_commit(from).await? {
            return Ok(None);
        }
        if !self.trees.contains_key(to) {
            self.trees.insert(to.to_owned(), mirror.tree(to).await?);
        }
        let paths = mirror.changed_paths(from, to).await?;
        let roots = self.repository.watches.values().filter_map(|watch| watch.root.as_ref());
        Ok(self.trees.get(to).map(|tree| Changes::new(paths, tree, roots)))
    }
}
