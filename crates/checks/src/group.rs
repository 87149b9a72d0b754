//! Groups the checks of many runs, so that whatever is equal appears once.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Check, Enforcement, Finding, Level, Source, Summary, Verdict};

/// The most findings of one check in all runs together.
const MAX_GROUPED_FINDINGS: usize = 300;

/// One check, in all runs that have it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "CheckGroup")]
pub struct Group {
    /// What kind of check it is.
    pub source: Source,
    /// Its name in the configuration. A policy's is `SET/POLICY`.
    pub name: String,
    /// The point of a hook or the stage of a run task, such as `after_plan`.
    pub when: Option<String>,
    /// How it ended, worst first. Each of its runs is in exactly one entry.
    pub results: Vec<Shared<Status>>,
    /// The texts that are not empty, those of the worst results first.
    pub summaries: Vec<Shared<Summary>>,
    /// The findings, worst first, and then those of the fewest runs.
    pub findings: Vec<Shared<Finding>>,
    /// How many findings were left out, at least.
    pub more: usize,
}

/// Something that is equal in several runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Shared{T}")]
pub struct Shared<T> {
    /// What they share.
    #[serde(flatten)]
    pub item: T,
    /// The positions of those runs, ascending.
    pub runs: Vec<usize>,
}

/// How a check ended, and what that does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "CheckStatus")]
pub struct Status {
    /// How it ended.
    pub result: Verdict,
    /// The enforcement level of a run task or a policy.
    pub enforcement: Option<Enforcement>,
}

impl Status {
    /// Such as "passed", "failed (advisory)" or "failed (soft-mandatory, overridden)". It has no free text.
    pub fn words(self) -> String {
        match (self.result, self.enforcement.map(Enforcement::words)) {
            (Verdict::Failed, Some(level)) => format!("failed ({level})"),
            (Verdict::Overridden, Some(level)) => format!("failed ({level}, overridden)"),
            (Verdict::Warned, Some(level)) if self.enforcement == Some(Enforcement::Advisory) => {
                format!("warned ({level})")
            }
            (result, _) => result.words().to_owned(),
        }
    }
}

impl Group {
    /// The worst result.
    pub fn result(&self) -> Verdict {
        self.results.first().map_or(Verdict::Passed, |worst| worst.item.result)
    }

    /// Such as "hook, after_plan".
    pub fn kind(&self) -> String {
        let when = self.when.iter().map(String::as_str);
        Vec::from_iter([self.source.words()].into_iter().chain(when)).join(", ")
    }

    /// The [`workspaces`] of one of its texts or findings. Empty if every run of the check has it.
    pub fn scope(&self, runs: &[usize], names: &[&str]) -> String {
        if runs.len() == self.run_count() { String::new() } else { workspaces(runs, names) }
    }

    /// How many runs have the check.
    pub fn run_count(&self) -> usize {
        self.results.iter().map(|one| one.runs.len()).sum()
    }

    /// Whether it passed everywhere and said nothing, so that its name is enough.
    pub fn is_quiet(&self) -> bool {
        self.result() == Verdict::Passed && self.summaries.is_empty() && self.findings.is_empty()
    }

    /// Counts the distinct findings, such as "1 error and 2 warnings". Empty without any. It has no free text.
    pub fn tally(&self) -> String {
        let counted = Level::ALL.into_iter().filter_map(|level| {
            let number = self.findings.iter().filter(|one| one.item.level == level).count();
            (number > 0).then(|| text::count(number, level.words()))
        });
        let more = (self.more > 0).then(|| format!("{} more", self.more));
        text::listed(&Vec::from_iter(counted.chain(more)), "and")
    }
}

/// Groups the checks of runs, which the result names by their position. The worst come first, and quiet ones last.
pub fn group<'a>(runs: impl IntoIterator<Item = &'a [Check]>) -> Vec<Group> {
    let mut by_check: BTreeMap<_, Vec<(usize, &Check)>> = BTreeMap::new();
    for (run, checks) in runs.into_iter().enumerate() {
        for check in checks {
            by_check.entry((check.source, &check.name, &check.when)).or_default().push((run, check));
        }
    }
    let groups = by_check.into_iter().map(|((source, name, when), mut checks)| {
        checks.sort_by_key(|(_, check)| check.result);
        let statuses = checks
            .iter()
            .map(|(run, check)| (*run, Status { result: check.result, enforcement: check.enforcement }));
        let summaries = checks.iter().map(|(run, check)| (*run, check.report.summary.clone()));
        let findings = checks
            .iter()
            .flat_map(|(run, check)| check.report.findings.iter().map(|finding| (*run, finding.clone())));
        let mut findings = shared(findings);
        findings.sort_by(|a, b| {
            (a.item.level, a.runs.len(), &a.item).cmp(&(b.item.level, b.runs.len(), &b.item))
        });
        let left_out = findings.len().saturating_sub(MAX_GROUPED_FINDINGS);
        findings.truncate(MAX_GROUPED_FINDINGS);
        let more = checks.iter().map(|(_, check)| check.report.more).max().unwrap_or_default();
        Group {
            source,
            name: name.clone(),
            when: when.clone(),
            results: shared(statuses),
            summaries: shared(summaries.filter(|(_, summary)| !summary.is_empty())),
            findings,
            more: more.saturating_add(left_out),
        }
    });
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|group| (group.result(), group.is_quiet()));
    groups
}

/// Names the workspaces of some runs, such as "dev and prod". `names` has one for each run. Empty if there is only one run.
pub fn workspaces(runs: &[usize], names: &[&str]) -> String {
    const MAX_NAMED: usize = 5;
    match names.len() {
        0 | 1 => String::new(),
        all if all == runs.len() && all > 2 => format!("all {all} workspaces"),
        _ => {
            let named = runs.iter().filter_map(|run| Some((*names.get(*run)?).to_owned()));
            text::some_listed(&Vec::from_iter(named), MAX_NAMED, "and")
        }
    }
}

/// Merges equal items, in the order of their first appearance.
fn shared<T: Ord>(items: impl Iterator<Item = (usize, T)>) -> Vec<Shared<T>> {
    let mut seen: BTreeMap<T, (usize, Vec<usize>)> = BTreeMap::new();
    for (position, (run, item)) in items.enumerate() {
        seen.entry(item).or_insert((position, Vec::new())).1.push(run);
    }
    let mut seen = Vec::from_iter(seen);
    seen.sort_by_key(|(_, (position, _))| *position);
    let merged = seen.into_iter().map(|(item, (_, mut runs))| {
        runs.sort_unstable();
        runs.dedup();
        Shared { item, runs }
    });
    merged.collect()
}
