//! Decides what the added and removed roots of a commit mean.

use std::collections::{BTreeSet, HashMap};

use config::{Discovered, Presence, Root};

use super::comparison::{Comparison, continued};
use super::facts::Facts;
use super::records::Note;

/// The changes to a block's workspaces.
#[derive(Debug, Default)]
pub struct Resolution {
    /// The new and changed workspaces.
    pub changed: Vec<Discovered>,
    /// The roots that get no workspace, each with its directory and the reason.
    pub conflicts: Vec<(String, Note)>,
}

impl<'a> Comparison<'a> {
    /// Decides on every root that has no workspace, and on every workspace that has no root.
    pub fn resolve(mut self, facts: &Facts) -> Resolution {
        let mut result = Resolution { changed: std::mem::take(&mut self.updated), conflicts: Vec::new() };
        let mut former = std::mem::take(&mut self.vanished);
        let is_retired = |one: &&Discovered| {
            matches!(one.presence, Presence::Deleted | Presence::Held(_) | Presence::Left)
        };
        let is_free = |one: &&Discovered| {
            facts.workspaces.get(&one.name.to_lowercase()).is_none_or(|stored| stored.is_removed)
        };
        former.extend(self.known.values().filter(is_retired).filter(is_free));
        self.refuse_shared_states(&mut result);

        let is_vanished = |old: &Discovered| old.presence == Presence::Present;
        let same_directory =
            |old: &Discovered, new: &Root| is_vanished(old) && old.root.id.directory == new.id.directory;
        let was_moved = |old: &Discovered, new: &Root| {
            is_vanished(old) && facts.moves.certain.get(&old.root.id.directory) == Some(&new.id.directory)
        };
        // A root can move to where a deleted one was.
        let is_moved_here = |new: &Root| facts.moves.certain.values().any(|to| *to == new.id.directory);
        let uses_locations = self.uses_locations();
        // Each rule pairs a root and a workspace only if neither has another match.
        type Rule<'r> = &'r dyn Fn(&Discovered, &Root) -> bool;
        let rules: [Rule; 7] = [
            &|old, new| old.root.id == new.id && !is_moved_here(new),
            &|old, new| same_directory(old, new) && old.root.has_options_of(new),
            &|old, new| {
                uses_locations
                    && old.presence != Presence::Left
                    && new.location.is_some()
                    && old.root.location == new.location
            },
            &same_directory,
            &|old, new| was_moved(old, new) && old.root.id.environment == new.id.environment,
            &was_moved,
            &|old, new| old.root.id == new.id,
        ];
        for rule in rules {
            for (old, new) in pair(&mut former, &mut self.newcomers, rule) {
                self.settled.push((new, &old.name));
                let (root, presence) = (continued(&old.root, new), Presence::Present);
                let renamed_from = self
                    .predecessor(new, facts)
                    .filter(|name| *name != old.name && !facts.has_resources(&old.name));
                let renamed_from = renamed_from.or_else(|| old.renamed_from.clone());
                let selector = &self.block.selector;
                let mut one = Discovered {
                    name: old.name.clone(),
                    root,
                    presence,
                    before: facts.before.clone(),
                    renamed_from,
                    other_names: old.other_names_in(selector),
                };
                one.other_names = one.other_names_in(selector);
                result.changed.push(one);
            }
        }
        for old in former.into_iter().filter(|old| is_vanished(old)) {
            result.changed.push(Discovered {
                presence: self.fate(old, facts),
                before: facts.before.clone(),
                ..old.clone()
            });
        }
        self.name_newcomers(facts, &mut result);
        result
    }

    /// A block that sets the backend's arguments itself may separate states that the repository does not.
    fn uses_locations(&self) -> bool {
        let (template, options) = (&self.block.template, &self.block.template.command_options);
        options.backend_config.is_empty()
            && options.backend_config_files.is_empty()
            && options.terraform_workspace.is_none()
            && template.sensitive_backend_config.is_empty()
    }

