//! Decides which renames and adoptions take effect, and explains the others.

use std::collections::{BTreeMap, HashMap};

use super::model::{FileWorkspaces, Stored, Surveys, WorkspaceBlock};

/// The workspace that has each name: a live one, or else the newest that was removed from the config file.
pub(crate) fn by_name(stored: &[Stored]) -> HashMap<&str, &Stored> {
    let mut named: Vec<_> = stored.iter().filter(|one| one.is_file_managed() || !one.is_removed).collect();
    named.sort_by_key(|one| (!one.is_removed, one.seq));
    named.into_iter().map(|one| (one.name.as_str(), one)).collect()
}

/// The outcome of all renames. They happen simultaneously, so chains and swaps need no order.
#[derive(Default)]
pub(super) struct Renames<'a> {
    /// The workspace that gets each new name.
    pub(super) moves: BTreeMap<&'a str, &'a Stored>,
    /// Why the workspace with each of these names is held.
    pub(super) conflicts: HashMap<&'a str, String>,
    /// Old and new names of new renames that have nothing to move.
    pub(super) without_effect: Vec<(String, String)>,
}

pub(super) struct Resolver<'a> {
    pub(super) file: &'a FileWorkspaces,
    pub(super) named: HashMap<&'a str, &'a Stored>,
    pub(super) surveys: &'a Surveys,
}

impl<'a> Resolver<'a> {
    pub(super) fn renames(&self) -> Renames<'a> {
        let mut renames = self.outstanding();
        // A held rename keeps its old name occupied, which can hold the next one in a chain.
        loop {
            let mut claims = HashMap::<&str, usize>::new();
            renames.moves.values().for_each(|source| *claims.entry(&source.name).or_default() += 1);
            let held = renames.moves.iter().filter_map(|(&name, &source)| {
                Some((name, source, self.obstacle(name, source, &renames, &claims)?))
            });
            let held: Vec<_> = held.collect();
            if held.is_empty() {
                return renames;
            }
            for (name, source, obstacle) in held {
                let conflict = format!("{} cannot be renamed to {name}: {obstacle}", source.name);
                if self.stays(source) {
                    renames.conflicts.entry(&source.name).or_insert_with(|| conflict.clone());
                }
                renames.conflicts.insert(name, conflict);
                renames.moves.remove(name);
            }
        }
    }

    fn outstanding(&self) -> Renames<'a> {
        let mut renames = Renames::default();
        for (name, block) in &self.file.blocks {
            let Some(old) = &block.renamed_from else { continue };
            let target = self.named.get(name.as_str()).copied();
            let is_known =
                |target: &Stored| target.renamed_from == block.renamed_from || target.has_unknown_history();
            match (self.named.get(old.as_str()).copied().filter(|_| old != name), target) {
                (Some(source), Some(target)) if self.is_done(source, target) => {}
                (Some(source), _) if !target.is_some_and(|target| self.is_moot(source, target)) => {
                    renames.moves.insert(name, source);
                }
                _ if target.is_some_and(is_known) => {}
                _ => renames.without_effect.push((old.clone(), name.clone())),
            }
        }
        renames
    }

    /// Whether the workspace remains in use under its name unless it is renamed.
    fn stays(&self, workspace: &Stored) -> bool {
        !workspace.is_file_managed() || self.file.blocks.contains_key(&workspace.name)
    }

    /// Whether the rename happened earlier, and `source` is another workspace that reuses the old name.
    fn is_done(&self, source: &Stored, target: &Stored) -> bool {
        if target.has_unknown_history() {
            return self.stays(source) && target.seq < source.seq;
        }
        let is_in_use = !target.is_removed && self.surveys.of(target).is_none_or(|survey| survey.has_state);
        target.renamed_from.as_ref() == Some(&source.name) && (self.stays(source) || is_in_use)
    }

    /// Whether an empty, removed workspace would hold one that has resources. A source that was empty when the conflict began
    /// does not count, because its block would inherit unrelated resources.
    fn is_moot(&self, source: &Stored, target: &Stored) -> bool {
        let is_gone = source.is_removed && !self.stays(source) && self.surveys.resources(source).is_none();
        let is_in_use =
            target.is_file_managed() && !target.is_removed && self.surveys.resources(target).is_some();
        is_gone && is_in_use && (target.conflict.is_none() || source.resources.is_some())
    }

    /// Why `source` cannot get this name, and the fix. `claims` counts the moves from each old name.
    fn obstacle(
        &self,
        name: &str,
        source: &Stored,
        Renames { moves, conflicts, .. }: &Renames<'_>,
        claims: &HashMap<&str, usize>,
    ) -> Option<String> {
        let (old, target) = (source.name.as_str(), self.named.get(name));
        if claims.get(old).is_some_and(|count| *count > 1) {
            return Some(format!("several blocks have `renamed_from = \"{old}\"`; keep it in only one"));
        }
        // Earlier releases ignored swaps and chains, and runs may have continued under the old names since.
        let was_ignored = target.is_some_and(|target| target.has_unknown_history());
        if self.file.blocks.contains_key(old) && (was_ignored || !moves.contains_key(old)) {
            return Some(format!(
                "the config file still defines {old}; remove that block until the rename is done, or remove \
                 `renamed_from` from {name}"
            ));
        }
        if let Some(conflict) = conflicts.get(name) {
            return Some(conflict.clone());
        }
        if let Some(target) = target.filter(|_| !claims.contains_key(name)) {
            if !target.is_file_managed() {
                return Some(format!(
                    "a workspace named {name} was created through the API; rename or delete it, or give the block an \
                     unused name"
                ));
            }
            if let Some(resources) = self.surveys.resources(target) {
                return Some(format!(
                    "{name} already has {resources}; remove `renamed_from` to keep the state of {name}, or give the \
                     block an unused name to keep the state of {old}"
                ));
            }
        }
        match self.file.blocks.get(name) {
            Some(block) if !source.is_file_managed() => self.adoption_obstacle(block, source),
            _ => self.file.blocked_by.clone(),
        }
    }

    /// Why the block cannot take over this API-managed workspace, and the fix.
    pub(super) fn adoption_obstacle(&self, block: &WorkspaceBlock, workspace: &Stored) -> Option<String> {
        let name = &workspace.name;
        if !block.adopt {
            return Some(format!(
                "{name} was created through the API; add `adopt = true` to the block to manage it in the config file, \
                 or rename or delete that workspace"
            ));
        }
        let Some(survey) = self.surveys.of(workspace) else {
            return Some(format!("{name} changed during the reload; the adoption is retried automatically"));
        };
        let lost: Vec<_> = survey.variables.difference(&block.variables).map(String::as_str).collect();
        if lost.is_empty() {
            return self.file.blocked_by.clone();
        }
        Some(format!(
            "adopting {name} would delete variables that the block lacks ({}); add them to the block, or delete them \
             from the workspace",
            lost.join(", ")
        ))
    }
}
