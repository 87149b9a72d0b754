//! Cron schedules in a time zone, without I/O.
//!
//! The expression is evaluated on the wall clock. A time that daylight saving repeats occurs once, and a time that it skips
//! occurs after the gap.

mod expression;

use std::fmt;
use std::sync::Arc;

use cronexpr::Crontab;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

pub use expression::SyntaxError;

/// The maximum jitter, which staggers workspaces with the same schedule.
const MAX_SPREAD: SignedDuration = SignedDuration::from_mins(5);

/// An occurrence that is overdue by more than this was missed.
const GRACE: SignedDuration = SignedDuration::from_mins(10);

/// An error from parsing a schedule.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The expression cannot be parsed.
    #[error(transparent)]
    Expression(#[from] SyntaxError),
    /// The expression never matches a date.
    #[error("no date in the next four years matches it")]
    Never,
    /// The time zone is not in the system's database.
    #[error("not a known time zone")]
    TimeZone,
}

/// A cron expression and its time zone.
#[derive(Debug, Clone)]
pub struct Schedule {
    text: String,
    crontab: Arc<Crontab>,
    zone: TimeZone,
}

/// Whether a schedule has an occurrence that has not been handled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Due {
    /// The next occurrence is due at this time.
    Later(Timestamp),
    /// An occurrence is due now.
    Now,
    /// All unhandled occurrences are past the grace period, because the daemon was down.
    Missed,
}

impl Schedule {
    /// Parses a five-field cron expression or a nickname such as `@daily`, and an IANA time zone name.
    ///
    /// # Errors
    /// See [`Error`].
    pub fn new(cron: &str, time_zone: &str) -> Result<Self, Error> {
        let cron = cron.split_whitespace().collect::<Vec<_>>().join(" ");
        let crontab = expression::parse(&cron)?;
        crontab.find_next(Timestamp::UNIX_EPOCH).map_err(|_| Error::Never)?;
        let zone = TimeZone::get(time_zone).map_err(|_| Error::TimeZone)?;
        Ok(Self { text: format!("{cron} {time_zone}"), crontab: Arc::new(crontab), zone })
    }

    /// Whether the expression matches the minute that a wall clock shows at this time. An hour that repeats matches twice.
    pub fn contains(&self, at: Timestamp) -> bool {
        let wall_clock = TimeZone::UTC.to_timestamp(self.zone.to_datetime(at));
        wall_clock.ok().and_then(|time| self.crontab.matches(time).ok()).unwrap_or(true)
    }

    pub(crate) const fn zone(&self) -> &TimeZone {
        &self.zone
    }

    /// The first occurrence after a time.
    pub fn next(&self, after: Timestamp) -> Timestamp {
        self.try_next(after).unwrap_or(Timestamp::MAX)
    }

    fn try_next(&self, after: Timestamp) -> Option<Timestamp> {
        // The crontab's zone is UTC, which stands in for the wall clock.
        let mut wall_clock = TimeZone::UTC.to_timestamp(self.zone.to_datetime(after)).ok()?;
        loop {
            let found = self.crontab.find_next(wall_clock).ok()?;
            let at = self.zone.to_timestamp(found.datetime()).ok()?;
            if at > after {
                return Some(at);
            }
            wall_clock = found.timestamp();
        }
    }

    /// Checks whether an occurrence is due at `now`, given that the schedule last fired at `last`. `seed` selects a
    /// fixed jitter.
    pub fn due(&self, last: Timestamp, now: Timestamp, seed: u16) -> Due {
        let delay = self.delay(seed);
        let start_after =
            |time: Timestamp| self.next(time - delay).checked_add(delay).unwrap_or(Timestamp::MAX);
        match start_after(last) {
            start if start > now => Due::Later(start),
            _ if start_after(last.max(now - GRACE)) <= now => Due::Now,
            _ => Due::Missed,
        }
    }

