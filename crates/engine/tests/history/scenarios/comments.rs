//! Comments, and the commands in them.

use lifecycle::State::{Applied, NeedsConfirmation, Pending};

use super::expect::{net, world};
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::Target;
use crate::comments::Comment::{self as Said, Write};
use crate::comments::Wording::*;
use crate::settings::Feature::Commands;
use crate::settings::Link::DependsOn;
use crate::settings::Mode::Manual;
use crate::settings::Workspace::*;
use crate::simulation::controls::Person::*;
use crate::simulation::forge::{Author, Outage};
use crate::simulation::repository::File::*;

const MERGED: [Action; 2] = [Git(Open(Author::Member, 0, &[(Net, A), (App, A)])), Git(Squash(0))];

#[test]
fn each_level_needs_its_own_command() {
    world(&[(Net, Manual), (App, Manual)], DependsOn, &[Commands])
        .after(&MERGED)
        .after(&[Comment(Write(Eve, Copied)), Comment(Write(Cyd, Copied)), Comment(Said::Forge(Ada, Copied))])
        .expect_runs(App, &[Pending])
        .after(&[Comment(Write(Ada, Named))])
        .after(&[Comment(Said::Edit(Copied))])
        .expect_runs(Net, &[Applied])
        .expect_runs(App, &[NeedsConfirmation])
        .after(&[Comment(Write(Bob, Copied))])
        .expect_runs(App, &[Applied])
        .recover_and_verify();
}

#[test]
fn command_does_not_outlast_an_outage() {
    net(Manual, &[Commands])
        .after(&MERGED)
        .after(&[Forge(Outage::ApiDown), Comment(Write(Ada, Copied)), Hours, Heal])
        .expect_runs(Net, &[NeedsConfirmation])
        .recover_and_verify();
}

#[test]
fn crash_at_any_point_of_a_command_repeats_nothing() {
    for wakes in (0..90).step_by(6) {
        net(Manual, &[Commands])
            .after(&MERGED)
            .perform(&[CrashAfter(Target::Daemon, wakes), Comment(Write(Ada, Copied))])
            .recover_and_verify();
    }
}

#[test]
fn restore_keeps_the_one_comment_of_an_open_pull_request() {
    for fault in [Heal, Forge(Outage::ApiDown), CrashAfter(Target::Daemon, 40)] {
        net(Manual, &[])
            .after(&[Backup, Git(Open(Author::Member, 0, &[(Net, A)]))])
            .perform(&[fault, Restore])
            .recover_and_verify();
    }
}

#[test]
fn restore_rewrites_the_comment_of_a_pull_request_that_has_ended_since() {
    for end in [Close(0), Squash(0)] {
        net(Manual, &[])
            .after(&[Backup, Git(Open(Author::Member, 0, &[(Net, A)]))])
            .after(&[Git(end)])
            .after(&[Restore, Ticks(3)])
            .expect_comment("restored from a backup")
            .recover_and_verify();
    }
}
