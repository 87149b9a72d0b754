//! The state of an evaluation.

use std::borrow::Cow;
use std::collections::HashMap;

use hcl_reader::Expression;

use crate::files::{Files, MAX_FILE_BYTES};
use crate::report::Report;
use crate::value::{NODE_WEIGHT, Value};

/// The maximum recursion depth across expressions, locals and files.
const MAX_DEPTH: usize = 128;

/// Whether a run may override the defaults of `get_env` and of feature flags.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Overrides {
    /// The defaults apply, which gives the most likely result.
    None,
    /// The values are unknown, so the result holds in any environment.
    Possible,
}

/// The evaluation state shared by all files of one unit.
pub(crate) struct Reader<'f> {
    pub(crate) files: &'f dyn Files,
    pub(crate) report: Report,
    /// The unit's own includes.
    pub(crate) includes: Vec<String>,
    /// The unit's configuration file.
    pub(super) unit: &'f str,
    pub(super) overrides: Overrides,
    /// The results of `read_terragrunt_config`.
    pub(super) configurations: HashMap<String, Value>,
    pub(super) depth: usize,
}

impl<'f> Reader<'f> {
    pub(crate) fn new(files: &'f dyn Files, unit: &'f str, overrides: Overrides) -> Self {
        let (report, includes, configurations) = Default::default();
        Self { files, report, includes, unit, overrides, configurations, depth: 0 }
    }

    pub(super) fn text(&mut self, path: &str) -> Option<Cow<'f, str>> {
        let text = self.report.spend(1024).then(|| self.files.read(path))??;
        (text.len() <= MAX_FILE_BYTES && self.report.spend(text.len() * 4)).then_some(text)
    }

    /// Whether one more expression may be evaluated.
    pub(super) fn step(&mut self) -> bool {
        if self.depth >= MAX_DEPTH {
            self.report.exhaust();
        }
        self.report.spend(NODE_WEIGHT * 2)
    }
}

pub(super) enum Local<'a> {
    Pending(&'a Expression<'a>),
    Evaluated(Value),
}

/// The names and paths that one file's expressions see.
pub(super) struct Scope<'a, 'f> {
    pub(super) reader: &'a mut Reader<'f>,
    /// Terraform's functions resolve paths from this file's directory.
    pub(super) file: &'a str,
    /// Terragrunt's functions resolve paths from here. In an included file, it is the including file's directory.
    pub(super) directory: &'a str,
    /// The label and file of each include. An included file lists itself.
    pub(super) includes: Vec<(&'a str, Option<String>)>,
    pub(super) locals: HashMap<&'a str, Local<'a>>,
    /// `include`, `values` and `feature`, or the variables of a template.
    pub(super) globals: HashMap<&'a str, Value>,
    /// Loop variables, innermost last.
    pub(super) bound: Vec<(&'a str, Value)>,
}

impl<'a, 'f> Scope<'a, 'f> {
    pub(super) fn new(reader: &'a mut Reader<'f>, file: &'a str, directory: &'a str) -> Self {
        let (includes, locals, globals, bound) = Default::default();
        Self { reader, file, directory, includes, locals, globals, bound }
    }

    /// Charges a value's weight to the budget. Returns an unknown value if the budget is exhausted.
    pub(super) fn charged(&mut self, value: Value) -> Value {
        if self.reader.report.spend(value.weight()) { value } else { Value::Unknown }
    }

    /// Records the paths in a value that escapes the analysis.
    pub(super) fn record_paths(&mut self, value: &Value) {
        if self.reader.report.spend(value.weight()) {
            self.reader.report.record_paths(value, self.file);
        }
    }
}
