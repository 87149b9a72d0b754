//! Finds the events that a chat channel should no longer be told, because their runs have moved on while they waited.

use chat::{RunEvent, RunTrigger};
use jiff::{SignedDuration, Timestamp};
use store::{Records, Run};

/// An event that is older when it is sent may no longer be true.
const LATE: SignedDuration = SignedDuration::from_secs(10);

/// How many later runs of a workspace are searched for one that has taken a run's place.
const MAX_SEARCHED: u32 = 20;

/// What has become of an event's run.
#[derive(Debug, Clone, Copy)]
enum Fate {
    /// Another run has taken its place, and has events of its own.
    Replaced,
    /// It is in the state with this name.
    In(&'static str),
    /// Retention has removed it.
    Removed,
}

/// Says for each event whether it is outdated.
pub(super) async fn among(
    store: &Records,
    events: &[&RunEvent],
    now: Timestamp,
) -> Result<Vec<bool>, store::Error> {
    let runs = store.runs_with(&Vec::from_iter(events.iter().map(|event| event.run))).await?;
    let mut verdicts = Vec::new();
    for event in events {
        let fate = match runs.get(&event.run) {
            Some(run) if was_replaced(store, run).await? => Fate::Replaced,
            Some(run) => Fate::In(run.state.name()),
            None => Fate::Removed,
        };
        verdicts.push(is_outdated(event, fate, now));
    }
    Ok(verdicts)
}

fn is_outdated(event: &RunEvent, fate: Fate, now: Timestamp) -> bool {
    let asks_late = event.trigger == RunTrigger::NeedsAttention && now.duration_since(event.at) > LATE;
    match fate {
        Fate::Replaced => true,
        Fate::In(state) => asks_late && state != event.state,
        Fate::Removed => asks_late,
    }
}

/// An apply is never replaced: even a failed one may have changed the infrastructure.
async fn was_replaced(store: &Records, run: &Run) -> Result<bool, store::Error> {
    if !run.state.is_final() || run.has_launched_apply() {
        return Ok(false);
    }
    // The daemon ends a plan for a newer commit, whose run has no record of it. If the end is a failure, it has an error.
    if run.failure.is_none() && store.was_dropped_by_daemon(run).await? {
        return Ok(true);
    }
    Ok(store.runs_after(run, MAX_SEARCHED).await?.iter().any(|later| replaces(later, run)))
}

fn replaces(later: &Run, run: &Run) -> bool {
    let follows = later.options.follows.as_ref().is_some_and(|earlier| earlier.run() == run.id);
    let shares_change = run.options.change.is_some() && later.options.change == run.options.change;
    // A plan-only run sends no message, so the failure would go untold.
    (follows || shares_change) && !later.facts.plan_only
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Whether an event is outdated when it is sent at once, and after a minute.
    fn verdicts(trigger: &str, fate: Fate) -> [bool; 2] {
        let event = json!({
            "trigger": trigger, "title": "", "at": Timestamp::UNIX_EPOCH, "run": lifecycle::id::RunId::generate(), "url": "",
            "organization": "", "workspace": "", "state": "Then", "subject": "", "origin": "", "destroys": false, "notes": [],
        });
        let event = serde_json::from_value(event).unwrap();
        [0, 60].map(|second| is_outdated(&event, fate, Timestamp::from_second(second).unwrap()))
    }

    #[test]
    fn replaced_run_is_never_told() {
        for trigger in ["created", "planning", "needs-attention", "completed", "errored"] {
            assert_eq!(verdicts(trigger, Fate::Replaced), [true, true], "{trigger}");
        }
    }

    #[test]
    fn only_a_late_request_for_attention_lapses_with_its_state() {
        assert_eq!(verdicts("needs-attention", Fate::In("Then")), [false, false]);
        for fate in [Fate::In("Now"), Fate::Removed] {
            assert_eq!(verdicts("needs-attention", fate), [false, true]);
            assert_eq!(verdicts("errored", fate), [false, false]);
        }
    }
}
