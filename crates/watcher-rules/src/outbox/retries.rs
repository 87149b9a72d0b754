//! Retry scheduling for failed reports.
//!
//! A transient failure delays only its own report. Permanently refused reports share one timer, and are probed
//! round-robin, so their cost does not grow with their number.
//!
//! A refusal concerns the place that was written to, whatever the forge's reason: a locked conversation, a protected branch, a
//! commit with too many statuses. It concerns the repository only if the credentials may not write that kind of report at all.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use async_util::Backoff;
use forge_client::Writing;

use super::order::{Place, Report};

const BACKOFF: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(30) };
/// The number of failures after which a report moves to the back of the queue.
const DEMOTION_THRESHOLD: u32 = 3;

/// Returns the backoff after this many consecutive failures.
pub fn retry_pause(failures: u32) -> Duration {
    BACKOFF.pause(failures.saturating_sub(1))
}

/// The failures of one repository's unsent reports.
#[derive(Debug, Default)]
pub struct Retries {
    /// Failures keyed by report name.
    failures: HashMap<String, Failure>,
    /// The latest permanent error in each scope.
    refusals: HashMap<String, Failure>,
    failed_probes: u32,
    next_probe: Option<Instant>,
}

#[derive(Debug, Clone)]
struct Failure {
    count: u32,
    first: Instant,
    last: Instant,
    error: forge_client::Error,
    concerns: Concerns,
}

/// Whose reports a failure says something about.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Concerns {
    Repository,
    /// The workspaces of the pushes whose statuses are refused, as on a protected branch.
    Pushes,
    /// The statuses of the pull request with this head.
    Head(String),
    /// The comments of one pull request.
    Conversation,
}

impl Failure {
    /// Counts this failure as a repetition of the one under `key`, if there is one.
    fn record(self, all: &mut HashMap<String, Self>, key: &str) {
        let repeated = |old: &Self| Self { count: old.count + 1, first: old.first, ..self.clone() };
        all.insert(key.to_owned(), all.get(key).map_or_else(|| self.clone(), repeated));
    }
}

impl Retries {
    /// Forgets the reports that no longer need to be sent.
    pub fn retain(&mut self, unsent: &[&Report]) {
        let (names, scopes): (HashSet<_>, HashSet<_>) =
            unsent.iter().map(|one| (&one.name, &one.scope)).unzip();
        self.failures.retain(|name, _| names.contains(name));
        self.refusals.retain(|scope, _| scopes.contains(scope));
    }

    /// Since when the report, or all of its scope, has been refused. An essential report always gets its own attempt.
    pub fn refused_since(&self, report: &Report) -> Option<Instant> {
        let own = self.failures.get(&report.name).filter(|failure| failure.error.is_permanent());
        let of_scope = self.refusals.get(&report.scope).filter(|Failure { error, .. }| {
            !report.kind.is_essential() && (error.has_status(401) || error.has_status(403))
        });
        of_scope.or(own).map(|failure| failure.first)
    }