    fn delay(&self, seed: u16) -> SignedDuration {
        let first = self.next(Timestamp::UNIX_EPOCH);
        let spread = (self.next(first).duration_since(first) / 4).min(MAX_SPREAD);
        SignedDuration::from_secs(i64::from(seed) % spread.as_secs().max(1))
    }
}

impl PartialEq for Schedule {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(text: &str) -> Timestamp {
        text.parse().unwrap()
    }

    fn in_central_europe(cron: &str) -> Schedule {
        let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        Schedule { zone, ..Schedule::new(cron, "UTC").unwrap() }
    }

    #[test]
    fn skipped_or_repeated_dst_time_fires_once() {
        let schedule = in_central_europe("30 2 * * *");
        assert_eq!(schedule.next(at("2026-03-28T12:00Z")), at("2026-03-29T01:30Z"));
        assert_eq!(schedule.next(at("2026-03-29T01:30Z")), at("2026-03-30T00:30Z"));
        assert_eq!(schedule.next(at("2026-10-24T12:00Z")), at("2026-10-25T00:30Z"));
        for after in ["2026-10-25T00:30Z", "2026-10-25T01:10Z"] {
            assert_eq!(schedule.next(at(after)), at("2026-10-26T01:30Z"));
        }
    }

    #[test]
    fn occurrence_is_due_once_after_jitter() {
        let schedule = Schedule::new("0 6 * * MON-FRI", "UTC").unwrap();
        let (last, start) = (at("2026-01-02T06:01:40Z"), at("2026-01-05T06:01:40Z"));
        assert_eq!(schedule.due(last, at("2026-01-05T06:01Z"), 100), Due::Later(start));
        assert_eq!(schedule.due(last, start, 100), Due::Now);
        assert_eq!(schedule.due(start, start, 100), Due::Later(at("2026-01-06T06:01:40Z")));
        assert_eq!(schedule.due(last, at("2026-01-20T12:00Z"), 100), Due::Missed);
        assert_eq!(schedule.due(last, at("2026-01-20T06:05Z"), 100), Due::Now);
    }

    #[test]
    fn cronie_forms_are_accepted() {
        let times = |cron| {
            let schedule = Schedule::new(cron, "UTC").unwrap();
            let all = std::iter::successors(Some(at("2026-01-01T00:00Z")), |last| Some(schedule.next(*last)));
            all.take(6).collect::<Vec<_>>()
        };
        for (cron, same) in [
            ("@daily", "0 0 * * *"),
            (" @Weekly ", "0 0 * * SUN"),
            ("0 */24 * * *", "0 0 * * *"),
            ("5-10/900,30 * * * *", "5,30 * * * *"),
            ("0 0 */40 * MON", "0 0 */31 * MON"),
            ("0 0 1 */13 *", "@yearly"),
            ("0 0 * * */8", "@weekly"),
            ("0 6 * * SAT-SUN", "0 6 * * 6,0"),
            ("0 6 * * 3-0/2", "0 6 * * 3,5,7"),
        ] {
            assert_eq!(times(cron), times(same), "{cron}");
        }
    }

    #[test]
    fn invalid_schedules_are_refused() {
        for (cron, reason) in [
            ("* * * *", "five fields, not 4"),
            ("@reboot", "not one of @hourly"),
            ("0 1,25 * * *", "\"25\" is not a valid hour; values are 0-23"),
            ("0 1-25/30 * * *", "valid hour"),
            ("*/0 * * * *", "valid minute"),
            ("1, * * * *", "valid minute"),
            ("0 0 * * FRI-MON", "valid weekday"),
        ] {
            let error = Schedule::new(cron, "UTC").unwrap_err().to_string();
            assert!(error.contains(reason), "{cron}: {error}");
        }
        assert_eq!(Schedule::new("0 0 30 2 *", "UTC"), Err(Error::Never));
        assert_eq!(Schedule::new("0 0 * * *", "Mars/Olympus"), Err(Error::TimeZone));
    }
}
