//! The pull request comment, in Markdown.

use std::fmt::Write as _;

use review::edits::{Block, Grouper};
use review::{Action, PlanDiff, StepKind};
use vcs_types::{Outcome, StatusState};

/// GitHub allows 65,536 characters.
const MAX_BYTES: usize = 60_000;
const MAX_ROWS: usize = 100;
/// The maximum number of lines in one code block.
const MAX_LINES: usize = 100;
/// The maximum number of addresses named for a repeated edit.
const MAX_ADDRESSES: usize = 2;
const MAX_NOTES: usize = 20;
const MAX_STARTS: usize = 20;
const MAX_ADDRESS_CHARS: usize = 300;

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
    /// The pull request's number.
    pub number: u64,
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
    /// The workspace's name.
    pub workspace: &'a str,
    /// The run's page, if there is a run.
    pub url: Option<String>,
    /// The run's outcome.
    pub outcome: Outcome,
    /// The plan's details, if loaded.
    pub details: Option<&'a Details>,
    /// The `signalbox vcs` subcommand that starts the plan, if it waits for one.
    pub command: Option<&'static str>,
    /// The run of a failed plan that may need the upstream changes, and that a user can waive.
    pub waivable: Option<String>,
    /// Whether the target branch has changes for the workspace that are not applied.
    pub has_unapplied_base: bool,
}

impl Row<'_> {
    fn has_details(&self) -> bool {
        self.details.is_some_and(|details| !details.lines.is_empty() || !details.plan.is_empty())
    }
}

/// What a comment says about a run.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Details {
    /// Failures, or differences from the reviewed plan.
    pub lines: Vec<Line>,
    /// The plan, [without its values](PlanDiff::remove_values).
    pub plan: PlanDiff,
    /// How many further lines and steps there are.
    pub more: usize,
}

impl Details {
    /// The texts that may contain secrets.
    pub fn addresses_mut(&mut self) -> impl Iterator<Item = &mut String> {
        self.lines.iter_mut().map(|line| &mut line.address).chain(self.plan.addresses_mut())
    }
}

/// A planned action, a failure, or a difference from the reviewed plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// `-` for an action that destroys something, `+` for one that only creates, `#` for a remark, and otherwise `!`.
    pub mark: char,
    /// Such as `replace`.
    pub action: String,
    /// The address of the resource or output.
    pub address: String,
}

impl Line {
    /// Creates a line.
    pub fn new(mark: char, action: &str, address: String) -> Self {
        Self { mark, action: action.to_owned(), address }
    }
}

/// The hidden first line, by which Signalbox finds its comment.
pub fn marker(nonce: &str) -> String {
    format!("<!-- signalbox:{nonce} -->")
}

/// Why nothing is planned for a pull request, as Markdown.
pub fn obstacle(record: &crate::PullRequest) -> Option<String> {
    record.obstacle_naming(&code(&record.base)).map(|outcome| outcome.description)
}

