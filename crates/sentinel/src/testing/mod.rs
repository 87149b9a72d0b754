//! The test runner: `test/<policy>/*.{hcl,json}` beside `<policy>.sentinel`.

mod report;

use std::collections::{HashMap, HashSet};
use std::io;
use std::time::{Duration, Instant};

use regex::Regex;

use crate::data::Data;
use crate::error::{Error, ErrorKind};
use crate::host::Host;
use crate::language::eval::Trace;
use crate::limits::Limits;
use crate::policy::{Outcome, evaluate};
use crate::set::Sources;
use crate::set::threads::parallel_map;
use crate::set::unknown_params;
use crate::set::{Files, folder, read_text};

/// The status of a test case, or of all of a policy's cases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// All assertions passed.
    Pass,
    /// An assertion failed.
    Fail,
    /// An error prevented the case from completing.
    Error,
    /// A policy without cases.
    None,
}

impl Status {
    /// The label used in reports: `PASS`, `FAIL`, `ERROR` or `?`.
    pub fn label(self) -> &'static str {
        match self {
            Status::Pass => "PASS",
            Status::Fail => "FAIL",
            Status::Error => "ERROR",
            Status::None => "?",
        }
    }
}

/// A failed assertion.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Mismatch {
    /// The rule.
    pub rule: String,
    /// The expected value.
    pub expected: Data,
    /// The actual value, or `None` if the rule was not evaluated.
    pub actual: Option<Data>,
}

/// The result of a test case.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct CaseReport {
    /// The path of the test case file.
    pub path: String,
    /// The case's status.
    pub status: Status,
    /// Errors from loading or evaluating the case.
    pub errors: Vec<Error>,
    /// The failed assertions.
    pub mismatches: Vec<Mismatch>,
    /// The trace, when the policy was run.
    pub trace: Option<Trace>,
    /// Whether the policy passed, or `None` after an error.
    pub result: Option<bool>,
    /// Warnings about the case's configuration.
    pub warnings: Vec<String>,
    /// Whether the configuration uses the pre-0.16 format.
    pub legacy: bool,
    /// The elapsed time.
    pub duration: Duration,
}

/// The test results for one policy.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct PolicyReport {
    /// The path of the policy file.
    pub path: String,
    /// Errors that are not specific to a case.
    pub errors: Vec<Error>,
    /// The cases, sorted by name.
    pub cases: Vec<CaseReport>,
}

impl PolicyReport {
    /// The worst status of the cases.
    pub fn status(&self) -> Status {
        let is = |status| self.cases.iter().any(|case| case.status == status);
        if !self.errors.is_empty() || is(Status::Error) {
            Status::Error
        } else if is(Status::Fail) {
            Status::Fail
        } else if self.cases.is_empty() {
            Status::None
        } else {
            Status::Pass
        }
    }
}

/// The result of a test run.
#[derive(Debug, Clone, Default)]
pub struct TestReport {
    /// The policies, in the order in which they were found.
    pub policies: Vec<PolicyReport>,
    /// The elapsed time.
    pub duration: Duration,
}

impl TestReport {
    /// Whether nothing failed. A policy without cases does not fail.
    pub fn passed(&self) -> bool {
        self.policies.iter().all(|policy| matches!(policy.status(), Status::Pass | Status::None))
    }
}

/// Options for [`run_tests`].
#[derive(Default)]
pub struct TestOptions {
    /// The `-run` filter: a policy pattern, optionally followed by `/` and a case pattern.
    pub run: Option<String>,
    /// The resource limits per case.
    pub limits: Limits,
    /// The maximum number of concurrent cases. 0 is treated as 1.
    pub threads: usize,
}

/// Runs the tests for `paths`, which are policy files or directories of `.sentinel` files.
pub fn run_tests(
    files: &dyn Files,
    paths: &[String],
    options: &TestOptions,
    host: &dyn Host,
) -> Result<TestReport, Error> {
    let start = Instant::now();
    let filter = Filter::new(options.run.as_deref())?;
    let sources = Sources::new(files);
    let (mut policies, mut cases) = (Vec::new(), Vec::new());
    let mut seen = HashSet::new();
    for path in paths {
        for policy in policies_at(files, path)? {
            // The paths may include both a directory and a policy inside it.
            if filter.policy(name_of(&policy)) && seen.insert(policy.clone()) {
                let mut report = PolicyReport { path: policy, errors: Vec::new(), cases: Vec::new() };
                match cases_of(files, &report.path, &filter) {
                    // Skip a policy whose cases were all filtered out, instead of reporting "no test files".
                    Ok(found) if found.is_empty() && filter.case.is_some() => continue,
                    Ok(found) => cases.extend(found.into_iter().map(|case| (policies.len(), case))),
                    Err(error) => report.errors.push(error),
                }
                policies.push(report);
            }
        }
    }
    let reports = parallel_map(options.threads, cases.len(), |at| {
        let (policy, case) = &cases[at];
        run_case(&sources, &policies[*policy].path, case, options.limits, host)
    });
    for ((policy, _), report) in cases.iter().zip(reports) {
        policies[*policy].cases.push(report);
    }
    Ok(TestReport { policies, duration: start.elapsed() })
}

struct Filter {
    policy: Option<Regex>,
    case: Option<Regex>,
}

