//! Config errors and warnings.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use serde::ser::{Serialize, SerializeStruct, Serializer};

use crate::source::Location;
use crate::sources::Sources;

/// The severity of a diagnostic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// The configuration can't be used.
    Error,
    /// The configuration is usable, but probably does not do what was intended.
    Warning,
}

impl Severity {
    /// Returns the lowercase name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warning => "warning",
        }
    }
}

/// A diagnostic code. The names are stable, so scripts may match on them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Code {
    /// The config file can't be read.
    Unreadable,
    /// The config file is not UTF-8.
    InvalidUtf8,
    /// Invalid HCL. The rest of the file was not checked.
    Syntax,
    /// An attribute that the enclosing block does not support.
    UnknownAttribute,
    /// A block that the enclosing block does not support.
    UnknownBlock,
    /// A block written as an attribute, or the other way round.
    WrongForm,
    /// A block has too many or too few labels.
    WrongLabels,
    /// A required attribute or block is missing.
    Missing,
    /// An item is defined, set or listed twice.
    Duplicate,
    /// A value has the wrong type.
    WrongType,
    /// A value has the correct type, but is invalid.
    InvalidValue,
    /// A number cannot be represented exactly.
    NumberPrecision,
    /// A reference to an undefined user, team or other block.
    UnknownReference,
    /// A path is not a directory.
    NotADirectory,
    /// An environment variable that runs are not allowed to set.
    ForbiddenEnvironment,
    /// An unbound name, usually an unquoted string.
    UndefinedVariable,
    /// A call of an unknown function.
    UnknownFunction,
    /// A function call with invalid arguments.
    InvalidCall,
    /// `env("…")` of a variable that is not set.
    MissingEnvironment,
    /// `file("…")` of a file that can't be read.
    UnreadableFile,
    /// An expression that is unsupported or cannot be evaluated.
    InvalidExpression,
    /// A valid setting that has no effect.
    NoEffect,
    /// The owners team is missing or empty.
    NoOwner,
    /// A secret is used where it would be visible.
    ExposedSecret,
    /// A valid setting that is probably unintended.
    Suspicious,
    /// Further diagnostics were omitted.
    TooMany,
}

impl Code {
    /// The stable name, as in `error[unknown-attribute]`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Unreadable => "unreadable",
            Self::InvalidUtf8 => "invalid-utf8",
            Self::Syntax => "syntax",
            Self::UnknownAttribute => "unknown-attribute",
            Self::UnknownBlock => "unknown-block",
            Self::WrongForm => "wrong-form",
            Self::WrongLabels => "wrong-labels",
            Self::Missing => "missing",
            Self::Duplicate => "duplicate",
            Self::WrongType => "wrong-type",
            Self::InvalidValue => "invalid-value",
            Self::NumberPrecision => "number-precision",
            Self::UnknownReference => "unknown-reference",
            Self::NotADirectory => "not-a-directory",
            Self::ForbiddenEnvironment => "forbidden-environment",
            Self::UndefinedVariable => "undefined-variable",
            Self::UnknownFunction => "unknown-function",
            Self::InvalidCall => "invalid-call",
            Self::MissingEnvironment => "missing-environment",
            Self::UnreadableFile => "unreadable-file",
            Self::InvalidExpression => "invalid-expression",
            Self::NoEffect => "no-effect",
            Self::NoOwner => "no-owner",
            Self::ExposedSecret => "exposed-secret",
            Self::Suspicious => "suspicious",
            Self::TooMany => "too-many",
        }
    }
}

/// A secondary location of a diagnostic, such as the first of two definitions.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct Related {
    /// The file, if it differs from the diagnostic's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The location in the file.
    pub location: Location,
    /// The label shown at the location.
    pub label: String,
}

