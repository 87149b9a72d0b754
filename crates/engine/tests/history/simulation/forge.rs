//! The pull requests, statuses and comments on the simulated forge.

use std::collections::{BTreeMap, BTreeSet};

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
    /// Every text that Signalbox's comment has had.
    pub versions: Vec<String>,
    pub commented_at: Option<Timestamp>,
    /// Each person's last review.
    pub reviews: BTreeMap<Person, Review>,
}

#[derive(Debug, Clone)]
pub struct Review {
    pub by: Person,
    pub verdict: forge_client::Verdict,
    pub head: Commit,
    pub at: Timestamp,
    /// Whether the rule took reviews then, and counted this person's approval.
    pub could_approve: bool,
    /// When the pull request's comment had last been written.
    pub commented_at: Option<Timestamp>,
    /// The workspaces in which its person has withdrawn it.
    pub withdrawn_in: BTreeSet<crate::settings::Workspace>,
}

/// A user's comment, or Signalbox's reply to one.
#[derive(Debug, Clone)]
pub struct Remark {
    pub number: u64,
    /// `None` for a reply.
    pub by: Option<Person>,
    pub body: String,
    pub at: Timestamp,
    pub edited_at: Option<Timestamp>,
    pub was_listed: bool,
    /// The runs that it may confirm.
    pub covered: BTreeSet<RunId>,
    /// The targets and times of its entries in the audit log.
    pub effects: BTreeMap<String, Timestamp>,
}

impl Remark {
    /// The ID of the first one, which is above those of a pull request's own comments.
    pub const FIRST_ID: u64 = 100;

    pub fn reply(number: u64, body: String) -> Self {
        let (covered, effects) = Default::default();
        Self {
            number,
            by: None,
            body,
            at: crate::process::now(),
            edited_at: None,
            was_listed: false,
            covered,
            effects,
        }
    }

    pub const fn index(id: u64) -> usize {
        (id - Self::FIRST_ID) as usize
    }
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
    /// Only the lists of reviews fail.
    ReviewsDown,
    RateLimit,
    /// Statuses and comments are answered with 500.
    RefusedWrites,
    /// Statuses and comments take effect, but their replies are lost.
    LostReplies,
}

#[derive(Default, Clone)]
pub struct Forge {
    pub pull_requests: Vec<PullRequest>,
    pub remarks: Vec<Remark>,
    pub was_restored: bool,
    pub is_public: bool,
    /// How far the forge's clock is ahead in the times of reviews and merges.
    pub skew: jiff::SignedDuration,
    /// Whether commits are not linked to their pull requests yet.
    pub links_late: bool,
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
