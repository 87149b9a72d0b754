//! The order of reports. GitHub accepts one write a second, so a backlog can last for minutes.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

/// The role of a report, from the most urgent to the least.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// A summary status that replaces a success. The merge stays allowed until it is sent.
    Withdrawal,
    /// Any other summary status.
    Summary,
    /// A pull request's comment.
    Comment,
    /// The status of a workspace that has failed.
    Failure,
    /// Any other status that reports, rewords or withdraws a result.
    Detail,
    /// A status that only says that work is in progress.
    Progress,
    /// The last update of a status that is no longer wanted.
    Obsolete,
}

impl Kind {
    /// Whether reviewing or merging a pull request requires this report.
    pub fn is_essential(self) -> bool {
        self <= Self::Comment
    }

    /// On a forge that limits writes, the report waits while the last hour has this many. GitHub allows 500.
    pub const fn allowance(self) -> Option<usize> {
        match self {
            Self::Withdrawal | Self::Summary | Self::Comment => None,
            Self::Failure => Some(400),
            Self::Detail | Self::Obsolete => Some(60),
            Self::Progress => Some(40),
        }
    }
}

/// A status or comment that has not been sent yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// The record name.
    pub name: String,
    /// The commit being reported on.
    pub commit: String,
    /// The scope of the forge's permission check, such as a branch.
    pub scope: String,
    /// The kind of report.
    pub kind: Kind,
    /// Where it is written.
    pub place: Place,
}

/// Where a report is written. A refusal concerns only that place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// On a pushed commit.
    Push,
    /// On a pull request's head, or in its pipeline.
    Head,
    /// In the project of a fork.
    Fork,
    /// In the conversation of the pull request with this number.
    Conversation(u64),
}

/// Remembers when each commit first needed a report.
#[derive(Debug, Default)]
pub struct Order {
    passes: u64,
    commits: HashMap<String, Arrival>,
}

#[derive(Debug, Default, Clone, Copy)]
struct Arrival {
    pass: u64,
    /// Whether a result and its comment have been sent.
    was_reported: bool,
}

impl Order {
    /// Starts a pass. `finished` has the commits whose summary on the forge is not pending.
    pub fn update(&mut self, commits: &HashSet<&str>, finished: &HashSet<&str>, unsent: &[&Report]) {
        self.passes += 1;
        self.commits.retain(|commit, _| commits.contains(commit.as_str()));
        let essential = unsent.iter().filter(|report| report.kind.is_essential());
        let waiting: HashSet<&str> = essential.map(|report| report.commit.as_str()).collect();
        for &commit in commits {
            let first = Arrival { pass: self.passes, was_reported: finished.contains(commit) };
            self.commits.entry(commit.to_owned()).or_insert(first).was_reported |=
                first.was_reported && !waiting.contains(commit);
        }
    }

    /// A sort key: the essential reports of new commits, then those of others, then the rest. Newer commits come first.
    pub fn rank(&self, report: &Report) -> impl Ord + use<> {
        let Arrival { pass, was_reported } = self.commits.get(&report.commit).copied().unwrap_or_default();
        let tier = match report.kind {
            kind if kind.is_essential() && !was_reported => None,
            Kind::Progress => Some(Kind::Detail),
            kind => Some(kind),
        };
        (tier, Reverse(pass), report.kind)
    }
}

#[cfg(test)]
mod tests {
    use super::Kind::{Comment, Detail, Obsolete, Progress, Summary, Withdrawal};
    use super::*;

    #[test]
    fn new_head_precedes_replanned_ones() {
        let mut order = Order::default();
        order.update(&["old"].into(), &[].into(), &[]);
        order.update(&["old", "new"].into(), &["old"].into(), &[]);
        order.update(&["old", "new", "push"].into(), &[].into(), &[]);
        let reports = [
            ("new", Summary),
            ("new", Comment),
            ("old", Withdrawal),
            ("old", Summary),
            ("old", Comment),
            ("push", Detail),
            ("push", Progress),
            ("old", Detail),
            ("gone", Obsolete),
        ];
        let ranks = reports.map(|(commit, kind)| {
            order.rank(&Report {
                name: String::new(),
                commit: commit.to_owned(),
                scope: String::new(),
                kind,
                place: Place::Push,
            })
        });
        assert!(ranks.is_sorted_by(|one, next| one < next));
    }
}
