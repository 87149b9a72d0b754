//! The pull request comment, in Markdown.

mod approvals;
mod check_table;
mod details;
mod edits;
mod groups;
mod marks;
mod rollout;
mod workspaces;

use std::fmt::Write as _;

use review::Counts;
use vcs_types::Outcome;

use crate::markdown::{code, names};
use crate::offer::Offer;
use crate::records::{Entry, Provisional};

pub use details::{Details, Line};
pub use marks::{Installation, marker};
pub use rollout::result_after_merge;

/// GitHub allows 65,536 characters, and the other forges more. A table or a list can end a little beyond its room.
const MAX_BYTES: usize = 58_000;
/// The room that a large rollout leaves for the plans before the merge.
const KEPT_FOR_PLANS: usize = 8_000;
/// The room that a table has even if destructions need it.
const MIN_TABLE_BYTES: usize = 1_000;
const MAX_NOTES: usize = 20;
const MAX_STARTS: usize = 20;

/// The content of a pull request comment.
#[derive(Debug)]
pub struct Comment<'a> {
    /// The head commit.
    pub head: &'a str,
    /// The target branch.
    pub base: &'a str,
    /// Why nothing is planned.
    pub obstacle: Option<&'a str>,
    /// Whether the forge refuses the head's statuses.
    pub lacks_statuses: bool,
    /// Whether a workspace has chosen values, and gets none because the repository is public.
    pub withholds_values: bool,
    /// The page of the plans, if there are any.
    pub review: Option<String>,
    /// The page of the runs after the merge.
    pub rollout: Option<String>,
    /// The pull request's number.
    pub number: u64,
    /// Whether it is open.
    pub is_open: bool,
    /// The affected workspaces.
    pub plans: Vec<Row<'a>>,
    /// The other workspaces in which the merge starts runs, and whether a run trigger does that.
    pub starts: Vec<(&'a str, bool)>,
    /// Errors and warnings about root modules, each with its directory.
    pub notes: Vec<(&'a str, &'a str)>,
    /// The runs that followed the merge.
    pub applies: Vec<Row<'a>>,
}

/// One workspace's run.
#[derive(Debug)]
pub struct Row<'a> {
    /// The workspace's record.
    pub entry: &'a Entry,
    /// The run's page, if there is a run.
    pub url: Option<String>,
    /// The run's outcome.
    pub outcome: Outcome,
    /// The plan's details, if loaded.
    pub details: Option<&'a Details>,
    /// Whether they were not loaded because the comment has too many plans.
    pub is_unread: bool,
    /// The counts of its plan.
    pub counts: Option<Counts>,
    /// Whether the comment may name the users and rules that the run waits for.
    pub names_people: bool,
    /// Whether comments can plan the workspace, and confirm its plans.
    pub takes_commands: bool,
}

impl Row<'_> {
    fn workspace(&self) -> &str {
        &self.entry.workspace
    }

    fn has_details(&self) -> bool {
        self.details.is_some_and(|details| !details.lines.is_empty() || !details.plan.is_empty())
    }
}

/// The parts of a comment about the plans, or about the runs after the merge.
struct Section<'r> {
    /// The edits and the checks.
    review: String,
    /// The table of workspaces, and the commands for them.
    results: String,
    /// The rows that had room, with their details.
    shown: Vec<&'r Row<'r>>,
}

/// Why nothing is planned for a pull request, as Markdown.
pub fn obstacle(record: &crate::PullRequest) -> Option<String> {
    if record.dormant && record.closed.is_some() {
        return Some(
            "Signalbox was restored from a backup that lacks the plans of this pull request".to_owned(),
        );
    }
    record.obstacle_naming(&code(&record.base)).map(|outcome| outcome.description)
}

