//! The pull request comment, in Markdown.

use std::fmt::Write as _;

use crate::status::{Outcome, StatusState};

/// GitHub allows 65,536 characters.
const MAX_BYTES: usize = 60_000;
const MAX_ROWS: usize = 100;
const MAX_STARTS: usize = 20;
const MAX_ADDRESS_CHARS: usize = 300;

/// The content of a pull request comment.
#[derive(Debug)]
pub struct Comment<'a> {
    /// The head commit.
    pub head: &'a str,
    /// The target branch.
    pub base: &'a str,
    /// Why nothing could be planned.
    pub obstacle: Option<&'a str>,
    /// The pull request's number.
    pub number: u64,
    /// The affected workspaces.
    pub plans: Vec<Row<'a>>,
    /// The other workspaces in which the merge starts runs, and whether a run trigger does that.
    pub starts: Vec<(&'a str, bool)>,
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
    fn lines(&self) -> &[Line] {
        self.details.map_or(&[], |details| &details.lines)
    }
}

/// A run's planned changes. Workspaces with equal details are grouped.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Details {
    /// Actions and addresses, destructive ones first.
    pub lines: Vec<Line>,
    /// How many further lines there are.
    pub more: usize,
    /// A digest of all steps of the plan, including those that the lines leave out.
    pub signature: [u8; 32],
}

/// A planned action, a failure, or a difference from the reviewed plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// `-` for an action that destroys something, `+` for one that only creates, and otherwise `!`.
    pub mark: char,
    /// Such as `replace`.
    pub action: String,
    /// The address of the resource or output.
    pub address: String,
}

/// The hidden first line, by which Signalbox finds its comment.
pub fn marker(nonce: &str) -> String {
    format!("<!-- signalbox:{nonce} -->")
}

impl Comment<'_> {
    /// Renders the comment within the forges' size limit. Destructive plans come first, then failures.
    pub fn render(mut self) -> String {
        for rows in [&mut self.plans, &mut self.applies] {
            rows.sort_by_key(|row| {
                (!destroys(row), std::cmp::Reverse(row.outcome.state), row.lines().is_empty(), row.workspace)
            });
        }
        let mut text =
            format!("### Terraform plan for {}\n\n", code(self.head.get(..10).unwrap_or(self.head)));
        let _ = match self.obstacle {
            Some(obstacle) => writeln!(text, "{obstacle}.\n"),
            None if self.plans.is_empty() => writeln!(text, "No workspace is affected."),
            None => writeln!(text, "Plans show the result of merging into {}.\n", code(self.base)),
        };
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
        let mut groups: Vec<Vec<&Row<'_>>> = Vec::new();
        for row in &rows[..listed] {
            let is_same = |other: &Row<'_>| {
                row.command.or(other.command).is_none()
                    && (other.details, other.has_unapplied_base, &other.waivable)
                        == (row.details, row.has_unapplied_base, &row.waivable)
            };
            match groups.iter_mut().find(|group| is_same(group[0])) {
                Some(group) => group.push(row),
                None => groups.push(vec![row]),
            }
        }
        groups.sort_by_key(|group| (!destroys(group[0]), group.len()));
        for group in groups {
            if text.len() > limit {
                *text += "\nFurther changes are not listed. See the runs.\n";
                break;
            }
            self.details(text, &group, limit);
        }
    }

    fn details(&self, text: &mut String, group: &[&Row<'_>], limit: usize) {
        let [row, others @ ..] = group else { return };
        if let Some(command) = row.command {
            let command =
                format!("signalbox vcs {command} {} {} --commit {}", row.workspace, self.number, self.head);
            let _ = writeln!(text, "\nTo plan this commit, run {}.", code(&command));
        }
        if let Some(run) = &row.waivable {
            let (name, command) = (code(row.workspace), code(&format!("signalbox run waive {run}")));
            let _ = writeln!(
                text,
                "\nIf {name} fails only because it needs the upstream changes, run {command}."
            );
        }
        let Some(details) = row.details.filter(|details| !details.lines.is_empty()) else { return };
        let names = group.iter().map(|row| code(row.workspace)).collect::<Vec<_>>().join(", ");
        let heading = match others {
            [] => format!("**{names}**"),
            _ if text.len() + names.len() > limit => format!("**{} further workspaces**", group.len()),
            _ => format!("**{} workspaces:** {names}", group.len()),
        };
        // Each line begins with its mark, so no address can close the fence or be read as a GitLab quick action.
        let _ = writeln!(text, "\n{heading}\n\n```diff");
        let mut omitted = details.more;
        for Line { mark, action, address } in &details.lines {
            if text.len() > limit {
                omitted += 1;
            } else {
                let _ = writeln!(text, "{mark} {:<8} {}", one_line(action), one_line(address));
            }
        }
        if omitted > 0 {
            let _ = writeln!(text, "# and {omitted} more");
        }
        *text += "```\n";
        if row.has_unapplied_base {
            let _ = writeln!(
                text,
                "\nThis includes changes on {} that have not been applied yet.",
                code(self.base)
            );
        }
    }
}

fn destroys(row: &Row<'_>) -> bool {
    row.lines().iter().any(|line| line.mark == '-')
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

    fn lines(mark: char, address: &str, count: usize) -> Details {
        Details {
            lines: vec![Line { mark, action: "action".into(), address: address.into() }; count],
            ..Details::default()
        }
    }

    #[test]
    fn equal_plans_are_listed_once() {
        let (image, db) = (lines('!', "app.image", 1), lines('-', "db.main", 1));
        let other_attribute = Details { signature: [1; 32], ..image.clone() };
        let plans = vec![row("a", &image), row("b", &other_attribute), row("c", &image), row("d", &db)];
        let text = Comment {
            head: "abc",
            base: "main",
            obstacle: None,
            number: 1,
            plans,
            starts: vec![],
            applies: vec![],
        }
        .render();
        let headings: Vec<_> = text.lines().filter(|line| line.starts_with("**")).collect();
        assert_eq!(headings, ["**`d`**", "**`b`**", "**2 workspaces:** `a`, `c`"]);
    }

    #[test]
    fn text_from_users_cannot_become_markup() {
        let lines = lines('+', "a.b[\"\n```\n/merge\r<img>\"]", 1);
        let text = Comment {
            head: "abc",
            base: "x``@all`",
            obstacle: None,
            number: 1,
            plans: vec![row("a", &lines)],
            starts: vec![],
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
            (lines('+', &"\u{1}".repeat(1000), 200), lines('-', "aws_db_instance.main", 1));
        let names: Vec<String> = (0..3000).map(|number| format!("{number:090}")).collect();
        let rows = || names.iter().map(|name| row(name, &created)).chain([row("z", &destroyed)]).collect();
        let text = Comment {
            head: "abc",
            base: "main",
            obstacle: None,
            number: 1,
            plans: rows(),
            starts: vec![],
            applies: rows(),
        }
        .render();
        assert!(text.len() < 65_000, "{}", text.len());
        assert_eq!(text.matches("aws_db_instance.main").count(), 2);
        assert_eq!(text.matches("```").count() % 2, 0);
    }
}
