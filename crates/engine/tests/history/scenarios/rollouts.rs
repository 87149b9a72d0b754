//! Failures, reverts, changed outputs and teardowns in workspaces that depend on each other.

use lifecycle::Stage;
use lifecycle::State::{
    self, Applied, ApplyErrored, Discarded, NeedsConfirmation, NoChanges, Pending, PlanErrored,
};
use vcs_types::StatusState::{Failure, Success};

use super::expect::world;
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::Operation::*;
use crate::settings::Feature::{FewSlots, Supersede};
use crate::settings::Kind;
use crate::settings::Link::*;
use crate::settings::Mode::*;
use crate::settings::Workspace::*;
use crate::simulation::forge::Author::Member;
use crate::simulation::outside::Command;
use crate::simulation::repository::File::*;

const PUSH_BOTH: Action = Git(Push(&[(Net, A), (App, B)]));
const CHANGE_OUTPUT: Action = Git(Push(&[(Net, A)]));
const CONFIRM: Action = User(Net, Confirm);
const DISCARDED: State = Discarded(Stage::Plan);
const SUPERSEDED: State = Discarded(Stage::Pending);

#[test]
fn revert_does_not_release_rejected_commit() {
    // A scheduled run gives way to the revert's. A user's run asks.
    for (start, after) in [
        (Schedule(App, Kind::Normal), [SUPERSEDED, NoChanges]),
        (User(App, Queue(Kind::Normal)), [NeedsConfirmation, Pending]),
    ] {
        world(&[(Net, Manual), (App, Auto)], DependsOn, &[])
            .after(&[Git(Push(&[(Net, B), (App, A)])), CONFIRM])
            .after(&[PUSH_BOTH, User(Net, Discard), start, Git(Revert)])
            .expect_runs(Net, &[Applied, DISCARDED, NoChanges])
            .expect_runs(App, &[Applied, SUPERSEDED, after[0], after[1]]);
    }
}

#[test]
fn upstream_failure_holds_downstream_until_a_fix_succeeds() {
    for failing in [Command::Plan, Command::Apply, Command::Hook] {
        world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
            .after(&[Fail(Net, failing), PUSH_BOTH])
            .expect_runs(App, &[Pending])
            .after(&[Git(Push(&[(Net, B)]))])
            .expect_runs(App, &[Applied]);
    }
}

#[test]
fn triggered_run_of_later_code_leaves_status_of_superseded_push_alone() {
    world(&[(Net, Manual), (App, Auto)], Triggers, &[])
        .after(&[PUSH_BOTH])
        .after(&[Git(Push(&[(App, A)]))])
        .after(&[User(App, Cancel), CONFIRM])
        .expect_runs(App, &[SUPERSEDED, State::Canceled(Stage::Pending), NeedsConfirmation])
        .recover_and_verify();
}

#[test]
fn failed_hook_holds_downstream_until_it_passes() {
    world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
        .after(&[Fail(Net, Command::Hook), PUSH_BOTH, User(Net, Queue(Kind::Normal))])
        .expect_runs(Net, &[Applied, NoChanges])
        .expect_runs(App, &[Pending])
        .after(&[User(Net, RepeatHook)])
        .expect_runs(App, &[Applied]);
}

#[test]
fn schedules_that_are_due_together_keep_their_order() {
    world(&[(Net, Manual), (App, Auto), (Web, Auto)], DependsOn, &[])
        .after(&[ScheduleAll(Kind::Normal)])
        .expect_runs(Web, &[Pending])
        .after(&[Fail(App, Command::Plan), CONFIRM])
        .expect_runs(App, &[PlanErrored(Stage::Plan)])
        .expect_runs(Web, &[Pending]);
}

#[test]
fn only_missing_output_excuses_failure() {
    world(&[(Net, Auto), (App, Auto)], Triggers, &[])
        .after(&[Git(Open(Member, 0, &[(Net, A), (App, NeedsNet), (App, Broken)]))])
        .expect_summary(Failure)
        .expect_comment("plan-failed --reason TEXT")
        .after(&[User(App, Waive)])
        .expect_summary(Success);
}

