//! The units that `terragrunt stack generate` would create.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};

use hcl_eval::Value;

use crate::evaluate::{Component, Overrides, Reader, generated_directory};
use crate::files::{Entry, Files, STACK_FILE};
use crate::path::{self, Location};
use crate::report::Report;
use crate::summary::is_remote;
use crate::unit::{ReadKind, Subject};

/// The maximum number of units and nested stacks.
const MAX_COMPONENTS: usize = 5000;

/// A repository with the generated copies of its directories.
pub(crate) struct Generated<'f> {
    repository: &'f dyn Files,
    /// The original of each copy.
    pub(crate) copies: HashMap<String, String>,
}

impl Generated<'_> {
    /// The path in the repository that a path is a copy of, or else the path itself.
    pub(crate) fn original(&self, path: &str) -> String {
        path::ancestors(path).find_map(|copy| self.copies.get_key_value(copy)).map_or_else(
            || path.to_owned(),
            |(copy, source)| path::join(source, path[copy.len()..].trim_start_matches('/')),
        )
    }
}

impl Files for Generated<'_> {
    fn entry(&self, path: &str) -> Option<Entry> {
        self.repository.entry(&self.original(path))
    }

    fn read(&self, path: &str) -> Option<Cow<'_, str>> {
        self.repository.read(&self.original(path))
    }
}

/// The stacks that may generate a unit in a directory, nearest first.
pub fn stacks_above<'a>(files: &'a dyn Files, directory: &'a str) -> impl Iterator<Item = &'a str> {
    let parents = path::ancestors(directory).skip(1);
    parents.filter(|parent| files.entry(&path::join(parent, STACK_FILE)) == Some(Entry::File))
}

/// The directories of a stack.
#[derive(Default)]
pub(crate) struct Outline {
    pub(crate) units: BTreeSet<String>,
    /// The stack itself, and those nested in it.
    pub(crate) stacks: BTreeSet<String>,
    /// The directories below which units may be missing.
    pub(crate) unlisted: BTreeSet<String>,
}

impl Outline {
    /// The units of one of the stacks, unless some may be missing.
    pub(crate) fn units_of(&self, stack: &str) -> Option<Vec<String>> {
        let is_below = |directory: &&String| path::contains(stack, directory);
        let is_listed = !self.unlisted.iter().any(|directory| is_below(&directory));
        is_listed.then(|| self.units.iter().filter(is_below).cloned().collect())
    }
}

pub(crate) struct Expansion<'f> {
    pub(crate) files: Generated<'f>,
    pub(crate) outline: Outline,
    /// The `values` of each generated directory.
    pub(crate) values: HashMap<String, Value>,
    /// The `autoinclude` of each unit that has one.
    pub(crate) autoincludes: HashMap<String, Value>,
    /// Why the order of the units in and below a directory is unknown.
    pub(crate) unordered: HashMap<String, String>,
    pub(crate) report: Report,
}

impl<'f> Expansion<'f> {
    pub(crate) fn of(repository: &'f dyn Files, directory: &str, overrides: Overrides) -> Self {
        let files = Generated { repository, copies: HashMap::new() };
        let (outline, values, autoincludes, unordered, report) = Default::default();
        let mut this = Self { files, outline, values, autoincludes, unordered, report };
        this.outline.stacks.insert(directory.to_owned());
        let mut pending = vec![(directory.to_owned(), None)];
        while let Some((directory, injected)) = pending.pop() {
            let file = path::join(&directory, STACK_FILE);
            for component in this.components(&file, injected, overrides) {
                let (generated, is_local) = match this.add(&directory, &component) {
                    Ok(added) => added,
                    Err(problem) => {
                        this.omit(&directory, &file, &about(&component, problem));
                        continue;
                    }
                };
                if let Some(problem) = &component.unsupported {
                    this.refuse(&generated, &file, problem);
                }
                if component.kind == "unit" {
                    this.autoincludes.extend(component.autoinclude.map(|value| (generated.clone(), value)));
                    this.outline.units.insert(generated);
                    continue;
                }
                this.outline.stacks.insert(generated.clone());
                if is_local {
                    pending.push((generated, component.injected));
                } else {
                    let problem = about(&component, "is not in the repository, so its units are unknown");
                    this.omit(&generated, &file, &problem);
                }
            }
        }
        this
    }

