//! The pull requests, statuses and comments on the simulated forge.

use std::collections::BTreeMap;

use jiff::Timestamp;
use lifecycle::id::RunId;
use vcs_types::StatusState;

use super::controls::Person;
use super::repository::Commit;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Author {
    Member,
    Fork,
    /// A bot identified by its user name.
    Dependabot,
    /// A bot identified by its branch name.
    Renovate,
}

#[derive(Debug, Clone)]
pub struct PullRequest {
    pub number: u64,
    pub author: Author,
    /// The head commits, oldest first.
    pub heads: Vec<Commit>,
    pub is_open: bool,
    pub merged: Option<(Commit, Timestamp)>,
    /// A comment's ID is its index.
    pub comments: Vec<String>,
}

impl PullRequest {
    pub fn head(&self) -> Commit {
        *self.heads.last().unwrap()
    }

    /// The user whom the forge names as its contributor.
    pub const fn contributor(&self) -> Person {
        if self.number % 2 == 1 { Person::Ada } else { Person::Bob }
    }

    pub fn branch(&self) -> String {
        match self.author {
            Author::Fork => "main".to_owned(),
            Author::Renovate => format!("renovate/{}", self.number),
            Author::Member | Author::Dependabot => format!("change-{}", self.number),
        }
    }
}

#[derive(Debug, Clone)]
pub struct Status {
    pub state: StatusState,
    pub description: String,
    /// The run that it links to.
    pub run: Option<RunId>,
}

/// A forge fault, which lasts until it is healed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outage {
    /// Changes are noticed only by the next poll.
    LostWebhooks,
    GitDown,
    ApiDown,
    RateLimit,
    /// Statuses and comments are answered with 500.
    RefusedWrites,
    /// Statuses and comments take effect, but their replies are lost.
    LostReplies,
}

#[derive(Default, Clone)]
pub struct Forge {
    pub pull_requests: Vec<PullRequest>,
    /// Statuses, keyed by commit and context.
    pub statuses: BTreeMap<(Commit, String), Status>,
    /// The texts that the oracle has not read yet.
    pub received: Vec<String>,
    pub was_listed: bool,
    pub outage: Option<Outage>,
    pub failed_requests: usize,
}

impl Forge {
    pub fn get(&mut self, number: u64) -> Option<&mut PullRequest> {
        self.pull_requests.iter_mut().find(|pull| pull.number == number)
    }

    pub fn merged_as(&self, commit: Commit) -> Option<&PullRequest> {
        self.pull_requests.iter().find(|pull| pull.merged.is_some_and(|(merged, _)| merged == commit))
    }

    pub fn status(&self, commit: Commit, context: &str) -> Option<&Status> {
        self.statuses.get(&(commit, context.to_owned()))
    }
}