#[test]
fn changed_output_replaces_waiting_plan() {
    world(&[(Net, Auto), (App, Manual)], DependsOn, &[])
        .after(&[Git(Push(&[(Net, A), (App, NeedsNet)])), Git(Push(&[(Net, B)])), User(Net, PushState)])
        .expect_runs(App, &[NeedsConfirmation])
        .after(&[CHANGE_OUTPUT, User(Net, Confirm)])
        .expect_runs(App, &[DISCARDED, NeedsConfirmation])
        .after(&[User(Net, RollBack(1))])
        .after(&[User(App, Confirm)])
        .expect_runs(App, &[DISCARDED, DISCARDED, Applied]);
}

#[test]
fn plan_is_not_applied_if_output_changes_meanwhile() {
    world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
        .perform(&[
            Slow(App, Command::Plan),
            Git(Push(&[(Net, A), (App, NeedsNet)])),
            Ticks(1),
            CHANGE_OUTPUT,
        ])
        .after(&[Resume])
        .expect_runs(App, &[State::Canceled(Stage::Apply), Applied]);
}

#[test]
fn teardown_runs_in_reverse_and_stops_at_failure() {
    let teardown = Teardown { is_confirmed: true };
    world(&[(Net, Auto), (App, Auto)], Triggers, &[])
        .after(&[PUSH_BOTH])
        .after(&[Fail(App, Command::Apply), teardown])
        .expect_runs(App, &[Applied, ApplyErrored])
        .expect_runs(Net, &[Applied, Pending])
        .after(&[teardown])
        .expect_runs(Net, &[Applied, SUPERSEDED, Applied])
        .expect_runs(App, &[Applied, ApplyErrored, Applied]);
}

#[test]
fn apply_ahead_of_teardown_does_not_create_dependent_again() {
    world(&[(Net, Manual), (App, Auto)], Triggers, &[])
        .after(&[PUSH_BOTH, CONFIRM])
        .after(&[CHANGE_OUTPUT, Teardown { is_confirmed: true }])
        .expect_runs(App, &[Applied, Applied])
        .after(&[CONFIRM, Ticks(1)])
        .expect_runs(Net, &[Applied; 3])
        .expect_runs(App, &[Applied, Applied, NeedsConfirmation]);
}

#[test]
fn destroy_names_dependents_and_fires_no_trigger() {
    world(&[(Net, Auto), (App, Auto)], Triggers, &[])
        .after(&[PUSH_BOTH])
        .after(&[User(Net, Queue(Kind::Destroy))])
        .expect_runs(Net, &[Applied, NeedsConfirmation])
        .after(&[CONFIRM])
        .expect_runs(App, &[Applied]);
}

#[test]
fn small_change_does_not_wait_for_a_wide_one() {
    let all = [Net, Db, App, Web].map(|workspace| (workspace, Manual));
    let mut world = world(&[&all[..], &[(Local, Manual)]].concat(), Independent, &[FewSlots]);
    world
        .after(&[Git(Push(&[(Net, A), (Db, A), (App, A), (Web, A)]))])
        .perform(&[Slow(Net, Command::Apply), User(Net, Confirm), Ticks(2)])
        .perform(&[User(Db, Confirm), User(App, Confirm), User(Web, Confirm)])
        .perform(&[User(Local, Queue(Kind::PlanOnly)), Ticks(2)])
        .after(&[Resume])
        .expect_runs(Web, &[Applied]);
    let ended = |workspace| world.oracle.seen.iter().find(|run| run.workspace == workspace).map(|run| run.id);
    let journal = world.call_engine(async |engine| engine.store().journal_after(0, u32::MAX).await.unwrap());
    let order =
        [Local, Db].map(|one| journal.iter().rposition(|entry| Some(entry.run) == ended(one)).unwrap());
    assert!(order.is_sorted());
}

#[test]
fn canceled_retry_of_a_superseded_commit_holds_nothing() {
    world(&[(Net, Manual), (App, Auto)], DependsOn, &[Supersede])
        .after(&[Git(Push(&[(Net, A), (App, A)]))])
        .after(&[Git(Push(&[(Net, B)]))])
        .after(&[User(Net, Retry(0)), User(Net, Cancel)])
        .after(&[User(Net, Confirm)])
        .expect_runs(App, &[Applied]);
}
