//! One message for the equal events of a change.

use std::collections::{BTreeMap, HashMap, HashSet};

use crate::event::{RunEvent, VIEW_CHANGE};
use crate::excerpt::Size;
use crate::message::{Message, Span};

const MAX_LISTED: usize = 10;
const MAX_NOTES: usize = 5;
const MAX_ERRORS: usize = 3;
/// How many workspaces are named above an error.
const MAX_NAMED: usize = 3;

/// Combines equal events of one change, oldest first. A run counts once, even if several notifications report it. Returns
/// `None` if there is no event.
pub fn combined(events: &[&RunEvent]) -> Option<Message> {
    let first = *events.first()?;
    let newest: HashMap<_, _> = events.iter().map(|event| (event.run, *event)).collect();
    let mut runs = Vec::from_iter(newest.into_values());
    if let [only] = runs[..] {
        return Some(only.message());
    }
    runs.sort_by_key(|event| (!event.destroys, &event.workspace, event.at));
    let workspaces = HashSet::<&String>::from_iter(runs.iter().map(|event| &event.workspace)).len();
    let states = tally(runs.iter().map(|event| &event.state));
    let place = format!(
        "{} of {}: {}",
        text::count(workspaces, "workspace"),
        first.organization,
        Vec::from_iter(states.iter().map(|(state, count)| format!("{count} {state}"))).join(", ")
    );
    let mut message = Message::headed(&first.title, Span::Text(place));
    message = match &first.change {
        Some(change) if first.subject.is_empty() => message.text(&change.id.to_string()),
        Some(_) | None => message.text(&first.subject),
    };
    // Only what holds for every run is said of them all.
    if runs.iter().all(|event| event.origin == first.origin) {
        message = message.text(&first.origin);
    }
    for event in runs.iter().take(MAX_LISTED) {
        let plan = event.plan.as_ref().map(|plan| Span::Text(format!(": {plan}")));
        let name = [Span::Text("• ".to_owned()), Span::link(&event.workspace, &event.url)];
        message = message.line(name.into_iter().chain(plan));
    }
    if let Some(rest @ [_, ..]) = runs.get(MAX_LISTED..) {
        message = message.text(&match rest.iter().filter(|event| event.destroys).count() {
            0 => format!("and {} more", rest.len()),
            destructive => format!("and {} more, {destructive} of them destructive", rest.len()),
        });
    }
    for (note, count) in tally(runs.iter().flat_map(|event| &event.notes)).into_iter().take(MAX_NOTES) {
        let share = if count == runs.len() { String::new() } else { format!("{count} of {}: ", runs.len()) };
        message = message.text(&format!("{share}{note}"));
    }
    message = with_errors(message, &runs);
    Some(match &first.change {
        Some(change) => message.button(VIEW_CHANGE, &change.url),
        None => message,
    })
}

/// Adds each distinct error once, the most frequent first.
fn with_errors(mut message: Message, runs: &[&RunEvent]) -> Message {
    let errors = tally(runs.iter().flat_map(|event| &event.error));
    let size = if errors.len() == 1 { Size::FULL } else { Size::BRIEF };
    for (error, count) in errors.iter().take(MAX_ERRORS) {
        let failed = runs.iter().filter(|event| event.error.as_ref() == Some(error));
        let names = Vec::from_iter(failed.take(MAX_NAMED).map(|event| event.workspace.as_str())).join(", ");
        let place = match count.saturating_sub(MAX_NAMED) {
            _ if *count == runs.len() => "each".to_owned(),
            0 => names,
            more => format!("{names} and {more} more"),
        };
        message = message.text(&format!("In {place}:")).quote(&size.cut(error));
    }
    match errors.len().saturating_sub(MAX_ERRORS) {
        0 => message,
        more => message.text(&format!("and {}", text::count(more, "other error"))),
    }
}