    /// Returns the refused report to retry next.
    pub fn probe<'a>(&self, unsent: impl Iterator<Item = &'a Report>) -> Option<&'a Report> {
        unsent.filter(|report| self.refused_since(report).is_some()).min_by_key(|report| {
            [self.refusals.get(&report.scope), self.failures.get(&report.name)]
                .map(|one| one.map(|one| one.last))
        })
    }

    /// How long the report must still wait. A refused one must also be the [`probe`](Self::probe).
    pub fn delay(&self, report: &Report, now: Instant) -> Duration {
        let due = match self.refused_since(report) {
            Some(_) => self.next_probe,
            None => self.failures.get(&report.name).map(|failure| failure.last + retry_pause(failure.count)),
        };
        due.map_or(Duration::ZERO, |due| due.saturating_duration_since(now))
    }

    /// A sort key under which reports with repeated transient failures come last, and take turns.
    pub fn rank(&self, report: &Report) -> Option<Instant> {
        let failure = self.failures.get(&report.name)?;
        (failure.count >= DEMOTION_THRESHOLD && !failure.error.is_permanent()).then_some(failure.last)
    }

    /// Records a success, which reopens the report's scope.
    pub fn succeeded(&mut self, report: &Report) {
        if self.refused_since(report).is_some() {
            (self.failed_probes, self.next_probe) = (0, None);
        }
        self.failures.remove(&report.name);
        self.refusals.remove(&report.scope);
    }

    /// The permission whose lack would explain this error, unless the same error is known to concern only the report's place.
    /// A token is not expected to have any in a fork.
    pub fn permission_in_doubt(&self, report: &Report, error: &forge_client::Error) -> Option<Writing> {
        let is_known =
            |failure: &Failure| failure.error == *error && failure.concerns != Concerns::Repository;
        let is_in_doubt = (error.has_status(403) || error.has_status(404))
            && !self.failures.get(&report.name).is_some_and(is_known);
        match report.place {
            Place::Head if is_in_doubt => Some(Writing::Statuses),
            Place::Conversation(number) if is_in_doubt => Some(Writing::Comments(number)),
            _ => None,
        }
    }

    /// Records a failure. `lacks_permission` is whether the forge denies the [permission in doubt](Self::permission_in_doubt).
    pub fn failed(
        &mut self,
        report: &Report,
        error: &forge_client::Error,
        lacks_permission: bool,
        now: Instant,
    ) {
        let was_probe = self.refused_since(report).is_some();
        if was_probe || (error.is_permanent() && self.refusals.is_empty()) {
            self.failed_probes = if was_probe { self.failed_probes + 1 } else { 1 };
            self.next_probe = Some(now + retry_pause(self.failed_probes));
        }
        let concerns = match report.place {
            _ if lacks_permission || !error.is_refusal() => Concerns::Repository,
            Place::Push => Concerns::Pushes,
            Place::Head | Place::Fork => Concerns::Head(report.commit.clone()),
            Place::Conversation(_) => Concerns::Conversation,
        };
        let failure = Failure { count: 1, first: now, last: now, error: error.clone(), concerns };
        if was_probe || error.is_permanent() {
            failure.clone().record(&mut self.refusals, &report.scope);
        }
        failure.record(&mut self.failures, &report.name);
    }

    /// The error of the report that has been failing for the longest.
    pub fn error(&self) -> Option<&forge_client::Error> {
        self.oldest(|_| true)
    }

    /// Like [`Self::error`], without the errors that concern only one pull request or some pushes.
    pub fn outage(&self) -> Option<&forge_client::Error> {
        self.oldest(|failure| failure.concerns == Concerns::Repository)
    }

    /// Why the forge refuses this status of a push, or all of its branch.
    pub fn refusal_of_push(&self, report: &Report) -> Option<&forge_client::Error> {
        self.refused_since(report).filter(|_| report.place == Place::Push)?;
        let mut failures =
            self.failures.get(&report.name).into_iter().chain(self.refusals.get(&report.scope));
        failures.find(|failure| failure.concerns == Concerns::Pushes).map(|failure| &failure.error)
    }

    /// Whether the forge refuses a status of this head, for a reason that concerns only its pull request.
    pub fn refuses(&self, head: &str) -> bool {
        self.oldest(|failure| matches!(&failure.concerns, Concerns::Head(commit) if commit == head)).is_some()
    }

    fn oldest(&self, counts: impl Fn(&&Failure) -> bool) -> Option<&forge_client::Error> {
        let oldest = self.failures.values().filter(&counts).min_by_key(|failure| failure.first);
        oldest.or_else(|| self.refusals.values().find(&counts)).map(|failure| &failure.error)
    }
}

#[cfg(test)]
mod tests {
    use super::super::order::Kind;
    use super::*;

    fn report(name: &str, scope: &str) -> Report {
        Report {
            name: name.to_owned(),
            commit: String::new(),
            scope: scope.to_owned(),
            kind: Kind::Detail,
            place: Place::Push,
        }
    }

