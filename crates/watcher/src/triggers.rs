//! Which workspaces a range of commits affects.

use std::collections::HashMap;

use change_impact::Changes;
use terragrunt::Overrides;
use watcher_rules::Impact;

use crate::trees::Trees;
use engine::repositories::{Repository, Watch};

/// Why a workspace whose directory has changed is affected.
pub(crate) const MOVED: &str = "its root module has moved";

/// Caches trees and diffs across workspaces.
pub(crate) struct Diffs<'r> {
    repository: &'r Repository,
    trees: Trees,
    /// `None` if the two commits cannot be compared.
    changes: HashMap<(String, String), Option<Changes>>,
}

impl<'r> Diffs<'r> {
    pub(crate) fn new(repository: &'r Repository, trees: Trees) -> Self {
        Self { repository, trees, changes: HashMap::new() }
    }

    /// Whether the workspace is a Terragrunt unit whose `exclude` block certainly excludes the command at a commit.
    pub(crate) async fn excludes(
        &mut self,
        watch: &Watch,
        commit: &str,
        command: &str,
    ) -> Result<bool, git_mirror::Error> {
        let (Some(overrides_features), Some(root)) = (watch.overrides_features, &watch.root) else {
            return Ok(false);
        };
        let overrides = if overrides_features { Overrides::Possible } else { Overrides::Environment };
        let unit = match self.trees.of(self.repository, commit).await {
            Err(git_mirror::Error::TooLarge) => None,
            tree => tree?.unit(&root.directory, overrides),
        };
        Ok(unit.is_some_and(|unit| {
            ["plan", command].iter().any(|command| terragrunt::excludes(&unit.excluded_actions, command))
        }))
    }

    pub(crate) async fn impact(
        &mut self,
        watch: &Watch,
        from: Option<&str>,
        to: &str,
    ) -> Result<Impact, git_mirror::Error> {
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
                Err(git_mirror::Error::TooLarge) => None,
                read => read?,
            };
            self.changes.insert(range.clone(), changes);
        }
        let Some(Some(changes)) = self.changes.get(&range) else {
            return Ok(Impact::Affected(format!("the commit cannot be compared with {from:.10}")));
        };
        let tree = self.trees.of(self.repository, to).await?;
        Ok(match self.repository.triggers(root, to, &tree).await?.affected_by(changes) {
            Some(reason) => Impact::Affected(text::escaped(&reason)),
            None => Impact::Unaffected(format!(
                "{} changed since {from:.10}, none in its trigger paths",
                text::count(changes.count(), "file")
            )),
        })
    }

    async fn read(&mut self, from: &str, to: &str) -> Result<Option<Changes>, git_mirror::Error> {
        let mirror = &self.repository.live.mirror;
        if !mirror.has_commit(from).await? {
            return Ok(None);
        }
        let tree = self.trees.of(self.repository, to).await?;
        let paths = mirror.changed_paths(from, to).await?;
        let roots = self.repository.watches.values().filter_map(|watch| watch.root.as_ref());
        Ok(Some(Changes::new(paths, &tree, roots)))
    }
}
