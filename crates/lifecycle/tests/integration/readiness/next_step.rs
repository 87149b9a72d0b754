//! The next step of a run, for each kind of reader.

use std::collections::BTreeSet;

use lifecycle::approvals::{Authors, Confirmation, Requirement};
use lifecycle::controls::Freeze;
use lifecycle::next_step::{Audience, NextStep, Offer, Situation, Turn};
use lifecycle::readiness::{self, RunSnapshot, WorkspaceSnapshot};
use lifecycle::slots::SlotUsage;
use lifecycle::{Consent, RunCause, State, Work, WorkspacePermissionSet as Access, rollout};

use super::{FULL, id, lock, stop, unblocked};

type Snapshots = (WorkspaceSnapshot, RunSnapshot);

fn step((workspace, run): &Snapshots, name: &str, access: Access) -> NextStep {
    let readiness = readiness::of(workspace, run);
    let audience = Audience { name, access, permitted: &|_| vec!["ada".to_owned(), "cy".to_owned()] };
    NextStep::of(run.entry.state, Situation::of(run.entry.state, &readiness), &readiness, audience)
}

fn said(snapshots: &Snapshots, name: &str, access: Access) -> (String, Option<Offer>) {
    let step = step(snapshots, name, access);
    (step.with_notes(), step.offer)
}

fn waiting_plan() -> Snapshots {
    let (workspace, mut run) = unblocked(RunCause::User, State::NeedsConfirmation);
    run.facts.consent = Consent::None;
    (workspace, run)
}

/// A plan of `authors` under a rule whose members are ada, bob and cy.
fn under_rule(count: usize, authors: &[&str], approved_by: &[&str]) -> Snapshots {
    let (workspace, mut run) = waiting_plan();
    let members = BTreeSet::from(["ada", "bob", "cy"].map(str::to_owned));
    let authors = Vec::from_iter(authors.iter().map(|name| Authors::user(name)));
    run.controls.requirements = vec![Requirement::new("prod", count, members, &authors)];
    let confirmation = |by: &&str| Confirmation { by: (*by).to_owned(), ..Confirmation::default() };
    run.approvals.confirmations = approved_by.iter().map(confirmation).collect();
    (workspace, run)
}

#[test]
fn plan_is_offered_only_to_those_who_may_apply() {
    let plan = waiting_plan();

    assert_eq!(
        said(&plan, "ada", Access::WRITE),
        ("This plan waits for a decision. You can apply it.".into(), Some(Offer::Apply))
    );
    assert_eq!(
        said(&plan, "dee", Access::PLAN),
        ("Waiting for ada or cy to apply or discard this plan.".into(), None)
    );
}

#[test]
fn approval_says_whether_it_starts_the_apply() {
    for (count, authors, approved_by, reader, sentence, offer) in [
        (
            1,
            &["bob"][..],
            &[][..],
            "ada",
            "This plan needs one approval. You can give it.",
            Some(Offer::ApproveAndApply),
        ),
        (2, &["bob"], &[], "ada", "This plan needs 2 approvals. You can give one.", Some(Offer::Approve)),
        (
            2,
            &["bob"],
            &["cy"],
            "ada",
            "This plan needs one more approval. You can give it.",
            Some(Offer::ApproveAndApply),
        ),
        (2, &["bob"], &["cy"], "cy", "Waiting for approval by ada. You have approved it.", None),
        (
            1,
            &["bob"],
            &[],
            "bob",
            "Waiting for approval by ada or cy. You cannot approve your own change.",
            None,
        ),
        (2, &["bob"], &[], "dee", "Waiting for approval by ada and cy.", None),
        (2, &["dee"], &[], "eve", "Waiting for 2 approvals from ada, bob or cy.", None),
        // An author's approval covers only the other author's work, and that of a third person covers both.
        (
            1,
            &["ada", "bob"],
            &[],
            "ada",
            "This plan needs 2 approvals. You can give one.",
            Some(Offer::Approve),
        ),
        (
            1,
            &["ada", "bob"],
            &[],
            "cy",
            "This plan needs one approval. You can give it.",
            Some(Offer::ApproveAndApply),
        ),
    ] {
        let plan = under_rule(count, authors, approved_by);
        assert_eq!(said(&plan, reader, Access::WRITE), (sentence.to_owned(), offer), "{reader}");
    }
    assert_eq!(step(&under_rule(3, &["bob"], &[]), "ada", Access::WRITE).turn, Turn::Problem);
}

