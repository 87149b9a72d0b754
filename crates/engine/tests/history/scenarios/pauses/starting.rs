//! The events that start a pause, and whose runs it then holds.

use lifecycle::State::{Applied, ApplyErrored, NoChanges};

use super::*;
use crate::actions::Edit;
use crate::actions::Operation::*;
use crate::actions::Target::Daemon;
use crate::controls::Control::{EndFreezes, Start, StartFreeze};
use crate::settings::Feature::{GradualApplies, Supersede};
use crate::settings::Kind;
use crate::settings::Link::DependsOn;
use crate::simulation::controls::Person::{Eve, Owner};

impl World {
    /// Expects that a run of this person in `Net` waits for a pause.
    fn expect_held(&mut self, person: Person) -> &mut Self {
        self.after(&[Drift(Net), deploy(person, Options::Plain)]).expect_warnings(Net, PAUSED)
    }

    /// Expects what becomes of a push to `App` alone, whose order someone overrides if need be.
    fn expect_downstream(&mut self, is_held: bool) -> &mut Self {
        self.after(&[PUSH_APP]).after(&[User(App, Release)]);
        if is_held { self.expect_warnings(App, PAUSED) } else { self.expect_last(App, Applied) }
    }
}

/// Expects the table's first row: the pause holds its user's own runs, and reaches downstream.
fn pauses_downstream(by: Person, steps: &[&[Action]]) {
    let mut world = pair(DependsOn, &[]);
    for step in steps {
        world.after(step);
    }
    world.expect_paused(&[Net]).expect_downstream(true).expect_held(by);
}

/// Expects the second row: the pause holds only the runs of others, in this workspace.
fn pauses_others(by: Person, steps: &[&[Action]]) {
    let mut world = pair(DependsOn, &[]);
    for step in steps {
        world.after(step);
    }
    world.expect_downstream(false).expect_paused(&[Net]);
    world.after(&[Drift(Net), deploy(by, Options::Targets)]).expect_last(Net, Applied).expect_held(Cyd);
}

/// Expects the third row: the pause holds every run of this workspace.
fn pauses_workspace(by: Person, steps: &[&[Action]]) {
    let mut world = pair(DependsOn, &[]);
    for step in steps {
        world.after(step);
    }
    world.expect_downstream(false).expect_paused(&[Net]).expect_held(by);
}

#[test]
fn stop_of_a_push() {
    pauses_downstream(Bob, &[&STOP, &[Restart(Daemon)]]);
}

#[test]
fn stop_of_another_users_run() {
    pauses_downstream(Bob, &[&canceled_by(Bob, HOTFIX)]);
}

#[test]
fn stop_of_a_change() {
    pauses_downstream(Owner, &[&[Slow(Net, Command::Plan), PUSH_A, CancelChange, Resume]]);
}

#[test]
fn stop_of_another_users_destroy() {
    pauses_downstream(Bob, &[&[User(Net, Queue(Kind::Destroy))], &[User(Net, DiscardAs(Bob))]]);
}

#[test]
fn undo() {
    pauses_downstream(Bob, &[&[PUSH_B], &[User(Net, UndoAs(Bob))], &[User(Net, Confirm)]]);
}

#[test]
fn undo_that_its_user_discards() {
    pauses_downstream(Bob, &[&[PUSH_B], &[User(Net, UndoAs(Bob))], &[User(Net, DiscardAs(Bob))]]);
}

#[test]
fn rollback_of_code() {
    pauses_downstream(Owner, &[&[PUSH_B], &[User(Net, Retry(1))], &[User(Net, Confirm)]]);
}

#[test]
fn rollback_of_the_state() {
    pauses_downstream(Owner, &[&[PUSH_B], &[User(Net, RollBack(1))]]);
}

#[test]
fn stop_of_an_own_run() {
    pauses_others(Ada, &[&canceled_by(Ada, HOTFIX)]);
}

#[test]
fn apply_with_variables() {
    pauses_others(Ada, &[&[HOTFIX]]);
}

