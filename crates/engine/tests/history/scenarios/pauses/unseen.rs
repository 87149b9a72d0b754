//! A push, trigger or schedule deletes only what someone has seen or listed, and the same goes for a first plan.

use lifecycle::State::{Applied, NoChanges};
use vcs_types::StatusState;

use super::*;
use crate::actions::Change::{Clear, Merge, Open, OpenLayout, OpenRemoval, PushLayout, Remove, Revert};
use crate::actions::Layout;
use crate::actions::Operation::*;
use crate::scenarios::expect::net;
use crate::settings::Feature::{FirstPlansWait, ListedDeletes, Supersede};
use crate::settings::Workspace::{Cdn, Dns};
use crate::settings::{Kind, Setup};
use crate::simulation::forge::Author::Member;

const UNLISTED: &[&str] = &["unreviewed-destruction"];
const DELETE: Action = Git(Remove(Net, B));

#[test]
fn unlisted_deletion_waits_and_pauses_nothing() {
    single(&[])
        .after(&[DELETE])
        .expect_warnings(Net, UNLISTED)
        .expect_paused(&[])
        .after(&[User(Net, Confirm)])
        .expect_runs(Net, &[Applied; 2]);
}

#[test]
fn deletion_waits_in_every_later_plan_until_it_is_reverted() {
    single(&[Supersede])
        .after(&[DELETE])
        .after(&[User(Net, PlanAgain)])
        .expect_warnings(Net, UNLISTED)
        .after(&[PUSH_A])
        .expect_warnings(Net, UNLISTED)
        .after(&[PUSH_B])
        .expect_last(Net, Applied);
}

#[test]
fn schedule_does_not_apply_an_unlisted_deletion() {
    single(&[])
        .after(&[Fail(Net, Command::Plan), DELETE])
        .after(&[Schedule(Net, Kind::Normal)])
        .expect_warnings(Net, UNLISTED);
}

#[test]
fn trigger_does_not_apply_an_unlisted_deletion() {
    pair(Link::Triggers, &[])
        .after(&[Fail(App, Command::Plan), Git(Remove(App, B))])
        .after(&[PUSH_A])
        .expect_warnings(App, UNLISTED);
}

#[test]
fn users_own_run_deletes() {
    single(&[])
        .after(&[Fail(Net, Command::Plan), DELETE])
        .after(&[User(Net, Queue(Kind::Normal))])
        .expect_last(Net, Applied);
}

#[test]
fn listed_deletion_is_applied() {
    single(&[ListedDeletes]).after(&[DELETE]).expect_runs(Net, &[Applied; 2]);
}

#[test]
fn deletion_of_everything_waits_even_if_it_is_listed() {
    single(&[ListedDeletes, Supersede])
        .after(&[Git(Clear(Net))])
        .expect_warnings(Net, &["destroys-everything"])
        .after(&[Git(Revert)])
        .after(&[PUSH_B])
        .expect_runs(Net, &[Applied, DISCARDED, NoChanges, Applied]);
}

#[test]
fn deletion_that_matches_its_pull_request_is_applied() {
    single(&[]).after(&[Git(OpenRemoval(Net, B))]).after(&[Git(Merge(0))]).expect_runs(Net, &[Applied; 2]);
}

#[test]
fn deletion_that_differs_from_its_pull_request_waits() {
    single(&[])
        .after(&[Git(OpenRemoval(Net, B))])
        .after(&[Drift(Net), Git(Merge(0))])
        .expect_warnings(Net, &["unreviewed-destruction", "differs-from-review"]);
}

#[test]
fn first_plan_of_a_push_waits() {
    net(Auto, &[FirstPlansWait])
        .after(&[PUSH_A])
        .expect_warnings(Net, &["first-plan"])
        .after(&[User(Net, Confirm)])
        .after(&[PUSH_B])
        .expect_runs(Net, &[Applied; 2]);
}

#[test]
fn first_plan_that_matches_its_pull_request_is_applied() {
    net(Auto, &[FirstPlansWait])
        .after(&[Git(Open(Member, 0, &[(Net, A)]))])
        .after(&[Git(Merge(0))])
        .expect_runs(Net, &[Applied]);
}

#[test]
fn first_plan_of_a_discovered_root_waits_unless_it_matches_its_pull_request() {
    World::new(Setup::discovery())
        .after(&[Git(OpenLayout(Member, Layout::Write(Dns))), Ticks(1), Ticks(1)])
        .expect_summary(StatusState::Success)
        .after(&[Git(Merge(0))])
        .expect_last(Dns, Applied)
        .after(&[Git(PushLayout(Layout::Write(Cdn)))])
        .expect_warnings(Cdn, &["first-plan"]);
}
