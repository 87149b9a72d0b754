//! Provider version constraints.
//!
//! They differ from `required_version` (`versions::Constraint`): `~> 1` excludes 2.0.0, `1.2` is an exact version,
//! and only an exact constraint selects a prerelease.

use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::collections::BTreeMap;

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

/// How a lock file orders the terms with the same version.
const LOCK_FILE_ORDER: [&str; 7] = [">", ">=", "", "~>", "<=", "<", "!="];

/// Comparisons that must all hold.
#[derive(Debug, Default)]
pub(crate) struct Constraints {
    comparisons: Vec<(&'static [Ordering], Version)>,
    /// The terms as a lock file spells them, by their place in it.
    terms: BTreeMap<(Version, Option<usize>, bool), String>,
}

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
                self.comparisons.push((&[Less], limit));
            }
            let is_short = sign == "~>" && segments < 3;
            let text = version.to_string();
            let text = if is_short {
                text.replacen(
                    &format!("{}.{}.0", version.major, version.minor),
                    &format!("{}.{}", version.major, version.minor),
                    1,
                )
            } else {
                text
            };
            let sign = if sign == "=" { "" } else { sign };
            let rank = LOCK_FILE_ORDER.iter().position(|other| *other == sign);
            self.terms
                .insert((version.clone(), rank, is_short), format!("{sign} {text}").trim_start().to_owned());
            self.comparisons.push((accepted, version));
        }
        Ok(())
    }

    /// The only spelling that the engine accepts in a lock file. `None` without constraints.
    pub(crate) fn normalized(&self) -> Option<String> {
        self.terms.values().cloned().reduce(|all, term| format!("{all}, {term}"))
    }

    pub(crate) fn allow(&self, version: &Version) -> bool {
        (version.pre.is_empty() || self.comparisons.iter().any(|(accepted, _)| *accepted == [Equal]))
            && self.comparisons.iter().all(|(accepted, bound)| accepted.contains(&version.cmp(bound)))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constraints_are_spelled_as_in_a_lock_file() {
        let mut constraints = Constraints::default();
        assert_eq!(constraints.normalized(), None);
        for text in ["< 7, ~>6", "= 6.1, >= 6.0", "~> 6.0.0, >=6.0.0, != 5.9.1-rc1"] {
            constraints.add(text).unwrap();
        }
        assert_eq!(
            constraints.normalized().unwrap(),
            "!= 5.9.1-rc1, >= 6.0.0, ~> 6.0.0, ~> 6.0, 6.1.0, < 7.0.0"
        );
    }
}
