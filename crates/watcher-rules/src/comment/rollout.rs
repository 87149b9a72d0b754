//! The part of the comment that follows the merge: how far the rollout is, what waits for whom, and what to type.

use std::fmt::Write as _;

use vcs_types::StatusState;

use super::Row;
use crate::markdown::{code, names, plain};
use crate::offer::Offer;
use crate::records::{Entry, Progress};
use crate::wait::Wait;

/// The room that the next steps need, at most.
pub(super) const MAX_BYTES: usize = 16_000;
/// The most workspaces that one suggested command names.
const MAX_NAMED: usize = 20;
/// Up to this many ordinary plans are named too, which reads better than a token.
const FEW: usize = 5;

/// A run's status and warnings. A comment can be public, so it names people only with `names_people`, and another workspace only
/// if that `is_listed` anyway.
pub fn result_after_merge(entry: &Entry, names_people: bool, is_listed: &dyn Fn(&str) -> bool) -> String {
    let status = entry.outcome_after_merge().description;
    let clause = |sentence: &str| plain(sentence.trim_end_matches('.'));
    match entry.wait() {
        _ if entry.is_undone => {
            "**Undone.** The branch keeps this change until you merge a revert or a fix".to_owned()
        }
        Some(Wait::Workspace { name, sentence }) if is_listed(name) => {
            clause(sentence) + &entry.later_commit()
        }
        Some(Wait::EarlierRun { sentence, merge_of, .. }) => {
            let of =
                merge_of.as_ref().map(|link| format!(", from [pull request {}]({})", link.number, link.url));
            clause(sentence) + &of.unwrap_or_default() + &entry.later_commit()
        }
        Some(Wait::Decision(plan)) => {
            let approvers = plan.approvers.as_deref().filter(|_| names_people).map(clause);
            let mut text = entry.decision_after_merge(plan, approvers.as_deref());
            for warning in plan.warnings.values() {
                let _ = write!(text, "<br>⚠️ {}", text::sentence(warning));
            }
            text
        }
        _ => match &entry.overtaken_by {
            Some(commit) => format!("{status}; the later commit {commit:.7} has succeeded since"),
            None => status,
        },
    }
}

/// Counts the workspaces in each stage.
pub(super) fn progress(text: &mut String, rows: &[Row<'_>]) {
    const STAGES: [&str; 9] = [
        "applied",
        "without changes",
        "undone",
        "failed",
        "stopped",
        "waiting for a person",
        "waiting for another run",
        "frozen",
        "unfinished",
    ];
    let stage = |row: &Row<'_>| match (row.outcome.state, row.entry.wait()) {
        _ if row.entry.is_undone => "undone",
        (StatusState::Success, _) if is_applied(row.entry) => "applied",
        (StatusState::Success, _) => "without changes",
        (StatusState::Failure, _) => "failed",
        (StatusState::Canceled, _) => "stopped",
        (StatusState::Pending, Some(Wait::Decision(_) | Wait::Override | Wait::Approvers)) => {
            "waiting for a person"
        }
        (StatusState::Pending, Some(Wait::Workspace { .. } | Wait::EarlierRun { .. })) => {
            "waiting for another run"
        }
        (StatusState::Pending, Some(Wait::Freeze)) => "frozen",
        (StatusState::Pending, None) => "unfinished",
    };
    let counts = STAGES.into_iter().filter_map(|words| {
        let count = rows.iter().filter(|row| stage(row) == words).count();
        (count > 0).then(|| format!("{count} {words}"))
    });
    if rows.len() > 1 {
        let _ = writeln!(text, "{} workspaces: {}.\n", rows.len(), Vec::from_iter(counts).join(", "));
    }
}

fn is_applied(entry: &Entry) -> bool {
    matches!(&entry.progress, Progress::Started(run) if run.is_applied)
}