#[test]
fn destroy() {
    for destroy in [User(Net, Queue(Kind::Destroy)), User(Net, DestroyTargets), Schedule(Net, Kind::Destroy)]
    {
        single(&[])
            .after(&[destroy])
            .after(&[User(Net, Confirm)])
            .after(&[deploy(Owner, Options::Targets)])
            .expect_runs(Net, &[Applied; 3])
            .after(&[PUSH_B])
            .expect_warnings(Net, PAUSED);
    }
}

#[test]
fn failed_apply_with_variables() {
    single(&[]).after(&[Fail(Net, Command::Apply), HOTFIX]).expect_last(Net, ApplyErrored).expect_held(Bob);
}

#[test]
fn request() {
    pauses_workspace(Ada, &[&[User(Net, PauseAs(Ada))]]);
}

#[test]
fn push_of_the_state() {
    pauses_workspace(Owner, &[&[User(Net, PushState)]]);
}

#[test]
fn repair() {
    pauses_workspace(Owner, &[&[User(Net, Forget)], &[User(Net, Confirm)]]);
}

#[test]
fn repair_goes_ahead_of_a_frozen_push_and_holds_it_even_if_it_is_discarded() {
    single(&[])
        .perform(&[Control(StartFreeze), PUSH_B, Ticks(4), User(Net, Forget), Ticks(4)])
        .after(&[User(Net, Discard), Ticks(4), Control(EndFreezes)])
        .expect_warnings(Net, PAUSED);
}

#[test]
fn restore() {
    single(&[]).after(&[Backup, Restore]).after(&[User(Net, Unlock)]).expect_held(Owner);
}

#[test]
fn killed_apply() {
    single(&[GradualApplies])
        .after(&[RELEASE, Ticks(1), Reboot(Daemon)])
        .after(&[User(Net, Unlock)])
        .expect_held(Owner);
}

#[test]
fn apply_of_part_of_a_change_of_source() {
    single(&[])
        .after(&[Config(Net, Edit::Path), deploy(Ada, Options::Targets)])
        .after(&[User(Net, Confirm)])
        .expect_last(Net, Applied)
        .expect_paused(&[Net]);
}

#[test]
fn undo_and_repair_do_not_show_their_own_reason() {
    for remedy in [Undo, Forget] {
        single(&[])
            .after(&[PUSH_B])
            .after(&[User(Net, remedy)])
            .expect_paused(&[Net])
            .expect_warnings(Net, &[]);
    }
}

#[test]
fn undo_shows_other_reasons() {
    single(&[])
        .after(&[PUSH_B])
        .after(&[User(Net, PauseAs(Ada)), User(Net, Undo)])
        .expect_warnings(Net, PAUSED);
}

#[test]
fn pause_holds_a_plan_that_was_confirmed_before() {
    single(&[])
        .perform(&[Control(StartFreeze), PUSH_B, Ticks(4), User(Net, Confirm), User(Net, PauseAs(Ada))])
        .after(&[Control(EndFreezes), Ticks(4)])
        .expect_warnings(Net, PAUSED);
}

#[test]
fn nothing_else_pauses() {
    let slow = Slow(Net, Command::Plan);
    let mut world = single(&[Supersede]);
    for actions in [
        &[slow, PUSH_A, PUSH_B, Resume][..],
        &[slow, PUSH_A, User(Net, Queue(Kind::Normal)), User(Net, ForceExecute), Resume],
        &[Config(Net, Edit::AutoApply), PUSH_A, User(Net, PlanAgain), Config(Net, Edit::AutoApply), PUSH_B],
        &[slow, User(Net, Queue(Kind::PlanOnly)), User(Net, ForceCancel), Resume],
        &[Fail(Net, Command::Apply), PUSH_A, Ticks(4), PUSH_B],
        &[User(Net, PauseAs(Eve)), Control(Start(Eve, Net))],
        &[Drift(Net), deploy(Ada, Options::Targets)],
    ] {
        world.after(actions).expect_paused(&[]).expect_last(Net, Applied);
    }
    world.after(&[Schedule(Net, Kind::Normal)]).expect_last(Net, NoChanges).expect_up_to_date(Net, true);
}