impl Comment<'_> {
    /// Renders the comment within the forges' size limit. Destructive plans come first, then failures.
    pub fn render(mut self) -> String {
        for rows in [&mut self.plans, &mut self.applies] {
            rows.sort_by_key(|row| {
                (!destroys(row), std::cmp::Reverse(row.outcome.state), !row.has_details(), row.workspace)
            });
        }
        let mut text =
            format!("### Terraform plan for {}\n\n", code(self.head.get(..10).unwrap_or(self.head)));
        let _ = match self.obstacle {
            Some(obstacle) => writeln!(text, "{obstacle}.\n"),
            None => writeln!(text, "Plans show the result of merging into {}.\n", code(self.base)),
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
        let limit = if self.applies.is_empty() { MAX_BYTES } else { MAX_BYTES * 2 / 3 };
        self.section(&mut text, &self.plans, limit);
        self.further_runs(&mut text);
        if !self.applies.is_empty() {
            text += "\n### After the merge\n\n";
            self.section(&mut text, &self.applies, MAX_BYTES);
        }
        text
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

    fn section(&self, text: &mut String, rows: &[Row<'_>], limit: usize) {
        if rows.is_empty() {
            return;
        }
        *text += "| Workspace | Result |\n|---|---|\n";
        let (table_limit, mut listed) = (text.len().midpoint(limit), 0);
        for row in rows.iter().take(MAX_ROWS) {
            if text.len() > table_limit {
                break;
            }
            let name = code(row.workspace);
            let name = row.url.as_ref().map_or(name.clone(), |url| format!("[{name}]({url})"));
            let symbol = match row.outcome.state {
                StatusState::Success => "✅",
                StatusState::Pending => "⏳",
                StatusState::Canceled => "🚫",
                StatusState::Failure => "❌",
            };
            let _ = writeln!(text, "| {name} | {symbol} {} |", row.outcome.description);
            listed += 1;
        }
        if rows.len() > listed {
            let _ = writeln!(text, "\nNot listed: {}.", text::count(rows.len() - listed, "more workspace"));
        }
        let rows = &rows[..listed];
        let mut omits = false;
        for group in groups(rows) {
            omits |= text.len() > limit;
            if !omits {
                code_block(text, rows, &group, limit);
            }
        }
        for row in rows {
            if text.len() <= limit {
                self.commands(text, row);
            }
        }
        let behind: Vec<_> = rows
            .iter()
            .filter(|row| row.has_unapplied_base && row.has_details())
            .map(|row| code(row.workspace))
            .collect();
        if !behind.is_empty() {
            let names = if behind.len() > MAX_STARTS {
                text::count(behind.len(), "workspace")
            } else {
                text::listed(&behind, "and")
            };
            let _ = writeln!(
                text,
                "\nFor {names}, this includes changes on {} that have not been applied yet.",
                code(self.base)
            );
        }
        if omits {
            *text += "\nFurther changes are not listed. See the runs.\n";
        }
    }

    fn commands(&self, text: &mut String, row: &Row<'_>) {
        if let Some(command) = row.command {
            let command =
                format!("signalbox vcs {command} {} {} --commit {}", row.workspace, self.number, self.head);
            let _ = writeln!(text, "\nTo plan this commit, run {}.", code(&command));
        }
        if let Some(run) = &row.waivable {
            let (name, command) = (
                code(row.workspace),
                code(&format!("signalbox run override {run} plan-failed --reason TEXT")),
            );
            let _ = writeln!(
                text,
                "\nIf {name} fails only because it needs the upstream changes, run {command}."
            );
        }
    }
}

fn code_block(text: &mut String, rows: &[Row<'_>], group: &Group, limit: usize) {
    let names = group.rows.iter().map(|index| code(rows[*index].workspace)).collect::<Vec<_>>().join(", ");
    let heading = match group.rows.len() {
        1 => format!("**{names}**"),
        many if text.len() + names.len() > limit => format!("**{many} further workspaces**"),
        many => format!("**{many} workspaces:** {names}"),
    };
    // Each line begins with its mark, so no address can close the fence or be read as a GitLab quick action.
    let _ = writeln!(text, "\n{heading}\n\n```diff");
    let mut omitted = 0;
    for (index, Line { mark, action, address }) in group.lines.iter().enumerate() {
        if text.len() > limit || index >= MAX_LINES {
            omitted += usize::from(!action.is_empty());
        } else {
            let _ = writeln!(text, "{mark} {:<8} {}", one_line(action), one_line(address));
        }
    }
    if omitted > 0 {
        let _ = writeln!(text, "# and {omitted} more");
    }
    *text += "```\n";
}

fn destroys(row: &Row<'_>) -> bool {
    row.details.is_some_and(|details| details.plan.is_destructive())
}

/// Workspaces, and the lines that they share.
struct Group {
    /// Indexes into the rows.
    rows: Vec<usize>,
    lines: Vec<Line>,
}

/// Groups the plans by edit, as the page of a change does. Destructive groups come first, and then the smallest.
fn groups(rows: &[Row<'_>]) -> Vec<Group> {
    let (mut grouper, mut remarks) = (Grouper::default(), Vec::<Group>::new());
    for (index, details) in rows.iter().enumerate().filter_map(|(index, row)| Some((index, row.details?))) {
        grouper.add(index, details.plan.clone());
        let more = (details.more > 0).then(|| Line::new('#', "and", format!("{} more", details.more)));
        let lines: Vec<_> = details.lines.iter().cloned().chain(more).collect();
        // What is not listed cannot be compared.
        match remarks.iter_mut().find(|group| group.lines == lines && details.more == 0) {
            Some(group) => group.rows.push(index),
            None => remarks.push(Group { rows: vec![index], lines }),
        }
    }
    let edits = grouper.finish();
    let checks = edits.warnings.into_iter().map(|check| Group {
        lines: check
            .warning
            .places
            .iter()
            .map(|address| Line::new('!', "check", format!("{address} failed")))
            .collect(),
        rows: check.plans,
    });
    let sections = edits.sections.into_iter().map(|section| Group {
        lines: section.blocks.iter().flat_map(block_lines).collect(),
        rows: section.plans,
    });
    let mut groups: Vec<Group> = Vec::new();
    for group in remarks.into_iter().chain(checks).chain(sections).filter(|group| !group.lines.is_empty()) {
        match groups.iter_mut().find(|other| other.rows == group.rows) {
            Some(other) => other.lines.extend(group.lines),
            None => groups.push(group),
        }
    }
    for group in &mut groups {
        // A destruction must not be cut off.
        group.lines.sort_by_key(|line| (line.mark != '-', line.mark == '#' && !line.action.is_empty()));
    }
    groups.sort_by_key(|group| (group.lines[0].mark != '-', group.rows.len(), group.rows[0]));
    groups
}

fn block_lines(block: &Block) -> Vec<Line> {
    let (mark, action) = match (block.kind, &block.action) {
        (StepKind::Output, Action::Destroy) => ('!', "remove"),
        (_, Action::Create) => ('+', "create"),
        (_, action) => (if block.is_destructive() { '-' } else { '!' }, action.as_str()),
    };
    match block.address() {
        Some(address) if block.note.is_empty() => vec![Line::new(mark, action, address.to_owned())],
        Some(address) => vec![Line::new(mark, action, format!("{address} ({})", block.note))],
        None => {
            vec![Line::new(mark, action, block.title()), Line::new('#', "", block.addresses(MAX_ADDRESSES))]
        }
    }
}

fn one_line(text: &str) -> String {
    let short: String = text.chars().take(MAX_ADDRESS_CHARS).collect();
    text::escaped(&short) + if short.len() < text.len() { "…" } else { "" }
}

/// Formats `text` as inline code, with a delimiter that it cannot close.
fn code(text: &str) -> String {
    let text = one_line(text);
    match text.split(|char| char != '`').map(str::len).max() {
        Some(longest @ 1..) => format!("{0} {text} {0}", "`".repeat(longest + 1)),
        _ => format!("`{text}`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row<'a>(workspace: &'a str, details: &'a Details) -> Row<'a> {
        let outcome = Outcome::new(StatusState::Success, "Planned");
        Row {
            workspace,
            url: Some("https://signalbox.example/run".into()),
            outcome,
            details: Some(details),
            command: None,
            waivable: None,
            has_unapplied_base: false,
        }
    }

    /// `count` resources, whose `tags` get a value.
    fn plan(action: &str, address: &str, count: usize, value: &str) -> Details {
        let change = serde_json::json!({ "actions": [action], "before": {}, "after": { "tags": { "SECRET": value } } });
        let resources: Vec<_> = (0..count)
            .map(|n| serde_json::json!({ "address": format!("{address}{n}"), "change": change }))
            .collect();
        let json = serde_json::json!({ "terraform_version": "1", "resource_changes": resources }).to_string();
        let mut plan = PlanDiff::read(json.as_bytes(), usize::MAX).unwrap();
        Details { more: plan.remove_values(1000), plan, lines: Vec::new() }
    }

    #[test]
    fn each_edit_is_listed_once_without_values() {
        let (small, large) = (plan("update", "app.a", 2, "SECRET"), plan("update", "app.a", 7, "SECRET"));
        let (other, db) = (plan("update", "app.b", 1, "SECRET-2"), plan("delete", "db.main", 1, ""));
        let plans = vec![row("a", &small), row("b", &other), row("c", &large), row("d", &db)];
        let text = Comment {
            head: "abc",
            base: "main",
            obstacle: None,
            lacks_statuses: false,
            number: 1,
            plans,
            starts: vec![],
            notes: vec![],
            applies: vec![],
        }
        .render();
        let headings: Vec<_> = text.lines().filter(|line| line.starts_with("**")).collect();
        assert_eq!(headings, ["**`d`**", "**`b`**", "**2 workspaces:** `a`, `c`"]);
        let repeated =
            "! update   tags changes on 9 resources in 2 workspaces\n#          app.a0, app.a1 and 5 more";
        assert!(text.contains(repeated) && text.contains("! update   app.b0 (tags)\n"), "{text}");
        assert!(!text.contains("SECRET"), "{text}");
    }

    #[test]
    fn replaced_move_names_both_addresses() {
        let moved = |name: &str| {
            let change = serde_json::json!({ "actions": ["delete", "create"], "before": {}, "after": {} });
            serde_json::json!({ "address": format!("db.{name}"), "previous_address": format!("db.old_{name}"), "change": change })
        };
        let json =
            serde_json::json!({ "terraform_version": "1", "resource_changes": [moved("a"), moved("b")] });
        let mut plan = PlanDiff::read(json.to_string().as_bytes(), usize::MAX).unwrap();
        let details = Details { more: plan.remove_values(10), plan, lines: Vec::new() };
        let lines = Vec::from_iter(groups(&[row("w", &details)]).into_iter().flat_map(|group| group.lines));
        let expected =
            ["a", "b"].map(|name| Line::new('-', "replace", format!("db.{name} (moved from db.old_{name})")));
        assert_eq!(lines, expected);
    }

    #[test]
    fn text_from_users_cannot_become_markup() {
        let lines = plan("create", "a.b[\"\n```\n/merge\r<img>\"]", 1, "");
        let text = Comment {
            head: "abc",
            base: "x``@all`",
            obstacle: None,
            lacks_statuses: false,
            number: 1,
            plans: vec![row("a", &lines)],
            starts: vec![],
            notes: vec![],
            applies: vec![],
        }
        .render();
        assert!(text.contains("``` x``@all` ```"), "{text}");
        assert_eq!(text.lines().filter(|line| line.starts_with("```")).count(), 2, "{text}");
        assert!(!text.contains('\r') && !text.contains("\n/"), "{text}");
    }

    #[test]
    fn truncated_comment_keeps_destroyed_resources() {
        let (created, destroyed) =
            (plan("create", &"\u{1}".repeat(1000), 200, ""), plan("delete", "aws_db_instance.main", 1, ""));
        let names: Vec<String> = (0..3000).map(|number| format!("{number:090}")).collect();
        let rows = || names.iter().map(|name| row(name, &created)).chain([row("z", &destroyed)]).collect();
        let text = Comment {
            head: "abc",
            base: "main",
            obstacle: None,
            lacks_statuses: false,
            number: 1,
            plans: rows(),
            starts: vec![],
            notes: vec![],
            applies: rows(),
        }
        .render();
        assert!(text.len() < 65_000, "{}", text.len());
        assert_eq!(text.matches("aws_db_instance.main").count(), 2);
        assert_eq!(text.matches("```").count() % 2, 0);
    }
}
