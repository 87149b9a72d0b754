//! The files that one instance of a module reads, given the values of its variables.

use std::collections::HashMap;

use hcl_eval::{Evaluator, Map, Value, constants};

use crate::file::ModuleFile;
use crate::module::Joined;
use crate::paths::{Collector, PathUse, visit};
use crate::source::{Source, Values};

/// What each variable of a module may be.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Arguments {
    values: Map,
    /// Whether any variable may have another value.
    is_open: bool,
}

impl Arguments {
    /// The arguments of a root module whose variables may be set elsewhere.
    pub fn unknown() -> Self {
        Self { values: Map::new(), is_open: true }
    }

    /// Adds values that the variables may have. A null one is unknown.
    pub fn add(&mut self, values: &Values) {
        for (name, value) in values {
            let value = if value.is_null() { Value::Unknown } else { Value::from_json(value) };
            let others = self.values.remove(name.as_str());
            self.values.insert(name.as_str().into(), Value::one_of(others.into_iter().chain([value])));
        }
    }

    /// Adds those of a variable file. `None` stands for a file whose text is not known.
    pub fn add_file(&mut self, name: &str, text: Option<&str>) {
        let read = |text: &str| match crate::source::is_json(name) {
            true => serde_json::from_str(text.trim_start_matches('\u{feff}')).ok(),
            false => Some(constants(&Source::new(name, text).ok()?.body().ok()?)),
        };
        match text.and_then(read) {
            Some(values) => self.add(&values),
            None => self.is_open = true,
        }
    }
}

/// What an instance of a module reads and calls.
#[derive(Debug, Default)]
pub struct Instance {
    /// The paths that it uses, from the working directory.
    pub paths: Vec<PathUse>,
    /// The name and the arguments of each instance of its module calls.
    pub calls: Vec<(String, Arguments)>,
}

/// Evaluates a module whose `path.module` is `directory`. `None` if its expressions are too complex to follow.
pub fn instance(files: &[&ModuleFile], directory: &str, arguments: &Arguments) -> Option<Instance> {
    let joined = Joined::new(files);
    let bodies = joined.bodies();
    let mut variables = HashMap::new();
    for variable in files.iter().flat_map(|file| &file.variables) {
        let default = variable.default.as_ref().map(Value::from_json);
        let given = arguments.values.get(variable.name.as_str()).cloned();
        let is_unknown = arguments.is_open || default.is_none() && given.is_none();
        let choices = default.into_iter().chain(given).chain(is_unknown.then_some(Value::Unknown));
        variables.insert(variable.name.as_str(), Value::one_of(choices));
    }
    let mut evaluator = Evaluator::new(Collector::of_instance(directory, variables));
    bodies.iter().for_each(|body| evaluator.define_locals(body));
    let mut calls = Vec::new();
    for block in bodies.iter().flat_map(|body| &body.blocks) {
        visit(&mut evaluator, block, block.kind.as_str(), &joined.text);
        let Some(name) = block.labels.first().filter(|_| block.kind.as_str() == "module") else { continue };
        let mut call = |values| calls.push((name.as_str().to_owned(), Arguments { values, is_open: false }));
        match block.body.attribute("for_each") {
            Some(each) => evaluator.for_each("each", &each.value, |evaluator| {
                call(evaluator.body(&block.body, |name| name != "for_each"))
            }),
            None => call(evaluator.body(&block.body, |_| true)),
        }
    }
    Some(Instance { paths: evaluator.host.finish(&joined)?, calls })
}
