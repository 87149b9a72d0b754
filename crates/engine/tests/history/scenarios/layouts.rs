//! Directories that are added, moved and deleted under a block with `discover`.

use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::Layout::*;
use crate::actions::Target::Daemon;
use crate::controls::Control::{Approve, Day, EndFreezes, SetRule, StartFreeze};
use crate::controls::Route;
use crate::settings::Workspace::{self, *};
use crate::settings::{Feature, Link, Mode, Setup};
use crate::simulation::controls::{Person, Rule};
use crate::simulation::forge::Author::*;
use crate::simulation::forge::Outage::GitDown;
use crate::world::World;

const CONFIRM: Action = ConfirmDiscovered { with_destroys: false };
const DESTROY: Action = ConfirmDiscovered { with_destroys: true };

fn applied(directories: &[Workspace]) -> World {
    let mut world = World::new(Setup::discovery());
    for directory in directories {
        world.after(&[Git(OpenLayout(Member, Write(*directory))), Git(Merge(0))]).after(&[CONFIRM]);
    }
    world
}

impl World {
    /// Asserts each workspace's directory, and which workspaces have resources.
    #[track_caller]
    fn expect_layout(
        &mut self,
        directories: &[(Workspace, Workspace)],
        populated: &[Workspace],
    ) -> &mut Self {
        let mut found = Vec::from_iter(self.outside.lock().ledger.objects.values().map(|one| one.workspace));
        found.sort();
        found.dedup();
        assert_eq!(
            (Vec::from_iter(self.discovered()).as_slice(), found.as_slice()),
            (directories, populated)
        );
        self
    }
}

#[test]
fn moved_root_keeps_its_workspace_and_its_name_stays_taken() {
    applied(&[Dns])
        .after(&[Git(OpenLayout(Member, Move(Dns, Vpn))), Stop(Daemon), Git(Merge(0)), Heal])
        .after(&[Git(PushLayout(Write(Dns)))])
        .expect_layout(&[(Dns, Vpn)], &[Dns])
        .recover_and_verify();
}

#[test]
fn deleted_root_is_destroyed_only_after_a_confirmation() {
    applied(&[Dns, Vpn])
        .after(&[Forge(GitDown), Git(PushLayout(Delete(Dns))), Restart(Daemon), Heal, CONFIRM, Hours])
        .expect_layout(&[(Vpn, Vpn)], &[Dns, Vpn])
        .after(&[DESTROY])
        .expect_layout(&[(Vpn, Vpn)], &[Vpn]);
}

#[test]
fn restored_root_is_not_destroyed() {
    applied(&[Dns])
        .after(&[Git(PushLayout(Delete(Dns)))])
        .after(&[Git(Revert), DESTROY])
        .expect_layout(&[(Dns, Dns)], &[Dns]);
}

#[test]
fn root_can_move_to_where_a_deleted_one_was() {
    applied(&[Dns, Vpn])
        .after(&[Git(PushLayout(Delete(Dns)))])
        .after(&[DESTROY, Git(PushLayout(Move(Vpn, Dns)))])
        .expect_layout(&[(Vpn, Dns)], &[Vpn])
        .recover_and_verify();
}

#[test]
fn root_without_a_state_is_planned_where_a_deleted_one_still_has_resources() {
    applied(&[Vpn])
        .after(&[Control(StartFreeze), Git(PushLayout(Delete(Vpn)))])
        .after(&[Git(PushLayout(Write(Cdn)))])
        .after(&[CONFIRM, Git(PushLayout(Move(Cdn, Vpn)))])
        .after(&[Control(Day), Control(EndFreezes), Ticks(3)])
        // The confirmation carries over to the matching plan.
        .expect_layout(&[(Cdn, Vpn)], &[Cdn, Vpn])
        .after(&[DESTROY])
        .expect_layout(&[(Cdn, Vpn)], &[Cdn])
        .recover_and_verify();
}

#[test]
fn destroy_of_a_deleted_root_is_repeated_after_a_long_freeze() {
    applied(&[Dns])
        .after(&[Control(StartFreeze), Git(PushLayout(Delete(Dns)))])
        .after(&[DESTROY, Control(Day), Control(EndFreezes), Ticks(3)])
        .expect_layout(&[], &[Dns])
        .after(&[DESTROY])
        .expect_layout(&[], &[])
        .recover_and_verify();
}

#[test]
fn moved_root_is_applied_after_its_warning_is_confirmed() {
    World::new(Setup::discovery())
        .after(&[Git(PushLayout(Write(Cdn))), Git(PushLayout(Write(Cdn))), Git(PushLayout(Move(Cdn, Dns)))])
        .recover_and_verify();
}

#[test]
fn first_plan_of_a_root_is_repeated_after_a_long_freeze() {
    World::new(Setup::discovery())
        .after(&[Git(PushLayout(Write(Dns))), Control(StartFreeze), CONFIRM])
        .after(&[Control(Day)])
        .recover_and_verify();
}

#[test]
fn destroy_of_a_deleted_root_gives_its_slot_back_when_its_fetch_fails() {
    let (workspaces, features) = (vec![(Prod, Mode::AutoAndReviewed)], vec![Feature::Discovery]);
    let mut world = World::new(Setup { workspaces, link: Link::DependsOn, features, agents: 0 });
    let approve = |person| Control(Approve(person, Route::Confirm));
    let rule = Control(SetRule(Some(Rule { count: 1, only_deletes: false })));
    world
        .perform(&[Stop(Daemon), Git(PushLayout(Write(Dns))), Restart(Daemon), rule])
        .perform(&[ConfirmDiscovered { with_destroys: true }, Git(Revert), approve(Person::Ada)])
        .perform(&[Forge(GitDown), approve(Person::Owner)])
        .recover_and_verify();
}
