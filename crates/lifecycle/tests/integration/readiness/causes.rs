//! Every run cause against every blocker and reason. A new variant of either does not compile until it has its cells.

use std::collections::BTreeSet;

use lifecycle::RunCause::{
    self, Command, DriftCheck, PullRequest, Push, Schedule, Trigger, Undo, User, WorkingTree,
};
use lifecycle::approvals::{Confirmation, Requirement};
use lifecycle::baseline::{Basis, StateIdentity};
use lifecycle::catalog::{BlockerKind, ReasonKind};
use lifecycle::claims::{Claim, Ground};
use lifecycle::consent::{AutoApplySettings, Decision};
use lifecycle::controls::Freeze;
use lifecycle::pause::{PauseReason, Scope};
use lifecycle::readiness::{
    self, AgentWait, CommitSnapshot, Ending, LowSpace, Removal, Review, RunSnapshot, Stall, Upload,
    WorkspaceSnapshot,
};
use lifecycle::revision::{Arrival, Revision};
use lifecycle::team_values::{Effect, Group, TeamVariable};
use lifecycle::{Consent, Refresh, State, Work, rollout};

use super::{FULL, PLANNING, entry, id, lock, stop, unblocked};

macro_rules! columns {
    ($($cause:ident),*) => {
        const CAUSES: &[RunCause] = &[$($cause),*];
        const _: fn(RunCause) = |cause| match cause { $($cause => {})* };
    };
}
columns!(User, Command, Push, PullRequest, Trigger, Schedule, DriftCheck, Undo, WorkingTree);

/// 1 where the blocker or reason applies to the cause of that column.
type Row = [u8; CAUSES.len()];

/// Sets up a blocker, and returns whom it blocks.
#[rustfmt::skip]
fn block(kind: BlockerKind, workspace: &mut WorkspaceSnapshot, run: &mut RunSnapshot) -> Row {
    let upstream = |blocker| vec![("net".to_owned(), blocker)];
    let (row, ()) = match kind {
        BlockerKind::Conflict           => ([1, 1, 1, 1, 1, 1, 1, 1, 1], workspace.conflict = Some("a rename".into())),
        BlockerKind::UpstreamUnfinished => ([0, 1, 1, 0, 1, 1, 0, 0, 0], run.relations.blockers = upstream(rollout::Blocker::Unfinished(id(1)))),
        BlockerKind::UpstreamFailed     => ([0, 1, 1, 0, 1, 1, 0, 0, 0], run.relations.blockers = upstream(rollout::Blocker::Failed(id(1)))),
        BlockerKind::UpstreamHook       => ([0, 1, 1, 0, 1, 1, 0, 0, 0], run.relations.blockers = upstream(rollout::Blocker::FailedHook(id(1)))),
        BlockerKind::DownstreamUnfinished => ([0, 1, 1, 0, 1, 1, 0, 0, 0], tear_down(run, rollout::Blocker::Unfinished(id(1)))),
        BlockerKind::DownstreamFailed   => ([0, 1, 1, 0, 1, 1, 0, 0, 0], tear_down(run, rollout::Blocker::Failed(id(1)))),
        BlockerKind::EarlierHeld        => ([1, 1, 1, 0, 1, 1, 0, 1, 0], hold_first(workspace, run)),
        BlockerKind::Recovery           => ([1, 1, 1, 1, 1, 1, 1, 1, 1], run.stall = Some(Stall { machine: "agent".into(), cause: "full".into() })),
        BlockerKind::EarlierDecision    => ([1, 1, 1, 0, 1, 1, 0, 1, 0], workspace.queue.insert(0, entry(1, State::NeedsConfirmation))),
        BlockerKind::EarlierRun         => ([1, 1, 1, 0, 1, 1, 0, 1, 0], workspace.queue.insert(0, entry(1, PLANNING))),
        BlockerKind::Lock               => ([1, 1, 1, 0, 1, 1, 0, 1, 0], workspace.lock = Some(lock())),
        BlockerKind::Freeze             => ([1, 1, 1, 1, 1, 1, 1, 1, 1], freeze(run)),
        BlockerKind::Space              => ([1, 1, 1, 1, 1, 1, 1, 1, 1], workspace.low_space = Some(LowSpace { free: 1, required: 2 })),
        BlockerKind::RecordingPush      => ([0, 1, 1, 0, 1, 1, 0, 0, 0], workspace.is_recording_push = true),
        BlockerKind::Agent              => ([1, 1, 1, 1, 1, 1, 1, 1, 1], offer(run)),
        BlockerKind::Slot               => ([1, 1, 1, 1, 1, 1, 1, 1, 1], run.slots = Some(FULL)),
        BlockerKind::Fetch              => ([1, 1, 1, 1, 1, 1, 1, 1, 1], lose_repository(run)),
    };
    row
}

