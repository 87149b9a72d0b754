//! The job status that the agent reports in each poll.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use runner::protocol::{Poll, Ticket};
use tokio::time::Instant;

/// How long a fault must last to be reported to the daemon.
const REPORT_AFTER: Duration = Duration::from_secs(5);
/// A fault counts as resolved after this long without recurring. Exceeds the maximum retry backoff.
const RESOLVED_AFTER: Duration = Duration::from_secs(60);

/// The activities that can fail, in order of reporting priority.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Activity {
    Request,
    Execution,
    Checkpoint,
}

struct Problem {
    first: Instant,
    latest: Instant,
    error: String,
}

#[derive(Default)]
struct JobStatus {
    is_running: bool,
    problems: BTreeMap<Activity, Problem>,
}

#[derive(Default)]
pub(crate) struct Status(Mutex<BTreeMap<Ticket, JobStatus>>);

impl Status {
    fn jobs(&self) -> MutexGuard<'_, BTreeMap<Ticket, JobStatus>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_running(&self, ticket: Ticket) {
        self.jobs().entry(ticket).or_default().is_running = true;
    }

    pub(crate) fn is_running(&self, ticket: Ticket) -> bool {
        self.jobs().get(&ticket).is_some_and(|job| job.is_running)
    }

    pub(crate) fn clear(&self, ticket: Ticket) {
        self.jobs().remove(&ticket);
    }

    pub(crate) fn failed(&self, ticket: Ticket, activity: Activity, error: &impl Display) {
        let (mut jobs, latest) = (self.jobs(), Instant::now());
        let problems = &mut jobs.entry(ticket).or_default().problems;
        let first = problems.get(&activity).map_or(latest, |problem| problem.first);
        problems.insert(activity, Problem { first, latest, error: error.to_string() });
    }

    /// Records the outcome of an attempt, and returns it.
    pub(crate) fn track<T, E: Display>(
        &self,
        ticket: Ticket,
        activity: Activity,
        outcome: Result<T, E>,
    ) -> Result<T, E> {
        match &outcome {
            Ok(_) => drop(self.jobs().get_mut(&ticket).and_then(|job| job.problems.remove(&activity))),
            Err(error) => self.failed(ticket, activity, error),
        }
        outcome
    }

    pub(crate) fn add_to(&self, mut poll: Poll) -> Poll {
        let is_current = |problem: &&Problem| {
            problem.latest - problem.first >= REPORT_AFTER && problem.latest.elapsed() < RESOLVED_AFTER
        };
        for (ticket, job) in self.jobs().iter() {
            poll.running.extend(job.is_running.then_some(*ticket));
            poll.problems.extend(
                job.problems.values().find(is_current).map(|problem| (*ticket, problem.error.clone())),
            );
        }
        poll
    }
}
