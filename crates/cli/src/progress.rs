//! Renders the progress of an apply.

use std::fmt::Write as _;

use anstyle::Style;
use apply_progress::{ApplyProgress, Outcome, Status};
use client::{Client, Progress, Run, Stage};

use super::paint::{self, Paint};
use super::terminal;

/// The number of resources of each status that are listed. Those that need attention may use ten times this limit.
const LISTED: usize = 20;
/// The number of characters inside the bar.
const BAR_WIDTH: usize = 20;

/// Fetches the progress of a run's apply, if it has started. The log has the same facts, so errors are ignored.
pub(crate) async fn fetch(client: &Client, run: &Run) -> Option<ApplyProgress> {
    if run.progress(Stage::Apply) != Progress::Begun {
        return None;
    }
    client.apply_progress(&run.id, None).await.ok().flatten()
}

/// Renders the bar, the counts and the longest operation in progress.
pub(crate) fn status_line(progress: &ApplyProgress) -> String {
    let longest = progress.with_status(Status::Running).next();
    let longest = longest.map(|resource| format!("; {}: {}", resource.name(), resource.note()));
    terminal::line(&format!("{} {}{}", bar(progress), progress.in_one_line(), longest.unwrap_or_default()))
}

/// Renders the bar and, unless the apply succeeded, the resources by status. Empty if the plan changes no resource.
pub(crate) fn section(progress: &ApplyProgress, run_id: &str, paint: Paint) -> String {
    if progress.total == 0 {
        return String::new();
    }
    let heading = paint.with(paint::HEADING, "Apply progress");
    let mut text = format!("\n{heading}\n  {} {}\n", bar(progress), progress.in_one_line());
    if progress.outcome == Outcome::Finished {
        return text;
    }
    if progress.has_gaps {
        let _ = writeln!(text, "  {}", paint.with(paint::ATTENTION, ApplyProgress::GAPS));
    }
    let present = Status::ALL.into_iter().filter(|status| progress.counts.of(*status) > 0);
    let width = present.clone().map(|status| status.words().len()).max().unwrap_or(0);
    for status in present {
        let label = paint.with(style(status), &format!("{:width$}", status.words()));
        let limit = if status.needs_attention() { 10 * LISTED } else { LISTED };
        for resource in progress.with_status(status).take(limit) {
            let note = terminal::line(&resource.note());
            let note = if note.is_empty() { note } else { format!("  {}", paint.with(paint::FAINT, &note)) };
            let name = terminal::line(&resource.name());
            let _ = writeln!(text, "  {label} {:>3} {name}{note}", resource.action.mark());
        }
        if let more @ 1.. = progress.counts.of(status).saturating_sub(limit) {
            let all = format!("signalbox run show {} --json", terminal::line(run_id));
            let _ = writeln!(text, "  {label}     and {more} more: {all}");
        }
    }
    text
}

fn bar(progress: &ApplyProgress) -> String {
    let done = (progress.counts.done * BAR_WIDTH).checked_div(progress.total).unwrap_or(BAR_WIDTH);
    format!("[{:-<BAR_WIDTH$}]", "#".repeat(done.min(BAR_WIDTH)))
}

const fn style(status: Status) -> Style {
    match status {
        Status::Failed => paint::BAD,
        Status::Interrupted | Status::Partial => paint::ATTENTION,
        Status::Running => paint::ACTIVE,
        Status::Waiting | Status::NotStarted | Status::Unreported => Style::new(),
        Status::Done => paint::GOOD,
    }
}

#[cfg(test)]
mod tests {
    use apply_progress::Tracker;
    use jiff::Timestamp;
    use review::Review;

    use super::*;

    fn progress(log: &str, outcome: Outcome) -> ApplyProgress {
        let change = |index| format!(r#"{{"address":"a.r{index:02}","change":{{"actions":["create"]}}}}"#);
        let changes = Vec::from_iter((0..25).map(change)).join(",");
        let json = format!(r#"{{"terraform_version":"1.11.4","resource_changes":[{changes}]}}"#);
        let mut tracker = Tracker::new(&Review::read(json.as_bytes()).unwrap().changes);
        tracker.push(log.as_bytes(), Timestamp::UNIX_EPOCH);
        tracker.finish(Timestamp::UNIX_EPOCH);
        tracker.report(outcome, usize::MAX, Timestamp::UNIX_EPOCH)
    }

    const LOG: &str = "a.r00: Creating...\na.r00: Creation complete after 3s\na.r01: Creating...\n\
        a.r01: Creation complete after 1s\na.r02: Creating...\na.r02: Still creating... [10s elapsed]\n";

    #[test]
    fn status_line_names_longest_operation() {
        let expected = "[#-------------------] 2 of 25 done, 1 running, 22 waiting; a.r02: creating for 10s";
        assert_eq!(status_line(&progress(LOG, Outcome::Running)), expected);
    }

    #[test]
    fn section_lists_failures_first_and_counts_the_rest() {
        let failed = progress(&format!("{LOG}Error: no\u{7}\n\n  with a.r02,\n"), Outcome::Errored);
        let text = section(&failed, "run-1", Paint::new(false));
        let lines: Vec<_> = text.lines().collect();
        assert!(lines[3].starts_with("  failed          + a.r02  creating failed: no"), "{text}");
        assert_eq!(lines[24], "  never started     and 2 more: signalbox run show run-1 --json");
        assert_eq!(lines[25], "  done            + a.r00  created in 3s");
        assert!(!text.contains('\u{7}'));
        let finished = section(&progress(LOG, Outcome::Finished), "run-1", Paint::new(false));
        assert_eq!(finished, "\nApply progress\n  [####################] 25 of 25 done\n");
    }
}
