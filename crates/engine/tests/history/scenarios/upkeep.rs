//! Changes of source, state rollbacks, restores, destroys, schedules and drift checks in workspaces that follow Git.

use lifecycle::State::{Applied, Applying, NeedsConfirmation, Pending};
use lifecycle::Work;
use vcs_types::StatusState;

use super::expect::{net, world};
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::Edit;
use crate::actions::Operation::*;
use crate::settings::Feature::*;
use crate::settings::Kind;
use crate::settings::Link::Independent;
use crate::settings::Mode::*;
use crate::settings::Workspace::*;
use crate::simulation::forge::Author;
use crate::simulation::outside::Command;
use crate::simulation::repository::File::*;
use crate::world::World;

const PUSH: Action = Git(Push(&[(Net, A)]));
const PUSH_MORE: Action = Git(Push(&[(Net, B)]));

/// How many resources the last drift check of `Net` would change.
fn drifted(world: &World) -> usize {
    let mut assessments =
        world.call_engine(async |engine| watcher::Watcher::new(engine).assessments(None).await.unwrap());
    assessments.remove(&world.ids[&Net]).unwrap().result.unwrap().drifted
}

fn objects(world: &World) -> usize {
    world.outside.lock().ledger.objects.len()
}

#[test]
fn push_after_source_change_needs_confirmation() {
    for edit in [Edit::Path, Edit::WorkingDirectory, Edit::Ref] {
        net(Auto, &[])
            .after(&[PUSH, Config(Net, edit), PUSH])
            .expect_runs(Net, &[Applied, NeedsConfirmation])
            .after(&[User(Net, Confirm), PUSH])
            .expect_runs(Net, &[Applied; 3]);
    }
}

#[test]
fn push_after_state_rollback_needs_confirmation() {
    net(Auto, &[])
        .after(&[PUSH, PUSH_MORE, User(Net, RollBack(1)), PUSH])
        .expect_runs(Net, &[Applied, Applied, NeedsConfirmation])
        .after(&[User(Net, Confirm), PUSH])
        .expect_runs(Net, &[Applied; 4]);
}

#[test]
fn destroy_needs_confirmation() {
    for destroy in [User(Net, Queue(Kind::Destroy)), Schedule(Net, Kind::Destroy)] {
        let mut world = net(Auto, &[]);
        world.after(&[PUSH, destroy]).expect_runs(Net, &[Applied, NeedsConfirmation]);
        assert_eq!(objects(world.after(&[User(Net, Confirm)])), 0);
    }
}

#[test]
fn scheduled_run_repairs_drift() {
    let mut world = net(Auto, &[DriftChecks]);
    assert_eq!(drifted(world.after(&[PUSH, Drift(Net), User(Net, CheckDrift)])), 1);
    world.after(&[Schedule(Net, Kind::Normal)]).expect_runs(Net, &[Applied, Applied]);
    assert_eq!(drifted(world.after(&[Ticks(1)])), 0);
}

#[test]
fn drift_check_ignores_unapplied_push() {
    let mut world = net(Manual, &[DriftChecks]);
    world.after(&[PUSH, User(Net, Confirm), PUSH_MORE, User(Net, Discard), User(Net, CheckDrift)]);
    assert_eq!(drifted(&world), 0);
}

#[test]
fn held_workspace_takes_no_slot() {
    let mut world = world(&[(Net, Auto), (App, Auto)], Independent, &[DriftChecks]);
    world
        .after(&[Git(Push(&[(Net, A), (App, A)])), Config(App, Edit::Conflict), Git(Push(&[(App, B)]))])
        .expect_runs(App, &[Applied, Pending])
        .after(&[User(App, CheckDrift), Drift(Net), User(Net, CheckDrift)]);
    assert!(world.oracle.check_requests.contains_key(&App));
    assert_eq!(drifted(&world), 1);
    world.after(&[Config(App, Edit::Conflict)]).expect_runs(App, &[Applied, Applied]);
}

#[test]
fn held_workspace_does_not_apply_finished_plan() {
    net(Auto, &[])
        .perform(&[Slow(Net, Command::Plan), PUSH, Config(Net, Edit::Conflict)])
        .after(&[Resume])
        .expect_runs(Net, &[Applying(Work::Queued)])
        .after(&[Config(Net, Edit::Conflict)])
        .expect_runs(Net, &[Applied]);
}

#[test]
fn restore_cancels_pull_request_plan() {
    net(Auto, &[])
        .perform(&[
            Slow(Net, Command::Plan),
            Git(Open(Author::Member, 0, &[(Net, A)])),
            Backup,
            Restore,
            Resume,
        ])
        .converge()
        .expect_summary(StatusState::Canceled)
        .after(&[User(Net, RetryPlan(0))])
        .expect_summary(StatusState::Success);
}
