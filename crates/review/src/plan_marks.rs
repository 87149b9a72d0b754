//! Reads which attributes a plan marks as sensitive, for a state that lacks those marks.

use std::collections::{BTreeSet, HashMap};
use std::io::Read;

use serde::Deserialize;

use crate::{Error, Json};

/// Paths of attribute names. They have no indexes, because an apply can reorder the blocks of a set.
pub(crate) type Paths = BTreeSet<Vec<String>>;

/// The sensitive attributes of the resources and data sources in one or more plans, by address.
#[derive(Debug, Default)]
pub struct PlanMarks(HashMap<String, Paths>);

#[derive(Default, Deserialize)]
#[serde(default)]
struct Part {
    #[serde(alias = "values", alias = "root_module")]
    prior_state: Option<Box<Part>>,
    child_modules: Vec<Part>,
    #[serde(alias = "resource_changes")]
    resources: Vec<Resource>,
}

#[derive(Deserialize)]
struct Resource {
    address: String,
    previous_address: Option<String>,
    #[serde(default)]
    sensitive_values: Json,
    #[serde(default)]
    change: Change,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Change {
    before_sensitive: Json,
    after_sensitive: Json,
}

impl PlanMarks {
    /// Adds the marks in `terraform show -json` output, which may be redacted.
    ///
    /// # Errors
    /// If the input is not a plan, or cannot be read.
    pub fn add(&mut self, json: impl Read) -> Result<(), Error> {
        let mut parts: Vec<Part> = vec![serde_json::from_reader(json)?];
        while let Some(Part { prior_state, child_modules, resources }) = parts.pop() {
            parts.extend(prior_state.map(|inner| *inner).into_iter().chain(child_modules));
            for Resource { address, previous_address, sensitive_values, change } in resources {
                for address in previous_address.into_iter().chain([address]) {
                    let paths = self.0.entry(address).or_default();
                    for marks in [&sensitive_values, &change.before_sensitive, &change.after_sensitive] {
                        collect(marks, &mut Vec::new(), paths);
                    }
                }
            }
        }
        Ok(())
    }

    /// `None` if no plan has the instance.
    pub(crate) fn of(&self, address: &str) -> Option<&Paths> {
        self.0.get(address)
    }
}

fn collect(marks: &Json, path: &mut Vec<String>, paths: &mut Paths) {
    match marks {
        Json::List(items) => items.iter().for_each(|item| collect(item, path, paths)),
        Json::Object(members) => {
            for (name, member) in members {
                path.push(name.clone());
                collect(member, path, paths);
                path.pop();
            }
        }
        marks => paths.extend(marks.any_true().then(|| path.clone())),
    }
}
