//! The `version` import, which follows Terraform's rules for versions and constraints.

use std::cmp::Ordering;

use semver::Prerelease;

use super::{Call, Functions, Methods};
use crate::data::show::excerpt_of;
use crate::data::{Data, DataMap, Key};
use crate::error::Error;
use crate::value::{Map, Receiver, Value};

pub(super) const FUNCTIONS: Functions =
    &[(&["new"], |call| call.with_one(|call, text| Ok(version(call, text)?.object())))];

pub(super) const METHODS: Methods = &[
    (&["compare", "cmp"], |call, this| {
        call.with_one(|call, other| Ok(Value::Int(order(call, this, other)? as i64)))
    }),
    (&["equals", "eq"], |call, this| compare(call, this, Ordering::is_eq)),
    (&["greater_than", "gt"], |call, this| compare(call, this, Ordering::is_gt)),
    (&["greater_than_or_equals", "gte"], |call, this| compare(call, this, Ordering::is_ge)),
    (&["less_than", "lt"], |call, this| compare(call, this, Ordering::is_lt)),
    (&["less_than_or_equals", "lte"], |call, this| compare(call, this, Ordering::is_le)),
    (&["satisfies", "sat"], |call, this| call.with_one(|call, all| satisfies_all(call, this, all))),
];

/// The maximum length of a version string.
const MAX_LENGTH: usize = 4096;

/// A version: numbers, a pre-release, metadata. Missing numbers count as zero.
#[derive(Debug, Clone)]
struct Version {
    numbers: Vec<u64>,
    /// The number of explicit segments, which determines the meaning of `~>`.
    written: usize,
    prerelease: String,
    /// The pre-release's sort key, without leading zeros, which Terraform allows but SemVer does not.
    order: Prerelease,
    metadata: String,
}

