//! The oracle's own account of which pushes affected each workspace. Pushes between two fetches count as one.

use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::process::now;
use crate::settings::{Settings, Workspace};
use crate::simulation::repository::{Commit, Repository};

#[derive(Debug, Clone)]
pub struct Revision {
    pub workspace: Workspace,
    /// The commit that affected the workspace, and later ones that did not.
    pub commits: Vec<Commit>,
    /// The number of the fetch that found it.
    pub push: usize,
    pub seen_at: Timestamp,
    /// False for the commit at which a workspace starts to watch, and for the tag that a deletion uncovers.
    pub starts_run: bool,
    /// Whether the workspace started to watch its ref here.
    is_first: bool,
    pub is_rollback: bool,
}

#[derive(Default, Clone)]
pub struct Revisions {
    /// Oldest first.
    pub all: Vec<Revision>,
    fetches: usize,
    /// The version and commit that each workspace last had. A branch has version 0.
    positions: BTreeMap<Workspace, Option<(u8, Commit)>>,
    /// A workspace that changes its branch starts to watch again.
    follows_stable: BTreeMap<Workspace, bool>,
    main: Commit,
    tags: Vec<(u8, Commit)>,
}

impl Revisions {
    pub fn record_fetch(&mut self, repository: &Repository, settings: &Settings) {
        self.fetches += 1;
        for workspace in settings.in_git() {
            let follows_tags = workspace == Workspace::Prod;
            let tip =
                if follows_tags { repository.tags.iter().max().copied() } else { Some((0, repository.main)) };
            let follows_stable = settings.workspaces[&workspace].source.follows_stable;
            if self.follows_stable.insert(workspace, follows_stable) == Some(!follows_stable) {
                self.positions.remove(&workspace);
            }
            let was_watching = self.positions.contains_key(&workspace);
            let position = self.positions.entry(workspace).or_default();
            let Some(tip @ (version, commit)) = tip else { continue };
            let old = position.replace(tip);
            let is_new_tag = follows_tags && !self.tags.contains(&tip);
            if old == Some(tip) && !is_new_tag {
                continue;
            }
            if !follows_tags && old.is_some_and(|(_, old)| !repository.affects(workspace, old, commit)) {
                let current = self.current(workspace).unwrap();
                self.all[current].commits.push(commit);
                continue;
            }
            self.all.push(Revision {
                workspace,
                commits: vec![commit],
                push: self.fetches,
                seen_at: now(),
                starts_run: was_watching && (is_new_tag || !follows_tags),
                is_first: !was_watching,
                is_rollback: old.is_some_and(|(old_version, old)| {
                    version < old_version || commit != old && repository.history(old).contains(&commit)
                }),
            });
        }
        self.main = repository.main;
        self.tags.clone_from(&repository.tags);
    }

    pub fn has_fetched(&self, repository: &Repository) -> bool {
        self.main == repository.main && self.tags == repository.tags
    }

    pub fn current(&self, workspace: Workspace) -> Option<usize> {
        self.all.iter().rposition(|revision| revision.workspace == workspace)
    }

    /// The newest revision that has the commit.
    pub fn find(&self, workspace: Workspace, commit: Commit) -> Option<usize> {
        self.all
            .iter()
            .rposition(|revision| revision.workspace == workspace && revision.commits.contains(&commit))
    }

    /// Whether a later push has started a run, and the workspace has not changed its ref since.
    pub fn is_superseded(&self, index: usize) -> bool {
        self.after(index).fold(false, |before, later| later.starts_run || before && !later.is_first)
    }

    /// The later revisions of the same workspace.
    pub fn after(&self, index: usize) -> impl Iterator<Item = &Revision> {
        self.all[index + 1..].iter().filter(move |later| later.workspace == self.all[index].workspace)
    }
}
