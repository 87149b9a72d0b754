//! What is known about a finished plan without reading it again.
//!
//! The plan's summary, the run's record, the snapshot for readiness and the API's document each embed [`PlanFacts`] whole. So a new
//! fact needs a member here, the code that finds it, and the code that uses it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use versions::Engine;

use crate::{Counts, Refresh};

/// What a plan does, and how it was made. Whoever may read the run sees all of it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PlanFacts {
    /// Whether any resource or output changes.
    pub has_changes: bool,
    /// The resource counts.
    pub counts: Counts,
    /// Whether it destroys every resource that exists, whatever it adds, even if it is not a destroy run.
    pub destroys_all: bool,
    /// The names of the outputs that it creates, changes or removes; `null` if an earlier release did not record them.
    pub changed_outputs: Option<Vec<String>>,
    /// Which resources it has read.
    pub refresh: Refresh,
    /// `terraform` or `tofu`; `null` if an earlier release did not record it.
    #[schemars(with = "Option<String>")]
    pub engine: Option<Engine>,
    /// The version of that engine.
    pub terraform_version: String,
}

impl PlanFacts {
    /// Whether it is known to change outputs, and no resource.
    pub fn changes_only_outputs(&self) -> bool {
        self.has_changes
            && self.counts == Counts::default()
            && self.changed_outputs.as_ref().is_some_and(|names| !names.is_empty())
    }

    /// Whether applying it may change an output.
    pub fn may_change_outputs(&self) -> bool {
        self.changed_outputs.as_ref().map_or(self.has_changes, |names| !names.is_empty())
    }

    /// Summarizes the plan: `1 to add, 0 to change, 0 to destroy, 1 to forget`.
    pub fn in_one_line(&self) -> String {
        match &self.changed_outputs {
            _ if !self.has_changes => "no changes".to_owned(),
            Some(names) if self.changes_only_outputs() => {
                format!("no resource changes, {}", text::count(names.len(), "output change"))
            }
            _ => self.counts.to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_line_names_every_kind_of_change() {
        let none = Counts::default();
        let zeros = "0 to add, 0 to change, 0 to destroy";
        for (has_changes, counts, expected) in [
            (true, Counts { forgets: 1, moves: 2, ..none }, format!("{zeros}, 1 to forget, 2 to move")),
            (true, Counts { imports: 1, ..none }, format!("1 to import, {zeros}")),
            (true, none, "no resource changes, 1 output change".to_owned()),
            (false, none, "no changes".to_owned()),
        ] {
            let changed_outputs = Some(vec!["url".to_owned()]);
            let facts = PlanFacts { has_changes, counts, changed_outputs, ..PlanFacts::default() };
            assert_eq!(facts.in_one_line(), expected);
        }
    }
}
