//! Run variables that reach terraform as HCL text: expressions, numbers beyond 64 bits, and `-var` arguments.
//!
//! A step of the plan writes them to a `.tfvars` file, once the configuration is there to say how each argument is read.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use lifecycle::StageError;
use serde::{Deserialize, Serialize};
use source_fetch::{Declaration, FetchReport};

use super::literal::check_expression;
use crate::run_files::{read_json, write_private_text};

/// The name of the step, and the argument of this program that runs it.
pub(crate) const WRITE_STEP: &str = "write-variables";

/// A variable value for Terraform to evaluate.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Unevaluated {
    /// A single HCL expression.
    pub(crate) expression: String,
    /// The text of the `-var` argument that it came from. It replaces `expression` if the variable has a type.
    pub(crate) argument: Option<String>,
    /// Whether it came from `-var`, which fails for a variable that is not declared.
    #[serde(default)]
    pub(crate) must_be_declared: bool,
}

/// The input of the step. Holds secrets.
#[derive(Serialize, Deserialize)]
pub(crate) struct WriteRequest {
    /// The [`FetchReport`], which has the declarations.
    pub(crate) report: PathBuf,
    pub(crate) values: BTreeMap<String, Unevaluated>,
    /// The file to write.
    pub(crate) file: PathBuf,
}

/// Runs the step that writes a run's `.tfvars` file, for the JSON request in a file.
pub fn run_write_variables(request: &Path) -> ExitCode {
    match write(request) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(io::stderr(), "Error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn write(path: &Path) -> Result<(), StageError> {
    let missing = |path: &Path| StageError::Permanent(format!("{} is missing", path.display()));
    let request: WriteRequest = read_json(path)?.ok_or_else(|| missing(path))?;
    let report: FetchReport = read_json(&request.report)?.ok_or_else(|| missing(&request.report))?;
    write_private_text(
        &request.file,
        &tfvars(&request.values, &report.variables).map_err(StageError::Permanent)?,
    )
}

pub(super) fn undeclared<'a>(name: &str, declared: impl Iterator<Item = &'a str>) -> String {
    let near = text::nearest(name, declared)
        .map(|near| format!("did you mean {near}? Otherwise, "))
        .unwrap_or_default();
    format!(
        "--var sets {}, but the root module declares no such variable; {near}remove it, or add a `variable` block",
        text::escaped(name)
    )
}

fn tfvars(
    values: &BTreeMap<String, Unevaluated>,
    declared: &BTreeMap<String, Declaration>,
) -> Result<String, String> {
    let assignments = values.iter().map(|(name, value)| {
        if value.must_be_declared && !declared.contains_key(name) {
            return Err(undeclared(name, declared.keys().map(String::as_str)));
        }
        let text = match (&value.argument, declared.get(name).and_then(|declared| declared.is_primitive)) {
            (Some(argument), Some(true)) => &hcl_reader::quoted(argument),
            (Some(argument), Some(false)) => argument,
            _ => &value.expression,
        };
        // Only a single expression may go between the parentheses.
        check_expression(text).map_err(|why| format!("the value of {name} {why}"))?;
        // The newline terminates a trailing comment or heredoc.
        Ok(format!("{name} = ({text}\n)\n"))
    });
    assignments.collect()
}
