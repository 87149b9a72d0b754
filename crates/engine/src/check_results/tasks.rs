//! A run task's result as a check.

use checks::{Check, Enforcement, Report, Source, Summary, Verdict};
use lifecycle::State;
use store::{Run, TaskResult, TaskStatus};

/// `None` for a task whose stage the run has not reached.
pub(super) fn check(run: &Run, task: &TaskResult, outcomes: Report) -> Option<Check> {
    let is_due = run.state == State::Tasks(task.stage);
    let result = match task.status {
        TaskStatus::Pending if task.heard_at.is_none() && !is_due => return None,
        TaskStatus::Pending | TaskStatus::Running if is_due => Verdict::Running,
        TaskStatus::Pending | TaskStatus::Running => Verdict::Unfinished,
        TaskStatus::Passed if !outcomes.has_problems() => Verdict::Passed,
        TaskStatus::Failed | TaskStatus::Errored if task.is_mandatory => Verdict::Failed,
        TaskStatus::Passed | TaskStatus::Failed | TaskStatus::Errored => Verdict::Warned,
    };
    let summary = Summary { line: String::new(), text: task.message.clone(), url: task.details.clone() };
    Some(Check {
        source: Source::Task,
        name: task.task_name.clone(),
        when: Some(task.stage.as_str().to_owned()),
        result,
        enforcement: Some(if task.is_mandatory { Enforcement::Mandatory } else { Enforcement::Advisory }),
        report: Report { summary, ..outcomes }.tidied(),
    })
}