fn tear_down(run: &mut RunSnapshot, blocker: rollout::Blocker) {
    (run.facts.destroy, run.relations.blockers) = (true, vec![("app".to_owned(), blocker)]);
}

fn hold_first(workspace: &mut WorkspaceSnapshot, run: &mut RunSnapshot) {
    workspace.queue.insert(0, entry(1, State::Pending));
    run.relations.held_ahead = Some(id(1));
}

/// Only a run that can be applied gets this far.
fn freeze(run: &mut RunSnapshot) {
    (run.entry.state, run.controls.freezes) = (State::Applying(Work::Queued), vec![Freeze::default()]);
}

fn lose_repository(run: &mut RunSnapshot) {
    run.entry.state = State::Applying(Work::Queued);
    run.is_repository_unreachable = true;
}

fn offer(run: &mut RunSnapshot) {
    (run.entry.state, run.entry.on_agent) = (State::Planning(Work::Queued), true);
    run.agent = Some(AgentWait { pool: "private".into(), note: None, ahead: 0 });
}

#[test]
fn each_blocker_blocks_the_causes_in_its_row() {
    for kind in BlockerKind::ALL {
        for (column, cause) in CAUSES.iter().enumerate() {
            let (mut workspace, mut run) = unblocked(*cause, State::Pending);
            assert_eq!(readiness::of(&workspace, &run), readiness::Readiness::default());
            let is_blocked = block(*kind, &mut workspace, &mut run)[column] == 1;
            let found = readiness::of(&workspace, &run);
            let kinds: Vec<_> = found.blockers.iter().map(readiness::Blocker::description).collect();
            assert_eq!(kinds, Vec::from_iter(is_blocked.then_some(kind.description())), "{kind:?} {cause:?}");
            assert_eq!(found.waits_for().is_some(), is_blocked, "{kind:?} {cause:?}");
            let needs_capacity =
                matches!(kind, BlockerKind::Agent | BlockerKind::Slot | BlockerKind::Recovery);
            assert_eq!(found.may_take_slot(), !is_blocked || needs_capacity, "{kind:?} {cause:?}");
        }
    }
}

#[test]
fn all_blockers_are_returned_in_order() {
    use BlockerKind::{Conflict, EarlierDecision, Lock, RecordingPush, Slot, Space, UpstreamFailed};
    let (mut workspace, mut run) = unblocked(Push, State::Pending);
    let expected = [Conflict, UpstreamFailed, EarlierDecision, Lock, Space, RecordingPush];
    for kind in expected.into_iter().chain([Slot]) {
        block(kind, &mut workspace, &mut run);
    }
    let kinds = |blockers: Vec<readiness::Blocker>| {
        blockers.iter().map(readiness::Blocker::description).collect::<Vec<_>>()
    };
    assert_eq!(kinds(readiness::of(&workspace, &run).blockers), expected.map(BlockerKind::description));
    assert_eq!(
        kinds(readiness::of_new_run(&workspace)),
        [Conflict, EarlierDecision, Lock, Space].map(BlockerKind::description)
    );
}

