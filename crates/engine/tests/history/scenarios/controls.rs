//! Approval rules and freezes.

use super::expect::{net, world};
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::Target::{Daemon, FirstAgent};
use crate::actions::{Edit, Operation};
use crate::controls::Control::*;
use crate::controls::Route;
use crate::settings::Workspace::{App, Local, Net};
use crate::settings::{Feature, Kind, Link, Mode, Setup};
use crate::simulation::controls::Person::{self, *};
use crate::simulation::controls::Rule;
use crate::simulation::forge::Author::Member;
use crate::simulation::forge::Outage;
use crate::simulation::outside::Command;
use crate::simulation::repository::File::{A, B};
use crate::world::World;

const MERGE: [Action; 2] = [Git(Open(Member, 0, &[(Net, A)])), Git(Merge(0))];

const fn approve(person: Person) -> Action {
    Control(Approve(person, Route::Confirm))
}

fn with_rule(count: usize, only_deletes: bool) -> World {
    let mut world = net(Mode::Auto, &[]);
    world.after(&[Control(SetRule(Some(Rule { count, only_deletes })))]);
    world
}

impl World {
    #[track_caller]
    pub(super) fn expect_applies(&mut self, count: usize) -> &mut Self {
        let found = self.outside.lock().ledger.runs.values().filter(|run| run.applied_in.is_some()).count();
        if found != count {
            self.fail(&format!("expected {count} applies, found {found}: {:?}", self.readiness()));
        }
        self
    }
}

#[test]
fn only_current_approvals_of_different_people_other_than_the_author_count() {
    with_rule(2, false)
        .after(&MERGE)
        .after(&[
            approve(Ada),
            approve(Eve),
            approve(Bob),
            approve(Bob),
            Control(Withdraw(Bob)),
            approve(Cyd),
        ])
        .after(&[Control(Transfer(Cyd)), Restart(Daemon), approve(Owner)])
        .expect_applies(0)
        .after(&[Control(Transfer(Cyd))])
        .expect_applies(1);
}

#[test]
fn direct_push_needs_one_more_approval_if_the_rule_matches() {
    with_rule(1, true)
        .after(&MERGE)
        .after(&[approve(Ada)])
        .after(&[Git(Push(&[(Net, B)]))])
        .expect_applies(2)
        .after(&[Git(Revert)])
        .after(&[approve(Bob)])
        .expect_applies(2)
        .after(&[approve(Ada)])
        .expect_applies(3);
}

#[test]
fn approved_plan_waits_for_the_freeze_and_is_repeated_after_a_day() {
    let mut world = with_rule(1, false);
    world
        .after(&[Control(StartFreeze)])
        .after(&MERGE)
        .after(&[approve(Bob), Restart(Daemon), Control(Day)])
        .expect_applies(0);
    let (old, _) = world.readiness().remove(0);
    world.after(&[Control(EndFreezes)]).after(&[Ticks(3)]).expect_applies(1);
    assert!(world.outside.lock().ledger.run(old.id).applied_in.is_none());
}

#[test]
fn a_rule_and_freezes_by_project_bind_its_admins() {
    for freeze in [StartFreeze, AddFreeze] {
        with_rule(1, false)
            .after(&[Control(SelectByProject)])
            .after(&MERGE)
            .after(&[approve(Ada), Restart(Daemon)])
            .expect_applies(0)
            .after(&[
                Control(freeze),
                approve(Bob),
                Control(Approve(Bob, Route::OverrideFreeze)),
                Restart(Daemon),
            ])
            .expect_applies(0)
            .after(&[Control(Approve(Owner, Route::OverrideFreeze))])
            .expect_applies(1);
    }
}

#[test]
fn plan_only_run_between_two_approvals_loses_neither() {
    with_rule(1, false)
        .after(&[Control(StartFreeze), Git(Push(&[(Net, B)]))])
        .after(&[approve(Bob), User(Net, Operation::Queue(Kind::PlanOnly))])
        .after(&[approve(Ada), Control(Day)])
        .after(&[Control(EndFreezes)])
        .after(&[Ticks(3)])
        .expect_applies(1);
}

#[test]
fn confirmation_carries_over_a_commit_of_another_workspace() {
    let (workspaces, features) = (vec![(Net, Mode::Manual), (App, Mode::Manual)], Vec::new());
    World::new(Setup { workspaces, link: Link::Independent, features, agents: 0 })
        .after(&[Control(StartFreeze), Git(Push(&[(App, B)]))])
        .after(&[approve(Bob), Control(Day)])
        .after(&[Git(Push(&[(Net, B)]))])
        .expect_applies(0)
        .after(&[Control(EndFreezes)])
        .after(&[Ticks(3)])
        .expect_applies(1);
}

