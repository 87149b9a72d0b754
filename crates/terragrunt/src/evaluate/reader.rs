//! The state of an evaluation.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};

use hcl_eval::Value;

use crate::files::{Files, MAX_FILE_BYTES};
use crate::report::Report;
use crate::unit::Input;

/// Whether a run may override the defaults of `get_env` and of feature flags.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Overrides {
    /// The defaults apply, which gives the most likely result.
    None,
    /// Environment variables are unknown, but feature flags have their defaults.
    Environment,
    /// The values are unknown, so the result holds in any environment.
    Possible,
}

/// The evaluation state shared by all files of one unit.
pub(crate) struct Reader<'f> {
    pub(crate) files: &'f dyn Files,
    pub(crate) report: Report,
    /// The unit's own includes.
    pub(crate) includes: Vec<String>,
    /// The `values` that stacks give to generated directories.
    pub(crate) values: HashMap<String, Value>,
    /// The inputs that evaluation has used.
    pub(crate) inputs: BTreeSet<Input>,
    /// The variables that `get_env` has read without a default.
    pub(crate) required_variables: BTreeSet<String>,
    /// If set, all inputs except the listed ones get some known value.
    pub(crate) only_unknown: Option<&'f [Input]>,
    /// The unit's configuration file.
    pub(super) unit: &'f str,
    pub(super) overrides: Overrides,
    /// The results of `read_terragrunt_config`.
    pub(crate) configurations: HashMap<String, Value>,
}

impl<'f> Reader<'f> {
    pub(crate) fn new(files: &'f dyn Files, unit: &'f str, overrides: Overrides) -> Self {
        let (report, includes, values, inputs, required_variables, configurations) = Default::default();
        let only_unknown = None;
        Self {
            files,
            report,
            includes,
            values,
            inputs,
            required_variables,
            only_unknown,
            unit,
            overrides,
            configurations,
        }
    }

    /// Records the use of an input, and returns its value.
    pub(super) fn input(&mut self, input: Input, default: Option<&Value>) -> Value {
        let value = match (self.only_unknown, default) {
            (Some(unknown), _) if unknown.contains(&input) => Value::Unknown,
            (_, Some(default)) if self.overrides == Overrides::None => default.clone(),
            (Some(_), _) => Value::text("example"),
            (None, _) => Value::Unknown,
        };
        self.inputs.insert(input);
        value
    }

    pub(super) fn text(&mut self, path: &str) -> Option<Cow<'f, str>> {
        let text = self.report.spend(1024).then(|| self.files.read(path))??;
        (text.len() <= MAX_FILE_BYTES && self.report.spend(text.len() * 4)).then_some(text)
    }
}

/// The paths that one file's functions see.
pub(super) struct Scope<'a, 'f> {
    pub(super) reader: &'a mut Reader<'f>,
    /// Terraform's functions resolve paths from this file's directory.
    pub(super) file: &'a str,
    /// Terragrunt's functions resolve paths from here. In an included file, it is the including file's directory.
    pub(super) directory: &'a str,
    /// The label and file of each include. An included file lists itself.
    pub(super) includes: Vec<(&'a str, Option<String>)>,
}

impl<'a, 'f> Scope<'a, 'f> {
    pub(super) fn new(reader: &'a mut Reader<'f>, file: &'a str, directory: &'a str) -> Self {
        Self { reader, file, directory, includes: Vec::new() }
    }

    /// Records the paths in a value that is passed to code that is not evaluated.
    pub(super) fn record_paths(&mut self, value: &Value) {
        if self.reader.report.spend(value.weight()) {
            self.reader.report.record_paths(value, self.file);
        }
    }
}
