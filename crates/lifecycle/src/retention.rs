//! Retention rules for finished runs and state versions.

use jiff::{SignedDuration, Timestamp};

/// The number of newest items per workspace that never expire by age, so that recent history stays visible.
pub const MIN_RETAINED: usize = 20;

/// The retention limits for one kind of item in a workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetentionLimit {
    /// The maximum number of items.
    pub newest: usize,
    /// The maximum age, which does not apply to the newest [`MIN_RETAINED`] items. `None` means unlimited.
    pub days: Option<u32>,
}

/// A workspace's retention policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Retention {
    /// The limits for finished runs, with their logs, plans and configurations.
    pub runs: RetentionLimit,
    /// The limits for state versions.
    pub states: RetentionLimit,
}

impl Retention {
    /// The policy for a deleted workspace that has no readers left: retain nothing.
    pub const DELETED: Self = {
        let nothing = RetentionLimit { newest: 0, days: Some(0) };
        Self { runs: nothing, states: nothing }
    };
}

impl Default for Retention {
    /// A thousand runs and two hundred states, each for a year.
    fn default() -> Self {
        let days = Some(365);
        Self { runs: RetentionLimit { newest: 1000, days }, states: RetentionLimit { newest: 200, days } }
    }
}

/// A run or state version that is subject to retention.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetainedItem {
    /// When the item finished.
    pub at: Timestamp,
    /// Whether the item is still in use, and must be retained.
    pub needed: bool,
}

/// Returns the indexes of the items that may be deleted.
pub fn expired(keep: RetentionLimit, newest_first: &[RetainedItem], now: Timestamp) -> Vec<usize> {
    let too_old = |at: Timestamp| {
        let age = now.duration_since(at);
        keep.days.is_some_and(|days| age > SignedDuration::from_hours(24 * i64::from(days)))
    };
    let goes = |(place, kept): (usize, &RetainedItem)| {
        let goes = place >= keep.newest || (place >= MIN_RETAINED && too_old(kept.at));
        (goes && !kept.needed).then_some(place)
    };
    newest_first.iter().enumerate().filter_map(goes).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn at(day: i64) -> Timestamp {
        Timestamp::UNIX_EPOCH + SignedDuration::from_hours(24 * day)
    }

    fn items(days: impl IntoIterator<Item = i64>) -> Vec<RetainedItem> {
        days.into_iter().map(|day| RetainedItem { at: at(day), needed: false }).collect()
    }

    #[test]
    fn items_expire_by_count_and_age() {
        let of = |newest, days| RetentionLimit { newest, days };
        let daily = items((0..40).rev());
        let now = at(40);
        let table = [
            (of(1000, Some(365)), 0),
            (of(1000, Some(30)), 10),
            // The newest twenty stay, however old they are.
            (of(1000, Some(1)), 20),
            (of(1000, None), 0),
            (of(25, Some(365)), 15),
            (of(5, None), 35),
        ];
        for (keep, gone) in table {
            assert_eq!(expired(keep, &daily, now), (40 - gone..40).collect::<Vec<_>>(), "{keep:?}");
        }
    }

    #[test]
    fn needed_items_never_expire() {
        let mut all = items((0..5).rev());
        all[4].needed = true;
        assert_eq!(expired(RetentionLimit { newest: 2, days: None }, &all, at(9)), [2, 3]);
    }

    proptest! {
        #[test]
        fn higher_limits_never_expire_more(
            days in proptest::collection::vec(0..1000_i64, 0..60),
            newest in 0..60_usize, more in 0..10_usize, age in proptest::option::of(0..900_u32), older in 0..99_u32,
        ) {
            let mut days = days;
            days.sort_unstable_by(|a, b| b.cmp(a));
            let all = items(days);
            let less = expired(RetentionLimit { newest, days: age }, &all, at(1000));
            let keep = RetentionLimit { newest: newest + more, days: age.map(|age| age + older) };
            let fewer = expired(keep, &all, at(1000));
            prop_assert!(fewer.iter().all(|place| less.contains(place)));
            prop_assert!(all.len() - fewer.len() <= keep.newest);
        }
    }
}