#[test]
fn queued_apply_waits_for_a_freeze_that_began_after_its_confirmation() {
    let features = Vec::new();
    World::new(Setup { workspaces: vec![(Net, Mode::Manual)], link: Link::Independent, features, agents: 1 })
        .after(&MERGE)
        .perform(&[Stop(FirstAgent), approve(Bob), Control(StartFreeze), Heal, Ticks(6)])
        .converge()
        .expect_applies(0)
        .after(&[Control(EndFreezes)])
        .expect_applies(1);
}

#[test]
fn apply_that_waits_for_a_slot_gives_up_its_place_in_a_freeze() {
    let (workspaces, features) = (vec![(Net, Mode::Manual), (App, Mode::Manual)], vec![Feature::FewSlots]);
    let mut world = World::new(Setup { workspaces, link: Link::Independent, features, agents: 0 });
    let waiting = |world: &World| world.call_engine(async |engine| engine.slot_counts().1);
    let slow_plan = [Slow(Net, Command::Plan), User(Net, Operation::Queue(Kind::PlanOnly)), Ticks(1)];
    world.after(&[Git(Push(&[(App, B)]))]).perform(&slow_plan).perform(&slow_plan);
    let others = waiting(&world);
    world.perform(&[User(App, Operation::Confirm)]);
    assert_eq!(waiting(&world), others + 1);
    world.perform(&[Control(StartFreeze)]);
    assert_eq!(waiting(&world), others);
    world
        .after(&[Resume])
        .expect_applies(0)
        .after(&[Control(EndFreezes)])
        .after(&[Ticks(3)])
        .expect_applies(1);
}

#[test]
fn only_an_owner_overrides_a_freeze() {
    net(Mode::Auto, &[])
        .after(&[Control(AddFreeze)])
        .after(&MERGE)
        .after(&[Control(Approve(Bob, Route::OverrideFreeze)), Control(Approve(Bob, Route::Apply))])
        .expect_applies(0)
        .after(&[Control(Approve(Owner, Route::OverrideFreeze))])
        .expect_applies(1);
}

#[test]
fn revert_during_a_freeze_replaces_the_plan() {
    for mode in [Mode::Auto, Mode::Manual] {
        net(mode, &[])
            .after(&[Git(Push(&[(Net, A)]))])
            .after(&[approve(Bob), Control(StartFreeze), Git(Push(&[(Net, B)]))])
            .after(&[approve(Bob)])
            .after(&[Git(Revert), Control(EndFreezes)])
            .expect_applies(1);
    }
}

#[test]
fn discarding_a_change_stops_its_frozen_apply() {
    net(Mode::Auto, &[])
        .after(&[Control(StartFreeze)])
        .after(&MERGE)
        .after(&[DiscardChange, Control(EndFreezes)])
        .expect_applies(0);
}

#[test]
fn changed_variable_repeats_an_automatic_plan() {
    let mut world = net(Mode::Auto, &[]);
    world.after(&[Control(StartFreeze)]).after(&MERGE);
    let (old, _) = world.readiness().remove(0);

    world.after(&[RotateSecret, Ticks(3)]).after(&[Control(EndFreezes)]).expect_applies(1);

    assert!(world.outside.lock().ledger.run(old.id).applied_in.is_none());
}

#[test]
fn removing_a_rule_does_not_apply_what_only_the_author_confirmed() {
    with_rule(1, false)
        .after(&MERGE)
        .after(&[approve(Ada), Control(SetRule(None))])
        .expect_applies(0)
        .after(&[approve(Ada)])
        .expect_applies(1);
}

#[test]
fn two_colleagues_approve_a_plan_with_a_pull_request_of_each() {
    with_rule(1, false)
        .after(&MERGE)
        .after(&[Control(Reject), Git(Open(Member, 0, &[(Net, B)])), Git(Merge(0))])
        .after(&[approve(Bob)])
        .expect_applies(0)
        .after(&[approve(Ada)])
        .expect_applies(1);
}

#[test]
fn two_reviewed_merges_during_a_freeze_stay_reviewed() {
    for wait in [Ticks(1), Control(Day)] {
        net(Mode::Reviewed, &[])
            .after(&[Control(StartFreeze), MERGE[0]])
            .after(&[Git(Merge(0))])
            .after(&[Git(Open(Member, 0, &[(Net, B)]))])
            .after(&[Git(Merge(0))])
            .after(&[wait, Control(EndFreezes)])
            .after(&[Ticks(3)])
            .expect_applies(1);
    }
}

#[test]
fn repeat_that_gets_a_newer_commit_does_not_report_on_the_older_one() {
    net(Mode::Auto, &[])
        .after(&[Control(StartFreeze), Git(Push(&[(Net, A)]))])
        .perform(&[Forge(Outage::LostWebhooks), Git(Revert), RotateSecret])
        .after(&[Heal, Control(EndFreezes)])
        .recover_and_verify();
}