    fn refuse_shared_states(&mut self, result: &mut Resolution) {
        if !self.uses_locations() {
            return;
        }
        let mut users: HashMap<&String, Vec<(&Root, &str)>> = HashMap::new();
        for (root, name) in self
            .settled
            .iter()
            .copied()
            .chain(self.newcomers.iter().map(|root| (*root, root.id.directory.as_str())))
        {
            root.location.iter().for_each(|location| users.entry(location).or_default().push((root, name)));
        }
        self.newcomers.retain(|root| {
            let other = root
                .location
                .as_ref()
                .and_then(|location| users[location].iter().find(|(other, _)| other.id != root.id));
            result.conflicts.extend(other.map(|(_, name)| {
                conflict(root, format!("it has the same state location as {name}; give it its own"))
            }));
            other.is_none()
        });
    }

    /// What becomes of a workspace whose root is gone.
    fn fate(&self, old: &Discovered, facts: &Facts) -> Presence {
        let (directory, roots) = (&old.root.id.directory, &self.scan.roots);
        let is_demoted = self.scan.directories.contains(directory)
            && roots.iter().all(|root| root.id.directory != *directory);
        let is_in_use = self.uses_locations()
            && old.root.location.is_some()
            && roots.iter().any(|root| root.location == old.root.location);
        let mut successors = successors(old, facts);
        successors.extend(
            self.newcomers.iter().map(|root| root.id.directory.clone()).filter(|new| new == directory),
        );
        match facts.before {
            None => Presence::Left,
            Some(_) if is_demoted || is_in_use => Presence::Left,
            Some(_) if !successors.is_empty() && facts.has_resources(&old.name) => Presence::Held(successors),
            Some(_) => Presence::Deleted,
        }
    }

    fn name_newcomers(&self, facts: &Facts, result: &mut Resolution) {
        let names: Vec<_> =
            self.newcomers.iter().map(|root| self.block.selector.name_for(&root.id)).collect();
        let mut wanted: HashMap<String, Vec<&Root>> = HashMap::new();
        names
            .iter()
            .zip(&self.newcomers)
            .for_each(|(name, root)| wanted.entry(name.to_lowercase()).or_default().push(root));
        let given: HashMap<_, _> = self.known.values().map(|one| (one.name.to_lowercase(), one)).collect();
        let is_held =
            |one: &&Discovered| matches!(one.presence, Presence::Held(_)) && facts.has_resources(&one.name);
        let unchanged =
            self.known.values().filter(|one| result.changed.iter().all(|other| other.name != one.name));
        let held: Vec<Discovered> = unchanged.chain(&result.changed).filter(is_held).cloned().collect();
        for (name, root) in names.into_iter().zip(&self.newcomers) {
            let (key, directory) = (name.to_lowercase(), &root.id.directory);
            let may_be_source = |old: &&Discovered| {
                let is_same_state = root.location.is_some() && old.root.location == root.location;
                successors(old, facts).contains(directory) && facts.has_resources(&old.name) && !is_same_state
            };
            let owner = given.get(&key).filter(|one| {
                one.presence != Presence::Proposed || one.root.id != root.id && facts.has_resources(&one.name)
            });
            let owner = owner
                .map(|one| &one.root)
                .or_else(|| wanted[&key].iter().copied().find(|other| other.id != root.id));
            let is_taken =
                facts.workspaces.get(&key).filter(|_| !given.contains_key(&key)).is_some_and(|stored| {
                    let is_same = match &stored.last_used {
                        Some(last) => !stored.is_foreign && last.id.directory == *directory,
                        None => facts.before.is_none(),
                    };
                    !stored.is_removed || stored.has_resources && !is_same
                });
            let is_longer = |label: &&String| {
                label.len() > self.block.selector.label.len() && name.starts_with(&format!("{label}-"))
            };
            let problem = if let Some(old) = held.iter().chain(&facts.others).find(may_be_source) {
                format!(
                    "it may be where {} has moved; give it a block with `renamed_from = \"{}\"`, or destroy that workspace",
                    old.root.id, old.name
                )
            } else if let Some(owner) = owner {
                format!(
                    "its name {name} belongs to {}; rename the directory, or give it a block of its own",
                    owner.id
                )
            } else if is_taken {
                format!(
                    "another workspace is named {name}; rename the directory, or give it a block of its own"
                )
            } else if let Some(label) = facts.other_labels.iter().find(is_longer) {
                format!(
                    "its name {name} is reserved for the block {label}; rename the directory, or give it a block of its own"
                )
            } else {
                let renamed_from = self.predecessor(root, facts).filter(|_| !facts.has_resources(&name));
                let (root, presence) = ((*root).clone(), Presence::Present);
                result.changed.push(Discovered {
                    name,
                    root,
                    presence,
                    before: facts.before.clone(),
                    renamed_from,
                    other_names: BTreeSet::new(),
                });
                continue;
            };
            result.conflicts.push(conflict(root, problem));
        }
    }

