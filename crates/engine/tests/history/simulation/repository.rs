//! A Git repository in memory.

use std::collections::{BTreeMap, BTreeSet};

use crate::settings::Workspace;

/// A file in a workspace's directory. Each declares one resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum File {
    /// Also declares the output `a`.
    A,
    B,
    /// Its `for_each` key is the sensitive variable.
    Keyed,
    /// Fails the plan.
    Broken,
    /// Reads the outputs of `Net`, and fails the plan unless they include `a`.
    NeedsNet,
    /// Fails a soft-mandatory policy.
    Forbidden,
    /// Declares nothing, and removes the resource that every other commit has.
    NoMain,
}

impl File {
    pub const fn name(self) -> &'static str {
        ["a", "b", "keyed", "broken", "needs_net", "forbidden", "main"][self as usize]
    }
}

/// A file's content is a number.
pub type Files = BTreeMap<(Workspace, File), usize>;

/// Parents have lower numbers than their children.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize,
)]
pub struct Commit(usize);

impl Commit {
    pub fn hash(self) -> String {
        format!("c{:03}", self.0).repeat(10)
    }

    pub fn parse(hash: &str) -> Self {
        Self(hash[1..4].parse().unwrap())
    }
}

#[derive(Default, PartialEq)]
pub struct Content {
    pub parents: Vec<Commit>,
    pub files: Files,
    /// The head of the pull request whose unmerged code this is.
    pub proposal: Option<Commit>,
}

pub struct Repository {
    commits: Vec<Content>,
    pub main: Commit,
    /// Major versions, in the order of their creation.
    pub tags: Vec<(u8, Commit)>,
    /// The commits that stand for the edits of a user's working tree.
    pub working_trees: Vec<Commit>,
}

impl Repository {
    pub fn new() -> Self {
        Self {
            commits: vec![Content::default()],
            main: Commit(0),
            tags: Vec::new(),
            working_trees: Vec::new(),
        }
    }

    pub fn get(&self, commit: Commit) -> &Content {
        &self.commits[commit.0]
    }

    fn add(&mut self, content: Content) -> Commit {
        self.commits.push(content);
        Commit(self.commits.len() - 1)
    }

    pub fn push(&mut self, files: Files, merged: Option<Commit>) {
        let parents = [self.main].into_iter().chain(merged).collect();
        self.main = self.add(Content { parents, files, proposal: None });
    }

    pub fn propose(&mut self, parent: Commit, files: Files) -> Commit {
        self.add(Content { parents: vec![parent], files, proposal: Some(Commit(self.commits.len())) })
    }

    /// The commit's files, with content that no other commit has in some of them.
    pub fn edited(&self, commit: Commit, edits: &[(Workspace, File)]) -> Files {
        let mut files = self.get(commit).files.clone();
        files.extend(edits.iter().map(|path| (*path, self.commits.len())));
        files
    }

    /// `main~steps`, or the first commit.
    pub fn before_main(&self, steps: u8) -> Commit {
        (0..steps).fold(self.main, |commit, _| self.get(commit).parents.first().copied().unwrap_or(commit))
    }

    /// The commit and its ancestors.
    pub fn history(&self, commit: Commit) -> BTreeSet<Commit> {
        self.get(commit).parents.iter().flat_map(|parent| self.history(*parent)).chain([commit]).collect()
    }

    pub fn merge_base(&self, one: Commit, other: Commit) -> Commit {
        (&self.history(one) & &self.history(other)).pop_last().unwrap()
    }

    pub fn changed(&self, from: Commit, to: Commit) -> BTreeSet<(Workspace, File)> {
        let (from, to) = (&self.get(from).files, &self.get(to).files);
        from.keys().chain(to.keys()).filter(|path| from.get(path) != to.get(path)).copied().collect()
    }

    /// The directories that discovery can find.
    pub fn directories(&self, commit: Commit) -> BTreeSet<Workspace> {
        self.get(commit)
            .files
            .keys()
            .map(|(directory, _)| *directory)
            .filter(|one| one.is_discovered())
            .collect()
    }

    /// The commits up to `tip` that changed the directory, along first parents and newest first.
    pub fn changes_of(&self, directory: Workspace, tip: Commit) -> impl Iterator<Item = Commit> {
        let parent = |commit: &Commit| self.get(*commit).parents.first().copied();
        std::iter::successors(Some(tip), parent).filter(move |commit| {
            parent(commit).is_some_and(|parent| self.affects(directory, parent, *commit))
        })
    }

    pub fn affects(&self, workspace: Workspace, from: Commit, to: Commit) -> bool {
        self.changed(from, to).iter().any(|(directory, _)| *directory == workspace)
    }

    /// The unpublished result of a merge; `None` for a conflict.
    pub fn merge(&mut self, base: Commit, head: Commit) -> Option<Commit> {
        let common = self.merge_base(base, head);
        if common == base {
            return Some(head);
        }
        let mut files = self.get(base).files.clone();
        for path in self.changed(common, head) {
            let [old, theirs] = [common, head].map(|commit| self.get(commit).files.get(&path).copied());
            if ![old, theirs].contains(&files.remove(&path)) {
                return None;
            }
            files.extend(theirs.map(|content| (path, content)));
        }
        let merged = Content { parents: vec![base, head], files, proposal: Some(head) };
        let known = self.commits.iter().position(|known| *known == merged);
        Some(known.map_or_else(|| self.add(merged), Commit))
    }
}
