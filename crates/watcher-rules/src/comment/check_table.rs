//! The table of hooks, run tasks and policies.

use std::fmt::Write as _;

use checks::{Finding, Group, Level, Shared, Source, Summary, Verdict};

use super::Row;
use crate::markdown::{cell, code, plain};

/// The most findings, and the most summaries, of one check.
const MAX_ENTRIES: usize = 10;
/// The most lines that are shown of a failed check's text.
const MAX_TEXT_LINES: usize = 12;
const MAX_QUIET: usize = 10;

/// Renders the table within `room`. After the merge, it leaves out what merely repeats the review.
pub(super) fn render(rows: &[Row<'_>], is_after_merge: bool, room: usize) -> String {
    let mut groups =
        checks::group(rows.iter().map(|row| row.details.map_or(&[][..], |details| &details.checks)));
    groups.retain(|group| {
        !is_after_merge
            || group.result() <= Verdict::Overridden
            || group.result() == Verdict::Warned && group.source != Source::Hook
    });
    if groups.is_empty() {
        return String::new();
    }
    let (quiet, others): (Vec<_>, Vec<_>) = groups.iter().partition(|group| group.is_quiet());
    let mut text = "\n| Check | Result |\n|---|---|\n".to_owned();
    let names = Vec::from_iter(rows.iter().map(|row| code(row.workspace())));
    let names = Vec::from_iter(names.iter().map(String::as_str));
    let mut outputs = String::new();
    let mut omitted = 0;
    for (index, group) in others.iter().enumerate() {
        let check = Check { group, rows, names: &names };
        let left = room.saturating_sub(text.len() + outputs.len());
        if left == 0 {
            omitted += 1;
            continue;
        }
        // A talkative check must leave room for those after it.
        let share = left / (others.len() - index).min(3);
        let _ = writeln!(text, "| {} | {} |", cell(&code(&group.name)), cell(&check.result(share / 2)));
        outputs += &check.output(share / 2);
    }
    if omitted > 0 {
        let _ = writeln!(text, "| {} | See the review |", text::count(omitted, "more check"));
    }
    if !quiet.is_empty() {
        let names = Vec::from_iter(quiet.iter().map(|group| code(&group.name)));
        let _ = writeln!(text, "| {} | ✅ passed |", cell(&text::some_listed(&names, MAX_QUIET, "and")));
    }
    text + &outputs
}

struct Check<'a> {
    group: &'a Group,
    rows: &'a [Row<'a>],
    /// The workspace of each row, as Markdown.
    names: &'a [&'a str],
}

impl Check<'_> {
    /// The results, and then the summaries and findings that fit.
    fn result(&self, room: usize) -> String {
        let Group { results, summaries, findings, more, .. } = self.group;
        let is_uniform = results.len() == 1;
        let results = results.iter().filter(|one| is_uniform || one.item.result != Verdict::Passed);
        let results = results.map(|Shared { item, runs }| {
            format!("{} {}{}", symbol(item.result), item.words(), self.scope(runs))
        });
        let mut text = Vec::from_iter(results).join("; ");
        if !findings.is_empty() {
            let _ = write!(text, ": {}", self.group.tally());
        }
        let summaries = summaries.iter().filter_map(|one| self.summary(one)).take(MAX_ENTRIES);
        let listed = Vec::from_iter(findings.iter().filter_map(|one| self.finding(one)));
        let mut is_cut = listed.len() > MAX_ENTRIES || *more > 0;
        for entry in summaries.chain(listed.into_iter().take(MAX_ENTRIES)) {
            is_cut |= text.len() + entry.len() > room;
            if text.len() + entry.len() <= room {
                text.extend(["<br>", &entry]);
            }
        }
        // What a check that passed everywhere has said is enough.
        if self.group.result() == Verdict::Passed
            && findings.is_empty()
            && let Some((_, said)) = text.split_once("<br>")
        {
            text = format!("{} {said}", symbol(Verdict::Passed));
        }
        text + if is_cut { "<br>The rest is in the review." } else { "" }
    }

    fn summary(&self, Shared { item, runs }: &Shared<Summary>) -> Option<String> {
        let runs = self.with_values(runs);
        (!runs.is_empty() && !item.line.is_empty()).then(|| self.prefix(&runs) + &plain(&item.line))
    }

    fn finding(&self, Shared { item, runs }: &Shared<Finding>) -> Option<String> {
        let files = runs.iter().find_map(|run| self.rows[*run].details?.files.as_deref());
        let place = item.place.as_ref().map(|place| {
            let name = code(&place.to_string());
            files.map_or(name.clone(), |files| format!("[{name}]({})", place.url(files)))
        });
        let has_values = !self.with_values(runs).is_empty();
        let rule = if item.rule.is_empty() { String::new() } else { format!(" ({})", code(&item.rule)) };
        let message = has_values.then(|| plain(item.message.trim_end_matches('.')) + &rule);
        let said = Vec::from_iter(message.into_iter().chain(place)).join(", ");
        let level = if item.level == Level::Note { "ℹ️" } else { "•" };
        (!said.is_empty()).then(|| format!("{level} {}{said}", self.prefix(runs)))
    }

    /// The text of the worst failure, such as the end of a test's output.
    fn output(&self, room: usize) -> String {
        let failed = self.group.results.iter().filter(|one| one.item.result <= Verdict::Overridden);
        let failed = Vec::from_iter(failed.flat_map(|one| self.with_values(&one.runs)));
        let mut texts = self.group.summaries.iter().filter(|one| !one.item.text.is_empty());
        let Some(Shared { item, runs }) = texts.find(|one| one.runs.iter().any(|run| failed.contains(run)))
        else {
            return String::new();
        };
        let mut lines = String::new();
        for line in
            item.text.lines().take(MAX_TEXT_LINES).map(|line| crate::markdown::fenced(&format!("    {line}")))
        {
            if lines.len() + line.len() > room {
                break;
            }
            lines += &line;
        }
        let heading = format!("{} said{}:", code(&self.group.name), self.scope(runs));
        if lines.is_empty() { lines } else { format!("\n{heading}\n\n```text\n{lines}```\n") }
    }

    /// Those of these rows whose messages may be posted.
    fn with_values(&self, runs: &[usize]) -> Vec<usize> {
        let has_values = |run: &usize| self.rows[*run].details.is_some_and(|details| details.has_values);
        runs.iter().copied().filter(has_values).collect()
    }

    /// Where a result applies, unless the comment has only one workspace.
    fn scope(&self, runs: &[usize]) -> String {
        let names = checks::workspaces(runs, self.names);
        if names.is_empty() { names } else { format!(" in {names}") }
    }

    /// Names the workspaces of an entry, unless the first line has named the same.
    fn prefix(&self, runs: &[usize]) -> String {
        let mut results = self.group.results.iter();
        let is_named = results.next().is_some_and(|worst| worst.runs == runs)
            && (self.group.result() != Verdict::Passed || runs.len() == self.rows.len())
            && results.all(|other| other.item.result == Verdict::Passed);
        if is_named { String::new() } else { format!("{}: ", checks::workspaces(runs, self.names)) }
    }
}

const fn symbol(result: Verdict) -> &'static str {
    match result {
        Verdict::Failed | Verdict::NotLoaded => "❌",
        Verdict::Overridden | Verdict::Warned => "⚠️",
        Verdict::Unfinished => "🚫",
        Verdict::Running => "⏳",
        Verdict::Passed => "✅",
    }
}
