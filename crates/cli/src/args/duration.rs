//! Parses durations as the config file does: `30s`, `1m30s`, `1.5h`.

use std::time::Duration;

use jiff::SignedDuration;

/// Go's maximum, so that deadlines cannot overflow.
const MAX: SignedDuration = SignedDuration::from_nanos(i64::MAX);

/// Parses a positive duration.
pub(super) fn parse(text: &str) -> Result<Duration, String> {
    match text.parse::<SignedDuration>() {
        Ok(duration) if duration.is_positive() && duration <= MAX => Ok(duration.unsigned_abs()),
        _ => Err("write a positive duration, such as 30s, 5m or 1m30s".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_positive_durations() {
        for (text, millis) in [
            ("30s", 30_000),
            ("5m", 300_000),
            ("1m30s", 90_000),
            ("1.5h", 5_400_000),
            ("0.5s", 500),
            ("100ms", 100),
        ] {
            assert_eq!(parse(text), Ok(Duration::from_millis(millis)), "{text}");
        }
        for text in ["", "5", "0s", "-5s", "5x", "s", "5m ago", "1e9s", "99999999h", "1..5s"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
