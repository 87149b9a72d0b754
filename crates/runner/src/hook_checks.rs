//! Describes how each hook of an execution ended, without I/O. Whether it failed depends only on its exit status.

use checks::{Check, Report, Source, Summary, Verdict};
use diagnostics::mark;
use executor::{ExecutionResult, Outcome, StepEnd, StepResult};

use crate::hook_reports::Reports;
use crate::steps;

const LAST_LINES: usize = 30;

/// Whether any hook was started.
pub fn has_hooks(result: &ExecutionResult) -> bool {
    result.steps.iter().any(|step| step.started_at.is_some() && steps::hook_of(&step.name).is_some())
}

/// A check for each hook that was started. `log` is the end of the stage's log. The reports still need masking and tidying.
pub fn of(result: &ExecutionResult, mut reports: Reports, log: &str) -> Vec<Check> {
    let started = result.steps.iter().filter(|step| step.started_at.is_some());
    let checks = started.filter_map(|step| {
        let (point, name) = steps::hook_of(&step.name)?;
        let read = reports.remove(&step.name).unwrap_or_else(|| Ok(Report::default()));
        let has_problems = read.as_ref().map_or(true, Report::has_problems);
        let mut report = read.unwrap_or_else(|why| {
            let mut note = Report::default();
            note.summary.line = format!("The report is not shown: {why}");
            note
        });
        let verdict = match failure(result, step) {
            None if has_problems => Verdict::Warned,
            None => Verdict::Passed,
            Some(_) if result.interrupted && step.ended != StepEnd::TimeLimit => Verdict::Unfinished,
            Some(why) => {
                explain(&mut report, why, step, &last_lines(log, &step.name));
                Verdict::Failed
            }
        };
        let when = Some(point.as_str().to_owned());
        Some(Check {
            source: Source::Hook,
            name: name.to_owned(),
            when,
            result: verdict,
            enforcement: None,
            report,
        })
    });
    checks.collect()
}

/// A hook also fails if it changes the plan, or exports something invalid.
fn failure(result: &ExecutionResult, step: &StepResult) -> Option<String> {
    match (&step.ended, &result.outcome) {
        (StepEnd::Exited { code: 0 }, Outcome::Failed { step: failed, why })
            if failed
                .strip_prefix(&step.name)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with(' ')) =>
        {
            Some(why.clone())
        }
        (StepEnd::Exited { code: 0 }, _) => None,
        (StepEnd::Exited { code }, _) => Some(format!("It exited with {code}")),
        (StepEnd::Signaled { signal }, _) => Some(format!("It was ended by signal {signal}")),
        (StepEnd::TimeLimit, _) => Some("It reached its time limit".to_owned()),
        (StepEnd::NotStarted { why }, _) => Some(why.clone()),
    }
}

/// Adds the hook's last lines to its report, which may not be about the failure.
fn explain(report: &mut Report, why: String, step: &StepResult, lines: &[&str]) {
    let has_exited = step.exit_code().is_some_and(|code| code != 0);
    let last = lines.iter().rfind(|line| text::without_colours(line).contains(char::is_alphanumeric));
    let Summary { line, text, .. } = &mut report.summary;
    let has_summary = !line.is_empty() || !text.trim().is_empty();
    let cause = match last {
        _ if !has_exited => why,
        _ if has_summary => String::new(),
        // A program without a report usually says why in its last line.
        Some(last) if report.findings.is_empty() => (*last).to_owned(),
        None if !report.findings.is_empty() => String::new(),
        _ => why,
    };
    for part in [cause, lines.join("\n")] {
        if !text.contains(part.trim()) {
            *text = format!("{}\n{part}", text.trim_end());
        }
    }
}

/// The end of a step's output. Its start is missing from `log` if the output is long.
fn last_lines<'a>(log: &'a str, step: &str) -> Vec<&'a str> {
    let output = log.rsplit_once(&mark::line(&mark::running(step))).map_or(log, |(_, output)| output);
    let lines = Vec::from_iter(output.lines().take_while(|line| !mark::is_own(line)));
    lines[lines.len().saturating_sub(LAST_LINES)..].to_vec()
}

#[cfg(test)]
mod tests {
    use checks::{Finding, Level};
    use jiff::Timestamp;

    use super::*;
    use crate::Ended;

    const STEP: &str = "after_plan hook lint";

    fn check(
        ended: StepEnd,
        report: Option<Result<Report, String>>,
        output: &str,
    ) -> (Verdict, String, String) {
        let step = |name: &str, ended| StepResult {
            name: name.to_owned(),
            ended,
            started_at: Some(Timestamp::UNIX_EPOCH),
            duration_ms: 0,
            user_cpu_ms: 0,
            system_cpu_ms: 0,
            peak_memory_bytes: 0,
        };
        let others = ["terraform plan", "after_plan hook lint (exports)", "after_apply hook of the unit"];
        let steps =
            others.map(|name| step(name, StepEnd::Exited { code: 0 })).into_iter().chain([step(STEP, ended)]);
        let empty = Ended::never_started(Timestamp::UNIX_EPOCH).result().unwrap().clone();
        let result = ExecutionResult { steps: steps.collect(), interrupted: false, ..empty };
        let log =
            format!("Plan: 1 to add\nsignalbox: running {STEP}\n{output}signalbox: {STEP} ended\nlater\n");
        let reports = report.map(|report| (STEP.to_owned(), report)).into_iter().collect();
        let [check] = &of(&result, reports, &log)[..] else { panic!("one hook") };
        let summary = check.report.clone().tidied().summary;
        (check.result, summary.line, summary.text)
    }

    #[test]
    fn only_the_exit_status_fails_a_hook() {
        let found =
            Report { findings: vec![Finding::new(Level::Error, "open".to_owned())], ..Report::default() };
        let verdict = |code, report| check(StepEnd::Exited { code }, report, "").0;
        assert_eq!(verdict(0, None), Verdict::Passed);
        assert_eq!(verdict(0, Some(Ok(found))), Verdict::Warned);
        assert_eq!(verdict(0, Some(Err("it is a symbolic link".to_owned()))), Verdict::Warned);
        assert_eq!(verdict(1, Some(Ok(Report::of_text("all is well".to_owned())))), Verdict::Failed);
    }

    #[test]
    fn failure_shows_its_own_last_lines() {
        let findings = vec![Finding::new(Level::Warning, "unused".to_owned())];
        let found = || Some(Ok(Report { findings: findings.clone(), ..Report::default() }));
        let mine = || Some(Ok(Report::of_text("mine".to_owned())));
        let failed = || StepEnd::Exited { code: 3 };
        for (ended, report, output, line, text) in [
            (failed(), None, "one\nno tags\n╵\n", "no tags", "one\nno tags\n╵"),
            (failed(), Some(Ok(Report::default())), "no tags\n", "no tags", ""),
            (failed(), None, "", "It exited with 3", ""),
            (failed(), mine(), "crash\n", "mine", "crash"),
            (failed(), mine(), "mine\n", "mine", ""),
            (StepEnd::TimeLimit, mine(), "", "mine", "It reached its time limit"),
            (failed(), found(), "crash\n", "It exited with 3", "crash"),
            (failed(), found(), "", "", ""),
            (
                failed(),
                Some(Err("it is odd".to_owned())),
                "crash\n",
                "The report is not shown: it is odd",
                "crash",
            ),
            (StepEnd::TimeLimit, None, "waiting\n", "It reached its time limit", "waiting"),
        ] {
            assert_eq!(check(ended, report, output), (Verdict::Failed, line.to_owned(), text.to_owned()));
        }
    }
}