    fn components(
        &mut self,
        file: &str,
        injected: Option<Vec<Component>>,
        overrides: Overrides,
    ) -> Vec<Component> {
        let directory = path::parent(file);
        let mut reader = Reader::new(&self.files, file, overrides);
        reader.report = std::mem::take(&mut self.report);
        reader.values.extend(self.values.get(directory).map(|values| (directory.to_owned(), values.clone())));
        reader.report.read(ReadKind::Configuration, Location::Exact(file.to_owned()), file);
        let stack = reader.stack_file(file, injected);
        self.report = reader.report;
        let (components, problems) = match stack {
            Ok(stack) if self.values.len() + stack.components.len() > MAX_COMPONENTS => {
                (Vec::new(), vec!["has more than 5,000 units and stacks; split it".to_owned()])
            }
            Ok(stack) => (stack.components, stack.problems),
            Err(problem) => (Vec::new(), vec![problem]),
        };
        for problem in problems {
            self.omit(directory, file, &problem);
            self.refuse(directory, file, &problem);
        }
        components
    }

    /// Records that units below a directory may be missing.
    fn omit(&mut self, directory: &str, file: &str, problem: &str) {
        self.outline.unlisted.insert(directory.to_owned());
        self.report.problem(Subject::Configuration, file, problem);
    }

    /// Records that the units in and below a directory may have an order that was not read.
    fn refuse(&mut self, directory: &str, file: &str, problem: &str) {
        let file = self.files.original(file);
        let reason = || format!("{file:.200} {problem}; correct or remove that part");
        self.unordered.entry(directory.to_owned()).or_insert_with(reason);
    }

    /// Returns the directory of a unit or stack, and whether its source is in the repository.
    fn add(&mut self, stack: &str, component: &Component) -> Result<(String, bool), &'static str> {
        let block = &component.settings;
        let Location::Exact(directory) = generated_directory(stack, block) else {
            return Err("has an unknown path");
        };
        if directory == stack || !path::contains(stack, &directory) {
            return Err("is outside the stack's directory");
        }
        if self.values.insert(directory.clone(), block.setting("values").clone()).is_some() {
            return Err("repeats a path");
        }
        let address = block.setting("source").pattern();
        // In a generated stack, this stands for a local source, whose copy exists already.
        if address.starts_with("cas::") && self.files.entry(&directory).is_some() {
            return Ok((directory, true));
        }
        let base = if component.is_relative_to_template { &self.files.original(stack) } else { stack };
        let source = path::locate(base, address.split('?').next().unwrap_or_default());
        let (Location::Exact(source), false) = (source, is_remote(&address)) else {
            return Ok((directory, false));
        };
        let source = self.files.original(&source);
        self.files.copies.insert(directory.clone(), source);
        Ok((directory, true))
    }

    /// The other units and known stacks that a unit's values name by their path, which is how stacks pass dependencies.
    pub(crate) fn named_components(&self, unit: &str) -> BTreeSet<String> {
        let Outline { units, stacks, .. } = &self.outline;
        let is_other = |path: &String| {
            path != unit && units.contains(path)
                || stacks.contains(path)
                    && !path::contains(path, unit)
                    && self.outline.units_of(path).is_some()
        };
        let (mut pending, mut found) = (Vec::from_iter(self.values.get(unit)), BTreeSet::new());
        while let Some(value) = pending.pop() {
            pending.extend(value.children());
            if let Some(Location::Exact(path)) = value.known_text().map(|text| path::locate(unit, &text)) {
                found.extend(Some(path).filter(is_other));
            }
        }
        found
    }
}

fn about(component: &Component, problem: &str) -> String {
    format!("has a {} {} that {problem}", component.kind, hcl_reader::quoted(&component.label))
}
