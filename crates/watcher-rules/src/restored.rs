//! The records that make each repository search once for the comments that a restored database has forgotten.

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use store::Tracked;

/// Covers the forge's clock, and the time that a backup takes.
const MARGIN: SignedDuration = SignedDuration::from_hours(1);
/// A repository that is first watched later than this after a restore is taken to be new.
const RELEVANCE: SignedDuration = SignedDuration::from_hours(30 * 24);

/// The last restore, or adoption, of the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restored {
    /// When it happened.
    pub at: Timestamp,
    /// The database knows all earlier comments.
    pub since: Timestamp,
}

impl Tracked for Restored {
    const KIND: &'static str = "restored";
    const AFFECTS_CONSENT: bool = false;
}

impl Restored {
    /// Its owner. The backup may lack a repository altogether.
    pub const OWNER: &'static str = "database";

    /// The restore of a database that was current at `current_at`. The searches after an `earlier` one may be unfinished in it.
    pub fn new(current_at: Timestamp, earlier: Option<Self>, now: Timestamp) -> Self {
        let since = current_at.checked_sub(MARGIN).unwrap_or(current_at);
        let earlier = earlier.filter(|earlier| current_at.duration_since(earlier.at) < RELEVANCE);
        Self { at: now, since: earlier.map_or(since, |earlier| earlier.since.min(since)) }
    }

    /// Whether a repository with this record must still search.
    pub fn needs_search(self, last: Option<Search>, now: Timestamp) -> bool {
        match last.filter(|last| last.after == self.at) {
            Some(search) => !search.is_done,
            None => now.duration_since(self.at) < RELEVANCE,
        }
    }
}

/// A repository's search.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Search {
    /// The time of its restore.
    pub after: Timestamp,
    /// Whether every comment that it found has its record.
    pub is_done: bool,
}

impl Tracked for Search {
    const KIND: &'static str = "comment-search";
    const AFFECTS_CONSENT: bool = false;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(count: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 + 86_400 * count).unwrap()
    }

    #[test]
    fn each_restore_is_searched_to_the_end() {
        let first = Restored::new(day(0), None, day(1));
        let search = |is_done| Some(Search { after: first.at, is_done });
        assert!(first.needs_search(None, day(2)) && !first.needs_search(None, day(40)));
        assert!(first.needs_search(search(false), day(40)) && !first.needs_search(search(true), day(2)));

        let [soon, late] = [2, 40].map(|at| Restored::new(day(at), Some(first), day(at + 1)));
        assert!(soon.needs_search(search(true), day(3)));
        assert_eq!([soon.since, late.since], [day(0) - MARGIN, day(40) - MARGIN]);
    }
}
