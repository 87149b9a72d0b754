//! An error or a warning, as runs store it.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An error or a warning of Terraform, a provider or a hook.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Diagnostic {
    /// Whether it is an error.
    pub severity: Severity,
    /// Such as `No value for required variable`.
    pub summary: String,
    /// The first paragraph of its explanation, or the end of a script's output.
    pub detail: Option<String>,
    /// The resource instance that it is about.
    pub address: Option<String>,
    /// Its place in the code.
    pub location: Option<Location>,
}

/// How serious a diagnostic is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "DiagnosticSeverity")]
pub enum Severity {
    /// The command fails.
    Error,
    /// The command continues.
    Warning,
}

/// A line of the code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DiagnosticLocation")]
pub struct Location {
    /// The path from the root module, or a description such as `<value for var.size>`.
    pub file: String,
    /// The line's number, from 1.
    pub line: u32,
    /// The enclosing block, such as `resource "a" "b"`.
    pub block: Option<String>,
}

impl Diagnostic {
    /// An error that has only a summary.
    pub fn error(summary: impl Into<String>) -> Self {
        Self {
            severity: Severity::Error,
            summary: summary.into(),
            detail: None,
            address: None,
            location: None,
        }
    }
}

/// The summary and the place, on one line.
impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)?;
        if let Some(address) = &self.address {
            write!(f, ", with {address}")?;
        }
        let Some(location) = &self.location else { return Ok(()) };
        write!(f, ", on {location}")?;
        location.block.as_ref().map_or(Ok(()), |block| write!(f, ", in {block}"))
    }
}

/// Such as `main.tf line 3`.
impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} line {}", self.file, self.line)
    }
}