impl Comment<'_> {
    /// Renders the comment within the forges' size limit, and returns the plans that it offers to confirm. Destructive plans come
    /// first, then failures, and then plans that wait for a person.
    pub fn render(mut self) -> (String, Offer) {
        let all = Vec::from_iter(self.applies.iter().map(|row| row.entry));
        let is_listed = |name: &str| all.iter().any(|entry| entry.workspace == name);
        for row in &mut self.applies {
            row.outcome.description = result_after_merge(row.entry, row.names_people, &is_listed);
        }
        for rows in [&mut self.plans, &mut self.applies] {
            rows.sort_by_key(|row| {
                let urgency =
                    (!destroys(row), std::cmp::Reverse(row.outcome.state), row.entry.decision().is_none());
                (urgency, !row.has_details(), row.entry.workspace.as_str())
            });
        }
        let mut text = format!("### Terraform plan for {}", code(self.head.get(..10).unwrap_or(self.head)));
        let _ = match self.obstacle {
            Some(obstacle) => writeln!(text, "\n\n{obstacle}.\n"),
            None => {
                let link = self.review.as_ref().map(|url| format!(" [Open the review]({url})"));
                let headline = workspaces::headline(&self.plans) + &link.unwrap_or_default();
                writeln!(text, ", as if merged into {}\n\n{headline}\n", code(self.base))
            }
        };
        if self.lacks_statuses {
            text += ":warning: The statuses of this commit are missing or outdated, because they were refused. \
                     `signalbox vcs explain WORKSPACE` shows why.\n\n";
        }
        for (directory, note) in self.notes.iter().take(MAX_NOTES) {
            let _ = writeln!(
                text,
                "\n:warning: {}: {}",
                code(&format!("{directory:.200}")),
                code(&format!("{note:.400}"))
            );
        }
        if self.notes.len() > MAX_NOTES {
            let _ = writeln!(text, "\nThere are {} more.", self.notes.len() - MAX_NOTES);
        }
        text += if self.notes.is_empty() { "" } else { "\n" };
        let mut end = String::new();
        self.further_runs(&mut end);
        self.footnotes(&mut end);
        let offer = self.after_merge(&mut end, MAX_BYTES.saturating_sub(text.len() + KEPT_FOR_PLANS));
        if !self.plans.is_empty() {
            let mut approvers = String::new();
            approvals::before_merge(&mut approvers, &self.plans);
            let room = MAX_BYTES.saturating_sub(text.len() + approvers.len() + end.len());
            let Section { review, results, .. } = self.section(&self.plans, false, room);
            text.extend([review, approvers, results]);
        }
        (text + &end, offer)
    }

    /// Adds the rollout, so that `text` stays within `limit`, and returns the plans that it offers.
    fn after_merge(&self, text: &mut String, limit: usize) -> Offer {
        if self.applies.is_empty() {
            return Offer::default();
        }
        *text += "\n### After the merge\n\n";
        rollout::progress(text, &self.applies);
        text.extend(self.rollout.as_ref().map(|url| format!("[Open the rollout]({url})\n")));
        let mut reviews = String::new();
        approvals::after_merge(&mut reviews, &self.applies);
        let room = limit.saturating_sub(text.len() + reviews.len() + rollout::MAX_BYTES);
        let Section { review, results, shown } = self.section(&self.applies, true, room);
        text.extend([results, review, reviews]);
        rollout::next_steps(text, self.number, &self.applies, &shown)
    }

    fn footnotes(&self, text: &mut String) {
        if self.withholds_values {
            *text += "\nValues and messages are left out, because this repository's pull requests may be public.\n";
        }
        if self.is_open && self.plans.iter().any(|row| row.takes_commands) {
            *text += "\nComment `signalbox plan` to plan again. Nothing is applied before the merge; afterwards, this comment \
                      shows the next step.\n";
        }
    }

    fn further_runs(&self, text: &mut String) {
        if self.starts.is_empty() || self.plans.is_empty() {
            return;
        }
        let name = |(name, is_triggered): &(&str, bool)| {
            code(name) + if *is_triggered { " (run trigger)" } else { "" }
        };
        let mut names: Vec<_> = self.starts.iter().take(MAX_STARTS).map(name).collect();
        names.extend(
            (self.starts.len() > MAX_STARTS).then(|| format!("{} more", self.starts.len() - MAX_STARTS)),
        );
        let _ = writeln!(
            text,
            "\n**The merge also starts runs that are not planned here**, and that may destroy resources: {}.",
            text::listed(&names, "and")
        );
    }

    /// Destructions get their room first, and the other edits what the tables leave.
    fn section<'r>(&self, rows: &'r [Row<'r>], is_after_merge: bool, room: usize) -> Section<'r> {
        let layout = edits::Layout::of(rows, is_after_merge);
        let spare = room.saturating_sub(layout.bytes_of_destructions());
        let share = |parts: usize| (spare / parts).max(MIN_TABLE_BYTES);
        let checks = check_table::render(rows, is_after_merge, share(5));
        // After the merge, a command covers only the workspaces in the table.
        let (mut results, listed) = workspaces::table(rows, share(if is_after_merge { 2 } else { 4 }));
        if !is_after_merge && rows.len() > 1 && rows.iter().all(workspaces::is_redundant) {
            results =
                format!("\n<details><summary>Each workspace's result</summary>\n{results}\n</details>\n");
        }
        let limit = results.len() + share(8);
        for row in &rows[..listed] {
            if results.len() <= limit {
                self.commands(&mut results, row);
            }
        }
        let behind = rows.iter().filter(|row| row.entry.has_unapplied_base && row.has_details());
        let behind = Vec::from_iter(behind.map(Row::workspace));
        if !behind.is_empty() {
            let _ = writeln!(
                results,
                "\nFor {}, this includes changes on {} that have not been applied yet.",
                names(behind),
                code(self.base)
            );
        }
        let unread = rows.iter().filter(|row| row.is_unread).count();
        if unread > 0 {
            let _ = writeln!(results, "\nThe edits of {} are not listed.", text::count(unread, "workspace"));
        }
        let page = if is_after_merge { &self.rollout } else { &self.review };
        let link = page.as_ref().map_or("the runs".to_owned(), |url| format!("[the review]({url})"));
        let (edits, incomplete) = layout.render(room.saturating_sub(checks.len() + results.len()), &link);
        let shown = rows[..listed].iter().enumerate().filter(|(index, _)| !incomplete.contains(index));
        Section { review: edits + &checks, results, shown: shown.map(|(_, row)| row).collect() }
    }

    fn commands(&self, text: &mut String, row: &Row<'_>) {
        if let Some(command) =
            row.entry.progress.command().filter(|name| !(row.takes_commands && *name == "plan"))
        {
            let command =
                format!("signalbox vcs {command} {} {} --commit {}", row.workspace(), self.number, self.head);
            let _ = writeln!(text, "\nTo plan this commit, run {}.", code(&command));
        }
        let is_waivable = self.is_open && row.entry.provisional == Some(Provisional::Unrelated);
        if let Some(run) = row.entry.progress.run().filter(|_| is_waivable) {
            let (name, command) = (
                code(row.workspace()),
                code(&format!("signalbox run override {run} plan-failed --reason TEXT")),
            );
            let _ = writeln!(
                text,
                "\nIf {name} fails only because it needs the upstream changes, run {command}."
            );
        }
    }
}

fn destroys(row: &Row<'_>) -> bool {
    row.details.is_some_and(|details| details.plan.is_destructive())
        || row.is_unread && row.counts.is_some_and(|counts| counts.destructions + counts.forgets > 0)
        || row.entry.decision().is_some_and(|(_, plan)| plan.is_destructive)
}

#[cfg(test)]
mod tests;
