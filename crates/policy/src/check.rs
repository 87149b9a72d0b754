//! The policy check process. It reads a request file, logs to standard output, and writes a report file.

use std::{
    fs,
    io::{self, Write},
    num::NonZeroUsize,
    path::{Path, PathBuf},
    process::ExitCode,
    sync::Arc,
    time::{Duration, Instant},
};

use serde::{Deserialize, Serialize};

use crate::{
    Input, InputError, Limits, PolicyReport, PolicySet, ReportError, SetReport, SetSettings, render::Part,
};

/// The request format version. No other version can be read.
pub const REQUEST_FORMAT: u32 = 2;

/// The inputs and report path of a policy check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CheckRequest {
    /// The request's format, [`REQUEST_FORMAT`].
    pub format: u32,
    /// The output of `terraform show -json PLAN`.
    pub plan_json: PathBuf,
    /// The run, as policies see it under `input.run`.
    pub run: serde_json::Value,
    /// Further values to mask in the policies' output.
    #[serde(default)]
    pub secrets: Vec<String>,
    /// The policy sets in the order in which they are evaluated.
    pub sets: Vec<SetRequest>,
    /// The number of Sentinel policies to evaluate concurrently.
    #[serde(default = "one_thread")]
    pub threads: NonZeroUsize,
    /// The report's path. The file is created atomically when the check finishes.
    pub report: PathBuf,
}

/// A policy set to be evaluated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetRequest {
    /// The set's name in the configuration.
    pub name: String,
    /// The set's root directory.
    pub path: PathBuf,
    /// The wall-clock limit per policy, in milliseconds. Must be positive.
    #[serde(default = "default_time_limit_ms")]
    pub time_limit_ms: u64,
    /// The set's other settings.
    #[serde(default)]
    pub settings: SetSettings,
}

const fn one_thread() -> NonZeroUsize {
    NonZeroUsize::MIN
}

fn default_time_limit_ms() -> u64 {
    crate::result::millis(Limits::default().time)
}

/// An error that prevents a check from producing a report.
#[derive(Debug, thiserror::Error)]
pub enum CheckError {
    /// A file of the request could not be read.
    #[error("cannot read {path}: {source}")]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The request file is malformed.
    #[error("policy check request {path}: {source}")]
    Malformed {
        /// The request file.
        path: PathBuf,
        /// The underlying JSON error.
        source: serde_json::Error,
    },
    /// The request has an unsupported format version.
    #[error("the policy check request has format {0}, this build reads format {REQUEST_FORMAT}")]
    Format(u32),
    /// The named set has a time limit of zero.
    #[error("the time limit of policy set {0} is 0; give each policy at least 1 ms")]
    ZeroTimeLimit(String),
    /// The plan is not usable.
    #[error("{path}: {source}")]
    Plan {
        /// The path of the plan JSON.
        path: PathBuf,
        /// The validation error.
        source: InputError,
    },
    /// The report could not be written.
    #[error(transparent)]
    Report(#[from] ReportError),
}

impl CheckRequest {
    /// Reads a request file.
    ///
    /// # Errors
    ///
    /// If the file is unreadable or malformed.
    pub fn read(path: &Path) -> Result<Self, CheckError> {
        let bytes =
            fs::read(path).map_err(|source| CheckError::Unreadable { path: path.to_owned(), source })?;
        serde_json::from_slice(&bytes)
            .map_err(|source| CheckError::Malformed { path: path.to_owned(), source })
    }
}

/// Evaluates every policy in the request, without writing the report.
///
/// # Errors
///
/// If the request or its plan is invalid. Errors from loading a set are recorded in the report instead.
pub fn check(request: &CheckRequest) -> Result<PolicyReport, CheckError> {
    check_with_progress(request, &mut |_| ())
}

fn check_with_progress(
    request: &CheckRequest,
    tell: &mut dyn FnMut(Part<'_>),
) -> Result<PolicyReport, CheckError> {
    let started = Instant::now();
    if request.format != REQUEST_FORMAT {
        return Err(CheckError::Format(request.format));
    }
    if let Some(set) = request.sets.iter().find(|set| set.time_limit_ms == 0) {
        return Err(CheckError::ZeroTimeLimit(set.name.clone()));
    }
    let path = &request.plan_json;
    let plan =
        fs::read_to_string(path).map_err(|source| CheckError::Unreadable { path: path.clone(), source })?;
    let input = Input::new(plan, request.run.clone())
        .map(|input| input.with_secrets(request.secrets.clone()))
        .map_err(|source| CheckError::Plan { path: path.clone(), source })?;
    let input = Arc::new(input);
    let sets = request.sets.iter().map(|set| check_set(set, &input, request.threads, tell)).collect();
    let report = PolicyReport::new(sets, started.elapsed());
    tell(Part::Summary(&report));
    Ok(report)
}

fn check_set(
    request: &SetRequest,
    input: &Arc<Input>,
    threads: NonZeroUsize,
    tell: &mut dyn FnMut(Part<'_>),
) -> SetReport {
    let name = request.name.clone();
    let limits = Limits { time: Duration::from_millis(request.time_limit_ms) };
    let (set, error) = match PolicySet::load(&*request.name, &request.path, &request.settings) {
        Ok(set) => (Some(set), None),
        Err(error) => (None, Some(error)),
    };
    let (engine, warnings) = set.as_ref().map(|set| (set.engine(), set.warnings())).unzip();
    let engine = engine.or_else(|| crate::detect_engine(&request.path, &request.settings.policies_path));
    let mut report =
        SetReport { name, engine, error, warnings: warnings.unwrap_or_default(), policies: Vec::new() };
    tell(Part::Set(&report));
    if let Some(set) = set {
        report.policies = set.evaluate_with_progress(input, limits, threads, tell);
    }
    report
}

/// The entry point of `signalbox policy-check REQUEST`. Prints the policy log to standard output, then writes the
/// report. Exits with 0 if a report was written, whatever its outcome. Otherwise prints the error and exits with 1.
pub fn run_check(request: &Path) -> ExitCode {
    match run_request(request) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // A failure to write to standard error cannot be reported.
            let _ = writeln!(io::stderr(), "policy check: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run_request(path: &Path) -> Result<(), CheckError> {
    let request = CheckRequest::read(path)?;
    let mut printed = Ok(());
    // Finish the log first, because the report signals that the check is complete.
    let report = check_with_progress(&request, &mut |part| {
        if printed.is_ok() {
            printed = io::stdout().write_all(part.text().as_bytes()).and_then(|()| io::stdout().flush());
        }
    })?;
    if let Err(error) = printed {
        // The outcome is still valid, and the log can be rendered again from the report.
        let _ = writeln!(io::stderr(), "policy check: the log cannot be written: {error}");
    }
    Ok(report.write(&request.report)?)
}