/// Sets up a reason for confirmation, and returns whom it concerns. Plan-only runs are never confirmed.
fn withhold(kind: ReasonKind, workspace: &mut WorkspaceSnapshot, run: &mut RunSnapshot) -> Row {
    const APPLYING: Row = [1, 1, 1, 0, 1, 1, 0, 1, 0];
    let state = |lineage: &str, serial, has_resources| StateIdentity {
        lineage: Some(lineage.into()),
        serial: Some(serial),
        has_resources,
    };
    let (baseline, plan) = (&mut workspace.baseline, run.plan.as_mut().unwrap());
    baseline.state = state("a", 5, true);
    let basis = plan.basis.insert(Basis { state: baseline.state.clone(), ..Basis::default() });
    let commit = CommitSnapshot {
        key: "1".into(),
        pinned: Some("1".into()),
        arrival: Some(Arrival::Push),
        ..CommitSnapshot::default()
    };
    let commit = run.commit.insert(commit);
    let (old, new) = (Some("old".to_owned()), Some("new".to_owned()));
    match kind {
        ReasonKind::Off => workspace.settings.auto_apply = AutoApplySettings::default(),
        ReasonKind::SavedPlan => run.facts.save_plan = true,
        ReasonKind::NoPermission => plan.creator_may_apply = false,
        ReasonKind::WasWithheld => run.entry.state = State::NeedsConfirmation,
        ReasonKind::Unapproved => {
            run.controls.requirements.push(Requirement::new("rule", 1, BTreeSet::new(), &[]));
        }
        ReasonKind::Lapsed => {
            (run.facts.consent, plan.former_approvers) = (Consent::None, vec!["ada".into()]);
            run.approvals.confirmations.push(Confirmation { by: "ada".into(), ..Confirmation::default() });
        }
        ReasonKind::FreezeLifted => run.approvals.frozen_by = [("weekend".into(), String::new())].into(),
        ReasonKind::VariablesChanged => run.stamp.names.push("size".into()),
        ReasonKind::Paused => workspace.pause.push(stop(1)),
        ReasonKind::SourceChanged => (baseline.fingerprints.source, basis.fingerprints.source) = (old, new),
        ReasonKind::LocationChanged => {
            (baseline.fingerprints.location, basis.fingerprints.location) = (old, new)
        }
        ReasonKind::EmptyState => basis.state = StateIdentity::default(),
        ReasonKind::UnrelatedState => basis.state = state("b", 5, true),
        ReasonKind::OlderState => basis.state = state("a", 4, true),
        ReasonKind::SharedState => basis.shared_with = [("a b".into(), "other".into())].into(),
        ReasonKind::Claimed => {
            let claim = Claim { ground: Ground::Imports, workspace: None, addresses: vec!["a.b".into()] };
            run.relations.claims.push(("storage".into(), claim));
        }
        ReasonKind::TeamValuesChanged => {
            let variable = TeamVariable { name: "size".into(), is_of_set: false, effect: Effect::Withheld };
            basis.team_values.inputs =
                Some(Group { project: id(1).sibling(), variables: [(id(2).sibling(), variable)].into() });
        }
        ReasonKind::FirstPlan => workspace.settings.confirms_first_plan = Some(true),
        ReasonKind::NewExternalState => {
            (baseline.state, *basis) =
                (StateIdentity::default(), Basis { is_external: true, ..Basis::default() });
        }
        ReasonKind::NotReviewed => {
            workspace.settings.requires_review = true;
            return [0, 0, 1, 0, 0, 0, 0, 0, 0];
        }
        ReasonKind::Unreviewed => {
            workspace.settings.requires_review = true;
            return [1, 1, 0, 0, 1, 1, 0, 0, 0];
        }
        ReasonKind::Destroys => plan.facts.destroys_all = true,
        ReasonKind::UnreviewedDestruction => {
            plan.facts.counts.destructions = 1;
            return [0, 0, 1, 0, 1, 1, 0, 0, 0];
        }
        ReasonKind::Dependents => run.relations.dependents.push("app".into()),
        ReasonKind::Rollback => commit.arrival = Some(Arrival::Rollback),
        ReasonKind::Unverified => (commit.arrival, workspace.tracking.is_watched) = (None, true),
        ReasonKind::Superseded => commit.was_outdated = true,
        ReasonKind::NotAccepted => plan.upload = Some(Upload::Rejected),
        ReasonKind::NewerCommit => {
            workspace.tracking.revision =
                Some(Revision { sha: "2".into(), previous: None, arrival: Arrival::Push });
        }
        ReasonKind::DiffersFromReview => {
            plan.review = Some(Review { number: 7, matches: false, refresh: Refresh::Full })
        }
    }
    // An undo has code that its workspace has succeeded with, and that is meant to be old.
    use ReasonKind as Kind;
    let of_code = [
        Kind::Destroys,
        Kind::Dependents,
        Kind::Rollback,
        Kind::Unverified,
        Kind::Superseded,
        Kind::NotAccepted,
        Kind::NewerCommit,
    ];
    if of_code.contains(&kind) { [1, 1, 1, 0, 1, 1, 0, 0, 0] } else { APPLYING }
}

