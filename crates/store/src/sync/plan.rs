//! Computes the changes that make the stored workspaces match the config file.

use std::collections::{HashMap, HashSet};

use lifecycle::id::WorkspaceId;

use super::model::{FileWorkspaces, Stored, Surveys, SyncReport, WorkspaceBlock};
use super::renames::{Renames, Resolver, by_name};
use crate::record::Origin;

/// The changes of one sync.
#[derive(Default)]
pub(crate) struct Plan<'a> {
    /// Each workspace that changes, before and after.
    pub(crate) updates: Vec<(&'a Stored, Stored)>,
    /// The name, block and conflict of each new workspace.
    pub(crate) inserts: Vec<(&'a str, &'a WorkspaceBlock, Option<String>)>,
    pub(crate) report: SyncReport,
}

/// The workspaces whose contents [`plan`] depends on.
pub(crate) fn to_survey<'a>(stored: &'a [Stored], file: &FileWorkspaces) -> Vec<&'a Stored> {
    let named = by_name(stored);
    let renames = file.blocks.iter().filter_map(|(name, block)| {
        Some([name.as_str(), block.renamed_from.as_deref().filter(|old| named.contains_key(old))?])
    });
    let in_rename: HashSet<_> = renames.flatten().collect();
    let matters = |one: &&Stored| match one.is_removed {
        true => one.is_file_managed(),
        false => {
            one.is_file_managed() != file.blocks.contains_key(&one.name) || in_rename.contains(&*one.name)
        }
    };
    stored.iter().filter(matters).collect()
}

pub(crate) fn plan<'a>(stored: &'a [Stored], file: &'a FileWorkspaces, surveys: &'a Surveys) -> Plan<'a> {
    let resolver = Resolver { file, named: by_name(stored), surveys };
    let Renames { moves, mut conflicts, without_effect } = resolver.renames();
    let mut plan = Plan::default();
    plan.report.not_renamed = without_effect;
    let mut blocks: HashMap<WorkspaceId, (&str, &WorkspaceBlock)> = HashMap::new();
    let mut api_names = HashSet::new();
    for (name, block) in &file.blocks {
        let name = name.as_str();
        // The variables and the earlier states of an empty workspace are not for the next user of its name.
        let is_kept = |named: &&&Stored| !named.is_removed || surveys.resources(named).is_some();
        let Some(workspace) = moves.get(name).or_else(|| resolver.named.get(name).filter(is_kept)) else {
            let conflict = conflicts.get(name).cloned();
            plan.report.held.extend(conflict.clone().map(|conflict| (name.to_owned(), conflict)));
            plan.inserts.push((name, block, conflict));
            continue;
        };
        if !workspace.is_file_managed() && !moves.contains_key(name) {
            if let Some(obstacle) = resolver.adoption_obstacle(block, workspace) {
                conflicts
                    .entry(name)
                    .or_insert(format!("the block of {name} cannot take effect: {obstacle}"));
            }
            if conflicts.contains_key(name) {
                api_names.insert(name);
                continue;
            }
        }
        blocks.insert(workspace.id, (name, block));
    }
    for before in stored {
        let mut after = Stored { conflict: None, resources: None, stamp: None, ..before.clone() };
        match blocks.get(&before.id) {
            Some(&(name, block)) => {
                after =
                    Stored { name: name.to_owned(), origin: Origin::ConfigFile, is_removed: false, ..after };
                after.access.clone_from(&block.access);
                if moves.contains_key(name) || !conflicts.contains_key(name) {
                    after.renamed_from.clone_from(&block.renamed_from);
                }
            }
            None if before.is_file_managed() => {
                after.is_removed = true;
                // Another workspace takes its name. Its history stays readable under a unique one.
                if file.blocks.contains_key(&before.name) && !api_names.contains(&*before.name) {
                    after.name = format!("{:.60}-{}", before.name, before.id);
                }
            }
            None => {}
        }
        after.conflict = conflicts.get(&*after.name).filter(|_| !after.is_removed).cloned();
        if after.conflict.is_some() || after.is_removed && after.is_file_managed() {
            after.resources = surveys.resources(before);
            after.stamp = Some(surveys.of(before).map(|survey| survey.stamp.clone()).unwrap_or_default());
        }
        report(before, &after, surveys, &mut plan.report);
        if after != *before {
            plan.updates.push((before, after));
        }
    }
    plan
}

fn report(before: &Stored, after: &Stored, surveys: &Surveys, report: &mut SyncReport) {
    let name = || after.name.clone();
    report.held.extend(after.conflict.clone().map(|conflict| (name(), conflict)));
    if before.origin != after.origin {
        report.adopted.push(name());
    }
    match (before.is_removed, after.is_removed, before.name == after.name) {
        (_, false, false) => report.renamed.push((before.name.clone(), name())),
        (true, true, false) => report.replaced.push((before.name.clone(), name())),
        (false, true, true) => report.removed.push((name(), after.resources)),
        (true, false, true) => report.returned.extend(surveys.resources(before).map(|found| (name(), found))),
        _ => {}
    }
}
