//! Replaces a dependency on a stack with dependencies on its units, as Terragrunt's run queue does.

use std::collections::{BTreeSet, HashMap};

use crate::evaluate::Overrides;
use crate::files::{Entry, Files, STACK_FILE, UNIT_FILES};
use crate::path;
use crate::stack::{Expansion, Outline, stacks_above};
use crate::unit::Unit;

/// The maximum number of other stacks that one read expands.
const MAX_STACKS: usize = 200;

/// The stacks that dependencies may name. Each is expanded at most once.
pub(crate) struct Stacks<'a> {
    files: &'a dyn Files,
    overrides: Overrides,
    /// The stack that generates the dependent units.
    own: Option<&'a Outline>,
    others: HashMap<String, Outline>,
}

enum Target {
    /// A unit, or a directory of which nothing is known.
    Directory,
    Stack(Vec<String>),
    /// A stack of which units may be missing.
    Unlisted,
}

impl<'a> Stacks<'a> {
    pub(crate) fn new(files: &'a dyn Files, overrides: Overrides, own: Option<&'a Outline>) -> Self {
        Self { files, overrides, own, others: HashMap::new() }
    }

    /// Resolves the dependencies of the unit in a directory.
    pub(crate) fn resolve(&mut self, directory: &str, mut unit: Unit) -> Unit {
        let mut declared = BTreeSet::from_iter(unit.stack_dependencies);
        let mut all = BTreeSet::new();
        for dependency in unit.dependencies {
            match self.target(&dependency) {
                Target::Directory => drop(all.insert(dependency)),
                Target::Stack(mut units) => {
                    declared.remove(&dependency);
                    units.extend(self.has_unit(&dependency).then_some(dependency));
                    units.retain(|other| other != directory);
                    declared.extend(units.iter().cloned());
                    all.extend(units);
                }
                Target::Unlisted => unit.unordered.push(format!(
                    "it depends on the stack in {dependency:.200}, whose units are not all known; depend on its units instead"
                )),
            }
        }
        Unit { dependencies: Vec::from_iter(all), stack_dependencies: Vec::from_iter(declared), ..unit }
    }

    fn has(&self, directory: &str, name: &str) -> bool {
        self.files.entry(&path::join(directory, name)) == Some(Entry::File)
    }

    fn has_unit(&self, directory: &str) -> bool {
        UNIT_FILES.iter().any(|name| self.has(directory, name))
    }

    fn target(&mut self, directory: &str) -> Target {
        if let Some(target) = self.own.and_then(|own| target_in(own, directory)) {
            return target;
        }
        let Self { files, overrides, .. } = *self;
        let candidates = match self.has(directory, STACK_FILE) {
            true => vec![directory],
            false if self.has_unit(directory) => Vec::new(),
            false => stacks_above(files, directory).collect(),
        };
        for stack in candidates {
            if self.others.len() >= MAX_STACKS && !self.others.contains_key(stack) {
                return Target::Unlisted;
            }
            let expand = || Expansion::of(files, stack, overrides).outline;
            if let Some(target) =
                target_in(self.others.entry(stack.to_owned()).or_insert_with(expand), directory)
            {
                return target;
            }
        }
        Target::Directory
    }
}

fn target_in(outline: &Outline, directory: &str) -> Option<Target> {
    if outline.stacks.contains(directory) {
        return Some(outline.units_of(directory).map_or(Target::Unlisted, Target::Stack));
    }
    outline.units.contains(directory).then_some(Target::Directory)
}
