//! Pushes, pull requests and the order of workspaces.

use lifecycle::Stage;
use lifecycle::State::{
    self, Applied, ApplyErrored, Discarded, NeedsConfirmation, NoChanges, Pending, PlanErrored,
};
use vcs_types::StatusState::{self, Failure, Success};

use super::expect::{net, prod, world};
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::Operation::{self, *};
use crate::actions::Target::Daemon;
use crate::settings::Feature::*;
use crate::settings::Kind;
use crate::settings::Link::*;
use crate::settings::Mode::*;
use crate::settings::Workspace::*;
use crate::simulation::controls::Person::Bob;
use crate::simulation::forge::Author::*;
use crate::simulation::forge::Outage;
use crate::simulation::outside::Command;
use crate::simulation::repository::File::*;

const RUN: Operation = Queue(Kind::Normal);
const PUSH: Action = Git(Push(&[(Net, A)]));
const PUSH_BOTH: Action = Git(Push(&[(Net, A), (App, NeedsNet)]));
const PUSH_PROD: Action = Git(Push(&[(Prod, A)]));
const OPEN: Action = Git(Open(Member, 0, &[(Net, B)]));
const DISCARDED: State = Discarded(Stage::Plan);

#[test]
fn push_runs_only_affected_workspaces() {
    world(&[(Net, Auto), (App, Auto)], Independent, &[])
        .after(&[PUSH])
        .expect_runs(Net, &[Applied])
        .expect_runs(App, &[]);
}

#[test]
fn working_tree_is_planned_and_retried_but_never_applied() {
    net(Auto, &[])
        .after(&[PUSH])
        .after(&[User(Net, PlanEdit(1))])
        .after(&[User(Net, RetryPlan(0))])
        .after(&[User(Net, ApplyPlan)])
        .expect_plans(2)
        .expect_runs(Net, &[Applied])
        .expect_up_to_date(Net, true);
}

#[test]
fn stale_branch_plans_no_destroys() {
    net(Auto, &[])
        .after(&[PUSH, Git(Open(Member, 1, &[(Net, B)]))])
        .expect_comment("1 to add, 0 to change, 0 to destroy");
}

#[test]
fn base_change_is_planned_once_after_its_apply() {
    net(Manual, &[])
        .after(&[OPEN, PUSH_PROD])
        .after(&[PUSH])
        .expect_plans(1)
        .expect_summary(StatusState::Pending)
        .after(&[User(Net, Confirm)])
        .expect_plans(2)
        .expect_summary(Success);
}

#[test]
fn plan_waits_for_an_apply_only_briefly() {
    net(Manual, &[]).after(&[OPEN]).after(&[PUSH]).after(&[Hours]).expect_plans(2).expect_summary(Success);
}

#[test]
fn new_head_keeps_unaffected_plans() {
    world(&[(Net, Reviewed), (App, Manual)], Independent, &[])
        .after(&[OPEN])
        .after(&[Git(Update(0, &[(App, A)]))])
        .expect_plans(2)
        .expect_comment("planned at")
        .after(&[Git(Update(0, &[]))])
        .expect_plans(4)
        .after(&[Git(Update(0, &[(App, B)]))])
        .expect_plans(5)
        .after(&[Git(Squash(0))])
        .expect_runs(Net, &[Applied]);
}

#[test]
fn new_head_keeps_no_plan_with_an_old_variable() {
    net(Manual, &[Policies])
        .after(&[OPEN])
        .after(&[Git(Update(0, &[(App, A)]))])
        .expect_plans(1)
        .after(&[RotateSecret, Git(Update(0, &[(App, A)]))])
        .expect_plans(2);
}

#[test]
fn comment_says_when_a_later_commit_replaced_the_merge() {
    net(Manual, &[Supersede])
        .after(&[OPEN])
        .after(&[Git(Squash(0))])
        .after(&[Git(Revert)])
        .expect_comment("the later commit");
}

#[test]
fn merge_conflict_fails_status() {
    net(Manual, &[])
        .after(&[OPEN, Git(Push(&[(Net, B)]))])
        .expect_summary(Failure)
        .after(&[Git(Revert)])
        .expect_summary(Success);
}

#[test]
fn each_fork_commit_needs_approval() {
    net(Manual, &[])
        .after(&[Git(Open(Fork, 0, &[(Net, B)])), User(Net, Replan)])
        .expect_plans(0)
        .after(&[User(Net, Approve)])
        .expect_summary(Success)
        .after(&[Git(Update(0, &[(Net, B)]))])
        .expect_plans(1);
}