impl Filter {
    fn new(pattern: Option<&str>) -> Result<Filter, Error> {
        let regex = |text: &str| {
            let built = crate::language::regexp::translate(text)
                .and_then(|text| Regex::new(&text).map_err(|error| error.to_string()))
                // The last line holds the message; earlier lines show the position.
                .map_err(|error| error.lines().last().unwrap_or_default().replacen("error: ", "", 1));
            built.map_err(|why| {
                Error::new(ErrorKind::Config, format!("`{text}` is not a regular expression: {why}"))
            })
        };
        let (policy, case) = match pattern {
            None => (None, None),
            Some(pattern) => match pattern.split_once('/') {
                Some((policy, case)) => (Some(regex(policy)?), Some(regex(case)?)),
                None => (Some(regex(pattern)?), None),
            },
        };
        Ok(Filter { policy, case })
    }

    fn policy(&self, name: &str) -> bool {
        self.policy.as_ref().is_none_or(|regex| regex.is_match(name))
    }

    fn case(&self, name: &str) -> bool {
        self.case.as_ref().is_none_or(|regex| regex.is_match(name))
    }
}

fn name_of(path: &str) -> &str {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.rsplit_once('.').map_or(name, |(stem, _)| stem)
}

fn policies_at(files: &dyn Files, path: &str) -> Result<Vec<String>, Error> {
    if path.ends_with(".sentinel") {
        // Check that the file is readable, because a policy without cases is never compiled.
        read_text(files, path)?;
        return Ok(vec![path.to_owned()]);
    }
    let names = files
        .list(path)
        .map_err(|error| Error::new(ErrorKind::File, format!("cannot list `{path}`: {error}")))?;
    let join = |name: &String| if path.is_empty() { name.clone() } else { format!("{path}/{name}") };
    Ok(names.iter().filter(|name| name.ends_with(".sentinel")).map(join).collect())
}

/// Lists the policy's test case files that match the filter.
fn cases_of(files: &dyn Files, policy: &str, filter: &Filter) -> Result<Vec<String>, Error> {
    let parts = [folder(policy), "test", name_of(policy)];
    let cases_in = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/");
    let names = match files.list(&cases_in) {
        Ok(names) => names,
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
            Vec::new()
        }
        Err(error) => {
            return Err(Error::new(ErrorKind::File, format!("cannot list `{cases_in}`: {error}")));
        }
    };
    let is_case = |name: &String| name.ends_with(".hcl") || name.ends_with(".json");
    let wanted = names.iter().filter(|name| is_case(name) && filter.case(name_of(name)));
    Ok(wanted.map(|name| format!("{cases_in}/{name}")).collect())
}

/// Runs one case.
pub fn run_case(
    sources: &Sources<'_>,
    policy: &str,
    case: &str,
    limits: Limits,
    host: &dyn Host,
) -> CaseReport {
    let start = Instant::now();
    let mut report = CaseReport {
        path: case.to_owned(),
        status: Status::Error,
        errors: Vec::new(),
        mismatches: Vec::new(),
        trace: None,
        result: None,
        warnings: Vec::new(),
        legacy: false,
        duration: Duration::ZERO,
    };
    if let Err(error) = try_case(sources, policy, case, limits, host, &mut report) {
        report.errors.push(error);
    }
    report.duration = start.elapsed();
    report
}

fn try_case(
    sources: &Sources<'_>,
    policy: &str,
    case: &str,
    limits: Limits,
    host: &dyn Host,
    report: &mut CaseReport,
) -> Result<(), Error> {
    let config = crate::set::read_config(sources.files(), case)?;
    report.warnings.clone_from(&config.warnings);
    report.warnings.extend(config.unknown_settings());
    report.legacy = config.legacy;
    let unit = sources.compile_path(policy)?;
    let environment = sources.environment(&config, folder(case));
    // Only warn about unknown parameters, because many published test cases set them.
    let given = config.params.iter().map(|(name, _)| name.as_str());
    report.warnings.extend(unknown_params(&unit, given).iter().map(|error| error.message().to_owned()));
    let params: HashMap<String, Data> = config.params.iter().cloned().collect();
    let evaluation = evaluate(&unit, &environment, &params, limits, host);
    report.status = Status::Pass;
    let main = match &evaluation.outcome {
        Outcome::Passed(value) | Outcome::Failed(value) => Some(value.clone()),
        Outcome::Undefined(_) => Some(Data::Undefined),
        Outcome::Errored(error) => {
            report.errors.push(error.clone());
            report.status = Status::Error;
            None
        }
    };
    report.result = match &evaluation.outcome {
        Outcome::Errored(_) => None,
        outcome => Some(outcome.passed()),
    };
    // A case without assertions expects the policy to pass.
    let expected = config.test.unwrap_or_default();
    if expected.is_empty() && report.result == Some(false) {
        report.status = Status::Fail;
        let (rule, expected) = ("main".to_owned(), Data::Bool(true));
        report.mismatches.push(Mismatch { rule, expected, actual: main.clone() });
    }
    for (rule, expected) in expected {
        let actual = match rule.as_str() {
            "main" => main.clone(),
            name => evaluation.trace.rule(name).cloned(),
        };
        if report.status != Status::Error && !actual.as_ref().is_some_and(|actual| actual.same(&expected)) {
            report.status = Status::Fail;
            report.mismatches.push(Mismatch { rule, expected, actual });
        }
    }
    if report.status == Status::Fail
        && let Some(error) = evaluation.outcome.error()
    {
        report.errors.push(error.clone());
    }
    report.trace = Some(evaluation.trace);
    Ok(())
}