#[test]
fn frozen_plan_waits_until_the_repository_can_be_read() {
    net(Mode::Auto, &[])
        .after(&[Git(Push(&[(Net, A)]))])
        .after(&[Control(StartFreeze), Git(Push(&[(Net, B)]))])
        .perform(&[Forge(Outage::GitDown), Git(Revert), Control(EndFreezes), Ticks(3)])
        .perform(&[Control(Approve(Bob, Route::OverrideFreeze)), Ticks(3)])
        .after(&[Heal])
        .expect_applies(1)
        .recover_and_verify();
}

#[test]
fn approvals_lapse_with_a_new_warning() {
    with_rule(2, false)
        .after(&[Control(StartFreeze)])
        .after(&[Control(Start(Ada, Net)), approve(Bob), approve(Cyd), approve(Ada), RotateSecret])
        .after(&[Control(EndFreezes), approve(Ada), approve(Bob)])
        .expect_applies(0);
}

#[test]
fn frozen_plan_of_another_source_is_not_applied() {
    net(Mode::Auto, &[])
        .after(&[Git(Push(&[(Net, A)]))])
        .after(&[Control(StartFreeze), Git(Push(&[(Net, B)]))])
        .after(&[Config(Net, Edit::WorkingDirectory), Control(EndFreezes), Ticks(3)])
        .expect_applies(1);
}

#[test]
fn override_of_a_freeze_does_not_apply_a_reverted_commit() {
    net(Mode::Auto, &[])
        .after(&[Git(Push(&[(Net, A)]))])
        .after(&[Control(StartFreeze), Git(Push(&[(Net, B)]))])
        .perform(&[Forge(Outage::LostWebhooks), Git(Revert), Control(Approve(Owner, Route::OverrideFreeze))])
        .after(&[Heal, Ticks(3)])
        .expect_applies(1);
}

#[test]
fn confirmed_plan_keeps_its_warning_for_a_bulk_confirmation() {
    net(Mode::Manual, &[])
        .after(&[Control(StartFreeze), Git(Push(&[(Net, A)]))])
        .after(&[Git(Push(&[(Net, B)]))])
        .after(&[approve(Bob), Review, ConfirmReviewed])
        .recover_and_verify();
}

#[test]
fn pending_run_waits_behind_a_frozen_saved_plan() {
    world(&[(Net, Mode::Manual), (App, Mode::Manual)], Link::DependsOn, &[Feature::FewSlots])
        .after(&[Git(Push(&[(Net, B), (App, B)]))])
        .after(&[User(App, Operation::Queue(Kind::Saved))])
        .perform(&[Slow(Net, Command::Apply), User(Net, Operation::Confirm), Ticks(2)])
        .perform(&[User(App, Operation::Confirm), Control(AddFreeze)])
        .recover_and_verify();
}

#[test]
fn approvals_of_an_expired_saved_plan_cover_its_repetition() {
    world(&[(Local, Mode::Manual)], Link::Independent, &[])
        .after(&[Control(SetRule(Some(Rule { count: 1, only_deletes: false }))), Control(AddFreeze)])
        .after(&[Ticks(1), Declare(3), User(Local, Operation::Queue(Kind::Saved))])
        .after(&[User(Local, Operation::Confirm), Control(Day)])
        .recover_and_verify();
}

#[test]
fn author_that_the_forge_names_late_needs_no_further_approval() {
    let mut world = net(Mode::Manual, &[]);
    world.after(&[Control(SetRule(Some(Rule { count: 1, only_deletes: false })))]);
    world.outside.lock().forge.links_late = true;
    world
        .perform(&[MERGE[0], MERGE[1], Ticks(3)])
        .perform(&[approve(Bob), Ticks(3)])
        .expect_runs(Net, &[lifecycle::State::NeedsConfirmation]);
    world.outside.lock().forge.links_late = false;
    world.after(&[Hours]).expect_runs(Net, &[lifecycle::State::Applied]);
}

#[test]
fn plan_that_an_edit_thaws_waits_for_a_new_confirmation() {
    net(Mode::Auto, &[])
        .after(&[Control(AddFreeze), Git(Push(&[(Net, B)]))])
        .after(&[Restart(Daemon), Control(EndFreezes), Ticks(3)])
        .expect_applies(0)
        .after(&[approve(Bob)])
        .expect_applies(1)
        .recover_and_verify();
}

#[test]
fn rollback_of_a_state_waits_for_the_freeze_and_its_approvers() {
    let mut world = net(Mode::Auto, &[]);
    let rule = Control(SetRule(Some(Rule { count: 2, only_deletes: false })));
    let roll_back = User(Net, Operation::RollBack(1));
    world.after(&[Git(Push(&[(Net, A)]))]).after(&[Git(Push(&[(Net, B)]))]);
    world.after(&[rule, Control(StartFreeze), roll_back]);
    assert!(world.outside.lock().ledger.pushed_at.is_empty());
    world.after(&[Control(EndFreezes), roll_back]);
    assert_eq!(world.outside.lock().ledger.pushed_at.len(), 1);
    world.recover_and_verify();
}