/// Says what people must do, and returns the plans that a comment can confirm. `shown` are the rows that had room.
pub(super) fn next_steps(text: &mut String, number: u64, rows: &[Row<'_>], shown: &[&Row<'_>]) -> Offer {
    let is_offered = |row: &&Row<'_>| {
        row.takes_commands
            && row.entry.decision().is_some()
            && (row.entry.waits_as_reviewed_in(number) || row.details.is_some())
    };
    let offered = Vec::from_iter(shown.iter().copied().filter(is_offered));
    let offer = Offer::of(offered.iter().filter_map(|row| row.entry.decision()));
    let (mut risky, ordinary): (Vec<_>, Vec<_>) = offered
        .iter()
        .copied()
        .partition(|row| row.entry.decision().is_some_and(|(_, plan)| plan.must_be_named()));
    risky.truncate(MAX_NAMED);
    for (group, is_named) in [(ordinary, false), (risky, true)] {
        comment_to_apply(text, number, &group, is_named, &offer);
    }

    let having =
        |is_meant: &dyn Fn(&Row<'_>) -> bool| Vec::from_iter(rows.iter().filter(|row| is_meant(row)));
    let others = having(&|row| row.entry.decision().is_some_and(|(run, _)| offer.warnings_of(run).is_none()));
    if let Some(command) = cli_command("confirm", &others) {
        let _ =
            writeln!(text, "\nTo {} {}, use the web UI, or run {command}.", verb(&others), named(&others));
    }
    let is_hold = |row: &Row<'_>| {
        rows.iter().any(|other| matches!(other.entry.wait(), Some(Wait::Workspace { name, .. }) if name == row.workspace()))
    };
    let failed = having(&|row| match row.outcome.state {
        _ if is_applied(row.entry) || row.entry.overtaken_by.is_some() || row.entry.is_undone => false,
        StatusState::Failure => true,
        StatusState::Canceled => is_hold(row),
        StatusState::Success | StatusState::Pending => false,
    });
    if let Some(command) = cli_command("retry", &failed) {
        let _ = writeln!(text, "\nTo recover {}, merge a fix, or run {command}.", named(&failed));
    }
    for (wait, step) in [
        (Wait::Freeze, "The rollout continues in {} when the freeze ends."),
        (Wait::Override, "A policy failed in {}. Override it, or discard the run, in the web UI."),
        (
            Wait::Approvers,
            "Too few people may approve {}. An owner of Signalbox must add some to the rule's teams.",
        ),
    ] {
        let waiting = having(&|row| row.entry.wait() == Some(&wait));
        if !waiting.is_empty() {
            let _ = writeln!(text, "\n{}", step.replace("{}", &named(&waiting)));
        }
    }
    offer
}

fn comment_to_apply(text: &mut String, number: u64, rows: &[&Row<'_>], is_named: bool, offer: &Offer) {
    if rows.is_empty() {
        return;
    }
    let needs_token = |row: &&Row<'_>| {
        !row.entry.waits_as_reviewed_in(number)
            || row.entry.decision().is_some_and(|(_, plan)| !plan.warnings.is_empty())
    };
    let mut command = "signalbox apply".to_owned();
    // On a page that has not been reloaded, the command of one stage must not confirm the next.
    if rows.iter().any(needs_token) || !is_named && rows.len() > FEW {
        let _ = write!(command, " --shown {}", offer.token());
    } else if !is_named {
        rows.iter().for_each(|row| command.extend([" ", row.workspace()]));
    }
    let mut caution = "";
    if is_named {
        rows.iter().for_each(|row| command.extend([" ", row.workspace()]));
        let destroys = |row: &&Row<'_>| row.entry.decision().is_some_and(|(_, plan)| plan.is_destructive);
        caution = if rows.iter().any(destroys) {
            "check what is destroyed, and "
        } else {
            "read the warnings, and "
        };
    }
    let _ =
        writeln!(text, "\n**To {} {}, {caution}comment:**\n\n```\n{command}\n```", verb(rows), named(rows));
}

fn verb(rows: &[&Row<'_>]) -> &'static str {
    let needs_approval =
        |row: &&&Row<'_>| row.entry.decision().is_some_and(|(_, plan)| plan.approvers.is_some());
    match rows.iter().filter(needs_approval).count() {
        0 => "apply",
        all if all == rows.len() => "approve",
        _ => "apply or approve",
    }
}

fn named(rows: &[&Row<'_>]) -> String {
    names(rows.iter().map(|row| row.workspace()))
}

/// The command for the first row's change, or else for its run. A change refuses to retry a run that a later one has replaced.
fn cli_command(verb: &str, rows: &[&Row<'_>]) -> Option<String> {
    let first = rows.first()?;
    Some(code(&match first.entry.followed()?.change {
        Some(change) if rows.len() > 1 || verb == "retry" => format!("signalbox change {verb} {change}"),
        _ => format!("signalbox run {verb} {}", first.entry.progress.run()?),
    }))
}
