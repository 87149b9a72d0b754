//! What a check said. It may come from a pull request's code, so interfaces show all of it as text.

use std::fmt;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The text and the findings of a check.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "CheckReport")]
pub struct Report {
    /// Its text.
    pub summary: Summary,
    /// Its findings, worst first.
    pub findings: Vec<Finding>,
    /// How many findings were left out.
    pub more: usize,
}

impl Report {
    /// Whether it found an error or a warning.
    pub fn has_problems(&self) -> bool {
        self.findings.iter().any(|finding| finding.level != Level::Note)
    }
}

/// What a check said about the whole run. Every part may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "CheckSummary")]
pub struct Summary {
    /// One line.
    pub line: String,
    /// The rest of the text, and the last lines of a hook that failed.
    pub text: String,
    /// An HTTP or HTTPS page with more.
    pub url: Option<String>,
}

impl Summary {
    /// Whether the check said nothing.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// One thing that a check found.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "CheckFinding")]
pub struct Finding {
    /// How serious the tool considers it.
    pub level: Level,
    /// Where it is, if that is a file of the configuration.
    pub place: Option<Place>,
    /// The tool's name for the rule. It may be empty.
    pub rule: String,
    /// One line.
    pub message: String,
    /// Further lines. It may be empty.
    pub text: String,
    /// An HTTP or HTTPS page about it.
    pub url: Option<String>,
}

impl Finding {
    /// A finding with only a message.
    pub const fn new(level: Level, message: String) -> Self {
        Self { level, place: None, rule: String::new(), message, text: String::new(), url: None }
    }
}

/// How serious a finding is, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "FindingLevel")]
pub enum Level {
    /// A serious problem.
    Error,
    /// A problem.
    Warning,
    /// Information.
    Note,
}

impl Level {
    /// Every level, worst first.
    pub const ALL: [Self; 3] = [Self::Error, Self::Warning, Self::Note];

    /// The noun for one finding of this level.
    pub const fn words(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warning => "warning",
            Self::Note => "note",
        }
    }
}

/// A place in the configuration. It displays as `PATH:LINE`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "FindingPlace")]
pub struct Place {
    /// A file, relative to the root of the repository or the upload.
    pub path: String,
    /// The line, from 1.
    pub line: Option<u32>,
}

impl Place {
    /// The forge's page of this line. `files` is the URL of the commit's files, from `vcs_types::Site::files_url`.
    pub fn url(&self, files: &str) -> String {
        const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_');
        let anchor = self.line.map(|line| format!("#L{line}")).unwrap_or_default();
        format!("{files}/{}{anchor}", utf8_percent_encode(&self.path, ESCAPED))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.path)?;
        self.line.map_or(Ok(()), |line| write!(f, ":{line}"))
    }
}