#[test]
fn freeze_delays_the_apply_but_not_the_decision() {
    let freeze = Freeze { name: "weekend".into(), ..Freeze::default() };
    let [undecided, unapproved, approved] =
        [waiting_plan(), under_rule(1, &["bob"], &[]), under_rule(1, &["bob"], &["cy"])].map(
            |(workspace, mut run)| {
                run.controls.freezes = vec![freeze.clone()];
                step(&(workspace, run), "ada", Access::WRITE)
            },
        );
    let frozen = "The apply waits until the freeze weekend ends.";

    assert_eq!((undecided.offer, &undecided.notes[..]), (Some(Offer::ApplyLater), &[frozen.to_owned()][..]));
    assert_eq!(unapproved.offer, Some(Offer::Approve));
    assert_eq!(
        (approved.turn, approved.offer, approved.with_notes()),
        (Turn::Daemon, None, frozen.to_owned())
    );
}

#[test]
fn stage_that_waits_for_a_slot_is_queued() {
    for state in [State::Pending, State::Planning(Work::Queued), State::Applying(Work::Queued)] {
        let (workspace, mut run) = unblocked(RunCause::User, state);
        run.slots = Some(SlotUsage { ahead: 2, ..FULL });

        let step = step(&(workspace, run), "ada", Access::WRITE);

        assert_eq!(
            (&*step.status, &*step.sentence),
            ("Queued", "Queued: third in line for a slot."),
            "{state:?}"
        );
    }
}

#[test]
fn held_run_leads_to_the_failed_one() {
    let (workspace, mut run) = unblocked(RunCause::Push, State::Pending);
    run.relations.blockers = vec![("staging".into(), rollout::Blocker::Failed(id(1)))];

    let step = step(&(workspace, run), "ada", Access::READ);

    assert_eq!(step.sentence, "Held, because the run in staging did not succeed.");
    assert_eq!(
        (step.turn, step.offer, step.other_run),
        (Turn::Problem, Some(Offer::OpenRun), Some(id(1).to_string()))
    );
}

#[test]
fn only_the_holder_is_offered_to_unlock() {
    let mut locked = unblocked(RunCause::User, State::Pending);
    locked.0.lock = Some(lock());

    assert!(said(&locked, "bob", Access::ADMIN).0.ends_with("If they cannot, you may force the unlock."));
    assert_eq!(said(&locked, "ada", Access::WRITE).1, Some(Offer::Unlock));
    assert_eq!(
        said(&locked, "bob", Access::WRITE),
        ("Waiting for ada to unlock the workspace. The reason: maintenance.".into(), None)
    );
}

#[test]
fn warning_is_said_once_and_without_the_name_of_its_setting() {
    let mut plan = waiting_plan();
    plan.0.settings.confirms_first_plan = Some(true);

    let step = step(&plan, "ada", Access::WRITE);

    assert_eq!(step.warnings, ["This is the workspace's first plan. Check it against what already exists."]);
    assert!(step.notes.is_empty());
}

#[test]
fn stops_that_read_alike_give_one_warning() {
    let mut plan = waiting_plan();
    plan.0.pause = vec![stop(7), stop(8)];

    assert_eq!(readiness::of(&plan.0, &plan.1).warnings().count(), 2);
    assert_eq!(step(&plan, "ada", Access::WRITE).warnings.len(), 1);
}

#[test]
fn reader_is_never_offered_a_change() {
    for state in State::all() {
        let step = step(&unblocked(RunCause::User, state), "dee", Access::READ);
        assert!(
            step.offer.is_none_or(|offer| offer == Offer::OpenRun)
                && step.turn != Turn::You
                && step.sentence.ends_with('.'),
            "{state:?}: {step:?}"
        );
    }
}
