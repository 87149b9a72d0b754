//! Whether a consent holds until the apply starts.

use lifecycle::approvals::{Authors, Confirmation, Contributions, Requirement};
use lifecycle::controls::Freeze;
use lifecycle::obstacle::Obstacle;
use lifecycle::readiness::{self, CommitSnapshot, Ending, RunSnapshot, WorkspaceSnapshot};
use lifecycle::revision::{Arrival, Revision};
use lifecycle::unapplied_plan::{Effect, UnappliedPlan};
use lifecycle::{Consent, RunCause, State, Work};

use super::{entry, id, unblocked};

/// The frozen plan of a push, without auto-apply.
struct Waiting(WorkspaceSnapshot, RunSnapshot);

impl Waiting {
    fn new() -> Self {
        let (workspace, mut run) = unblocked(RunCause::Push, State::NeedsConfirmation);
        let (pinned, arrival) = (Some("1".into()), Some(Arrival::Push));
        run.commit = Some(CommitSnapshot { key: "1".into(), pinned, arrival, ..CommitSnapshot::default() });
        (run.facts.consent, run.controls.freezes) = (Consent::None, vec![Freeze::default()]);
        Self(workspace, run)
    }

    fn readiness(&self) -> readiness::Readiness {
        readiness::of(&self.0, &self.1)
    }

    fn label(&self) -> &'static str {
        self.readiness().label(self.1.entry.state)
    }

    fn confirm(&mut self, by: &str) {
        self.confirm_despite(by, &[]);
    }

    fn confirm_despite(&mut self, by: &str, lifted: &[Obstacle]) -> Effect {
        let RunSnapshot { entry, facts, approvals, .. } = &self.1;
        let plan =
            UnappliedPlan { state: entry.state, facts: *facts, approvals, readiness: &self.readiness() };
        let confirmed = plan.confirm(by, lifted).unwrap();
        self.1.approvals = approvals.after(&confirmed.changes).unwrap();
        confirmed.effect
    }

    fn push(&mut self, number: u8) {
        self.0.queue.push(entry(number, State::Pending));
        self.0.tracking.newest_run = Some(id(number));
        self.0.tracking.revision =
            Some(Revision { sha: number.to_string(), previous: None, arrival: Arrival::Push });
    }

    fn change_variable(&mut self) {
        self.1.stamp.names.push("size".into());
    }

    fn add_rule(&mut self, authors: &[&str]) {
        let all = Vec::from_iter(authors.iter().map(|name| Authors::user(name)));
        self.1.controls.requirements =
            vec![Requirement::new("db", 1, ["ada", "bob"].map(String::from).into(), &all)];
        self.1.approvals.authors = Some(Contributions { all, is_provisional: false });
    }
}

#[test]
fn newer_commit_ends_confirmed_plan_unless_it_was_shown() {
    let mut waiting = Waiting::new();
    waiting.push(2);
    assert_eq!(waiting.readiness().ending, None);

    waiting.confirm("ada");
    assert_eq!((waiting.readiness().ending, waiting.label()), (None, "Confirmed, frozen"));
    assert!(!waiting.readiness().awaits("bob"));

    waiting.push(3);
    assert_eq!(waiting.readiness().ending, Some(Ending::Superseded(id(3))));
}

#[test]
fn new_warning_needs_new_confirmation() {
    let mut waiting = Waiting::new();
    (waiting.1.facts.cause, waiting.1.origin) = (RunCause::User, RunCause::User);
    waiting.confirm("ada");

    waiting.change_variable();
    assert_eq!((waiting.readiness().ending, waiting.label()), (None, "Needs Confirmation"));

    waiting.confirm("ada");
    assert_eq!(waiting.label(), "Confirmed, frozen");

    waiting.1.stamp.is_binding = true;
    assert_eq!(waiting.readiness().ending, Some(Ending::Changed(vec!["size".into()])));
}

#[test]
fn queued_apply_with_new_warning_is_held_and_repeated() {
    let mut waiting = Waiting::new();
    (waiting.1.facts.consent, waiting.1.entry.state) =
        (Consent::WorkspaceSetting, State::Applying(Work::Queued));
    assert_eq!(waiting.label(), "Confirmed, frozen");

    waiting.change_variable();

    let found = waiting.readiness();
    assert_eq!(found.ending.unwrap().cause_to_repeat().unwrap(), "size changed");
    assert!(found.controls.hold.is_some());
}

#[test]
fn removing_a_rule_starts_only_what_others_approved() {
    for (authors, confirmers, starts) in [
        (&["ada"][..], &["ada"][..], false),
        (&["ada"], &["eve"], false),
        (&["ada"], &["ada", "bob"], true),
        (&["ada", "bob"], &["ada"], false),
        (&["ada", "bob"], &["ada", "bob"], true),
    ] {
        let mut waiting = Waiting::new();
        waiting.add_rule(authors);
        assert_eq!(waiting.label(), "Needs Approval");
        confirmers.iter().for_each(|by| waiting.confirm(by));

        waiting.1.controls.requirements.clear();

        assert_eq!(waiting.readiness().is_confirmed, starts, "{authors:?} {confirmers:?}");
    }
}

#[test]
fn confirmation_of_format_5_holds_until_the_inputs_change() {
    let mut waiting = Waiting::new();
    waiting.0.settings.confirms_first_plan = Some(true);
    waiting.1.approvals.confirmations.push(Confirmation { by: "ada".into(), ..Confirmation::default() });
    waiting.1.approvals.was_frozen = true;
    assert_eq!(waiting.label(), "Confirmed, frozen");

    waiting.push(2);

    assert_eq!(waiting.readiness().ending, Some(Ending::Superseded(id(2))));
}

#[test]
fn confirmation_applies_only_if_every_hold_is_lifted() {
    use Obstacle::{Fetch, Freezes, Rules};
    let held = Effect::Recorded { counts: false };
    for (lifted, expected) in [
        (&[][..], held),
        (&[Freezes, Rules], held),
        (&[Freezes, Fetch], held),
        (&[Rules, Fetch], held),
        (&[Freezes, Rules, Fetch], Effect::Applies),
    ] {
        let mut waiting = Waiting::new();
        waiting.add_rule(&["ada"]);
        waiting.1.is_repository_unreachable = true;

        assert_eq!(waiting.confirm_despite("ada", lifted), expected, "{lifted:?}");
    }
}

#[test]
fn plan_that_is_always_outdated_at_once_finally_waits_for_a_person() {
    let ending = |short_lived, is_binding| {
        let mut waiting = Waiting::new();
        waiting.change_variable();
        waiting.1.short_lived = short_lived;
        waiting.1.stamp.is_binding = is_binding;
        waiting.readiness().ending.is_some()
    };

    assert_eq!([ending(2, false), ending(3, false), ending(3, true)], [true, false, true]);
}
