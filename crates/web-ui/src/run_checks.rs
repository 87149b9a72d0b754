//! The Checks section of a run's page and of a change's.

use askama::Template;
use checks::{Finding, Group, Level, Shared, Verdict};
use wire::{ChangeReview, RunDetails};

/// How many texts and findings of one check are unfolded.
const MAX_UNFOLDED: usize = 5;

#[derive(Template)]
#[template(path = "checks.html")]
pub(crate) struct ChecksSection {
    /// The checks that have more to say than that they passed.
    groups: Vec<Group>,
    /// The names of the others.
    quiet: Vec<String>,
    /// For each run: its workspace, and the URL of its files on the forge.
    runs: Vec<(String, Option<String>)>,
}

impl ChecksSection {
    pub(crate) fn of_run(details: &RunDetails) -> Self {
        Self::new(checks::group([&details.checks[..]]), vec![(String::new(), details.files_url.clone())])
    }

    pub(crate) fn of_change(change: &ChangeReview) -> Self {
        let runs = change.runs.iter().map(|run| (run.workspace.clone(), run.files_url.clone()));
        Self::new(change.checks.clone(), runs.collect())
    }

    fn new(mut groups: Vec<Group>, runs: Vec<(String, Option<String>)>) -> Self {
        let quiet = groups.extract_if(.., |group| group.is_quiet()).map(|group| group.name).collect();
        Self { groups, quiet, runs }
    }

    /// Whether a check stops a run, which matters more than the plan.
    pub(crate) fn is_urgent(&self) -> bool {
        self.groups.iter().any(|group| group.result().is_failure() || group.result() == Verdict::Running)
    }

    /// Names the checks that have something to say below the plan, such as "lint and scan warned; cost passed".
    pub(crate) fn outline(&self) -> Option<String> {
        let parts = self.groups.chunk_by(|one, other| one.result() == other.result()).map(|same| {
            let names = Vec::from_iter(same.iter().map(|group| group.name.clone()));
            format!("{} {}", text::some_listed(&names, 3, "and"), same[0].result().words())
        });
        (!self.groups.is_empty() && !self.is_urgent()).then(|| Vec::from_iter(parts).join("; "))
    }

    fn names(&self) -> Vec<&str> {
        self.runs.iter().map(|(name, _)| name.as_str()).collect()
    }

    /// Where a check has a result, such as "in prod". Empty on a run's page.
    fn among(&self, runs: &[usize]) -> String {
        after_in(checks::workspaces(runs, &self.names()))
    }

    /// Which of a check's runs have a text or a finding, unless all have.
    fn scope(&self, group: &Group, runs: &[usize]) -> String {
        after_in(group.scope(runs, &self.names()))
    }

    fn link(&self, finding: &Shared<Finding>) -> Option<String> {
        let files = finding.runs.iter().find_map(|run| self.runs.get(*run)?.1.as_deref())?;
        Some(finding.item.place.as_ref()?.url(files))
    }
}

fn after_in(names: String) -> String {
    if names.is_empty() { names } else { format!("in {names}") }
}

const fn tone(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Failed | Verdict::NotLoaded => "bad",
        Verdict::Overridden | Verdict::Warned => "waits",
        Verdict::Unfinished => "faint",
        Verdict::Running => "works",
        Verdict::Passed => "good",
    }
}

const fn level_tone(level: Level) -> &'static str {
    match level {
        Level::Error => "bad",
        Level::Warning => "waits",
        Level::Note => "faint",
    }
}
