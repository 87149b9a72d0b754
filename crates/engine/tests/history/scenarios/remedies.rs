//! Retries, cancels and undos of changes, and repairs of states.

use lifecycle::Stage;
use lifecycle::State::{
    self, Applied, Applying, Canceled, Discarded, NeedsConfirmation, NoChanges, PlanErrored,
};
use lifecycle::Work::Queued;

use super::expect::world;
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::Operation::*;
use crate::settings::Kind;
use crate::settings::Link::*;
use crate::settings::Mode::*;
use crate::settings::Workspace::*;
use crate::simulation::outside::Command;
use crate::simulation::repository::File::*;

const GOOD: Action = Git(Push(&[(Net, A), (Net, B), (App, A), (App, B)]));
const BAD: Action = Git(Push(&[(Net, B), (App, B)]));
const FAILED: State = PlanErrored(Stage::Plan);

#[test]
fn undo_goes_downstream_first_and_holds_until_the_revert() {
    world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
        .after(&[GOOD])
        .after(&[BAD])
        .after(&[UndoChange(0)])
        .after(&[User(Net, Confirm)])
        .expect_runs(Net, &[Applied, Applied, Applying(Queued)])
        .after(&[Fail(App, Command::Apply), User(App, Confirm)])
        .expect_runs(Net, &[Applied, Applied, Applying(Queued)])
        .after(&[RetryChange])
        .after(&[User(App, Confirm)])
        .expect_runs(Net, &[Applied, Applied, Applied])
        .after(&[Schedule(Net, Kind::Normal)])
        .expect_runs(Net, &[Applied, Applied, Applied, NeedsConfirmation]);
}

#[test]
fn undo_that_failed_downstream_can_be_released_for_the_revert() {
    world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
        .after(&[GOOD])
        .after(&[BAD])
        .after(&[Fail(App, Command::Plan), UndoChange(0)])
        .after(&[User(Net, Confirm), Git(Revert)])
        .after(&[RetryChange])
        .expect_runs(App, &[Applied, Applied, FAILED, State::Pending])
        .after(&[User(Net, Release)])
        .expect_runs(Net, &[Applied, Applied, Applied, NoChanges])
        .expect_runs(App, &[Applied, Applied, FAILED, State::NeedsConfirmation])
        .after(&[User(App, Confirm)])
        .expect_runs(App, &[Applied, Applied, FAILED, Applied]);
}

#[test]
fn retry_continues_the_change_where_it_failed() {
    world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
        .after(&[GOOD])
        .after(&[Fail(Net, Command::Plan), BAD])
        .after(&[RetryChange])
        .after(&[User(Net, Confirm)])
        .expect_runs(Net, &[Applied, FAILED, Applied])
        .expect_runs(App, &[Applied, Applied]);
}

#[test]
fn cancel_stops_the_pending_runs_before_the_apply() {
    world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
        .after(&[GOOD])
        .perform(&[Slow(Net, Command::Apply), BAD, Ticks(20), CancelChange, Resume])
        .converge()
        .expect_runs(Net, &[Applied, Canceled(Stage::Apply)])
        .expect_runs(App, &[Applied, Discarded(Stage::Pending)]);
}

#[test]
fn empty_plan_downstream_releases_no_undo() {
    world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
        .after(&[GOOD])
        .after(&[BAD])
        .after(&[Fail(App, Command::Plan), UndoChange(0)])
        .after(&[User(Net, Confirm), User(App, Queue(Kind::Normal))])
        .expect_runs(App, &[Applied, Applied, FAILED, NoChanges])
        .expect_runs(Net, &[Applied, Applied, Applying(Queued)]);
}

#[test]
fn repair_goes_ahead_of_a_waiting_plan() {
    world(&[(Net, Manual)], Independent, &[])
        .after(&[GOOD])
        .after(&[User(Net, Confirm), BAD])
        .after(&[User(Net, Forget)])
        .expect_runs(Net, &[Applied, Discarded(Stage::Plan), State::Pending])
        .after(&[User(Net, Confirm)])
        .expect_runs(Net, &[Applied, Discarded(Stage::Plan), NeedsConfirmation]);
}

#[test]
fn forgotten_resource_is_not_created_again_unattended() {
    world(&[(Net, Auto), (App, Auto)], Triggers, &[])
        .after(&[GOOD])
        .after(&[User(Net, Forget)])
        .after(&[User(Net, Confirm)])
        .expect_runs(App, &[Applied])
        .after(&[Git(Push(&[(Net, B)]))])
        .expect_runs(Net, &[Applied, NeedsConfirmation]);
}
