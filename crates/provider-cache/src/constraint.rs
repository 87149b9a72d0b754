//! Provider version constraints.
//!
//! They differ from `required_version` (`versions::Constraint`): `~> 1` excludes 2.0.0, `1.2` is an exact version,
//! and only an exact constraint selects a prerelease.

use std::cmp::Ordering::{self, Equal, Greater, Less};

use versions::Version;

use crate::error::Bypass;

/// Each operator with the comparison results that satisfy it. Longer operators come first.
const OPERATORS: [(&str, &[Ordering]); 7] = [
    ("~>", &[Equal, Greater]),
    (">=", &[Equal, Greater]),
    ("<=", &[Less, Equal]),
    ("!=", &[Less, Greater]),
    (">", &[Greater]),
    ("<", &[Less]),
    ("=", &[Equal]),
];

/// Comparisons that must all hold.
#[derive(Debug, Default)]
pub(crate) struct Constraints(Vec<(&'static [Ordering], Version)>);

impl Constraints {
    pub(crate) fn add(&mut self, text: &str) -> Result<(), Bypass> {
        for term in text.split(',').map(str::trim).filter(|term| !term.is_empty()) {
            let operator = OPERATORS.into_iter().find(|(sign, _)| term.starts_with(sign));
            let (sign, accepted) = operator.unwrap_or(("", &[Equal]));
            let (version, segments) = parse_segments(term[sign.len()..].trim())
                .ok_or_else(|| Bypass::new(format!("unsupported version constraint {text:?}")))?;
            if sign == "~>" {
                let limit = match segments {
                    3 => Version::new(version.major, version.minor.saturating_add(1), 0),
                    _ => Version::new(version.major.saturating_add(1), 0, 0),
                };
                self.0.push((&[Less], limit));
            }
            self.0.push((accepted, version));
        }
        Ok(())
    }

    pub(crate) fn allow(&self, version: &Version) -> bool {
        (version.pre.is_empty() || self.0.iter().any(|(accepted, _)| *accepted == [Equal]))
            && self.0.iter().all(|(accepted, bound)| accepted.contains(&version.cmp(bound)))
    }
}

/// Parses a version, in which omitted segments are zero.
pub(crate) fn parse_version(text: &str) -> Option<Version> {
    parse_segments(text).map(|(version, _)| version)
}

fn parse_segments(text: &str) -> Option<(Version, usize)> {
    let (numbers, suffix) = text.split_at(text.find(['-', '+']).unwrap_or(text.len()));
    let numbers: Vec<u64> = numbers.split('.').map(|number| number.parse().ok()).collect::<Option<_>>()?;
    let [major, minor, patch] = [0, 1, 2].map(|index| numbers.get(index).copied().unwrap_or(0));
    let version = Version::parse(&format!("{major}.{minor}.{patch}{suffix}")).ok()?;
    (numbers.len() <= 3).then_some((version, numbers.len()))
}
