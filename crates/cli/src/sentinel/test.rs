//! `signalbox sentinel test`.

use std::num::NonZeroUsize;

use sentinel::set::Files as _;
use sentinel::testing::{Status, TestOptions, TestReport, run_tests};

use super::local::{self, CliFiles, CliHost};
use crate::args::sentinel::TestArgs;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::paint::{self, Paint};
use crate::terminal;

pub(super) fn run(args: &TestArgs, output: Output) -> Result<Exit, Failure> {
    let mut paths: Vec<String> = args.paths.iter().filter_map(|path| CliFiles.resolve("", path)).collect();
    if paths.is_empty() {
        paths.push(String::new());
    }
    let limits = local::limits(Some(args.timeout));
    let threads = args.max_concurrency.map_or_else(local::processors, NonZeroUsize::get);
    let options = TestOptions { run: args.run.clone(), limits, threads };
    let report = run_tests(&CliFiles, &paths, &options, &CliHost::new(&args.http_host, limits))?;
    // A CI job that tests nothing must not pass.
    if report.policies.is_empty() {
        return Err(no_tests_error(args));
    }
    if output.json {
        output.document(&report.json(), false)?;
    } else {
        output.print(&painted(&terminal::text(&report.text(args.verbose)), output.paint))?;
        output.note(&summary(&report));
    }
    Ok(if report.passed() { Exit::Success } else { Exit::Errored })
}

fn no_tests_error(args: &TestArgs) -> Failure {
    match &args.run {
        Some(pattern) => Failure::usage(
            format!("no policy and no case matches `{pattern}`"),
            "a pattern is for names of policies, and after a / for names of cases, both without their endings",
        ),
        None => Failure::usage(
            format!("there is no policy in {}", args.paths.first().map_or("this directory", String::as_str)),
            "policies are files that end with .sentinel; name a folder of them, or one of them",
        ),
    }
}

/// Colours the status labels, which start lines indented by at most two spaces.
fn painted(text: &str, paint: Paint) -> String {
    let styles = [
        (Status::Pass, paint::GOOD),
        (Status::Fail, paint::BAD),
        (Status::Error, paint::BAD),
        (Status::None, paint::FAINT),
    ];
    let line = |line: &str| {
        let (indent, rest) = line.split_at(if line.starts_with("  ") { 2 } else { 0 });
        for (status, style) in styles {
            if let Some(rest) = rest.strip_prefix(status.label()).filter(|rest| rest.starts_with(" - ")) {
                return format!("{indent}{}{rest}\n", paint.with(style, status.label()));
            }
        }
        format!("{line}\n")
    };
    text.lines().map(line).collect()
}

fn summary(report: &TestReport) -> String {
    let cases = || report.policies.iter().flat_map(|policy| &policy.cases);
    let count = |status| cases().filter(|case| case.status == status).count();
    let (passed, failed, errored) = (count(Status::Pass), count(Status::Fail), count(Status::Error));
    let mut words = match cases().count() {
        0 => "no test cases found in test/POLICY/*.hcl next to POLICY.sentinel".to_owned(),
        _ => format!("{passed} passed, {failed} failed"),
    };
    if errored > 0 {
        words.push_str(&format!(", {errored} could not be run"));
    }
    let untested = report.policies.iter().filter(|policy| policy.status() == Status::None).count();
    if untested > 0 && cases().next().is_some() {
        words.push_str(&format!("; {untested} of the policies had no cases in test/POLICY/"));
    }
    format!("{words} ({:.1} ms)", report.duration.as_secs_f64() * 1000.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_status_labels_are_coloured() {
        let text = "FAIL - p.sentinel\n  PASS - test/p/a.hcl\n      PASS - printed\nPASSED\n";
        let coloured = painted(text, Paint::new(true));
        assert_eq!(coloured.matches("\u{1b}[0m").count(), 2, "{coloured:?}");
        assert_eq!(painted(text, Paint::new(false)), text);
    }
}
