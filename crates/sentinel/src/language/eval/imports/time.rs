//! The `time` import: the current time, and parsing and comparison of timestamps.

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use super::{Call, Functions, Methods};
use crate::data::{Data, DataMap, Key};
use crate::error::Error;
use crate::language::eval::Interpreter;
use crate::value::{Map, Receiver, Value, ops};

pub(super) const FUNCTIONS: Functions =
    &[(&["load"], |call| call.with_one(|call, value| Ok(time_arg(call, value)?.object())))];

pub(super) const METHODS: Methods = &[
    (&["add"], |call, this| call.with_one(|call, duration| add(call, this, duration))),
    (&["after"], |call, this| compare(call, this, i128::is_positive)),
    (&["before"], |call, this| compare(call, this, i128::is_negative)),
    (&["equal"], |call, this| compare(call, this, |difference| difference == 0)),
    (&["sub"], |call, this| call.with_one(|call, other| sub(call, this, other))),
];

const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
const WEEKDAYS: [&str; 7] = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];

/// Looks up `now` or a duration unit in nanoseconds.
pub(super) fn constant(name: &str, eval: &mut Interpreter<'_>) -> Result<Option<Value>, Error> {
    Ok(Some(Value::Int(match name {
        "now" => return now(eval).map(Some),
        "nanosecond" => 1,
        "microsecond" => 1_000,
        "millisecond" => 1_000_000,
        "second" => 1_000_000_000,
        "minute" => 60_000_000_000,
        "hour" => 3_600_000_000_000,
        _ => return Ok(None),
    })))
}

/// Returns `time.now`, which is constant within an evaluation. Honours the `fixed_time` and `timezone` settings.
fn now(eval: &mut Interpreter<'_>) -> Result<Value, Error> {
    let moment = match &eval.now {
        // Return a copy, so that the policy cannot modify the cached value.
        Some(now) => return ops::duplicate(now, &eval.meter),
        None => match eval.bindings.setting("time", "fixed_time") {
            Some(Data::Int(seconds)) => from_seconds(*seconds),
            Some(Data::Str(text)) => parse(&text.to_text()),
            Some(_) => None,
            None => OffsetTime::new(eval.host.now(), 0),
        },
    };
    let mut moment =
        moment.ok_or_else(|| Error::runtime("the configured time of `time.now` is not a time"))?;
    if let Some(zone) = eval.bindings.setting("time", "timezone") {
        let name = zone.as_str().unwrap_or_default();
        let zone = TimeZone::get(name)
            .map_err(|_| Error::runtime(format!("the configured timezone `{name}` of `time` is unknown")))?;
        let nanoseconds =
            moment.nanoseconds.clamp(Timestamp::MIN.as_nanosecond(), Timestamp::MAX.as_nanosecond());
        let instant = Timestamp::from_nanosecond(nanoseconds).unwrap_or_default();
        let offset = zone.to_offset(instant).seconds();
        moment = OffsetTime::new(moment.nanoseconds, offset)
            .ok_or_else(|| Error::runtime("the configured time of `time.now` is out of range"))?;
    }
    let value = moment.object();
    eval.now = Some(ops::duplicate(&value, &eval.meter)?);
    Ok(value)
}

/// An instant with a UTC offset, whose local year has at most four digits.
///
/// jiff's `Timestamp` cannot represent `9999-12-31T23:59:59Z`, which many services use to mean "never".
struct OffsetTime {
    /// Nanoseconds since the start of 1970 in UTC.
    nanoseconds: i128,
    /// The UTC offset in seconds.
    offset: i32,
    civil: DateTime,
}

const NANOSECONDS: i128 = 1_000_000_000;