/// An error or warning. Serializes as an object with `code`, `severity`, `file`, `line`, `column`, `span`, `message`,
/// `label`, `help` and `related`. Without a location, `line`, `column` and `span` are null.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diagnostic {
    /// The diagnostic code.
    pub code: Code,
    /// Error or warning.
    pub severity: Severity,
    /// The config file as the caller named it, or the path from there to an included file.
    pub file: String,
    /// The primary location. `None` for an unreadable file and for [`Code::TooMany`].
    pub location: Option<Location>,
    /// A one-line message. Never contains a sensitive value, or one read from the environment or a file.
    pub message: String,
    /// The label shown at the primary location. May be empty.
    pub label: String,
    /// The suggested fix.
    pub help: Option<String>,
    /// Secondary locations.
    pub related: Vec<Related>,
}

impl Serialize for Diagnostic {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let place = self.location.as_ref();
        let mut fields = serializer.serialize_struct("Diagnostic", 10)?;
        fields.serialize_field("code", &self.code)?;
        fields.serialize_field("severity", &self.severity)?;
        fields.serialize_field("file", &self.file)?;
        fields.serialize_field("line", &place.map(|place| place.line))?;
        fields.serialize_field("column", &place.map(|place| place.column))?;
        fields.serialize_field("span", &place.map(|place| &place.span))?;
        fields.serialize_field("message", &self.message)?;
        fields.serialize_field("label", &self.label)?;
        fields.serialize_field("help", &self.help)?;
        fields.serialize_field("related", &self.related)?;
        fields.end()
    }
}

/// Formats the diagnostic as one log line, without a source snippet.
impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.file)?;
        if let Some(place) = &self.location {
            write!(f, ":{}:{}", place.line, place.column)?;
        }
        write!(f, ": {}[{}]: {}", self.severity.as_str(), self.code.as_str(), self.message)?;
        if let Some(help) = &self.help {
            write!(f, "; {help}")?;
        }
        Ok(())
    }
}

/// Error and warning counts.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Counts {
    errors: usize,
    warnings: usize,
}

impl Counts {
    /// Increments the count for `severity`, and returns the new count.
    pub(crate) fn add(&mut self, severity: Severity) -> usize {
        let count = match severity {
            Severity::Error => &mut self.errors,
            Severity::Warning => &mut self.warnings,
        };
        *count += 1;
        *count
    }

    pub(crate) const fn of(self, severity: Severity) -> usize {
        match severity {
            Severity::Error => self.errors,
            Severity::Warning => self.warnings,
        }
    }
}

/// A configuration's diagnostics, in source order. Holds the first 1,000 of each severity, followed by a count of those
/// omitted.
///
/// [`render`](Self::render) formats them like rustc, `Display` prints one line each, and `Serialize` produces a list.
#[derive(Debug, Clone)]
pub struct Diagnostics {
    pub(crate) sources: Arc<Sources>,
    pub(crate) included: Vec<PathBuf>,
    pub(crate) findings: Vec<Diagnostic>,
    /// The totals, including omitted diagnostics.
    pub(crate) found: Counts,
}

impl Diagnostics {
    /// Iterates over the diagnostics in source order.
    pub fn iter(&self) -> std::slice::Iter<'_, Diagnostic> {
        self.findings.iter()
    }

    /// The absolute paths of the files that `include` matched. They may hold secrets even if they were rejected.
    pub fn included_files(&self) -> &[PathBuf] {
        &self.included
    }

    /// Returns the number of diagnostics, excluding omitted ones.
    pub fn len(&self) -> usize {
        self.findings.len()
    }

    /// Whether there are no diagnostics.
    pub fn is_empty(&self) -> bool {
        self.findings.is_empty()
    }

    /// Returns the number of diagnostics with `severity`, including omitted ones.
    pub fn count(&self, severity: Severity) -> usize {
        self.found.of(severity)
    }
}

impl<'a> IntoIterator for &'a Diagnostics {
    type Item = &'a Diagnostic;
    type IntoIter = std::slice::Iter<'a, Diagnostic>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl Serialize for Diagnostics {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.findings.serialize(serializer)
    }
}

impl fmt::Display for Diagnostics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, finding) in self.findings.iter().enumerate() {
            write!(f, "{}{finding}", if index == 0 { "" } else { "\n" })?;
        }
        Ok(())
    }
}

impl std::error::Error for Diagnostics {}
