//! Human-readable times and durations.

use std::time::Duration;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};

/// The start of a period: a time, a UTC date, or an age such as `7d`.
///
/// # Errors
/// The forms that are accepted.
pub fn period_start(text: &str, now: Timestamp) -> Result<Timestamp, &'static str> {
    bound(text, now, Some)
}

/// Like [`period_start`], for the first moment after a period. A date belongs to the period.
///
/// # Errors
/// The forms that are accepted.
pub fn period_end(text: &str, now: Timestamp) -> Result<Timestamp, &'static str> {
    bound(text, now, |day| day.tomorrow().ok())
}

fn bound(text: &str, now: Timestamp, shift: fn(Date) -> Option<Date>) -> Result<Timestamp, &'static str> {
    let date = || shift(Date::strptime("%F", text).ok()?)?.to_zoned_datetime(TimeZone::UTC).ok();
    let age = || now.to_zoned_datetime(TimeZone::UTC).checked_sub(text.parse::<Span>().ok()?.abs()).ok();
    let time = text.parse().ok().or_else(|| Some(date().or_else(age)?.timestamp()));
    time.ok_or("expected a time such as 2026-03-01T08:00:00Z, a date, or an age such as 7d")
}

/// Formats a duration: `7s`, `1m05s`, `2h03m`, `3d04h`.
pub fn took(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let (minutes, hours, days) = (seconds / 60, seconds / 3600, seconds / 86_400);
    match seconds {
        0..60 => format!("{seconds}s"),
        60..3600 => format!("{minutes}m{:02}s", seconds % 60),
        3600..86_400 => format!("{hours}h{:02}m", minutes % 60),
        _ => format!("{days}d{:02}h", hours % 24),
    }
}

/// Formats a relative time: `just now`, `42s ago`, `3m ago`, `5h ago`, `12d ago`. Future times are `just now`, to
/// tolerate clock skew.
pub fn ago(then: Timestamp, now: Timestamp) -> String {
    let seconds = between(then, now).as_secs();
    match seconds {
        0..5 => "just now".to_owned(),
        5..60 => format!("{seconds}s ago"),
        60..3600 => format!("{}m ago", seconds / 60),
        3600..172_800 => format!("{}h ago", seconds / 3600),
        _ => format!("{}d ago", seconds / 86_400),
    }
}

/// Returns the duration between two timestamps, saturating at zero.
pub fn between(from: Timestamp, to: Timestamp) -> Duration {
    Duration::try_from(to.duration_since(from)).unwrap_or_default()
}

/// Formats a timestamp in UTC: `2026-01-02 03:04:05 UTC`.
pub fn exact(at: Timestamp) -> String {
    at.strftime("%Y-%m-%d %H:%M:%S UTC").to_string()
}

/// Formats a timestamp in UTC, followed by its relative time.
pub fn exact_and_ago(at: Timestamp, now: Timestamp) -> String {
    format!("{} ({})", exact(at), ago(at, now))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn period_includes_its_last_day() {
        let now = "2026-03-10T12:00:00Z".parse().unwrap();
        for (text, start, end) in [
            ("2026-12-31", "2026-12-31T00:00:00Z", "2027-01-01T00:00:00Z"),
            ("2026-03-01T08:00:00+01:00", "2026-03-01T07:00:00Z", "2026-03-01T07:00:00Z"),
            ("7d", "2026-03-03T12:00:00Z", "2026-03-03T12:00:00Z"),
        ] {
            assert_eq!(period_start(text, now), Ok(start.parse().unwrap()));
            assert_eq!(period_end(text, now), Ok(end.parse().unwrap()));
        }
        for text in ["2026-03-01T08:00:00", "2026-02-30", "9999-12-31", "yesterday", "19000y", ""] {
            assert!(period_end(text, now).is_err(), "{text}");
        }
    }

    #[test]
    fn durations_have_two_units_at_most() {
        let table = [
            (0, "0s"),
            (59, "59s"),
            (60, "1m00s"),
            (65, "1m05s"),
            (3599, "59m59s"),
            (3600, "1h00m"),
            (7_380, "2h03m"),
            (86_399, "23h59m"),
            (86_400, "1d00h"),
            (273_600, "3d04h"),
        ];
        for (seconds, shown) in table {
            assert_eq!(took(Duration::from_millis(seconds * 1000 + 999)), shown);
        }
    }

    #[test]
    fn formats_relative_times() {
        let now = Timestamp::from_second(10_000_000).unwrap();
        let table = [
            (-30, "just now"),
            (4, "just now"),
            (5, "5s ago"),
            (59, "59s ago"),
            (60, "1m ago"),
            (3599, "59m ago"),
            (3600, "1h ago"),
            (172_799, "47h ago"),
            (172_800, "2d ago"),
            (1_036_800, "12d ago"),
        ];
        for (seconds, shown) in table {
            let then = Timestamp::from_second(10_000_000 - seconds).unwrap();
            assert_eq!(ago(then, now), shown, "{seconds}");
        }
    }

    #[test]
    fn formats_timestamps_in_utc() {
        let at: Timestamp = "2026-01-02T05:04:05.6+02:00".parse().unwrap();
        assert_eq!(exact(at), "2026-01-02 03:04:05 UTC");
    }
}
