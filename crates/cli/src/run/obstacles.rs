//! Prints what can be overridden in a run.

use std::fmt::Write as _;

use wire::{RunOverride, UnappliedCommits};

use crate::paint::{self, Paint};
use crate::terminal;

/// The length of an abbreviated commit hash.
pub(super) const SHORT_SHA: usize = 10;

/// Lists each code with its effect, or with the reason why the user cannot override it.
pub(super) fn section(overrides: &[RunOverride], paint: Paint) -> String {
    let mut text = paint.with(paint::HEADING, "Overrides") + "\n";
    let width = overrides.iter().map(|one| one.code.len()).max().unwrap_or(0);
    for RunOverride { code, effect, refusal, discards, .. } in overrides {
        let what = match refusal {
            Some(why) => paint.with(paint::FAINT, &terminal::line(&format!("Not available: {why}"))),
            None => terminal::line(effect),
        };
        let _ = writeln!(text, "  {:width$}  {what}", terminal::line(code));
        for run in discards {
            let _ = writeln!(text, "  {:width$}  {}", "", terminal::line(&run.to_string()));
        }
    }
    text
}

/// Lists the commits that `action` ships.
pub(super) fn shipped(
    action: &str,
    UnappliedCommits { commits, has_more }: &UnappliedCommits,
    paint: Paint,
) -> String {
    let mut text = paint.with(paint::HEADING, &format!("{action} ships these commits")) + "\n";
    for commit in commits {
        let _ =
            writeln!(text, "  {}", terminal::line(&format!("{:.SHORT_SHA$} {}", commit.sha, commit.subject)));
    }
    text + if *has_more { "  and possibly older ones\n" } else { "" }
}
