//! Parses and evaluates version constraints.

use std::fmt;
use std::str::FromStr;

use semver::{Prerelease, Version};
use serde::{Deserialize, Serialize};

/// A version constraint, such as `1.11.4`, `~> 1.11` or `>= 1.9, < 2.0`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Constraint {
    text: String,
    /// The conditions, all of which must match.
    parts: Vec<Part>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Part {
    operator: Operator,
    version: Version,
    /// The number of version components given. `~>` allows only the last to increase.
    written: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Operator {
    Exactly,
    Not,
    Above,
    AtLeast,
    Below,
    AtMost,
    /// `~>`
    Pessimistic,
}

/// Operator tokens, with longer tokens before their prefixes.
const OPERATORS: [(&str, Operator); 7] = [
    ("~>", Operator::Pessimistic),
    ("!=", Operator::Not),
    (">=", Operator::AtLeast),
    ("<=", Operator::AtMost),
    (">", Operator::Above),
    ("<", Operator::Below),
    ("=", Operator::Exactly),
];

/// An invalid version constraint.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{what}: {help}")]
pub struct BadConstraint {
    /// A description of the problem.
    pub what: String,
    /// A suggested fix.
    pub help: String,
}

impl BadConstraint {
    fn new(what: impl Into<String>, help: impl Into<String>) -> Self {
        Self { what: what.into(), help: help.into() }
    }
}

impl Constraint {
    /// Returns the pinned version, if the constraint is exact.
    pub fn exact(&self) -> Option<&Version> {
        let exact = self.parts.iter().find(|part| part.operator == Operator::Exactly)?;
        Some(&exact.version).filter(|version| self.allows(version))
    }

    /// Whether `version` satisfies the constraint.
    pub fn allows(&self, version: &Version) -> bool {
        self.parts.iter().all(|part| part.allows(version))
    }
}

impl Part {
    fn allows(&self, version: &Version) -> bool {
        let (order, wanted) = (version.cmp_precedence(&self.version), &self.version);
        let numbers = |version: &Version| [version.major, version.minor, version.patch];
        // A pre-release satisfies only a constraint that names a pre-release of the same version.
        let comparable =
            version.pre.is_empty() || !wanted.pre.is_empty() && numbers(version) == numbers(wanted);
        match self.operator {
            Operator::Exactly => order.is_eq(),
            Operator::Not => order.is_ne(),
            Operator::Above => comparable && order.is_gt(),
            Operator::AtLeast => comparable && order.is_ge(),
            Operator::Below => comparable && order.is_lt(),
            Operator::AtMost => comparable && order.is_le(),
            Operator::Pessimistic => {
                let fixed = self.written - 1;
                comparable && order.is_ge() && numbers(version)[..fixed] == numbers(wanted)[..fixed]
            }
        }
    }
}

impl From<&Version> for Constraint {
    fn from(version: &Version) -> Self {
        let part = Part { operator: Operator::Exactly, version: version.clone(), written: 3 };
        Self { text: version.to_string(), parts: vec![part] }
    }
}

impl FromStr for Constraint {
    type Err = BadConstraint;

    fn from_str(text: &str) -> Result<Self, BadConstraint> {
        let parts = text.split(',').map(part).collect::<Result<_, _>>()?;
        Ok(Self { text: text.trim().to_owned(), parts })
    }
}

impl TryFrom<String> for Constraint {
    type Error = BadConstraint;

    fn try_from(text: String) -> Result<Self, BadConstraint> {
        text.parse()
    }
}

impl From<Constraint> for String {
    fn from(constraint: Constraint) -> Self {
        constraint.text
    }
}

impl fmt::Display for Constraint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text)
    }
}

fn part(text: &str) -> Result<Part, BadConstraint> {
    let text = text.trim();
    let named = OPERATORS.into_iter().find_map(|(sign, operator)| Some((text.strip_prefix(sign)?, operator)));
    let (number, operator) = named.unwrap_or((text, Operator::Exactly));
    let number = number.trim();
    if number == "latest" {
        return Err(BadConstraint::new(
            "\"latest\" changes with every release",
            "write a minimum, such as \">= 1.11\"; the newest installed version that matches is used",
        ));
    }
    let (version, written) = version(number).ok_or_else(|| {
        BadConstraint::new("not a version", "write \"1.11.4\", or \"~> 1.11\" for 1.11 and later")
    })?;
    if operator == Operator::Exactly && written < 3 {
        let Version { major, minor, patch, .. } = version;
        let all =
            if written == 2 { format!("\"~> {major}.{minor}.0\"") } else { format!("\"~> {major}.0\"") };
        return Err(BadConstraint::new(
            "not a complete version",
            format!("write \"{major}.{minor}.{patch}\" for that version, or {all} for all with that prefix"),
        ));
    }
    Ok(Part { operator, version, written })
}