    /// The removed workspace with resources that an explicit block, or a block with another label, had for this root.
    fn predecessor(&self, root: &Root, facts: &Facts) -> Option<String> {
        let is_owned =
            |name: &String| self.known.contains_key(name) || facts.others.iter().any(|one| one.name == *name);
        let removed =
            facts.workspaces.values().filter(|one| one.is_removed && one.has_resources && !one.is_foreign);
        let here = removed.filter_map(|one| Some((&one.name, one.last_used.as_ref()?)));
        let mut here: Vec<_> =
            here.filter(|(name, last)| last.id.directory == root.id.directory && !is_owned(name)).collect();
        if here.len() > 1
            || here.len() == 1
                && self
                    .scan
                    .roots
                    .iter()
                    .any(|other| other.id.directory == root.id.directory && other.id != root.id)
        {
            here.retain(|(_, last)| last.has_options_of(root));
        }
        if let [(name, _)] = here[..] { Some(name.clone()) } else { None }
    }
}

/// The directories that a workspace's root may have moved to.
fn successors(old: &Discovered, facts: &Facts) -> BTreeSet<String> {
    let directory = &old.root.id.directory;
    match &old.presence {
        Presence::Held(directories) => directories.clone(),
        Presence::Present => facts
            .moves
            .possible
            .get(directory)
            .into_iter()
            .flatten()
            .chain(facts.moves.certain.get(directory))
            .cloned()
            .collect(),
        Presence::Proposed | Presence::Deleted | Presence::Left => BTreeSet::new(),
    }
}

fn conflict(root: &Root, text: String) -> (String, Note) {
    (root.id.directory.clone(), Note { directory: root.id.to_string(), text })
}

/// Removes and returns the pairs in which each side matches only the other.
fn pair<'a>(
    old: &mut Vec<&'a Discovered>,
    new: &mut Vec<&'a Root>,
    matches: &dyn Fn(&Discovered, &Root) -> bool,
) -> Vec<(&'a Discovered, &'a Root)> {
    let all: Vec<_> = old
        .iter()
        .flat_map(|one| new.iter().filter(|root| matches(one, root)).map(|root| (*one, *root)))
        .collect();
    let is_unique = |(one, root): &&(&Discovered, &Root)| {
        all.iter().filter(|(other, its)| std::ptr::eq(*other, *one) || std::ptr::eq(*its, *root)).count() == 1
    };
    let pairs: Vec<_> = all.iter().filter(is_unique).copied().collect();
    old.retain(|one| pairs.iter().all(|(paired, _)| !std::ptr::eq(*paired, *one)));
    new.retain(|root| pairs.iter().all(|(_, paired)| !std::ptr::eq(*paired, *root)));
    pairs
}