#[test]
fn approval_survives_base_change() {
    net(Auto, &[])
        .after(&[Git(Open(Fork, 0, &[(Net, B)])), User(Net, Approve)])
        .after(&[PUSH])
        .expect_plans(2);
}

#[test]
fn fork_retry_uses_restricted_credentials() {
    net(Auto, &[])
        .after(&[
            Git(Open(Fork, 0, &[(Net, B)])),
            User(Net, Approve),
            User(Net, RetryPlan(0)),
            User(Net, ApplyPlan),
        ])
        .expect_plans(2)
        .expect_runs(Net, &[]);
}

#[test]
fn bots_are_treated_like_forks() {
    net(Manual, &[DistrustBots])
        .after(&[Git(Open(Dependabot, 0, &[(Net, A)])), Git(Open(Renovate, 0, &[(Net, B)]))])
        .expect_plans(0)
        .after(&[User(Net, Approve)])
        .expect_plans(2);
}

#[test]
fn trigger_does_not_apply_discarded_push() {
    world(&[(Net, Auto), (App, AutoAndReviewed)], Triggers, &[])
        .after(&[Git(Push(&[(App, A)])), User(App, Discard), PUSH])
        .expect_runs(App, &[DISCARDED, NeedsConfirmation]);
}

#[test]
fn rejection_outlasts_the_next_revision() {
    net(Manual, &[])
        .after(&[PUSH, User(Net, Confirm)])
        .after(&[
            PUSH,
            User(Net, Discard),
            Configure(Net, Auto),
            PUSH_PROD,
            User(Net, RUN),
            User(Net, Discard),
            PUSH,
        ])
        .expect_runs(Net, &[Applied, DISCARDED, DISCARDED, NeedsConfirmation]);
}

#[test]
fn only_reviewed_merge_is_auto_applied() {
    net(Reviewed, &[])
        .after(&[OPEN])
        .after(&[Git(Squash(0)), PUSH])
        .expect_runs(Net, &[Applied, NeedsConfirmation]);
}

#[test]
fn two_merges_between_polls_are_reviewed() {
    net(Reviewed, &[])
        .after(&[User(Net, Queue(Kind::ConfirmedInAdvance)), OPEN, Git(Open(Member, 0, &[(Net, A)]))])
        .after(&[Forge(Outage::LostWebhooks), Git(Merge(0)), Git(Squash(0)), Heal])
        .expect_runs(Net, &[Applied, Applied]);
}

#[test]
fn rotated_secret_stays_masked() {
    net(Reviewed, &[])
        .after(&[Git(Open(Member, 0, &[(Net, Keyed)]))])
        .after(&[RotateSecret, Git(Merge(0))])
        .expect_comment("no longer planned");
}

#[test]
fn push_applies_in_dependency_order() {
    for link in [Triggers, DependsOn] {
        world(&[(Net, Manual), (App, Auto)], link, &[])
            .after(&[PUSH_BOTH, Restart(Daemon)])
            .expect_runs(App, &[Pending])
            .after(&[User(Net, Confirm)])
            .expect_runs(App, &[Applied]);
    }
}

#[test]
fn diamond_dependency_runs_each_workspace_once() {
    world(&[(Net, Auto), (Db, Auto), (App, Auto), (Web, Auto)], Triggers, &[])
        .after(&[Git(Push(&[(Net, A), (Web, A)]))])
        .expect_runs(Db, &[Applied])
        .expect_runs(App, &[Applied])
        .expect_runs(Web, &[Applied]);
}

#[test]
fn upstream_failure_blocks_rollout() {
    for remedy in [User(Net, Retry(0)), User(App, Release)] {
        world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
            .after(&[Fail(Net, Command::Apply), Git(Push(&[(Net, A), (App, A)]))])
            .expect_runs(Net, &[ApplyErrored])
            .expect_runs(App, &[Pending])
            .after(&[remedy])
            .expect_runs(App, &[Applied]);
    }
}

#[test]
fn provisional_failure_does_not_block_merge() {
    world(&[(Net, Auto), (App, Auto)], Triggers, &[])
        .after(&[Git(Open(Member, 0, &[(Net, A), (App, NeedsNet)]))])
        .expect_summary(Success)
        .expect_comment("Provisional");
}

#[test]
fn reverted_plan_is_marked_outdated() {
    net(Manual, &[])
        .after(&[PUSH, User(Net, Confirm), Git(Revert), Git(Revert)])
        .expect_runs(Net, &[Applied, NeedsConfirmation, Pending]);
}

