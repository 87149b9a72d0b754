//! Decides what the added and removed roots of a commit mean.

use std::collections::{BTreeSet, HashMap};

use config::{Discovered, Presence, Root};

use super::comparison::{Comparison, uses_locations};
use super::facts::Facts;
use super::records::Note;

/// The changes to a block's workspaces.
#[derive(Debug, Default)]
pub struct Resolution {
    /// The new and changed workspaces.
    pub changed: Vec<Discovered>,
    /// The roots that get no workspace, each with its directory and the reason.
    pub conflicts: Vec<(String, Note)>,
    /// The roots that get none until a user decides whether they have moved.
    pub undecided: Vec<Note>,
    /// The modules that nothing calls any longer.
    pub unused_modules: Vec<Note>,
    /// For each deleted workspace, the new directory that has its files but another state. A user may have meant that as a move.
    pub replaced: HashMap<String, String>,
}

impl<'a> Comparison<'a> {
    /// Decides on every root that has no workspace, and on every workspace that has no root. Those of [`Self::moved`] must have
    /// their new roots already.
    pub fn resolve(mut self, facts: &Facts) -> Resolution {
        let mut result = Resolution { changed: std::mem::take(&mut self.updated), ..Resolution::default() };
        let refused = self.refused.iter().map(|(directory, text)| {
            (directory.clone(), Note { directory: directory.clone(), text: text.clone() })
        });
        result.conflicts.extend(refused);
        result.unused_modules.extend(self.unused_modules.iter().map(|root| Note {
            directory: root.id.directory.clone(),
            text: "it gets no workspace, because it is a module that nothing uses any longer; to apply it, give it a backend \
                   or a block of its own"
                .to_owned(),
        }));
        result.unused_modules.dedup();
        self.refuse_shared_states(&mut result);
        let mut retired: HashMap<_, Vec<_>> = HashMap::new();
        // While a root may have moved, another one in its old place is not the same.
        let may_have_moved = |one: &&Discovered| {
            let mut places =
                self.successors(one, facts).into_iter().filter(|new| *new != one.root.id.directory);
            facts.has_resources(&one.name) && places.any(|new| !self.scan.roots_in(&new).is_empty())
        };
        self.retired(facts)
            .filter(|one| !may_have_moved(one))
            .for_each(|one| retired.entry(&one.root.id).or_default().push(one));
        for new in std::mem::take(&mut self.newcomers) {
            // A root can have had several workspaces, if another one has moved to its place.
            let owners = retired.get(&new.id).map_or(&[][..], Vec::as_slice);
            match owners.iter().max_by_key(|one| facts.has_resources(&one.name)) {
                Some(old) => result.changed.push(self.continued(old, new.clone(), facts)),
                None => self.newcomers.push(new),
            }
        }
        for old in &self.vanished {
            let presence = self.fate(old, facts);
            let similar = facts
                .similar_to(&old.root.id.directory)
                .next()
                .filter(|_| presence == Presence::Deleted && facts.has_resources(&old.name));
            result.replaced.extend(similar.map(|new| (old.name.clone(), new.clone())));
            result.changed.push(Discovered { presence, before: facts.before.clone(), ..(*old).clone() });
        }
        self.name_newcomers(facts, &mut result);
        result
    }

    /// The removed workspaces whose names nothing else has taken.
    pub(super) fn retired(&self, facts: &Facts) -> impl Iterator<Item = &'a Discovered> {
        self.known.values().filter(|one| {
            matches!(one.presence, Presence::Deleted | Presence::Held(_) | Presence::Left)
                && facts.workspaces.get(&one.name.to_lowercase()).is_none_or(|stored| stored.is_removed)
        })
    }

    /// A workspace with the root that it has moved to, or that has returned.
    pub(super) fn continued(&self, old: &Discovered, root: Root, facts: &Facts) -> Discovered {
        let renamed_from = self
            .predecessor(&root, facts)
            .filter(|name| *name != old.name && !facts.has_resources(&old.name));
        let one = Discovered {
            name: old.name.clone(),
            root,
            presence: Presence::Present,
            before: facts.before.clone(),
            renamed_from: renamed_from.or_else(|| old.renamed_from.clone()),
            other_names: old.other_names_in(&self.block.selector),
        };
        Discovered { other_names: one.other_names_in(&self.block.selector), ..one }
    }

    fn refuse_shared_states(&mut self, result: &mut Resolution) {
        if !uses_locations(self.block) {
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
            let is_rival = |(other, _): &&(&Root, &str)| {
                other.id != root.id && other.namespace == root.namespace && Root::may_be_one_server(root.server.as_ref(), other.server.as_ref())
            };
            let other = root.location.as_ref().and_then(|location| users[location].iter().find(is_rival));
            result.conflicts.extend(other.map(|(_, name)| {
                conflict(root, format!("it has the same state location as {name}; give it its own, or set `terraform_workspace`"))
            }));
            other.is_none()
        });
    }

    /// What becomes of a workspace whose root is gone.
    fn fate(&self, old: &Discovered, facts: &Facts) -> Presence {
        let (directory, roots) = (&old.root.id.directory, &self.scan.roots);
        // A unit's own Terraform files remain.
        let is_demoted =
            self.scan.directories.contains(directory) && self.scan.roots_in(directory).is_empty();
        let is_in_use = uses_locations(self.block)
            && old.root.location.is_some()
            && roots
                .iter()
                .any(|root| root.location == old.root.location && !self.unused_modules.contains(&root));
        let successors = self.successors(old, facts);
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
        let mut sources: HashMap<String, Discovered> = HashMap::new();
        let others = facts.others.iter().filter(|one| facts.has_resources(&one.name));
        for old in others.chain(unchanged.chain(&result.changed).filter(is_held)) {
            let is_here = |new: &String| old.presence == Presence::Present && *new == old.root.id.directory;
            let is_same_state = |new: &String| {
                old.root.location.is_some()
                    && self.scan.roots_in(new).iter().any(|root| root.location == old.root.location)
            };
            let successors = self.successors(old, facts).into_iter();
            sources.extend(
                successors.filter(|new| !is_here(new) && !is_same_state(new)).map(|new| (new, old.clone())),
            );
        }
        for (name, root) in names.into_iter().zip(&self.newcomers) {
            let (key, directory) = (name.to_lowercase(), &root.id.directory);
            if let Some(Discovered { name, root: old, .. }) = sources.get(directory) {
                let is_shared = self.scan.roots_in(directory).len() > 1;
                let blocks =
                    if is_shared { ", and give the directory's other environments blocks too" } else { "" };
                let text = format!(
                    "it gets no workspace yet, because it may be {} after a move, or a new root. If it has moved, give it a \
                     block with `renamed_from = \"{name}\"`{blocks}. If it is new, destroy the old one with `signalbox run start {name} --destroy`",
                    old.id
                );
                result.undecided.push(conflict(root, text).1);
                continue;
            }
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
            let problem = if let Some(owner) = owner {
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

fn conflict(root: &Root, text: String) -> (String, Note) {
    (root.id.directory.clone(), Note { directory: root.id.to_string(), text })
}