#[test]
fn each_reason_concerns_the_causes_in_its_row() {
    for kind in ReasonKind::ALL {
        let is_advisory = *kind == ReasonKind::DiffersFromReview;
        for (column, cause) in CAUSES.iter().enumerate() {
            let (mut workspace, mut run) = unblocked(*cause, State::PolicyChecked);
            assert_eq!(readiness::of(&workspace, &run).confirmations, []);
            let concerns = withhold(*kind, &mut workspace, &mut run)[column] == 1;
            let found = readiness::of(&workspace, &run);
            let has_kind = |found: &readiness::Readiness| {
                found.confirmations.iter().any(|reason| reason.kind() == *kind)
            };
            assert_eq!(has_kind(&found), concerns && !is_advisory, "{kind:?} {cause:?}");
            if concerns {
                let is_allowed = run.facts.consent.decide(&found.confirmations) == Decision::Allowed;
                assert_eq!(is_allowed, is_advisory, "{kind:?} {cause:?}");
            }
            // The approver of a plan that waits anyway sees the advice too.
            if is_advisory {
                run.facts.consent = Consent::None;
                assert_eq!(has_kind(&readiness::of(&workspace, &run)), concerns, "{kind:?} {cause:?}");
            }
        }
    }
}

#[test]
fn every_new_pause_ends_a_confirmation() {
    for scope in Scope::ALL {
        let (mut workspace, mut run) = unblocked(Push, State::NeedsConfirmation);
        let confirmation = readiness::of(&workspace, &run).confirmation_by("ada");
        run.approvals.confirmations.push(confirmation);
        assert!(readiness::of(&workspace, &run).is_confirmed);
        workspace.pause.push(PauseReason { scope, ..stop(1) });
        assert!(!readiness::of(&workspace, &run).is_confirmed, "{scope:?}");
    }
}

#[test]
fn older_commit_is_not_auto_applied_over_newer_one() {
    let (workspace, mut run) = unblocked(Push, State::PolicyChecked);
    run.plan.as_mut().unwrap().basis =
        Some(Basis { ancestry: Some(lifecycle::revision::Ancestry::Older), ..Basis::default() });

    let kinds: Vec<_> = readiness::of(&workspace, &run).warnings().map(|reason| reason.kind()).collect();

    assert_eq!(kinds, [ReasonKind::Rollback]);
}

