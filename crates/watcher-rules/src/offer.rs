//! The waiting plans that a comment has listed. The comment is edited in place, so a command names the version that its author read.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use lifecycle::id::RunId;
use serde::{Deserialize, Serialize};
use store::Digest;

use crate::wait::Decision;

/// How many versions of a comment can be named by their tokens.
const MAX_OFFERS: usize = 20;

/// The runs that one version of a comment offers to confirm, each with the keys of its warnings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offer(BTreeMap<RunId, BTreeSet<String>>);

impl Offer {
    /// Lists these plans.
    pub fn of<'a>(plans: impl IntoIterator<Item = (RunId, &'a Decision)>) -> Self {
        Self(plans.into_iter().map(|(run, plan)| (run, plan.warnings.keys().cloned().collect())).collect())
    }

    /// The value of `--shown`. An approval does not change it, so the next person can use the same command.
    pub fn token(&self) -> String {
        hex::encode(&Digest::of_json(&self.0).as_bytes()[..5])
    }

    /// The warnings that were shown for a run, if it was listed.
    pub(crate) fn warnings_of(&self, run: RunId) -> Option<&BTreeSet<String>> {
        self.0.get(&run)
    }
}

/// What the versions of a comment have offered, as far as it concerns unfinished runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offers {
    /// Newest first.
    recent: Vec<Offer>,
    /// When a version that offers the run was first sent, if the forge accepted it.
    published: BTreeMap<RunId, Timestamp>,
}

impl Offers {
    /// Whether there is nothing to store.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Adds the offer of a version that is about to be sent. Its token must work as soon as anyone can read it.
    pub fn add(&mut self, new: &Offer, unfinished: &[RunId]) {
        self.recent.retain(|offer| offer != new);
        self.recent.insert(0, new.clone());
        self.recent.retain(|offer| unfinished.iter().any(|run| offer.0.contains_key(run)));
        self.recent.truncate(MAX_OFFERS);
        self.published.retain(|run, _| unfinished.contains(run));
    }

    /// Notes that the forge has accepted the version that was sent at this time.
    pub fn publish(&mut self, offer: &Offer, sent_at: Timestamp) {
        for run in offer.0.keys() {
            self.published.entry(*run).or_insert(sent_at);
        }
    }

    /// The offer with this token.
    pub fn with_token(&self, token: &str) -> Option<&Offer> {
        self.recent.iter().find(|offer| offer.token() == token)
    }

    /// Whether the comment had offered the run at this time, which a forge rounds down to seconds.
    pub(crate) fn had_offered(&self, run: RunId, at: Timestamp) -> bool {
        self.published.get(&run).is_some_and(|since| since.as_second() <= at.as_second())
    }
}