/// Counts equal texts, the most frequent first.
fn tally<'a>(texts: impl Iterator<Item = &'a String>) -> Vec<(&'a String, usize)> {
    let mut counts = BTreeMap::new();
    texts.for_each(|text| *counts.entry(text).or_insert(0) += 1);
    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    counts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RunTrigger::{Errored, NeedsAttention};
    use crate::event::tests::event;

    fn in_slack(events: &[RunEvent]) -> String {
        let message = combined(&Vec::from_iter(events)).unwrap();
        crate::slack::payload(&message)["text"].as_str().unwrap().to_owned()
    }

    #[test]
    fn lone_run_reads_in_full_however_often_it_is_reported() {
        let lone = event(NeedsAttention, 7, 0);
        let expected = format!(
            "*NeedsAttention* in acme/w007: Needs Confirmation\nTag everything\nQueued by operator\nPlan: 1 to add\n\
             Waiting for confirmation.\n<https://s/7|{}> · <https://s/change|View the change>",
            lone.run
        );
        assert_eq!(in_slack(&[lone.clone(), lone]), expected);
    }

    #[test]
    fn wide_change_lists_destructive_plans_first_and_counts_the_rest() {
        let mut events = Vec::from_iter((0..200).map(|run| event(NeedsAttention, run, 0)));
        events[150].destroys = true;
        events[150].state = "Policy Override".to_owned();
        events[150].notes.push("Warning: old code.".to_owned());
        events.push(events[0].clone());
        let text = in_slack(&events);
        let lines = Vec::from_iter(text.lines());
        assert_eq!(
            lines[..5],
            [
                "*NeedsAttention* in 200 workspaces of acme: 199 Needs Confirmation, 1 Policy Override",
                "Tag everything",
                "Queued by operator",
                "• <https://s/150|w150>: 1 to add",
                "• <https://s/0|w000>: 1 to add",
            ]
        );
        assert_eq!(
            lines[13..],
            [
                "and 190 more",
                "Waiting for confirmation.",
                "1 of 200: Warning: old code.",
                "<https://s/change|View the change>"
            ]
        );
    }

    fn failed(run: u8, error: &str) -> RunEvent {
        RunEvent { error: Some(error.to_owned()), notes: Vec::new(), ..event(Errored, run, 0) }
    }

    #[test]
    fn shared_error_is_said_once() {
        let text = in_slack(&Vec::from_iter((0..200).map(|run| failed(run, "no credentials\nset some"))));
        assert!(text.contains("\nand 190 more\nIn each:\n```\nno credentials\nset some\n```\n<"), "{text}");
        assert_eq!(text.matches("no credentials").count(), 1);
        assert!(in_slack(&[failed(1, "alone")]).contains("\nPlan: 1 to add\n```\nalone\n```\n<"));
    }

    #[test]
    fn distinct_errors_name_their_workspaces_and_all_fit() {
        let mut events = Vec::from_iter((0..8).map(|run| failed(run, "common")));
        events.extend((8..13).map(|run| failed(run, &format!("rare {run:02}\n{}why", "step\n".repeat(7)))));
        events.push(RunEvent { error: None, ..failed(13, "") });
        let text = in_slack(&events);
        let expected = "\nIn w000, w001, w002 and 5 more:\n```\ncommon\n```\nIn w008:\n```\nrare 08\n…\nstep\nwhy\n```\n\
            In w009:\n```\nrare 09\n…\nstep\nwhy\n```\nand 3 other errors\n<https://s/change|View the change>";
        assert!(text.ends_with(expected), "{text}");
    }

    #[test]
    fn unlisted_destruction_is_counted_and_mixed_origins_are_left_out() {
        let destructive = |run| RunEvent { destroys: true, ..event(NeedsAttention, run, 0) };
        let mut events = Vec::from_iter((0..12).map(destructive));
        events[1].origin = "Queued by owner".to_owned();
        let text = in_slack(&events);
        assert!(text.contains("\nand 2 more, 2 of them destructive\n") && !text.contains("Queued"), "{text}");
    }
}