    fn error(status: u16) -> forge_client::Error {
        forge_client::Error::Status { request: String::new(), status, message: String::new() }
    }

    #[test]
    fn refused_scopes_share_retry_timer() {
        let (mut retries, mut now) = (Retries::default(), Instant::now());
        let all = [report("a", "main"), report("b", "main"), report("c", "release")];
        retries.failed(&all[0], &error(403), false, now);
        retries.failed(&all[2], &error(403), false, now);
        for (name, seconds) in [("b", 1), ("c", 2), ("a", 4), ("c", 8), ("b", 16), ("c", 30), ("a", 30)] {
            let probe = retries.probe(all.iter()).unwrap();
            assert_eq!((probe.name.as_str(), retries.delay(probe, now).as_secs()), (name, seconds));
            now += Duration::from_secs(seconds);
            retries.failed(probe, &error(403), false, now);
        }
        assert!(retries.delay(&report("d", "topic"), now).is_zero());
        assert!(retries.delay(&Report { kind: Kind::Summary, ..report("e", "main") }, now).is_zero());
        retries.succeeded(&all[0]);
        assert!(all.iter().all(|report| retries.delay(report, now).is_zero()));
    }

    #[test]
    fn refusal_of_one_pull_request_hides_no_outage() {
        let refusals = [400, 403, 404, 410, 422, 423].map(|status| (status, true));
        let others = [301, 401, 405, 502].map(|status| (status, false));
        for place in [Place::Head, Place::Fork, Place::Conversation(1)] {
            for (status, is_own) in refusals.into_iter().chain(others) {
                let mut retries = Retries::default();
                let now = Instant::now();
                let refused = Report { commit: "head".to_owned(), place, ..report("a", "topic") };
                retries.failed(&refused, &error(status), false, now);
                assert_eq!(retries.outage().is_none(), is_own, "{place:?} {status}");
                assert_eq!(retries.refuses("head"), is_own && place != Place::Conversation(1));
                retries.failed(&report("b", "main"), &error(500), false, now + Duration::from_secs(1));
                assert_eq!(retries.outage(), Some(&error(if is_own { 500 } else { status })));
            }
        }
    }

    #[test]
    fn missing_permission_is_an_outage_until_it_is_granted() {
        for (place, writing) in
            [(Place::Head, Writing::Statuses), (Place::Conversation(7), Writing::Comments(7))]
        {
            let mut retries = Retries::default();
            let refused = Report { place, ..report("a", "topic") };
            assert_eq!(retries.permission_in_doubt(&refused, &error(422)), None);
            for lacks_permission in [true, true, false] {
                assert_eq!(retries.permission_in_doubt(&refused, &error(403)), Some(writing));
                retries.failed(&refused, &error(403), lacks_permission, Instant::now());
                assert_eq!(retries.outage().is_some(), lacks_permission);
            }
            assert_eq!(retries.permission_in_doubt(&refused, &error(403)), None);
            assert_eq!(retries.permission_in_doubt(&refused, &error(404)), Some(writing));
        }
    }

    #[test]
    fn refused_push_concerns_only_its_branch() {
        let mut retries = Retries::default();
        retries.failed(&report("a", "main"), &error(403), false, Instant::now());
        let refusals = [report("a", "main"), report("b", "main"), report("c", "release")];
        assert_eq!(refusals.map(|report| retries.refusal_of_push(&report).is_some()), [true, true, false]);
        assert_eq!((retries.outage(), retries.error()), (None, Some(&error(403))));
    }

    #[test]
    fn other_failures_delay_only_their_report() {
        for status in [409, 422, 502] {
            let (mut retries, now) = (Retries::default(), Instant::now());
            retries.failed(&report("a", "main"), &error(status), false, now);
            assert_eq!(["a", "b"].map(|name| retries.delay(&report(name, "main"), now).as_secs()), [1, 0]);
        }
    }
}
