//! The people, the approval rule and the freezes, and the judgment of each apply at the moment that it begins.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use lifecycle::id::RunId;

use super::outside::Outside;
use super::repository::Commit;
use crate::process::now;
use crate::settings::Workspace;

/// `Ada` opens every pull request. `Eve` may only read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Person {
    Owner,
    Ada,
    Bob,
    Cyd,
    Eve,
}

impl Person {
    pub const ALL: [Self; 5] = [Self::Owner, Self::Ada, Self::Bob, Self::Cyd, Self::Eve];

    pub const fn name(self) -> &'static str {
        ["owner", "ada", "bob", "cyd", "eve"][self as usize]
    }
}

/// A rule for the team `dba`, in every workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rule {
    pub count: usize,
    pub only_deletes: bool,
}

/// Plans match if they have the same workspace and changes, and the same commit last changed that workspace.
pub type PlanKey = (Workspace, Commit, String);

#[derive(Debug, Default)]
pub struct Controls {
    pub rule: Option<Rule>,
    pub outside_team: BTreeSet<Person>,
    /// The end of the freeze in the config file.
    pub frozen_until: Option<Timestamp>,
    /// The names of the freezes that the owner has started.
    pub started: BTreeSet<String>,
    pub confirmations: BTreeMap<PlanKey, BTreeSet<Person>>,
    pub overridden: BTreeMap<RunId, BTreeSet<String>>,
    pub creators: BTreeMap<RunId, Person>,
}

impl Controls {
    pub fn freezes(&self) -> BTreeSet<String> {
        let block = self.frozen_until.filter(|until| now() < *until).map(|_| "holidays".to_owned());
        self.started.iter().cloned().chain(block).collect()
    }

    pub fn blocks(&self) -> String {
        let members = Person::ALL.into_iter().filter(|one| !self.outside_team.contains(one));
        let mut text =
            format!("team \"dba\" {{ members = {:?} }}\n", Vec::from_iter(members.map(Person::name)));
        text += r#"
            user "ada" {
              email        = "ada@example.com"
              vcs_accounts = { gitea = "contributor" }
            }
            user "bob" { email = "bob@example.com" }
            user "cyd" { email = "cyd@example.com" }
            user "eve" { email = "eve@example.com" }
            team "writers" { members = ["ada", "bob", "cyd"] }
            team "readers" { members = ["eve"] }
        "#;
        if let Some(Rule { count, only_deletes }) = self.rule {
            let actions = if only_deletes { "actions = [\"delete\"]" } else { "" };
            text += &format!(
                "approval \"rule\" {{\nworkspaces = [\"*\"]\nteams = [\"dba\"]\ncount = {count}\n{actions}\n}}\n"
            );
        }
        if let Some(until) = self.frozen_until {
            text += &format!("freeze \"holidays\" {{\nworkspaces = [\"*\"]\nuntil = \"{until}\"\n}}\n");
        }
        text
    }
}

impl Outside {
    pub fn plan_key(&self, run: RunId) -> Option<PlanKey> {
        let checkout = self.checkouts.get(&run)?;
        let commit = checkout.code.commit()?;
        let revision = self.last_change(checkout.workspace, commit).unwrap_or(commit);
        Some((checkout.workspace, revision, format!("{:?}", self.plans.get(&run)?.changes())))
    }

    fn last_change(&self, workspace: Workspace, tip: Commit) -> Option<Commit> {
        let parent = |commit: &Commit| self.repository.get(*commit).parents.first().copied();
        std::iter::successors(Some(tip), parent).find(|commit| {
            parent(commit).is_some_and(|parent| self.repository.affects(workspace, parent, *commit))
        })
    }

    /// Why the run's apply must not begin now.
    pub fn objection_to(&self, run: RunId) -> Option<&'static str> {
        let (controls, none) = (&self.settings.controls, BTreeSet::new());
        if !controls.freezes().is_subset(controls.overridden.get(&run).unwrap_or(&none)) {
            return Some("was applied during a freeze");
        }
        let key = self.plan_key(run)?;
        let mut people = controls.confirmations.get(&key).cloned().unwrap_or_default();
        people.remove(&Person::Eve);
        if people.is_empty() && !self.settings.workspaces[&key.0].mode.auto_applies() {
            return Some("was applied without consent");
        }
        let deletes = self.plans[&run].changes().values().any(Option::is_none);
        let rule = controls.rule.filter(|rule| deletes || !rule.only_deletes)?;
        // The newest commit that changed the workspace has not been applied, so its author is one of the plan's.
        let newest = self.last_change(key.0, key.1)?;
        let is_merged = self
            .forge
            .pull_requests
            .iter()
            .any(|pull| pull.merged.is_some_and(|(commit, _)| commit == newest));
        let is_author =
            |one: &Person| controls.creators.get(&run) == Some(one) || is_merged && *one == Person::Ada;
        people.retain(|one| !is_author(one) && !controls.outside_team.contains(one));
        (people.len() < rule.count + usize::from(!is_merged))
            .then_some("was applied without the required approvals")
    }
}