impl OffsetTime {
    /// `None` when the year is out of range.
    fn new(nanoseconds: i128, offset: i32) -> Option<OffsetTime> {
        let local = nanoseconds.checked_add(i128::from(offset) * NANOSECONDS)?;
        let since = SignedDuration::try_from_nanos_i128(local)?;
        let civil = DateTime::constant(1970, 1, 1, 0, 0, 0, 0).checked_add(since).ok()?;
        Some(OffsetTime { nanoseconds, offset, civil })
    }

    fn object(&self) -> Value {
        let civil = self.civil;
        let weekday = civil.weekday().to_sunday_zero_offset();
        let sign = if self.offset < 0 { '-' } else { '+' };
        let zone_string = format!("{sign}{:02}:{:02}", self.offset.abs() / 3600, self.offset.abs() / 60 % 60);
        let int = |value: i64| Data::Int(value);
        let unix = self.nanoseconds.div_euclid(NANOSECONDS);
        let entries = [
            ("day", int(civil.day().into())),
            ("hour", int(civil.hour().into())),
            ("minute", int(civil.minute().into())),
            ("month", int(civil.month().into())),
            ("month_name", MONTHS[civil.month() as usize - 1].into()),
            ("second", int(civil.second().into())),
            ("unix", int(unix as i64)),
            ("unix_nano", i64::try_from(self.nanoseconds).map_or(Data::Float(self.nanoseconds as f64), int)),
            ("weekday", int(weekday.into())),
            ("weekday_name", WEEKDAYS[weekday as usize].into()),
            ("year", int(civil.year().into())),
            ("zone", int(self.offset.into())),
            ("zone_string", zone_string.into()),
        ];
        let entries = entries.into_iter().map(|(name, data)| (Key::from(name), data)).collect();
        Value::Map(Map::object(DataMap::new(entries), Receiver::Timespace))
    }

    /// Reads a timespace object, which the policy may have modified.
    fn from_object(map: &Map) -> Option<OffsetTime> {
        let nanoseconds = match map.get_name(b"unix_nano") {
            Some(Value::Int(nanoseconds)) => i128::from(nanoseconds),
            // Beyond `i64`, `unix_nano` is a float with microsecond error, so prefer the exact `unix` seconds.
            Some(Value::Float(nanoseconds)) => match map.get_name(b"unix") {
                Some(Value::Int(unix)) => {
                    let (exact, rounded) = (i128::from(unix) * NANOSECONDS, nanoseconds as i128);
                    let rest = rounded.saturating_sub(exact);
                    let same = rest.unsigned_abs() <= 2 * NANOSECONDS.unsigned_abs();
                    if same { exact + rest.clamp(0, NANOSECONDS - 1) } else { rounded }
                }
                _ => nanoseconds as i128,
            },
            _ => return None,
        };
        let offset = match map.get_name(b"zone") {
            Some(Value::Int(zone)) => i32::try_from(zone).ok().filter(|zone| zone.abs() < MAX_OFFSET)?,
            _ => 0,
        };
        OffsetTime::new(nanoseconds, offset)
    }
}

/// The exclusive upper bound of a UTC offset's magnitude, in seconds.
const MAX_OFFSET: i32 = 26 * 3600;

fn from_seconds(seconds: i64) -> Option<OffsetTime> {
    OffsetTime::new(i128::from(seconds) * NANOSECONDS, 0)
}

/// RFC 3339, with `Z` or an offset.
fn parse(text: &str) -> Option<OffsetTime> {
    let (local, offset) = match text.strip_suffix(['Z', 'z']) {
        Some(local) => (local, 0),
        None => {
            let (local, zone) = text.split_at_checked(text.len().checked_sub(6)?)?;
            (local, offset(zone.as_bytes())?)
        }
    };
    let date_and_time = local.len() >= 19 && has_form(&local.as_bytes()[..19], b"0000-00-00T00:00:00");
    let fraction = local.as_bytes().get(19..)?;
    let digits = matches!(fraction, [b'.', digits @ ..] if !digits.is_empty() && digits.iter().all(u8::is_ascii_digit));
    if !date_and_time || !(fraction.is_empty() || digits) {
        return None;
    }
    let civil: DateTime = local.parse().ok()?;
    let since = civil.duration_since(DateTime::constant(1970, 1, 1, 0, 0, 0, 0));
    OffsetTime::new(since.as_nanos() - i128::from(offset) * NANOSECONDS, offset)
}

