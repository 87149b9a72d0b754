//! Generates histories. Each has a focus, which weights its setup and its rounds, because uniformly random actions rarely get far.

mod controls;
mod dice;
mod layouts;
mod rollouts;
mod rounds;

use self::dice::Dice;
use self::rounds::{Round, Rounds};
use crate::actions::Action;
use crate::settings::Workspace::{self, App, Db, Local, Net, Prod, Web};
use crate::settings::{DISCOVERED, Feature, Link, Setup};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Focus {
    /// Applies of a directory source, with machine faults.
    Machine,
    /// Pushes and pull requests, with forge faults.
    Git,
    /// Changes and teardowns of workspaces that depend on each other, with any fault.
    Rollout,
    /// The rounds of `Machine` and `Git`, and upkeep, with every kind of fault.
    Mixed,
    /// Directories that come and go under a block with `discover`.
    Discovery,
    /// Approvals, withdrawals, edits of the rule and the team, and freezes.
    Controls,
}

#[derive(Debug, Clone)]
pub struct History {
    pub setup: Setup,
    pub actions: Vec<Action>,
}

/// The history with this number. It does not depend on the ones before it.
pub fn history(seed: u64, number: u64) -> (Focus, History) {
    let mut dice = Dice::new(seed, number);
    let focus = dice.weighted(&[
        (1, Focus::Machine),
        (1, Focus::Git),
        (1, Focus::Rollout),
        (2, Focus::Mixed),
        (1, Focus::Discovery),
        (1, Focus::Controls),
    ]);
    let workspaces = workspaces(&mut dice, focus);
    let setup = setup(&mut dice, focus, workspaces);
    let (count, weights) = match focus {
        Focus::Machine => (dice.between(1, 4), [6, 0, 1, 0, 0, 0]),
        Focus::Git => (dice.between(1, if workspaces.len() == 1 { 3 } else { 2 }), [0, 1, 0, 0, 0, 0]),
        Focus::Rollout => (dice.pick(&[1, 1, 2]), [0, 0, 0, 1, 0, 0]),
        Focus::Mixed => (dice.between(1, 3), [2, 2, 3, 0, 0, 0]),
        Focus::Discovery => (dice.between(2, 4), [0, 0, 0, 0, 1, 0]),
        Focus::Controls => (dice.between(1, 3), [0, 0, 0, 0, 0, 1]),
    };
    let kinds = Vec::from_iter(weights.into_iter().zip([
        Round::Apply,
        Round::Git,
        Round::Upkeep,
        Round::Rollout,
        Round::Layout,
        Round::Approval,
    ]));
    let mixes_faults = matches!(focus, Focus::Rollout | Focus::Mixed);
    let mut rounds = Rounds { dice, workspaces, mixes_faults, actions: Vec::new() };
    for _ in 0..count {
        let round = rounds.dice.weighted(&kinds);
        rounds.add(round);
    }
    (focus, History { setup, actions: rounds.actions })
}

fn workspaces(dice: &mut Dice, focus: Focus) -> &'static [Workspace] {
    dice.weighted::<&[_]>(match focus {
        Focus::Machine => &[(1, &[Local])],
        Focus::Discovery => &[(1, &DISCOVERED)],
        Focus::Controls => &[(3, &[Net]), (1, &[Net, App])],
        Focus::Git => {
            &[(5, &[Net]), (3, &[Prod]), (8, &[Net, App]), (1, &[Net, App, Web]), (1, &[Net, Db, App, Web])]
        }
        Focus::Rollout => &[(8, &[Net, App]), (2, &[Net, App, Web]), (1, &[Net, Db, App, Web])],
        Focus::Mixed => &[(9, &[Net]), (2, &[Prod]), (5, &[Net, App]), (2, &[Net, Local])],
    })
}

fn setup(dice: &mut Dice, focus: Focus, workspaces: &[Workspace]) -> Setup {
    let (agents, [gradual, backend, drift, git]): (&[_], _) = match focus {
        Focus::Machine => (&[0, 1, 2, 2], [1.0, 0.25, 0.15, 0.0]),
        Focus::Git => (&[0], [0.0, 0.0, 0.0, 1.0]),
        Focus::Rollout => (&[0, 0, 0, 0, 1], [0.1, 0.0, 0.1, 0.6]),
        Focus::Mixed => (&[0, 0, 0, 1, 2], [0.4, 0.1, 0.5, 0.6]),
        Focus::Discovery => return Setup::discovery(),
        Focus::Controls => return controls::setup(dice, workspaces),
    };
    let features = [
        (gradual, Feature::GradualApplies),
        (backend, Feature::LocalBackend),
        (drift, Feature::DriftChecks),
        (git * 0.5, Feature::Supersede),
        (git * 0.5, Feature::Policies),
        (git * 0.5, Feature::DistrustBots),
        (git * 0.05, Feature::NoConnection),
    ];
    let mut mode = |workspace| match focus {
        Focus::Git | Focus::Rollout => rounds::mode(dice),
        Focus::Mixed if workspace != Local && dice.chance(0.5) => rounds::mode(dice),
        _ => crate::settings::Mode::Auto,
    };
    Setup {
        workspaces: workspaces.iter().map(|workspace| (*workspace, mode(*workspace))).collect(),
        link: dice.pick(&[Link::DependsOn, Link::Triggers]),
        features: features.into_iter().filter(|(odds, _)| dice.chance(*odds)).map(|(_, one)| one).collect(),
        agents: dice.pick(agents),
    }
}
