//! Collects reads and problems, and limits the work for one unit.

use std::collections::BTreeSet;

use hcl_eval::{Budget, Value};

use crate::path::{self, Location, ROOT};
use crate::unit::{Read, ReadKind, Subject, Unresolved};

const MAX_FINDINGS: usize = 2000;

#[derive(Default)]
pub(crate) struct Report {
    pub(crate) reads: BTreeSet<Read>,
    pub(crate) unresolved: BTreeSet<Unresolved>,
    pub(crate) budget: Budget,
}

impl Report {
    /// Charges `cost` to the budget. Returns `false` once the budget is exhausted.
    pub(crate) fn spend(&mut self, cost: usize) -> bool {
        if self.reads.len() + self.unresolved.len() > MAX_FINDINGS {
            self.budget.exhaust();
        }
        self.budget.spend(cost)
    }

    pub(crate) fn problem(&mut self, subject: Subject, file: &str, problem: &str) {
        if self.spend(problem.len()) {
            self.unresolved.insert(Unresolved {
                subject,
                file: file.to_owned(),
                problem: problem.to_owned(),
            });
        }
    }

    /// Records a read, and returns its path if that is exact.
    pub(crate) fn read(&mut self, kind: ReadKind, location: Location, by: &str) -> Option<String> {
        match &location {
            Location::Exact(path) | Location::Pattern(path) if self.spend(path.len() + by.len()) => {
                self.reads.insert(Read { kind, path: path::display(path), by: by.to_owned() });
            }
            Location::Unknown => self.problem(Subject::Read, by, "computes the path of a file"),
            _ => {}
        }
        if let Location::Exact(path) = location { Some(path) } else { None }
    }

    /// Records the absolute paths in a value that is passed to code that this crate does not evaluate.
    pub(crate) fn record_paths(&mut self, value: &Value, by: &str) {
        if let Value::Text(text) = value {
            for rest in text.split(ROOT).skip(1) {
                let quoted = rest.split(['"', '\'', '\n']).next().unwrap_or(rest);
                // A space may be part of the name, or end a word of a command.
                for path in [quoted, quoted.split([' ', ';', ')']).next().unwrap_or(quoted)] {
                    if path.starts_with('/') {
                        self.read(ReadKind::Named, path::locate("", &format!(".{path}")), by);
                    }
                }
            }
        }
        value.children().for_each(|child| self.record_paths(child, by));
    }

    /// Records the `../` paths in a value, resolved against `directory`.
    pub(crate) fn record_relative_paths(&mut self, value: &Value, directory: &str, by: &str) {
        let text = if let Value::Text(text) = value { &**text } else { "" };
        let words = text.split([' ', '\n', '"', '\'', '=', ';']);
        for word in words.filter(|word| word.trim_start_matches("./").starts_with("../")) {
            if self.spend(directory.len()) {
                self.read(ReadKind::Named, path::locate(directory, word), by);
            }
        }
        value.children().for_each(|child| self.record_relative_paths(child, directory, by));
    }
}