#[test]
fn supersede_discards_unconfirmed_plan() {
    net(Manual, &[Supersede])
        .after(&[PUSH, User(Net, Confirm), Git(Revert), Git(Revert)])
        .expect_runs(Net, &[Applied, DISCARDED, NoChanges]);
    net(Auto, &[Supersede])
        .after(&[Slow(Net, Command::Plan), PUSH, PUSH, Resume])
        .expect_runs(Net, &[DISCARDED, Applied]);
}

#[test]
fn late_lower_tag_starts_no_run() {
    prod(Auto)
        .after(&[PUSH_PROD, PUSH_PROD, Git(Tag(2, 0)), Git(Tag(1, 1)), User(Prod, RUN)])
        .expect_runs(Prod, &[Applied, NoChanges]);
}

#[test]
fn rollback_after_tag_deletion_needs_confirmation() {
    prod(Auto)
        .after(&[Git(Tag(9, 0)), PUSH_PROD, Git(Tag(10, 0)), Git(DeleteHighestTag), User(Prod, RUN)])
        .expect_runs(Prod, &[Applied, Applied, NeedsConfirmation]);
}

#[test]
fn older_commit_needs_confirmation() {
    for rollback in [Git(Rewind), User(Net, Retry(1))] {
        net(Auto, &[])
            .after(&[PUSH, PUSH, rollback])
            .expect_runs(Net, &[Applied, Applied, NeedsConfirmation]);
    }
}

#[test]
fn retry_updates_pull_request_status() {
    net(Auto, &[])
        .after(&[Fail(Net, Command::Plan), OPEN])
        .expect_summary(Failure)
        .after(&[User(Net, RetryPlan(0))])
        .expect_summary(Success);
}

#[test]
fn retry_updates_push_status() {
    net(Auto, &[])
        .after(&[Fail(Net, Command::Plan), PUSH, User(Net, Retry(0))])
        .expect_runs(Net, &[PlanErrored(Stage::Plan), Applied]);
}

#[test]
fn failed_plan_leaves_status_of_failed_hook_alone() {
    net(Auto, &[])
        .perform(&[Slow(Net, Command::Apply), PUSH, ScheduleAll(Kind::Normal)])
        .after(&[Fail(Net, Command::Hook), Fail(Net, Command::Plan), Resume])
        .after(&[User(Net, Retry(0))])
        .expect_runs(Net, &[Applied, PlanErrored(Stage::Plan), NoChanges])
        .recover_and_verify();
}

#[test]
fn new_workspace_plans_open_pull_requests() {
    net(Manual, &[])
        .after(&[Git(Open(Member, 0, &[(App, A)]))])
        .after(&[Configure(App, Manual)])
        .expect_plans(1);
}

#[test]
fn failed_policy_is_reported_and_overridable() {
    net(Manual, &[Policies])
        .after(&[Git(Open(Member, 0, &[(Net, Forbidden), (Net, Keyed)]))])
        .expect_summary(Failure)
        .expect_comment("allowed-types")
        .after(&[User(Net, Override)])
        .expect_summary(Success);
}

#[test]
fn comment_includes_error_location() {
    net(Manual, &[]).after(&[Git(Open(Member, 0, &[(Net, Broken)]))]).expect_comment("broken.tf");
}

#[test]
fn adding_connection_loses_no_push() {
    net(Auto, &[NoConnection]).after(&[Stop(Daemon), PUSH, Connect]).expect_runs(Net, &[Applied]);
}

#[test]
fn lost_replies_leave_one_comment() {
    net(Manual, &[])
        .after(&[Forge(Outage::LostReplies), OPEN, Restart(Daemon), Heal])
        .expect_summary(Success);
}

#[test]
fn outage_does_not_hide_rejection_or_rollback() {
    let unpinned = [Forge(Outage::GitDown), User(Net, RUN), Heal];
    net(Manual, &[])
        .after(&[PUSH, PUSH_PROD, Configure(Net, Auto)])
        .after(&unpinned)
        .after(&[User(Net, Discard)])
        .expect_runs(Net, &[DISCARDED, NeedsConfirmation]);
    net(Auto, &[])
        .after(&[PUSH])
        .perform(&[Slow(Net, Command::Apply), PUSH])
        .perform(&unpinned)
        .after(&[Git(Rewind), Resume])
        .expect_runs(Net, &[Applied, Applied, NeedsConfirmation, Pending]);
}

#[test]
fn rejection_from_an_outage_survives_an_unrelated_push() {
    net(Manual, &[])
        // The destroy only delays the next run's fetch until the outage is over.
        .perform(&[PUSH_PROD, Slow(Net, Command::Plan), User(Net, Queue(Kind::Destroy))])
        .after(&[Forge(Outage::GitDown), User(Net, RUN), Heal, Resume])
        .after(&[User(Net, DiscardAs(Bob)), PUSH_PROD, Configure(Net, Auto)])
        .after(&[User(Net, RUN)])
        .expect_runs(Net, &[NoChanges, DISCARDED, NeedsConfirmation]);
}

