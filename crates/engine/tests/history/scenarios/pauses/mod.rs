//! The rules of auto-apply: what starts a pause, how it spreads and ends, and what waits without one.

mod ending;
mod pipelines;
mod spreading;
mod starting;
mod unseen;

use lifecycle::{Stage, State};

use super::expect::world;
use crate::actions::Action::{self, *};
use crate::actions::Change::Push;
use crate::actions::Operation::{CancelAs, Deploy, ResumeAs};
use crate::actions::Options;
use crate::settings::Mode::Auto;
use crate::settings::Workspace::{self, App, Net};
use crate::settings::{Feature, Link};
use crate::simulation::controls::Person::{self, Ada, Bob, Cyd};
use crate::simulation::outside::Command;
use crate::simulation::repository::File::{A, B};
use crate::world::World;

const PAUSED: &[&str] = &["auto-apply-paused"];
const DISCARDED: State = State::Discarded(Stage::Plan);
const CANCELED: State = State::Canceled(Stage::Plan);

const RELEASE: Action = Git(Push(&[(Net, A), (Net, B), (App, A), (App, B)]));
const PUSH_A: Action = Git(Push(&[(Net, A)]));
const PUSH_B: Action = Git(Push(&[(Net, B)]));
const PUSH_APP: Action = Git(Push(&[(App, B)]));
const HOTFIX: Action = deploy(Ada, Options::Variables);

const fn deploy(person: Person, options: Options) -> Action {
    User(Net, Deploy(person, options))
}

const fn resume(workspace: Workspace) -> Action {
    User(workspace, ResumeAs(Cyd))
}

/// The person cancels the plan that the action starts in `Net`.
const fn canceled_by(person: Person, start: Action) -> [Action; 4] {
    [Slow(Net, Command::Plan), start, User(Net, CancelAs(person)), Resume]
}

const STOP: [Action; 4] = canceled_by(Bob, PUSH_A);

/// `Net` alone, with auto-apply and a release applied.
fn single(features: &[Feature]) -> World {
    let mut world = world(&[(Net, Auto)], Link::Independent, features);
    world.after(&[RELEASE]);
    world
}

/// The same, with `App` downstream.
fn pair(link: Link, features: &[Feature]) -> World {
    let mut world = world(&[(Net, Auto), (App, Auto)], link, features);
    world.after(&[RELEASE]);
    world
}
