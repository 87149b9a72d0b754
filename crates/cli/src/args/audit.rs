//! The arguments of `signalbox audit`.

use clap::Args;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};

#[derive(Debug, Clone, Args)]
pub(crate) struct AuditArgs {
    /// Only entries from this time on: 2026-03-01T08:00:00Z, a UTC date, or an age such as 12h or 7d
    #[arg(long, value_name = "TIME", value_parser = |text: &str| since(text, Timestamp::now()))]
    pub(crate) since: Option<Timestamp>,
    /// Only entries after the one with this cursor, to continue an earlier export
    #[arg(long, value_name = "CURSOR")]
    pub(crate) after: Option<String>,
}

fn since(text: &str, now: Timestamp) -> Result<Timestamp, &'static str> {
    let date = || Date::strptime("%F", text).ok()?.to_zoned_datetime(TimeZone::UTC).ok();
    let age = || now.to_zoned_datetime(TimeZone::UTC).checked_sub(text.parse::<Span>().ok()?.abs()).ok();
    let time = text.parse().ok().or_else(|| Some(date().or_else(age)?.timestamp()));
    time.ok_or("expected a time such as 2026-03-01T08:00:00Z, a date, or an age such as 7d")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn since_accepts_time_date_or_age() {
        let now = "2026-03-10T12:00:00Z".parse().unwrap();
        for (text, expected) in [
            ("2026-03-01T08:00:00+01:00", Some("2026-03-01T07:00:00Z")),
            ("2026-03-01", Some("2026-03-01T00:00:00Z")),
            ("7d", Some("2026-03-03T12:00:00Z")),
            ("1h30m", Some("2026-03-10T10:30:00Z")),
            ("2026-03-01T08:00:00", None),
            ("yesterday", None),
            ("19000y", None),
            ("", None),
        ] {
            assert_eq!(since(text, now).ok().map(|time| time.to_string()).as_deref(), expected, "{text}");
        }
    }
}
