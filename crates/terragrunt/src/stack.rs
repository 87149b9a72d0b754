//! The units that `terragrunt stack generate` would create.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};

use hcl_eval::Value;

use crate::evaluate::{Overrides, Reader};
use crate::files::{Entry, Files, STACK_FILE};
use crate::path::{self, Location};
use crate::report::Report;
use crate::summary::is_remote;
use crate::unit::{ReadKind, Subject};

const GENERATED: &str = ".terragrunt-stack";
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

pub(crate) struct Expansion<'f> {
    pub(crate) files: Generated<'f>,
    pub(crate) units: BTreeSet<String>,
    /// The directories below which units may be missing.
    pub(crate) unlisted: BTreeSet<String>,
    /// The `values` of each generated directory.
    pub(crate) values: HashMap<String, Value>,
    pub(crate) report: Report,
}

impl<'f> Expansion<'f> {
    pub(crate) fn of(repository: &'f dyn Files, directory: &str, overrides: Overrides) -> Self {
        let files = Generated { repository, copies: HashMap::new() };
        let (units, unlisted, values, report) = Default::default();
        let mut this = Self { files, units, unlisted, values, report };
        let mut pending = vec![directory.to_owned()];
        while let Some(directory) = pending.pop() {
            let file = path::join(&directory, STACK_FILE);
            let mut reader = Reader::new(&this.files, &file, overrides);
            reader.report = std::mem::take(&mut this.report);
            reader
                .values
                .extend(this.values.get(&directory).map(|values| (directory.clone(), values.clone())));
            reader.report.read(ReadKind::Configuration, Location::Exact(file.clone()), &file);
            let stack = reader.configuration(&file, Subject::Configuration);
            this.report = reader.report;
            let blocks = ["unit", "stack"].into_iter().flat_map(|kind| {
                stack.setting(kind).entries().map(move |(label, block)| (kind, label, block))
            });
            let blocks = Vec::from_iter(blocks);
            let is_oversized = this.values.len() + blocks.len() > MAX_COMPONENTS;
            if is_oversized {
                this.report.problem(
                    Subject::Configuration,
                    &file,
                    "has more than 5,000 units and stacks; split it",
                );
            }
            if is_oversized || matches!(stack, Value::Unknown) {
                this.unlisted.insert(directory);
                continue;
            }
            for (kind, label, block) in blocks {
                let (below, problem) = match this.add(&directory, block) {
                    Ok((generated, _)) if kind == "unit" => {
                        this.units.insert(generated);
                        continue;
                    }
                    Ok((generated, true)) => {
                        pending.push(generated);
                        continue;
                    }
                    Ok((generated, false)) => {
                        (generated, "is not in the repository, so its units are unknown")
                    }
                    Err(problem) => (directory.clone(), problem),
                };
                this.unlisted.insert(below);
                let problem = format!("has a {kind} {} that {problem}", hcl_reader::quoted(label));
                this.report.problem(Subject::Configuration, &file, &problem);
            }
        }
        this
    }

    /// Returns the directory of a unit or stack, and whether its source is in the repository.
    fn add(&mut self, stack: &str, block: &Value) -> Result<(String, bool), &'static str> {
        let is_hidden = block.setting("no_dot_terragrunt_stack").as_bool() != Some(true);
        let base = if is_hidden { path::join(stack, GENERATED) } else { stack.to_owned() };
        let Location::Exact(directory) = path::locate(&base, &block.setting("path").pattern()) else {
            return Err("has an unknown path");
        };
        if directory == stack || !path::contains(stack, &directory) {
            return Err("is outside the stack's directory");
        }
        if self.values.insert(directory.clone(), block.setting("values").clone()).is_some() {
            return Err("repeats a path");
        }
        let address = block.setting("source").pattern();
        let source = path::locate(stack, address.split('?').next().unwrap_or_default());
        let (Location::Exact(source), false) = (source, is_remote(&address)) else {
            return Ok((directory, false));
        };
        let source = self.files.original(&source);
        self.files.copies.insert(directory.clone(), source);
        Ok((directory, true))
    }

    /// The other units that a unit's values name by a relative path, which is how stacks pass dependencies.
    pub(crate) fn named_units(&self, unit: &str) -> Vec<String> {
        let (mut pending, mut found) = (Vec::from_iter(self.values.get(unit)), Vec::new());
        while let Some(value) = pending.pop() {
            pending.extend(value.children());
            if let Some(Location::Exact(path)) = value.known_text().map(|text| path::locate(unit, &text)) {
                found.extend(Some(path).filter(|path| path != unit && self.units.contains(path)));
            }
        }
        found.sort();
        found.dedup();
        found
    }
}