#[test]
fn confirmation_in_advance_covers_code_but_not_state() {
    use ReasonKind::{
        Destroys, DiffersFromReview, NewExternalState, NotAccepted, NotReviewed, Off, Rollback, Superseded,
        Unreviewed, Unverified,
    };
    let covered = [
        Off,
        NewExternalState,
        NotReviewed,
        Destroys,
        Rollback,
        Unreviewed,
        Unverified,
        Superseded,
        NotAccepted,
        DiffersFromReview,
        ReasonKind::UnreviewedDestruction,
        ReasonKind::Dependents,
    ];
    for kind in ReasonKind::ALL {
        let (mut workspace, mut run) = unblocked(User, State::PolicyChecked);
        run.facts.consent = Consent::Creator;
        withhold(*kind, &mut workspace, &mut run);
        assert_eq!(
            readiness::of(&workspace, &run).confirmations.is_empty(),
            covered.contains(kind),
            "{kind:?}"
        );
    }
}

#[test]
fn runs_that_cannot_continue_are_ended() {
    type Setup = fn(&mut WorkspaceSnapshot, &mut RunSnapshot);
    let remove: Setup = |workspace, _| {
        workspace.removal = Some(Removal { at: jiff::Timestamp::UNIX_EPOCH, has_approver: false })
    };
    let push: Setup = |workspace, _| workspace.tracking.newest_run = Some(id(1));
    let abandon: Setup =
        |_, run| run.relations.blockers = vec![("net".into(), rollout::Blocker::Abandoned(id(1)))];
    let push_behind: Setup = |workspace, run| {
        workspace.queue.push(entry(1, State::Pending));
        workspace.tracking.newest_run = Some(id(1));
        workspace.tracking.revision =
            Some(Revision { sha: "2".into(), previous: None, arrival: Arrival::Push });
        let (pinned, arrival) = (Some("1".into()), Some(Arrival::Push));
        run.commit = Some(CommitSnapshot { key: "1".into(), pinned, arrival, ..CommitSnapshot::default() });
    };
    let change_input: Setup = |_, run| run.relations.changed_input = Some("net".into());
    let queued = State::Applying(Work::Queued);
    let table: [(State, Setup, Ending, Row); 11] = [
        (queued, push_behind, Ending::Superseded(id(1)), [1, 1, 1, 0, 1, 1, 0, 0, 0]),
        (queued, change_input, Ending::InputChanged("net".into()), [1, 1, 1, 1, 1, 1, 1, 1, 1]),
        (queued, |_, run| run.is_outdated = true, Ending::Outdated, [1, 1, 1, 1, 1, 1, 1, 1, 1]),
        (State::Pending, push_behind, Ending::Superseded(id(1)), [0, 0, 1, 0, 1, 1, 0, 0, 0]),
        (
            State::NeedsConfirmation,
            change_input,
            Ending::InputChanged("net".into()),
            [1, 1, 1, 1, 1, 1, 1, 1, 1],
        ),
        (State::Pending, push, Ending::Superseded(id(1)), [0, 0, 1, 0, 0, 0, 0, 0, 0]),
        (State::NeedsConfirmation, push, Ending::Superseded(id(1)), [0, 0, 0, 0, 0, 0, 0, 0, 0]),
        (State::Pending, abandon, Ending::UpstreamReplaced(id(1)), [0, 1, 1, 0, 1, 1, 0, 0, 0]),
        (
            State::NeedsConfirmation,
            |_, run| run.is_outdated = true,
            Ending::Outdated,
            [1, 1, 1, 1, 1, 1, 1, 1, 1],
        ),
        (State::Pending, remove, Ending::Removed, [1, 1, 1, 1, 1, 1, 1, 1, 1]),
        (State::NeedsConfirmation, remove, Ending::NoApprover, [1, 1, 1, 1, 1, 1, 1, 1, 1]),
    ];
    for (state, setup, ending, row) in table {
        for (cause, ends) in CAUSES.iter().zip(row) {
            let (mut workspace, mut run) = unblocked(*cause, state);
            setup(&mut workspace, &mut run);
            run.plan = run.plan.filter(|_| !run.facts.plan_only);

            let found = readiness::of(&workspace, &run);
            assert_eq!(found.ending, (ends == 1).then(|| ending.clone()), "{cause:?} {state}");
            assert_eq!(found.may_take_slot(), ends == 0, "{cause:?} {state}");
        }
    }
}
