//! A user says no to a change, and the work goes on.

use lifecycle::Stage;
use lifecycle::State::{self, Applied, Canceled, Discarded, NeedsConfirmation, NoChanges};

use super::expect::{net, world};
use crate::actions::Action::{self, *};
use crate::actions::Change::*;
use crate::actions::Operation::*;
use crate::actions::Target::Daemon;
use crate::settings::Feature::Supersede;
use crate::settings::Kind;
use crate::settings::Link::Triggers;
use crate::settings::Mode::*;
use crate::settings::Workspace::*;
use crate::simulation::outside::Command;
use crate::simulation::repository::File::*;

const PUSH: Action = Git(Push(&[(Net, A)]));
const UNRELATED: Action = Git(Push(&[(Net, B)]));
const CANCEL_PUSH: [Action; 4] = [Slow(Net, Command::Plan), PUSH, User(Net, Cancel), Resume];
const CANCELED: State = Canceled(Stage::Plan);

#[test]
fn canceled_push_is_not_applied_with_the_next_one() {
    net(Auto, &[])
        .after(&CANCEL_PUSH)
        .after(&[Restart(Daemon), UNRELATED])
        .expect_runs(Net, &[CANCELED, NeedsConfirmation])
        .after(&[User(Net, Confirm)])
        .after(&[PUSH])
        .expect_runs(Net, &[CANCELED, Applied, Applied]);
}

#[test]
fn revert_resumes_auto_apply() {
    net(Auto, &[])
        .after(&[UNRELATED])
        .after(&CANCEL_PUSH)
        .after(&[Git(Revert)])
        .after(&[UNRELATED])
        .expect_runs(Net, &[Applied, CANCELED, NoChanges, Applied]);
}

#[test]
fn empty_plan_of_older_code_does_not_resume_auto_apply() {
    net(Auto, &[])
        .after(&[UNRELATED])
        .after(&CANCEL_PUSH)
        .after(&[User(Net, Retry(1))])
        .after(&[UNRELATED])
        .expect_runs(Net, &[Applied, CANCELED, NoChanges, NeedsConfirmation]);
}

#[test]
fn trigger_does_not_undo_a_rollback() {
    let push = Git(Push(&[(App, A)]));
    world(&[(Net, Auto), (App, Auto)], Triggers, &[])
        .after(&[push])
        .after(&[push])
        .after(&[User(App, Retry(1))])
        .after(&[User(App, Confirm)])
        .after(&[PUSH])
        .expect_runs(App, &[Applied, Applied, Applied, NeedsConfirmation]);
}

#[test]
fn discarded_destroy_pauses_nothing() {
    net(Auto, &[])
        .after(&[PUSH])
        .after(&[User(Net, Queue(Kind::Destroy))])
        .after(&[User(Net, Discard), PUSH])
        .expect_runs(Net, &[Applied, Discarded(Stage::Plan), Applied]);
}

#[test]
fn displaced_run_pauses_nothing() {
    net(Auto, &[Supersede])
        .perform(&[Slow(Net, Command::Plan), PUSH, User(Net, Queue(Kind::Normal))])
        .after(&[User(Net, ForceExecute), Resume])
        .expect_runs(Net, &[CANCELED, Applied]);
}
