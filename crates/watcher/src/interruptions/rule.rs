//! Decides which workspaces are interrupted, since when, and when to notify.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use engine::repositories::Interruption;
use jiff::Timestamp;
use lifecycle::id::WorkspaceId;

/// What one attempt found for each workspace of a repository: why its pushes were not handled, or `None`.
pub(super) type Attempt<'a> = BTreeMap<WorkspaceId, Option<&'a str>>;

/// The consequences of an attempt.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Verdict {
    /// All current interruptions, oldest first.
    pub(super) current: Vec<Interruption>,
    /// Those that have just lasted long enough for a notification.
    pub(super) stopped: Vec<Interruption>,
    /// Those that were announced, and have ended.
    pub(super) resumed: Vec<Interruption>,
}

/// How long an interruption lasts before it is announced.
pub(crate) fn grace(poll_interval: Duration) -> Duration {
    poll_interval.saturating_mul(10).min(Duration::from_mins(5))
}

/// A workspace is interrupted from the start of the first attempt that fails for it until one succeeds, even if the reason
/// changes. A workspace that the attempt omits no longer follows the repository, and is dropped without a notification.
pub(super) fn judge(
    before: &[Interruption],
    attempt: &Attempt<'_>,
    began: Timestamp,
    now: Timestamp,
    grace: Duration,
) -> Verdict {
    let known: HashMap<_, _> =
        before.iter().flat_map(|one| one.workspaces.iter().map(move |id| (*id, one))).collect();
    let (mut current, mut stopped, mut resumed) = (Groups::default(), Groups::default(), Groups::default());
    for (id, reason) in attempt {
        match (known.get(id), reason) {
            (old, Some(reason)) => {
                let (since, was_announced) = old.map_or((began, false), |old| (old.since, old.is_announced));
                let is_announced = was_announced || text::time::between(since, now) >= grace;
                current.add(*id, since, reason, is_announced);
                if is_announced && !was_announced {
                    stopped.add(*id, since, reason, true);
                }
            }
            (Some(old), None) if old.is_announced => resumed.add(*id, old.since, &old.reason, true),
            (_, None) => {}
        }
    }
    Verdict { current: current.finish(), stopped: stopped.finish(), resumed: resumed.finish() }
}

/// The time until the next interruption is to be announced.
pub(super) fn next_announcement(
    current: &[Interruption],
    now: Timestamp,
    grace: Duration,
) -> Option<Duration> {
    let waiting = current.iter().filter(|one| !one.is_announced);
    waiting.map(|one| grace.saturating_sub(text::time::between(one.since, now))).min()
}

#[derive(Default)]
struct Groups<'a>(BTreeMap<(Timestamp, &'a str, bool), BTreeSet<WorkspaceId>>);

impl<'a> Groups<'a> {
    fn add(&mut self, workspace: WorkspaceId, since: Timestamp, reason: &'a str, is_announced: bool) {
        self.0.entry((since, reason, is_announced)).or_default().insert(workspace);
    }

    fn finish(self) -> Vec<Interruption> {
        let groups = self.0.into_iter().map(|((since, reason, is_announced), workspaces)| Interruption {
            since,
            reason: reason.to_owned(),
            workspaces,
            is_announced,
        });
        groups.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GRACE: Duration = Duration::from_mins(5);

    fn at(minute: i64) -> Timestamp {
        Timestamp::from_second(minute * 60).unwrap()
    }

    /// Judges an attempt with one result for each of the first workspaces.
    fn after(before: &Verdict, minute: i64, reasons: &[Option<&str>]) -> Verdict {
        let attempt =
            (1..).map(|number| WorkspaceId::from_entropy([number; 16])).zip(reasons.iter().copied());
        judge(&before.current, &attempt.collect(), at(minute), at(minute), GRACE)
    }

    fn outline(all: &[Interruption]) -> Vec<(Timestamp, &str, usize)> {
        all.iter().map(|one| (one.since, one.reason.as_str(), one.workspaces.len())).collect()
    }

    #[test]
    fn a_blip_is_shown_but_not_announced() {
        let failed = after(&Verdict::default(), 0, &[Some("down"); 2]);
        assert_eq!((outline(&failed.current), failed.stopped.len()), (vec![(at(0), "down", 2)], 0));
        assert_eq!(next_announcement(&failed.current, at(1), GRACE), Some(Duration::from_mins(4)));
        // The daemon may have been stopped in between.
        assert_eq!(after(&failed, 60, &[None; 2]), Verdict::default());
    }

    #[test]
    fn the_start_and_the_end_are_announced_once_whatever_the_reason() {
        let due = after(&after(&Verdict::default(), 0, &[Some("down")]), 5, &[Some("expired")]);
        assert_eq!(outline(&due.stopped), [(at(0), "expired", 1)]);
        assert_eq!(next_announcement(&due.current, at(5), GRACE), None);
        let later = after(&due, 60, &[Some("down")]);
        assert_eq!((outline(&later.current), later.stopped.len()), (vec![(at(0), "down", 1)], 0));
        let ended = after(&later, 61, &[None]);
        assert_eq!((outline(&ended.resumed), ended.current.len()), (vec![(at(0), "down", 1)], 0));
        assert_eq!(after(&ended, 62, &[None]), Verdict::default());
    }

    #[test]
    fn a_missing_branch_outlasts_an_outage() {
        let gone = after(&after(&Verdict::default(), 0, &[Some("gone"), None]), 5, &[Some("gone"), None]);
        let outage = after(&gone, 6, &[Some("down"); 2]);
        assert_eq!(outline(&outage.current), [(at(0), "down", 1), (at(6), "down", 1)]);
        assert_eq!(after(&outage, 7, &[Some("gone"), None]), Verdict { stopped: Vec::new(), ..gone });
    }

    #[test]
    fn a_removed_workspace_has_not_recovered() {
        let due = after(&after(&Verdict::default(), 0, &[Some("down")]), 5, &[Some("down")]);
        assert_eq!(after(&due, 6, &[]), Verdict::default());
    }
}
