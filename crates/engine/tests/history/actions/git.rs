//! Changes to the repository and its pull requests.

use crate::process::now;
use crate::settings::Workspace;
use crate::simulation::forge::{Author, PullRequest};
use crate::simulation::outside::Outside;
use crate::simulation::repository::{Commit, File, Files, Repository};

pub type Edits = &'static [(Workspace, File)];

/// A change of which directories exist.
#[derive(Debug, Clone, Copy)]
pub enum Layout {
    /// Adds the directory, or edits it.
    Write(Workspace),
    Move(Workspace, Workspace),
    Delete(Workspace),
}

impl Layout {
    fn apply(self, repository: &Repository) -> Option<Files> {
        let mut files = repository.get(repository.main).files.clone();
        match self {
            Self::Write(directory) => files = repository.edited(repository.main, &[(directory, File::A)]),
            Self::Move(_, to) if files.contains_key(&(to, File::A)) => return None,
            Self::Move(from, to) => {
                let content = files.remove(&(from, File::A))?;
                files.insert((to, File::A), content);
            }
            Self::Delete(directory) => drop(files.remove(&(directory, File::A))?),
        }
        Some(files)
    }
}

/// A change on the forge. A `usize` chooses among the open pull requests, oldest first.
#[derive(Debug, Clone, Copy)]
pub enum Change {
    Push(Edits),
    /// Pushes a commit without any of the workspace's resources.
    Clear(Workspace),
    /// Pushes a commit that deletes one file.
    Remove(Workspace, File),
    /// Pushes a commit that undoes the last one.
    Revert,
    /// Force-pushes the parent of `main`.
    Rewind,
    /// Force-pushes a replacement for the last commit.
    Amend(Edits),
    /// Creates or moves a major version's tag to the given number of commits before `main`.
    Tag(u8, u8),
    DeleteHighestTag,
    /// Opens a pull request the given number of commits behind `main`.
    Open(Author, u8, Edits),
    /// A member opens a pull request that deletes one file.
    OpenRemoval(Workspace, File),
    PushLayout(Layout),
    OpenLayout(Author, Layout),
    Update(usize, Edits),
    Merge(usize),
    Squash(usize),
    Close(usize),
    Reopen,
}

impl Change {
    /// Applies the change, and returns its statistics label, or `None` if it is inapplicable.
    pub fn make(self, Outside { repository, forge, .. }: &mut Outside) -> Option<&'static str> {
        let pulls = &mut forge.pull_requests;
        Some(match self {
            Self::Push(edits) => {
                repository.push(repository.edited(repository.main, edits), None);
                "pushes"
            }
            Self::Clear(workspace) => {
                let mut files = repository.edited(repository.main, &[(workspace, File::NoMain)]);
                files.retain(|(directory, file), _| *directory != workspace || *file == File::NoMain);
                repository.push(files, None);
                "pushes that delete everything"
            }
            Self::Remove(workspace, file) => {
                let mut files = repository.get(repository.main).files.clone();
                files.remove(&(workspace, file))?;
                repository.push(files, None);
                "pushes"
            }
            Self::Revert => {
                let parent = *repository.get(repository.main).parents.first()?;
                repository.push(repository.get(parent).files.clone(), None);
                "reverts"
            }
            Self::Rewind | Self::Amend(_) => {
                repository.main = *repository.get(repository.main).parents.first()?;
                if let Self::Amend(edits) = self {
                    repository.push(repository.edited(repository.main, edits), None);
                }
                "force pushes"
            }
            Self::Tag(version, behind) => {
                repository.tags.retain(|(other, _)| *other != version);
                repository.tags.push((version, repository.before_main(behind)));
                "tags"
            }
            Self::DeleteHighestTag => {
                let highest = *repository.tags.iter().max()?;
                repository.tags.retain(|tag| *tag != highest);
                "tag deletions"
            }
            // Pull requests from before the first listing are deliberately not planned.
            Self::Open(..) | Self::OpenLayout(..) | Self::OpenRemoval(..) if !forge.was_listed => {
                return None;
            }
            Self::OpenRemoval(workspace, file) => {
                let mut files = repository.get(repository.main).files.clone();
                files.remove(&(workspace, file))?;
                add(pulls, Author::Member, repository.propose(repository.main, files));
                "pull requests of members"
            }
            Self::PushLayout(layout) => {
                repository.push(layout.apply(repository)?, None);
                "pushes of layouts"
            }
            Self::OpenLayout(author, layout) => {
                add(pulls, author, repository.propose(repository.main, layout.apply(repository)?));
                "pull requests of layouts"
            }
            Self::Open(author, behind, edits) => {
                let parent = repository.before_main(behind);
                add(pulls, author, repository.propose(parent, repository.edited(parent, edits)));
                if author == Author::Member {
                    "pull requests of members"
                } else {
                    "pull requests of forks and bots"
                }
            }
            Self::Update(index, edits) => {
                let pull = open(pulls, index)?;
                pull.heads.push(repository.propose(pull.head(), repository.edited(pull.head(), edits)));
                "pull request updates"
            }
            Self::Merge(index) | Self::Squash(index) => {
                let pull = open(pulls, index)?;
                let result = repository.merge(repository.main, pull.head())?;
                let parent = matches!(self, Self::Merge(_)).then(|| pull.head());
                repository.push(repository.get(result).files.clone(), parent);
                (pull.is_open, pull.merged) = (false, Some((repository.main, now())));
                if parent.is_some() { "merges" } else { "squash merges" }
            }
            Self::Close(index) => {
                open(pulls, index)?.is_open = false;
                "pull requests closed"
            }
            Self::Reopen => {
                pulls.iter_mut().find(|pull| !pull.is_open && pull.merged.is_none())?.is_open = true;
                "pull requests reopened"
            }
        })
    }
}

fn add(pulls: &mut Vec<PullRequest>, author: Author, head: Commit) {
    let (number, heads) = (pulls.len() as u64 + 1, vec![head]);
    pulls.push(PullRequest {
        number,
        author,
        heads,
        is_open: true,
        merged: None,
        comments: Vec::new(),
        versions: Vec::new(),
        commented_at: None,
        reviews: Default::default(),
    });
}

fn open(pulls: &mut [PullRequest], index: usize) -> Option<&mut PullRequest> {
    pulls.iter_mut().filter(|pull| pull.is_open).take(index + 1).last()
}