impl Version {
    fn parse(text: &str) -> Option<Version> {
        if text.len() > MAX_LENGTH {
            return None;
        }
        let text = text.strip_prefix('v').unwrap_or(text);
        let (text, metadata) = text.split_once('+').unwrap_or((text, ""));
        let letter = |c: char| !c.is_ascii_digit() && c != '.';
        let (core, prerelease) = match text.find(letter) {
            Some(at) => (&text[..at], text[at..].strip_prefix('-').unwrap_or(&text[at..])),
            None => (text, ""),
        };
        let identifiers = |text: &str| {
            text.split('.')
                .all(|part| !part.is_empty() && part.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-'))
        };
        let dangling = text.ends_with('-') || (!metadata.is_empty() && !identifiers(metadata));
        if dangling {
            return None;
        }
        let mut numbers = core.split('.').map(|part| part.parse().ok()).collect::<Option<Vec<u64>>>()?;
        let written = numbers.len();
        while numbers.len() < 3 {
            numbers.push(0);
        }
        let order = Prerelease::new(&without_leading_zeros(prerelease)).ok()?;
        let (prerelease, metadata) = (prerelease.to_owned(), metadata.to_owned());
        Some(Version { numbers, written, prerelease, order, metadata })
    }

    fn text(&self) -> String {
        let numbers: Vec<String> = self.numbers.iter().map(u64::to_string).collect();
        let mut text = numbers.join(".");
        if !self.prerelease.is_empty() {
            text.push('-');
            text.push_str(&self.prerelease);
        }
        if !self.metadata.is_empty() {
            text.push('+');
            text.push_str(&self.metadata);
        }
        text
    }

    fn number(&self, at: usize) -> u64 {
        self.numbers.get(at).copied().unwrap_or(0)
    }

    fn same_numbers(&self, other: &Version) -> bool {
        let length = self.numbers.len().max(other.numbers.len());
        (0..length).all(|at| self.number(at) == other.number(at))
    }

    /// Compares versions, ignoring build metadata.
    fn compare(&self, other: &Version) -> Ordering {
        let length = self.numbers.len().max(other.numbers.len());
        (0..length)
            .map(|at| self.number(at).cmp(&other.number(at)))
            .find(|order| order.is_ne())
            .unwrap_or_else(|| self.order.cmp(&other.order))
    }

    fn object(&self) -> Value {
        let number = |at| i64::try_from(self.number(at)).map_or(Data::Undefined, Data::Int);
        let entries = [
            ("major", number(0)),
            ("metadata", self.metadata.as_str().into()),
            ("minor", number(1)),
            ("patch", number(2)),
            ("prerelease", self.prerelease.as_str().into()),
            ("version", self.text().into()),
        ];
        let entries = entries.into_iter().map(|(name, data)| (Key::from(name), data)).collect();
        Value::Map(Map::object(DataMap::new(entries), Receiver::Version))
    }
}

fn without_leading_zeros(prerelease: &str) -> String {
    let parts = prerelease.split('.').map(|part| {
        let is_number = !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
        let rest = part.trim_start_matches('0');
        match rest {
            _ if !is_number => part,
            "" => "0",
            rest => rest,
        }
    });
    parts.collect::<Vec<_>>().join(".")
}

/// A version from text or from a version object.
fn version(call: &Call<'_, '_>, value: &Value) -> Result<Version, Error> {
    let text = match value {
        Value::Map(map) => match map.get_name(b"version") {
            Some(Value::Str(text)) => text,
            _ => return Err(call.type_error("a version", value)),
        },
        other => call.string(other)?,
    };
    call.eval.meter.read(text.len())?;
    let parsed = text.as_str().and_then(Version::parse);
    parsed.ok_or_else(|| {
        call.error(format!(
            "was given `{}`, which is not a version",
            excerpt_of(&text.to_text_within(MAX_LENGTH))
        ))
    })
}

fn order(call: &Call<'_, '_>, this: &Map, other: &Value) -> Result<Ordering, Error> {
    Ok(version(call, &Value::Map(this.clone()))?.compare(&version(call, other)?))
}

fn compare(call: &Call<'_, '_>, this: &Map, holds: fn(Ordering) -> bool) -> Result<Value, Error> {
    call.with_one(|call, other| Ok(Value::Bool(holds(order(call, this, other)?))))
}

fn satisfies_all(call: &Call<'_, '_>, this: &Map, constraints: &Value) -> Result<Value, Error> {
    let this = version(call, &Value::Map(this.clone()))?;
    for constraint in call.text(constraints)?.split(',') {
        // Charge one step per segment.
        call.eval.meter.steps(1 + this.numbers.len())?;
        if !satisfies(call, &this, constraint.trim())? {
            return Ok(Value::Bool(false));
        }
    }
    Ok(Value::Bool(true))
}

fn satisfies(call: &Call<'_, '_>, version: &Version, constraint: &str) -> Result<bool, Error> {
    let at = constraint.find(|c: char| !matches!(c, '=' | '!' | '<' | '>' | '~')).unwrap_or(constraint.len());
    let (operator, text) = constraint.split_at(at);
    let wanted = Version::parse(text.trim()).ok_or_else(|| {
        call.error(format!("was given `{}`, which is not a constraint", excerpt_of(constraint)))
    })?;
    let order = version.compare(&wanted);
    // A pre-release satisfies only a constraint that names a pre-release of the same version.
    let comparable = match (version.prerelease.is_empty(), wanted.prerelease.is_empty()) {
        (false, false) => version.same_numbers(&wanted),
        (false, true) => false,
        (true, _) => true,
    };
    Ok(match operator {
        "" | "=" => order.is_eq(),
        "!=" => order.is_ne(),
        ">" => comparable && order.is_gt(),
        "<" => comparable && order.is_lt(),
        ">=" => comparable && order.is_ge(),
        "<=" => comparable && order.is_le(),
        "~>" => {
            let last = wanted.written - 1;
            let released = wanted.prerelease.is_empty() || !version.prerelease.is_empty();
            comparable
                && released
                && order.is_ge()
                && (0..last).all(|at| version.number(at) == wanted.number(at))
                && version.number(last) >= wanted.number(last)
        }
        other => {
            return Err(call.error(format!("does not know the operator `{}`", excerpt_of(other))));
        }
    })
}
