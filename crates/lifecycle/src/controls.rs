//! The approval rules and freezes that bind a run. Both the gate and the readiness function read them.

use std::collections::BTreeMap;
use std::fmt;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::approvals::{Approvals, Requirement, Tally};
use crate::confirmation::Reason;
use crate::reviews::{Flaw, Review};

/// A plan that has waited for a freeze is repeated if it is older than this.
pub const MAX_FROZEN_PLAN_AGE: SignedDuration = SignedDuration::from_hours(24);

/// What rules, freezes and policy sets can select a workspace by. Nothing selects the default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Target {
    /// Its name, and the others that bind it.
    pub names: Vec<String>,
    /// The name of its project. It has two while it moves.
    pub projects: Vec<String>,
}

impl Target {
    /// A workspace in no project.
    pub fn named(name: &str) -> Self {
        Self { names: vec![name.to_owned()], projects: Vec::new() }
    }

    /// Whether one of its names matches the pattern.
    pub fn matches(&self, pattern: &str) -> bool {
        self.names.iter().any(|name| text::matches_wildcard(pattern, name))
    }

    /// Whether it is in one of these projects.
    pub fn is_in(&self, projects: &[String]) -> bool {
        self.projects.iter().any(|own| projects.contains(own))
    }
}

/// A time in which no apply starts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Freeze {
    /// The label of its block, or a generated name.
    pub name: String,
    /// Why applies are frozen.
    pub reason: String,
    /// Patterns of workspace names.
    pub workspaces: Vec<String>,
    /// The names of projects whose workspaces it covers too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub projects: Vec<String>,
    /// The user who started it. `None` for a block of the config file.
    pub started_by: Option<String>,
    /// When it ends, if that is fixed.
    pub until: Option<Timestamp>,
}

impl Freeze {
    /// How the name of one that a user has started begins. No block has such a name.
    pub const MANUAL: &str = "manual.";

    /// Whether it has not ended.
    pub fn lasts_at(&self, now: Timestamp) -> bool {
        self.until.is_none_or(|until| now < until)
    }

    /// Whether it covers the workspace.
    pub fn covers(&self, workspace: &Target) -> bool {
        workspace.is_in(&self.projects) || self.workspaces.iter().any(|pattern| workspace.matches(pattern))
    }
}

impl fmt::Display for Freeze {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the freeze {}", self.name)?;
        if let Some(until) = self.until {
            write!(f, " (until {})", until.strftime("%Y-%m-%d %H:%M UTC"))?;
        }
        if self.reason.is_empty() { Ok(()) } else { write!(f, ": {}", self.reason) }
    }
}

/// What binds one run now.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Controls {
    /// The rules that match its plan.
    pub requirements: Vec<Requirement>,
    /// The current freezes of its workspace.
    pub freezes: Vec<Freeze>,
    /// The times of every freeze that exists, current or not, by name. `None` for one that does not cover the workspace.
    pub freeze_terms: BTreeMap<String, Option<String>>,
    /// What a freeze can select its workspace by.
    pub target: Target,
    /// Why its apply must not be launched now, for a cause that only its readiness shows.
    pub hold: Option<String>,
    /// The plan's warnings. A confirmation that was given without one of them is no approval.
    pub warnings: Vec<Reason>,
}

impl Controls {
    /// The state of each rule.
    pub fn tallies<'a>(&'a self, approvals: &'a Approvals) -> impl Iterator<Item = Tally> + 'a {
        self.requirements.iter().map(|requirement| {
            let mut current = approvals.clone();
            current.confirmations.retain(|one| self.warnings.iter().all(|warning| one.covers(warning)));
            current.reviews.all.retain(|_| self.warnings.is_empty());
            requirement.tally(&current)
        })
    }

    /// Whether a review on the forge can count for one of the rules.
    pub fn takes_reviews(&self) -> bool {
        self.requirements.iter().any(Requirement::takes_reviews)
    }

    /// Each review, and whether it counts for any rule. Empty unless a rule takes reviews.
    pub fn reviews<'a>(
        &'a self,
        approvals: &'a Approvals,
    ) -> impl Iterator<Item = (&'a Review, Result<(), Flaw>)> {
        approvals.reviews.all.iter().filter_map(|review| {
            let rules = self.requirements.iter().filter(|rule| rule.takes_reviews());
            let best =
                rules.map(|rule| review.counts_for(rule, &approvals.withdrawn_reviews).map(drop)).min()?;
            Some((review, best.and(if self.warnings.is_empty() { Ok(()) } else { Err(Flaw::Warning) })))
        })
    }

    /// The rules that are not met.
    pub fn unmet<'a>(&'a self, approvals: &'a Approvals) -> impl Iterator<Item = Tally> + 'a {
        self.tallies(approvals).filter(|tally| !tally.is_met())
    }

    /// The freezes that no user has overridden. An override does not cover a freeze that began later.
    pub fn holding<'a>(&'a self, approvals: &'a Approvals) -> impl Iterator<Item = &'a Freeze> {
        self.freezes.iter().filter(|freeze| !approvals.overridden.contains_key(&freeze.name))
    }

    /// What a plan records of the freezes that hold it.
    pub fn holding_terms(&self, approvals: &Approvals) -> BTreeMap<String, String> {
        let terms = |name| self.freeze_terms.get(name).cloned().flatten().unwrap_or_default();
        self.holding(approvals).map(|freeze| (freeze.name.clone(), terms(&freeze.name))).collect()
    }

    /// The freezes that held the plan, and have let go of it other than by their clock or `freeze end`.
    pub fn lifted(&self, approvals: &Approvals) -> Vec<String> {
        let is_changed = |name: &String, then: &String| match self.freeze_terms.get(name) {
            Some(now) => now.as_ref() != Some(then),
            None => !name.starts_with(Freeze::MANUAL),
        };
        let is_over = |name: &String| {
            !approvals.overridden.contains_key(name) && self.freezes.iter().all(|one| one.name != *name)
        };
        let lifted =
            approvals.frozen_by.iter().filter(|(name, then)| is_over(name) && is_changed(name, then));
        lifted.map(|(name, _)| name.clone()).collect()
    }

    /// Whether the plan's freezes have ended, and it is too old to be applied.
    pub fn is_stale(&self, approvals: &Approvals, age: SignedDuration) -> bool {
        approvals.was_frozen && self.freezes.is_empty() && age > MAX_FROZEN_PLAN_AGE
    }
}
