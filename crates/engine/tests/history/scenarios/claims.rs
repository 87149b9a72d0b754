//! Two workspaces manage one object.

use std::io::Write as _;

use engine::StatePush;
use lifecycle::Stage;
use lifecycle::State::{Applied, Discarded, NeedsConfirmation};

use super::expect::world;
use crate::OWNER;
use crate::actions::Action::*;
use crate::actions::Change::*;
use crate::actions::Operation::*;
use crate::actions::Target::Daemon;
use crate::settings::Feature::{ListedDeletes, Supersede};
use crate::settings::Link::Independent;
use crate::settings::Mode::Auto;
use crate::settings::Workspace::*;
use crate::simulation::repository::File::*;
use crate::world::World;

/// `App` gets the resource `t.a` of `Net` into its state, as an import would. It is no action, because the other checks give
/// each object one workspace.
fn shared() -> World {
    let mut world = world(&[(Net, Auto), (App, Auto)], Independent, &[Supersede, ListedDeletes]);
    world.after(&[Git(Push(&[(Net, A), (Net, B), (App, B)]))]);
    let instance = world.states(Net, 1).remove(0).instances.remove("t.a").unwrap();
    let mut state = world.states(App, 1).remove(0);
    state.instances.insert("t.a".to_owned(), instance.clone());
    state.serial += 1;
    let id = world.ids[&App];
    world.call_engine(async |engine| {
        let mut file = engine.store().blobs().scratch();
        file.write_all(state.text().as_bytes()).unwrap();
        let push = StatePush { state: file.finish().unwrap(), serial: None, lineage: None, force: false };
        engine.lock_workspace(OWNER, id, String::new()).await.unwrap();
        engine.push_state(OWNER, id, push).await.unwrap();
        engine.unlock_workspace(OWNER, id).await.unwrap();
    });
    world.disturb();
    world.outside.lock().ledger.objects.get_mut(&instance.object).unwrap().is_claimed = true;
    world
}

#[test]
fn only_the_destroy_of_a_claimed_object_waits() {
    shared()
        .after(&[Git(Remove(Net, B))])
        .after(&[Git(Remove(Net, A))])
        .after(&[Restart(Daemon)])
        .expect_runs(Net, &[Applied, Applied, NeedsConfirmation])
        .after(&[User(Net, Confirm)])
        .expect_runs(Net, &[Applied, Applied, Applied]);
}

#[test]
fn later_push_does_not_apply_the_destroy_of_a_claimed_object() {
    shared()
        .after(&[Git(Remove(Net, A))])
        .after(&[Git(Push(&[(Net, B)]))])
        .expect_runs(Net, &[Applied, Discarded(Stage::Plan), NeedsConfirmation]);
}
