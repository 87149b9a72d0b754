//! Generates histories. Each switches its features on or off independently, and follows a few pieces of work from start to end,
//! because uniformly random actions rarely get far.

mod comments;
mod controls;
mod dice;
mod layouts;
mod pauses;
mod reviews;
mod rollouts;
mod rounds;

use std::collections::BTreeSet;

use self::dice::Dice;
use self::rounds::{Round, Rounds};
use crate::actions::Action;
use crate::settings::Workspace::{self, App, Db, Local, Net, Prod, Web};
use crate::settings::{Feature, Link, Setup};
use crate::switches::Switch;

#[derive(Debug, Clone)]
pub struct History {
    pub setup: Setup,
    pub actions: Vec<Action>,
}

/// The history with this number, with the `required` features on. It does not depend on the ones before it.
pub fn history(seed: u64, number: u64, required: &[Switch]) -> History {
    let mut dice = Dice::new(seed, number);
    let on = Switch::ODDS.into_iter().filter(|(_, odds)| dice.chance(*odds)).map(|(switch, _)| switch);
    let on = BTreeSet::from_iter(on.chain(required.iter().copied()));
    let workspaces = dice.weighted::<&[_]>(&[
        (5, &[Local]),
        (8, &[Net]),
        (2, &[Prod]),
        (12, &[Net, App]),
        (1, &[Net, Local]),
        (1, &[Net, App, Web]),
        (1, &[Net, Db, App, Web]),
    ]);
    let mut rounds = Rounds { dice, workspaces, on, actions: Vec::new() };
    let setup = rounds.setup();
    let is_on = |switch| usize::from(rounds.on.contains(&switch));
    let in_git = usize::from(workspaces != [Local]);
    let kinds = [
        (if in_git == 0 { 6 } else { 2 }, Round::Apply),
        (3 * in_git, Round::Git),
        (2, Round::Upkeep),
        (2 + 2 * (is_on(Switch::FewSlots) + is_on(Switch::Drift)), Round::Overlap),
        (5 * usize::from(workspaces.contains(&App)) * is_on(Switch::Order), Round::Rollout),
        (10 * usize::from(workspaces.contains(&Net)) * is_on(Switch::Undo), Round::Undo),
        (8 * usize::from(workspaces.contains(&Net)) * is_on(Switch::Comments), Round::Comments),
        (
            12 * usize::from(workspaces.contains(&Net)) * is_on(Switch::Rules) * is_on(Switch::PullRequests),
            Round::Reviews,
        ),
        (12 * usize::from(workspaces.contains(&Net)) * is_on(Switch::Pauses), Round::Pause),
        (12 * is_on(Switch::Discovery), Round::Layout),
        (
            3 * usize::from(workspaces.contains(&Net)) * (is_on(Switch::Rules) + is_on(Switch::Freezes)),
            Round::Approval,
        ),
    ];
    for _ in 0..rounds.dice.between(1, if workspaces.len() > 2 { 2 } else { 3 }) {
        let round = rounds.dice.weighted(&kinds);
        rounds.add(round);
    }
    rounds.add_comments();
    rounds.add_controls();
    rounds.add_resumes();
    let Rounds { on, mut actions, .. } = rounds;
    actions.retain(|action| action.switch().is_none_or(|switch| on.contains(&switch)));
    History { setup, actions }
}

impl Rounds {
    fn setup(&mut self) -> Setup {
        let is_on = |switch| self.on.contains(&switch);
        let link = match (is_on(Switch::Order), is_on(Switch::Triggers)) {
            (false, _) => Link::Independent,
            (true, false) => Link::DependsOn,
            (true, true) => Link::Triggers,
        };
        let has_machine_faults = is_on(Switch::MachineFaults);
        let switched = [
            (Switch::Supersede, Feature::Supersede),
            (Switch::Policies, Feature::Policies),
            (Switch::Drift, Feature::DriftChecks),
            (Switch::Discovery, Feature::Discovery),
            (Switch::FewSlots, Feature::FewSlots),
            (Switch::Comments, Feature::Commands),
        ];
        let mut features =
            Vec::from_iter(switched.into_iter().filter_map(|(switch, one)| is_on(switch).then_some(one)));
        let agents = if is_on(Switch::Agents) { self.dice.pick(&[1, 1, 2]) } else { 0 };
        let details = [
            (
                if self.workspaces == [Local] {
                    1.0
                } else if has_machine_faults {
                    0.3
                } else {
                    0.1
                },
                Feature::GradualApplies,
            ),
            (0.1, Feature::LocalBackend),
            (0.4, Feature::DistrustBots),
            (0.03, Feature::NoConnection),
            (0.2, Feature::FirstPlansWait),
            (0.4, Feature::ListedDeletes),
        ];
        features.extend(details.into_iter().filter(|(odds, _)| self.dice.chance(*odds)).map(|(_, one)| one));
        let workspaces: &[Workspace] = self.workspaces;
        Setup {
            workspaces: workspaces.iter().map(|one| (*one, self.mode())).collect(),
            link,
            features,
            agents,
        }
    }
}