#[test]
fn run_from_an_outage_follows_later_pushes() {
    world(&[(Net, Manual), (App, Manual)], DependsOn, &[])
        .after(&[User(App, RUN), Git(Push(&[(App, B)]))])
        .perform(&[Forge(Outage::GitDown), Schedule(App, Kind::Normal), Heal])
        .after(&[PUSH_BOTH])
        .after(&[User(App, Confirm)])
        .expect_runs(App, &[Applied, Discarded(Stage::Pending), Pending, Pending]);
}

#[test]
fn lower_tag_after_retry_needs_confirmation() {
    prod(Auto)
        .after(&[Git(Tag(2, 0)), PUSH_PROD, Git(Tag(2, 0)), User(Prod, Retry(1)), User(Prod, Confirm)])
        .after(&[Stop(Daemon), Git(Tag(1, 0)), Git(DeleteHighestTag), Heal])
        .expect_runs(Prod, &[Applied, Applied, Applied, NeedsConfirmation]);
}

#[test]
fn bulk_confirm_skips_later_plans() {
    world(&[(Net, Manual), (App, Manual)], DependsOn, &[])
        .after(&[PUSH_BOTH, Review, ConfirmReviewed, Restart(Daemon), ConfirmReviewed])
        .expect_runs(App, &[NeedsConfirmation])
        .after(&[Review, Restart(Daemon), ConfirmReviewed])
        .expect_runs(App, &[Applied]);
}

#[test]
fn bulk_confirm_skips_outdated_plan() {
    net(Manual, &[])
        .after(&[PUSH, Review, PUSH, ConfirmReviewed, Review, ConfirmReviewed])
        .expect_runs(Net, &[NeedsConfirmation, Pending]);
}

#[test]
fn bulk_run_waits_for_failed_upstream() {
    world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
        .after(&[Fail(Net, Command::Plan), StartChange])
        .expect_runs(App, &[Pending])
        .after(&[User(Net, Retry(0))])
        .expect_runs(App, &[Applied]);
}

#[test]
fn new_bulk_run_discards_blocked_runs() {
    world(&[(Net, Auto), (App, Auto)], DependsOn, &[])
        .after(&[Fail(Net, Command::Plan), StartChange, StartChange])
        .expect_runs(App, &[Discarded(Stage::Pending), Applied]);
}

#[test]
fn deleted_tag_retry_needs_confirmation() {
    prod(Auto)
        .after(&[Fail(Prod, Command::Plan), Git(Tag(9, 0)), Git(Tag(2, 0)), Git(DeleteHighestTag)])
        .after(&[User(Prod, Retry(0))])
        .expect_runs(Prod, &[PlanErrored(Stage::Plan), NeedsConfirmation]);
}

#[test]
fn retry_after_a_rename_replaces_the_commits_status() {
    net(Auto, &[])
        .after(&[Git(Push(&[(Net, Broken)]))])
        .after(&[Config(Net, crate::actions::Edit::Rename), User(Net, Retry(0))])
        .recover_and_verify();
}

#[test]
fn outdated_retry_of_a_run_that_fetched_its_own_commit_is_not_auto_applied() {
    // The upstream destroy of a teardown is queued without a commit.
    world(&[(Net, Auto), (App, Auto)], Triggers, &[])
        .perform(&[Git(Push(&[(Net, A), (App, NeedsNet)])), ScheduleAll(Kind::Destroy)])
        .perform(&[User(App, Confirm), User(Net, Confirm)])
        .perform(&[Git(Push(&[(Net, Broken), (App, A)])), User(Net, Retry(1))])
        .recover_and_verify();
}

#[test]
fn closing_a_pull_request_starts_none_of_its_plans() {
    let mut world = world(&[Net, Db, App, Web].map(|one| (one, Manual)), Independent, &[FewSlots]);
    world.perform(&[Net, Db, App, Web].map(|one| Slow(one, Command::Plan)));
    world.perform(&[Git(Open(Member, 0, &[(Net, A), (Db, A), (App, A), (Web, A)])), Ticks(3)]);
    let started = world.outside.lock().plans.len();
    world.perform(&[Git(Close(0)), Ticks(3)]).after(&[Resume]).expect_plans(4);
    assert!(world.oracle.runs.iter().all(|run| matches!(run.state, State::Canceled(_))));
    assert_eq!(world.outside.lock().plans.len(), started);
}
