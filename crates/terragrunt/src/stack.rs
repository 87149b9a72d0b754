//! The units that `terragrunt stack generate` would create.

use std::borrow::Cow;
use std::collections::HashMap;

use hcl_eval::Value;

use crate::evaluate::{Overrides, Reader};
use crate::files::{Entry, Files, STACK_FILE};
use crate::path::{self, Location};
use crate::report::Report;
use crate::summary::is_remote;
use crate::unit::{ReadKind, Subject, Unresolved};

const GENERATED: &str = ".terragrunt-stack";
/// The maximum number of units and nested stacks.
const MAX_COMPONENTS: usize = 1000;

/// What a stack file generates.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Stack {
    /// The directories of its units, including those of nested stacks.
    pub units: Vec<String>,
    /// The directories of the repository that it copies.
    pub templates: Vec<String>,
    /// Why the units may be incomplete.
    pub unresolved: Vec<Unresolved>,
}

/// Lists the units of the stack in a directory.
pub fn read_stack(files: &dyn Files, directory: &str) -> Stack {
    let Expansion { files, units, report, .. } = Expansion::of(files, directory, Overrides::None);
    let unresolved =
        report.unresolved.into_iter().filter(|problem| problem.subject == Subject::Configuration);
    let templates = files.copies.into_iter().map(|(_, source)| source).collect();
    Stack { units, templates, unresolved: unresolved.collect() }
}

/// A repository with the generated copies of its directories.
pub(crate) struct Generated<'f> {
    repository: &'f dyn Files,
    /// Each copy with its original. Nested copies come later.
    copies: Vec<(String, String)>,
}

impl Generated<'_> {
    /// The path in the repository that a path is a copy of, or else the path itself.
    pub(crate) fn original(&self, path: &str) -> String {
        let copy = self.copies.iter().rfind(|(copy, _)| path::contains(copy, path));
        copy.map_or_else(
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
    pub(crate) units: Vec<String>,
    /// The `values` of each generated directory.
    pub(crate) values: HashMap<String, Value>,
    pub(crate) report: Report,
}

impl<'f> Expansion<'f> {
    pub(crate) fn of(repository: &'f dyn Files, directory: &str, overrides: Overrides) -> Self {
        let files = Generated { repository, copies: Vec::new() };
        let mut this = Self { files, units: Vec::new(), values: HashMap::new(), report: Report::default() };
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
            for (kind, label, block) in ["unit", "stack"].into_iter().flat_map(|kind| {
                stack.setting(kind).entries().map(move |(label, block)| (kind, label, block))
            }) {
                match this.add(&directory, block) {
                    Ok((generated, _)) if kind == "unit" => this.units.push(generated),
                    Ok((generated, true)) => pending.push(generated),
                    found => {
                        let problem =
                            found.err().unwrap_or("is not in the repository, so its units are unknown");
                        let problem = format!("has a {kind} {} that {problem}", hcl_reader::quoted(label));
                        this.report.problem(Subject::Configuration, &file, &problem);
                    }
                }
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
        if directory == stack || !path::contains(stack, &directory) || self.values.len() >= MAX_COMPONENTS {
            return Err("is outside the stack's directory, or exceeds the limit of 1,000");
        }
        if self.values.insert(directory.clone(), block.setting("values").clone()).is_some() {
            return Err("repeats a path");
        }
        self.report.record_paths(block.setting("values"), &path::join(stack, STACK_FILE));
        let address = block.setting("source").pattern();
        let source = path::locate(stack, address.split('?').next().unwrap_or_default());
        let (Location::Exact(source), false) = (source, is_remote(&address)) else {
            return Ok((directory, false));
        };
        let source = self.files.original(&source);
        self.files.copies.push((directory.clone(), source));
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
