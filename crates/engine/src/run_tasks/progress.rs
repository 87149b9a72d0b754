//! Pure decisions on run task retries, timeouts and outcomes.

use std::time::Duration;

use async_util::Backoff;
use jiff::{SignedDuration, Timestamp};
use store::{TaskResult, TaskStatus};

/// How long a task may be silent after the request or its last progress report.
pub(super) const IDLE_TIMEOUT: SignedDuration = SignedDuration::from_mins(10);

/// The limit on a task's total duration.
const TOTAL_TIMEOUT: SignedDuration = SignedDuration::from_hours(1);

/// The maximum number of delivery attempts.
pub(super) const MAX_ATTEMPTS: u32 = 5;
const BACKOFF: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(32) };

/// The next step for one task.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Due {
    /// Send the request.
    Call,
    /// The task has timed out.
    GiveUp,
    /// Wait for a callback or the next retry.
    Wait,
    /// The task has finished.
    Nothing,
}

/// Returns the task's next step. Time before the daemon started listening does not count, since callbacks may have been
/// lost.
pub(super) fn due(result: &TaskResult, hears: Timestamp, now: Timestamp) -> Due {
    let since = |at: Option<Timestamp>| at.map_or(SignedDuration::ZERO, |at| now.duration_since(at));
    let heard = |at: Option<Timestamp>| since(at.map(|at| at.max(hears)));
    let pause = SignedDuration::try_from(BACKOFF.pause(result.attempts)).unwrap_or(SignedDuration::MAX);
    match result.asked_at {
        _ if result.status.is_final() => Due::Nothing,
        None if result.attempts == 0 || since(result.heard_at) >= pause => Due::Call,
        None => Due::Wait,
        Some(_) if heard(result.heard_at) >= IDLE_TIMEOUT || heard(result.asked_at) >= TOTAL_TIMEOUT => {
            Due::GiveUp
        }
        Some(_) => Due::Wait,
    }
}

/// Returns the combined outcome once all tasks have finished. The error lists the failed mandatory tasks.
pub(super) fn outcome<'r>(
    results: impl Iterator<Item = &'r TaskResult> + Clone,
) -> Option<Result<(), String>> {
    if results.clone().any(|result| !result.status.is_final()) {
        return None;
    }
    let objects = |result: &&TaskResult| result.is_mandatory && result.status != TaskStatus::Passed;
    let words = |result: &TaskResult| {
        let what = if result.status == TaskStatus::Failed { "objects" } else { "did not answer" };
        let said = if result.message.is_empty() { String::new() } else { format!(": {}", result.message) };
        format!("the run task {} {what}{said}", result.task_name)
    };
    let objections: Vec<_> = results.filter(objects).map(words).collect();
    Some(if objections.is_empty() { Ok(()) } else { Err(objections.join("; ")) })
}

#[cfg(test)]
mod tests {
    use lifecycle::TaskStage;
    use lifecycle::id::RunTaskId;
    use store::Digest;

    use super::*;

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_second(seconds).unwrap()
    }

    fn result(status: TaskStatus) -> TaskResult {
        TaskResult {
            stage: TaskStage::PostPlan,
            task: RunTaskId::from_entropy([1; 16]),
            task_name: "costs".to_owned(),
            workspace_task: None,
            is_mandatory: true,
            url: Digest::of(b""),
            hmac_key: None,
            token: Digest::of(b""),
            status,
            message: String::new(),
            details: None,
            outcomes: None,
            attempts: 0,
            asked_at: None,
            heard_at: None,
        }
    }

    #[test]
    fn task_is_retried_then_times_out() {
        let new = result(TaskStatus::Pending);
        assert_eq!(due(&new, at(0), at(0)), Due::Call);
        let refused = TaskResult { attempts: 3, heard_at: Some(at(100)), ..new.clone() };
        assert_eq!([at(107), at(108)].map(|now| due(&refused, at(0), now)), [Due::Wait, Due::Call]);
        let asked = TaskResult { asked_at: Some(at(0)), heard_at: Some(at(0)), ..new };
        assert_eq!([at(599), at(600)].map(|now| due(&asked, at(0), now)), [Due::Wait, Due::GiveUp]);
        // Progress reports extend the timeout.
        let heard = |seconds| TaskResult { heard_at: Some(at(seconds)), ..asked.clone() };
        assert_eq!(due(&heard(599), at(0), at(1100)), Due::Wait);
        assert_eq!(due(&heard(3599), at(0), at(3600)), Due::GiveUp);
        assert_eq!(due(&result(TaskStatus::Errored), at(0), at(9999)), Due::Nothing);
        // Daemon downtime does not count.
        assert_eq!([at(5599), at(5600)].map(|now| due(&asked, at(5000), now)), [Due::Wait, Due::GiveUp]);
    }

    #[test]
    fn outcome_awaits_all_and_ignores_advisory_failures() {
        let advisory = |status| TaskResult { is_mandatory: false, ..result(status) };
        let together = |results: &[TaskResult]| outcome(results.iter());
        assert_eq!(together(&[]), Some(Ok(())));
        assert_eq!(together(&[result(TaskStatus::Failed), result(TaskStatus::Running)]), None);
        let harmless =
            [result(TaskStatus::Passed), advisory(TaskStatus::Failed), advisory(TaskStatus::Errored)];
        assert_eq!(together(&harmless), Some(Ok(())));
        let failed = TaskResult { message: "too dear".to_owned(), ..result(TaskStatus::Failed) };
        let why = "the run task costs objects: too dear; the run task costs did not answer";
        assert_eq!(together(&[failed, result(TaskStatus::Errored)]), Some(Err(why.to_owned())));
    }
}
