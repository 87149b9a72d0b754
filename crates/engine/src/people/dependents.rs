//! What is left without a user: their locks and runs, and the approval rules that need them.

use std::collections::{BTreeMap, BTreeSet};

use store::{Run, Workspace};

use crate::Engine;
use crate::readiness::controls::{approvers, rules_of};

/// What depends on a user.
#[derive(Debug, Default)]
pub struct Dependents {
    /// The workspaces that they have locked.
    pub locked: Vec<Workspace>,
    /// The unfinished runs that they have queued or released for their apply, each with its workspace.
    pub runs: Vec<(Run, Workspace)>,
    /// The rules that have too few approvers without them.
    pub rules: Vec<ShortRule>,
}

/// An approval rule that some plans cannot meet without a certain user.
#[derive(Debug)]
pub struct ShortRule {
    /// The rule's name.
    pub name: String,
    /// How many approvals it needs.
    pub count: usize,
    /// The other approvers. If they are just enough, none of their own changes can be approved.
    pub approvers: BTreeSet<String>,
    /// The names of the workspaces in which those are the other approvers.
    pub workspaces: Vec<String>,
}

impl Engine {
    /// What depends on a user, whether or not they are suspended.
    pub async fn dependents_of(&self, user: &str) -> Result<Dependents, store::Error> {
        let (store, authorizer) = (self.store(), self.authorizer().as_if_active(user));
        let mut workspaces = store.workspaces().await?;
        workspaces.sort_by(|one, other| one.name.cmp(&other.name));
        let mut short: BTreeMap<_, Vec<String>> = BTreeMap::new();
        for workspace in &workspaces {
            for rule in rules_of(&authorizer, workspace) {
                let mut others = approvers(&authorizer, rule, workspace);
                if others.remove(user) && others.len() <= rule.count {
                    short
                        .entry((rule.name.clone(), rule.count, others))
                        .or_default()
                        .push(workspace.name.clone());
                }
            }
        }
        let rules = short.into_iter().map(|((name, count, approvers), workspaces)| ShortRule {
            name,
            count,
            approvers,
            workspaces,
        });
        let runs = self.unfinished_runs_of(&[user.to_owned()]).await?;
        workspaces.retain(|workspace| workspace.lock.as_ref().is_some_and(|lock| lock.by == user));
        Ok(Dependents { locked: workspaces, runs, rules: rules.collect() })
    }

    /// The unfinished runs that these principals have queued or released for their apply, each with its workspace.
    pub async fn unfinished_runs_of(
        &self,
        principals: &[String],
    ) -> Result<Vec<(Run, Workspace)>, store::Error> {
        let mut runs = self.store().non_final_runs().await?;
        runs.retain(|run| run.confirmed_by.iter().chain([&run.created_by]).any(|by| principals.contains(by)));
        let workspaces =
            self.store().workspaces_with(&Vec::from_iter(runs.iter().map(|run| run.workspace))).await?;
        Ok(runs
            .into_iter()
            .filter_map(|run| workspaces.get(&run.workspace).map(|of| (run, of.clone())))
            .collect())
    }
}