/// Parses a version with one to three components, and returns their count. Missing components are zero.
fn version(text: &str) -> Option<(Version, usize)> {
    let text = text.strip_prefix('v').unwrap_or(text);
    let (core, pre) = match text.split_once('-') {
        Some((core, pre)) => (core, Prerelease::new(pre).ok().filter(|pre| !pre.is_empty())?),
        None => (text, Prerelease::EMPTY),
    };
    let number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse().ok())?;
    let numbers = core.split('.').map(number).collect::<Option<Vec<u64>>>()?;
    let at = |place: usize| numbers.get(place).copied().unwrap_or(0);
    let version = Version { pre, ..Version::new(at(0), at(1), at(2)) };
    (1..=3).contains(&numbers.len()).then_some((version, numbers.len()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "these are tests")]

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn constraints_match_terraform_semantics() {
        let table = [
            ("1.11.4", "1.11.4", "1.11.3 1.11.5 1.11.4-rc1"),
            ("= 1.11.4", "1.11.4", "1.11.5"),
            ("v1.11.4", "1.11.4", "1.11.5"),
            ("~> 1.11", "1.11.0 1.11.4 1.12.0", "1.10.9 2.0.0 1.12.0-beta1"),
            ("~> 1.11.2", "1.11.2 1.11.9", "1.11.1 1.12.0"),
            ("~> 1", "1.0.0 1.9.0 2.0.0", "0.15.5"),
            (">= 1.9, < 2", "1.9.0 1.99.0", "1.8.9 2.0.0"),
            ("> 1.9.0, != 1.9.2", "1.9.1 1.9.3", "1.9.0 1.9.2"),
            ("<= 1.5.7", "1.5.7 0.12.0", "1.5.8 1.5.7-rc1"),
            ("1.12.0-rc1", "1.12.0-rc1", "1.12.0 1.12.0-rc2"),
            (">= 1.12.0-beta1", "1.12.0-rc1 1.12.0 1.13.0", "1.12.0-alpha1 1.13.0-rc1"),
        ];
        for (constraint, allowed, refused) in table {
            let parsed: Constraint = constraint.parse().unwrap();
            for (versions, allows) in [(allowed, true), (refused, false)] {
                for version in versions.split(' ') {
                    assert_eq!(parsed.allows(&version.parse().unwrap()), allows, "{constraint}: {version}");
                }
            }
        }
    }

    #[test]
    fn invalid_constraints_suggest_fix() {
        for (text, help) in [
            ("1.11", "write \"1.11.0\" for that version, or \"~> 1.11.0\" for all with that prefix"),
            ("1", "\"~> 1.0\""),
            ("latest", ">= 1.11"),
            ("", "write \"1.11.4\""),
            ("~>", "write \"1.11.4\""),
            ("1.2.3.4", "write \"1.11.4\""),
            ("1.11.4,", "write \"1.11.4\""),
            ("^1.11", "write \"1.11.4\""),
            ("1.11.4-", "write \"1.11.4\""),
        ] {
            let error = text.parse::<Constraint>().unwrap_err();
            assert!(error.help.contains(help), "{text}: {error}");
        }
    }

    #[test]
    fn exact_requires_pinned_version() {
        let exact = |text: &str| text.parse::<Constraint>().unwrap().exact().map(Version::to_string);
        assert_eq!(exact("1.11.4").as_deref(), Some("1.11.4"));
        assert_eq!(exact(">= 1.0, = 1.11.4").as_deref(), Some("1.11.4"));
        assert_eq!(exact("~> 1.11.4"), None);
        assert_eq!(exact("1.11.4, != 1.11.4"), None);
    }

    #[test]
    fn serialization_preserves_original_text() {
        let constraint: Constraint = " ~> 1.11 ".parse().unwrap();
        let json = serde_json::to_string(&constraint).unwrap();
        assert_eq!(json, "\"~> 1.11\"");
        assert_eq!(serde_json::from_str::<Constraint>(&json).unwrap(), constraint);
        serde_json::from_str::<Constraint>("\"1.11\"").unwrap_err();
    }

    proptest! {
        #[test]
        fn arbitrary_input_never_panics(text in "[-~><=!, .0-9a-z]{0,20}") {
            let _ = text.parse::<Constraint>();
        }

        #[test]
        fn exact_constraint_allows_only_its_version(a in (0u64..4, 0u64..4, 0u64..4), b in (0u64..4, 0u64..4, 0u64..4)) {
            let [a, b] = [a, b].map(|(major, minor, patch)| Version::new(major, minor, patch));
            prop_assert_eq!(Constraint::from(&a).allows(&b), a == b);
        }
    }
}