/// Parses an offset such as `-08:00` into seconds.
fn offset(zone: &[u8]) -> Option<i32> {
    let &[sign, h1, h2, b':', m1, m2] = zone else { return None };
    let number = |tens: u8, ones: u8| {
        (tens.is_ascii_digit() && ones.is_ascii_digit())
            .then(|| i32::from(tens - b'0') * 10 + i32::from(ones - b'0'))
    };
    let (hours, minutes) = (number(h1, h2)?, number(m1, m2)?);
    let seconds = hours * 3600 + minutes * 60;
    match sign {
        _ if hours > 23 || minutes > 59 => None,
        b'-' => Some(-seconds),
        b'+' => Some(seconds),
        _ => None,
    }
}

/// Matches `text` case-insensitively against a template in which `0` is any digit.
fn has_form(text: &[u8], form: &[u8]) -> bool {
    text.len() == form.len()
        && text.iter().zip(form).all(|(byte, form)| match form {
            b'0' => byte.is_ascii_digit(),
            form => byte.eq_ignore_ascii_case(form),
        })
}

/// Parses Unix seconds, an RFC 3339 string or a timespace.
fn time_arg(call: &Call<'_, '_>, value: &Value) -> Result<OffsetTime, Error> {
    if let Value::Str(text) = value {
        call.eval.meter.read(text.len())?;
    }
    let found = match value {
        Value::Int(seconds) => from_seconds(*seconds),
        Value::Float(seconds) if seconds.is_finite() => OffsetTime::new((seconds * 1e9) as i128, 0),
        Value::Float(_) => None,
        Value::Str(text) => parse(&text.to_text()),
        Value::Map(map) => OffsetTime::from_object(map),
        other => return Err(call.type_error("seconds, an RFC 3339 time or a timespace", other)),
    };
    found.ok_or_else(|| {
        call.error(format!("was given {}, which is not a time", crate::value::display::excerpt(value)))
            .note("a time is a number of seconds since 1970 or text like 2006-01-02T15:04:05Z")
    })
}

fn add(call: &Call<'_, '_>, this: &Map, duration: &Value) -> Result<Value, Error> {
    let this = time_arg(call, &Value::Map(this.clone()))?;
    let nanoseconds = match duration {
        Value::Int(nanoseconds) => *nanoseconds,
        // Floats are truncated, per the 0.14.4 release notes.
        Value::Float(nanoseconds) => *nanoseconds as i64,
        other => return Err(call.type_error("a number of nanoseconds", other)),
    };
    let sum = OffsetTime::new(this.nanoseconds + i128::from(nanoseconds), this.offset);
    Ok(sum.ok_or_else(|| call.error("comes to a time that is out of range"))?.object())
}

/// Returns `this - other` in nanoseconds.
fn difference(call: &Call<'_, '_>, this: &Map, other: &Value) -> Result<i128, Error> {
    Ok(time_arg(call, &Value::Map(this.clone()))?.nanoseconds - time_arg(call, other)?.nanoseconds)
}

fn compare(call: &Call<'_, '_>, this: &Map, holds: fn(i128) -> bool) -> Result<Value, Error> {
    call.with_one(|call, other| Ok(Value::Bool(holds(difference(call, this, other)?))))
}

fn sub(call: &Call<'_, '_>, this: &Map, other: &Value) -> Result<Value, Error> {
    let nanoseconds = i64::try_from(difference(call, this, other)?);
    nanoseconds.map(Value::Int).map_err(|_| call.error("comes to a duration that is out of range"))
}
