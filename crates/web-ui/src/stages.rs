//! Computes how long a run spent in each phase.

use std::time::Duration;

use client::{Run, Stage};
use jiff::Timestamp;
use lifecycle::State;
use text::time::{between, took};

/// One phase of a run, with its duration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Span {
    pub(crate) part: Phase,
    pub(crate) took: Duration,
    /// Whether the run is still in this phase.
    pub(crate) is_current: bool,
    /// Set if the run failed or was canceled in this phase.
    pub(crate) ending: Option<Ending>,
}

/// How a phase ended without success.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    Errored,
    Canceled,
}

impl Ending {
    fn of(phase: Phase, state: State) -> Option<Self> {
        match (phase, state) {
            (Phase::Plan, State::PlanErrored(Stage::Plan))
            | (
                Phase::PolicyCheck,
                State::PlanErrored(Stage::PolicyCheck) | State::PolicyOverride | State::PolicySoftFailed,
            )
            | (Phase::Apply, State::ApplyErrored) => Some(Self::Errored),
            (Phase::Plan, State::Canceled(Stage::Plan)) | (Phase::Apply, State::Canceled(Stage::Apply)) => {
                Some(Self::Canceled)
            }
            _ => None,
        }
    }

    /// The word that follows the phase's name.
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::Errored => "failed",
            Self::Canceled => "canceled",
        }
    }

    /// The CSS class.
    pub(crate) const fn class(self) -> &'static str {
        match self {
            Self::Errored => "errored",
            Self::Canceled => "canceled",
        }
    }
}

/// The phases of a run, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// Waiting in the workspace's queue.
    Queued,
    Plan,
    PolicyCheck,
    /// Waiting for a user's decision.
    Waiting,
    /// Waiting for an execution slot, or for the end of a freeze.
    ApplyQueued,
    Apply,
}

impl Phase {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Queued => "Pending",
            Self::Plan => "Plan",
            Self::PolicyCheck => "Policy check",
            Self::Waiting => "Waiting for a user",
            Self::ApplyQueued => "Waiting to apply",
            Self::Apply => "Apply",
        }
    }

    /// The phase's CSS class.
    pub(crate) const fn class(self) -> &'static str {
        match self {
            Self::Queued | Self::ApplyQueued => "queued",
            Self::Plan => "plan",
            Self::PolicyCheck => "policy",
            Self::Waiting => "waiting",
            Self::Apply => "apply",
        }
    }

    /// Whether the run executes in this phase, rather than waits.
    pub(crate) const fn is_work(self) -> bool {
        matches!(self, Self::Plan | Self::PolicyCheck | Self::Apply)
    }
}

impl Span {
    /// Formats the duration, with tenths for a finished phase under ten seconds.
    pub(crate) fn took(&self) -> String {
        match self.took.as_millis() {
            millis @ 0..10_000 if !self.is_current => format!("{}.{}s", millis / 1000, millis / 100 % 10),
            _ => took(self.took),
        }
    }
}

/// Returns the phases that a run has reached.
pub(crate) fn spans(run: &Run, now: Timestamp) -> Vec<Span> {
    let at = |keys: &[&str]| keys.iter().filter_map(|key| run.status_timestamps.get(*key)).min().copied();
    let is_checked = run.policy_check_id().is_some();
    let planned = at(&["planned-at"]);
    let checked = at(&["policy-soft-failed-at", "policy-checked-at"]);
    let decided = at(&["apply-queued-at", "confirmed-at"]);
    let begins = [
        (Phase::Queued, Some(run.created_at)),
        (Phase::Plan, at(&["planning-at"])),
        (Phase::PolicyCheck, planned.filter(|_| is_checked)),
        (Phase::Waiting, if is_checked { checked } else { planned }),
        (Phase::ApplyQueued, decided),
        (Phase::Apply, at(&["applying-at"])),
    ];
    let end = if run.is_final() { run.status_timestamps.values().max().copied().unwrap_or(now) } else { now };
    let begins: Vec<_> = begins.into_iter().filter_map(|(part, begin)| Some((part, begin?))).collect();
    let ends = begins.iter().skip(1).map(|(_, begin)| *begin).chain([end]);
    let last = begins.len() - 1;
    let spans = begins.iter().zip(ends).enumerate().map(|(index, ((part, begin), end))| Span {
        part: if *part == Phase::Waiting && index == last && run.is_confirmed() {
            Phase::ApplyQueued
        } else {
            *part
        },
        took: between(*begin, end),
        is_current: index == last && !run.is_final(),
        ending: run.state().filter(|_| index == last).and_then(|state| Ending::of(*part, state)),
    });
    // Omit waits under a second, such as the confirmation of an auto-applied run.
    spans
        .filter(|span| span.is_current || span.part.is_work() || span.took >= Duration::from_secs(1))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use wire::{PolicyCheckAttributes, Relationship, samples};

    use super::*;

    fn rendered(state: State, checked: bool, moments: &[(&str, i64)], now: i64) -> Vec<String> {
        let start = samples::start();
        let at = |seconds: i64| start + jiff::SignedDuration::from_secs(seconds);
        let mut run = samples::run(state);
        run.attributes.created_at = start;
        run.attributes.status_timestamps = moments
            .iter()
            .map(|(key, seconds)| ((*key).to_owned(), at(*seconds)))
            .collect::<BTreeMap<_, _>>();
        if checked {
            run.relationships.policy_checks =
                Relationship::many(vec![wire::Identifier::of::<PolicyCheckAttributes>("polchk-1")]);
        }
        let document = serde_json::to_string(&wire::Document::from(run)).unwrap();
        let run = Run::from_document(&document).unwrap();
        let shown = |span: &Span| {
            let ending = span.ending.map(|ending| format!(" {}", ending.word())).unwrap_or_default();
            format!("{}{ending} {}{}", span.part.name(), span.took(), if span.is_current { " …" } else { "" })
        };
        spans(&run, at(now)).iter().map(shown).collect()
    }

    #[test]
    fn phase_durations_follow_timestamps() {
        assert_eq!(rendered(State::Pending, false, &[], 7), ["Pending 7s …"]);
        let planned = [("plan-queued-at", 1), ("planning-at", 2), ("planned-at", 12)];
        assert_eq!(
            rendered(State::NeedsConfirmation, false, &planned, 72),
            ["Pending 2.0s", "Plan 10s", "Waiting for a user 1m00s …"]
        );
        let mut applied = planned.to_vec();
        applied.extend([
            ("policy-checked-at", 15),
            ("confirmed-at", 75),
            ("apply-queued-at", 75),
            ("applying-at", 75),
            ("applied-at", 80),
        ]);
        assert_eq!(
            rendered(State::Applied, true, &applied, 1000),
            ["Pending 2.0s", "Plan 10s", "Policy check 3.0s", "Waiting for a user 1m00s", "Apply 5.0s"]
        );
        let failed = [("planning-at", 0), ("errored-at", 3)];
        assert_eq!(rendered(State::PlanErrored(Stage::Plan), false, &failed, 1000), ["Plan failed 3.0s"]);
        let stopped = [("planning-at", 0), ("planned-at", 1), ("applying-at", 1), ("errored-at", 3)];
        assert_eq!(rendered(State::ApplyErrored, false, &stopped, 9), ["Plan 1.0s", "Apply failed 2.0s"]);
        let canceled = rendered(State::Canceled(Stage::Apply), false, &stopped, 9);
        assert_eq!(canceled, ["Plan 1.0s", "Apply canceled 2.0s"]);
    }
}
