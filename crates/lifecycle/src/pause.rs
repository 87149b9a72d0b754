//! A "no" pauses auto-apply in its workspace, until a person has seen the current code again.
//!
//! The rule compares neither commits nor plans. It may ask a person once too often, but it never applies too much.

use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::id::RunId;

/// Why no setting applies anything in a workspace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pause {
    /// The user who said no.
    pub by: String,
    /// When they did.
    pub at: Timestamp,
    /// How they did.
    pub cause: Cause,
    /// The run. `None` only for a rejection of format 6 whose run has been deleted.
    pub run: Option<RunId>,
    /// The run's sequence number. An earlier run cannot end the pause, because it may have older code.
    pub seq: i64,
}

/// How a user said no.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// They discarded or canceled the run.
    Stopped,
    /// They discarded the run's change while the run could not be discarded, usually because a later one had replaced it.
    ChangeDiscarded,
    /// They applied the run, which has older code than the source.
    OlderCode,
}

/// How a plan's code relates to its workspace's source. This is stored with the plan.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Provenance {
    /// It was current when the run was queued.
    #[default]
    Current,
    /// Newer code had replaced it.
    Older,
    /// It may be neither, as an upload to a workspace that has a source.
    Other,
}

/// A run that has planned the whole configuration, and was applied or had no changes.
#[derive(Debug, Clone, Copy)]
pub struct Success {
    /// The run's sequence number.
    pub seq: i64,
    /// Where its code came from.
    pub provenance: Provenance,
    /// Whether it had no changes, or a person consented to them.
    pub is_settled: bool,
}

impl Cause {
    /// Every variant.
    pub const ALL: [Self; 3] = [Self::Stopped, Self::ChangeDiscarded, Self::OlderCode];

    /// The stored name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Stopped => "stopped",
            Self::ChangeDiscarded => "change-discarded",
            Self::OlderCode => "older-code",
        }
    }
}

impl Pause {
    /// Whether this pause takes the place of `current`. The "no" to the latest run lasts longest.
    pub fn replaces(&self, current: Option<&Self>) -> bool {
        current.is_none_or(|current| current.seq < self.seq)
    }

    /// Whether the run shows that the current code needs no further review.
    pub fn is_ended_by(&self, run: Success) -> bool {
        run.seq >= self.seq && run.provenance == Provenance::Current && run.is_settled
    }
}

/// Phrased to follow "because".
impl fmt::Display for Pause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let run = self.run.map_or_else(|| "a run".to_owned(), |run| run.to_string());
        let did = match self.cause {
            Cause::Stopped => "discarded or canceled",
            Cause::ChangeDiscarded => "discarded the change of",
            Cause::OlderCode => "applied older code in",
        };
        write!(f, "auto-apply was paused by {}, who {did} {run}", text::escaped(&self.by))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pause(seq: i64) -> Pause {
        Pause { by: "bob".into(), at: Timestamp::UNIX_EPOCH, cause: Cause::Stopped, run: None, seq }
    }

    #[test]
    fn only_a_settled_run_of_current_code_ends_a_pause() {
        let run = Success { seq: 11, provenance: Provenance::Current, is_settled: true };
        assert!(pause(10).is_ended_by(run));
        for other in [
            Success { seq: 9, ..run },
            Success { provenance: Provenance::Older, ..run },
            Success { provenance: Provenance::Other, ..run },
            Success { is_settled: false, ..run },
        ] {
            assert!(!pause(10).is_ended_by(other), "{other:?}");
        }
    }

    #[test]
    fn a_no_to_an_earlier_run_does_not_shorten_a_pause() {
        assert_eq!([9, 11].map(|seq| pause(seq).replaces(Some(&pause(10)))), [false, true]);
    }
}
