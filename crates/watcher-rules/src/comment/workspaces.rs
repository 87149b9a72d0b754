//! The parts of a comment that speak of whole workspaces: the headline, and the table of results.

use std::fmt::Write as _;

use review::Counts;
use vcs_types::StatusState;

use super::Row;
use crate::markdown::{code, names};

const MAX_ROWS: usize = 100;

/// The sum of the plans, and what it lacks.
pub(super) fn headline(rows: &[Row<'_>]) -> String {
    let workspaces = text::count(rows.len(), "workspace");
    let mut text = match rows.iter().filter_map(|row| row.counts).reduce(Counts::plus) {
        Some(counts) => format!("**{workspaces}: {counts}.**"),
        None => format!("**{workspaces}.**"),
    };
    let having = |is_meant: fn(&Row<'_>) -> bool| Vec::from_iter(rows.iter().filter(|row| is_meant(row)));
    for (words, rows) in [
        (
            "❌ Needs a fix from the author, or a retry",
            having(|row| row.outcome.state == StatusState::Failure),
        ),
        ("No plan yet", having(|row| row.outcome.state == StatusState::Pending && row.counts.is_none())),
        (
            "No plan",
            having(|row| {
                matches!(row.outcome.state, StatusState::Success | StatusState::Canceled)
                    && row.counts.is_none()
            }),
        ),
    ] {
        if !rows.is_empty() {
            let _ = write!(text, " {words}: {}.", names(rows.iter().map(|row| row.workspace())));
        }
    }
    text
}

/// Whether the headline, the edits and the checks already say what the row's result says.
pub(super) fn is_redundant(row: &Row<'_>) -> bool {
    if row.outcome.state == StatusState::Failure {
        return row.details.is_some_and(|details| details.has_failed_check() || !details.lines.is_empty());
    }
    let Some((plan, counts)) = row.entry.ended().zip(row.counts) else { return false };
    let changes_only_outputs = plan.has_changes && counts == Counts::default();
    plan.outcome.state == StatusState::Success && !changes_only_outputs && !row.entry.has_remark()
}

/// Returns the table, and how many of the rows had room.
pub(super) fn table(rows: &[Row<'_>], room: usize) -> (String, usize) {
    let mut text = "\n| Workspace | Result |\n|---|---|\n".to_owned();
    let mut listed = 0;
    for row in rows.iter().take(MAX_ROWS) {
        if text.len() > room {
            break;
        }
        let name = code(row.workspace());
        let name = row.url.as_ref().map_or(name.clone(), |url| format!("[{name}]({url})"));
        let symbol = match row.outcome.state {
            _ if row.entry.is_undone => "↩️",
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
    (text, listed)
}
