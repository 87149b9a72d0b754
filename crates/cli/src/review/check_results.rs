//! Prints the checks of a run or a change.

use anstyle::Style;
use checks::{Finding, Group, Level, Shared, Summary, Verdict, workspaces};

use crate::paint::{self, Paint};
use crate::terminal;

/// How many texts and findings of one check are printed without `--expand`.
const MAX_LISTED: usize = 10;

/// Prints checks. `names` has the workspace of each run.
pub(super) struct Printer<'a> {
    pub(super) names: &'a [&'a str],
    pub(super) expands: bool,
    pub(super) paint: Paint,
}

impl Printer<'_> {
    /// The section, which ends with an empty line. Nothing without checks.
    pub(super) fn lines(&self, groups: &[Group]) -> Vec<String> {
        if groups.is_empty() {
            return Vec::new();
        }
        let (quiet, others): (Vec<_>, Vec<_>) = groups.iter().partition(|group| group.is_quiet());
        let mut lines = vec![self.paint.with(paint::HEADING, "Checks")];
        lines.extend(others.into_iter().flat_map(|group| self.group(group)));
        if !quiet.is_empty() {
            let names = Vec::from_iter(quiet.iter().map(|group| terminal::line(&group.name)));
            let listed = text::some_listed(&names, self.limit(), "and");
            lines.push(format!("  {listed}  {}", self.paint.with(paint::GOOD, Verdict::Passed.words())));
        }
        lines.push(String::new());
        lines
    }

    const fn limit(&self) -> usize {
        if self.expands { usize::MAX } else { MAX_LISTED }
    }

    fn group(&self, group: &Group) -> Vec<String> {
        let results = group.results.iter().map(|Shared { item, runs }| {
            format!("{}{}", self.paint.with(style(item.result), &item.words()), self.among(runs))
        });
        let results = Vec::from_iter(results).join("; ");
        let mut lines =
            vec![format!("  {}  {results}{}", terminal::line(&group.name), self.aside(&group.kind()))];
        let scope = |runs| match terminal::line(&group.scope(runs, self.names)) {
            names if names.is_empty() => names,
            names => format!("  (in {names})"),
        };
        // The text of a failure says what failed.
        let shows_text = self.expands || group.result() != Verdict::Passed;
        for (index, Shared { item, runs }) in group.summaries.iter().take(self.limit()).enumerate() {
            let Summary { line, text, url } = item;
            let link = self.aside(url.as_deref().unwrap_or_default());
            lines.push(format!("    {}{}{link}", terminal::line(line), scope(runs)));
            lines.extend(indented(text).filter(|_| shows_text && (index == 0 || self.expands)));
        }
        for Shared { item, runs } in group.findings.iter().take(self.limit()) {
            let Finding { level, place, rule, message, text, url } = item;
            let style = match level {
                Level::Error => paint::BAD,
                Level::Warning => paint::ATTENTION,
                Level::Note => paint::FAINT,
            };
            let place = place.as_ref().map(|place| format!("{place}: ")).unwrap_or_default();
            let level = self.paint.with(style, &format!("{:7}", level.words()));
            let said = terminal::line(&format!("{place}{message}"));
            lines.push(format!("    {level} {said}{}{}", scope(runs), self.aside(rule)));
            lines.extend(
                indented(text).chain(url.iter().flat_map(|url| indented(url))).filter(|_| self.expands),
            );
        }
        let folded =
            [group.summaries.len(), group.findings.len()].map(|all| all.saturating_sub(self.limit()));
        let notes =
            [(folded.iter().sum(), "; see them with --expand"), (group.more, ", which are not listed")];
        for (number, note) in notes.into_iter().filter(|(number, _)| *number > 0) {
            lines.push(format!("  {}", self.aside(&format!("and {number} more{note}"))));
        }
        lines
    }

    fn among(&self, runs: &[usize]) -> String {
        let names = terminal::line(&workspaces(runs, self.names));
        if names.is_empty() { names } else { format!(" in {names}") }
    }

    fn aside(&self, text: &str) -> String {
        if text.is_empty() {
            String::new()
        } else {
            format!("  {}", self.paint.with(paint::FAINT, &terminal::line(text)))
        }
    }
}

fn indented(text: &str) -> impl Iterator<Item = String> {
    text.lines().map(|line| format!("      {}", terminal::text(line)).trim_end().to_owned())
}

const fn style(verdict: Verdict) -> Style {
    match verdict {
        Verdict::Failed | Verdict::NotLoaded => paint::BAD,
        Verdict::Overridden | Verdict::Warned => paint::ATTENTION,
        Verdict::Unfinished => paint::FAINT,
        Verdict::Running => paint::ACTIVE,
        Verdict::Passed => paint::GOOD,
    }
}
