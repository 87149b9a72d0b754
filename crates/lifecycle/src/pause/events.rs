//! The events that start a pause, each with its scope and its sentence.

use jiff::Timestamp;

use super::reason::{PauseReason, Scope};
use super::run::{Purpose, RunProfile};
use crate::access::DAEMON;
use crate::catalog::ReasonKind;
use crate::id::{ChangeId, RunId, StateVersionId};
use crate::revision::Provenance;

const MAX_COMMAND_CHARS: usize = 120;

/// An apply that has ended. Even one that failed may have changed a part.
#[derive(Debug, Clone, Copy)]
pub struct EndedApply<'a> {
    /// The user who confirmed it.
    pub confirmer: Option<&'a str>,
    /// Whether Terraform exited without being killed, and its state was stored.
    pub is_complete: bool,
    /// Whether it has applied only a part of a change of the workspace's source or state.
    pub is_partial_change: bool,
    /// When it ended.
    pub at: Timestamp,
}

fn named(run: Option<RunId>) -> String {
    run.map_or_else(|| "a run".to_owned(), |run| run.to_string())
}

fn quoted(title: &str, run: Option<RunId>) -> String {
    if title.is_empty() { named(run) } else { format!("\"{title}\"") }
}

impl PauseReason {
    /// `event` tells it apart from all other reasons.
    fn new(event: &str, scope: Scope, by: &str, at: Timestamp, sentence: String) -> Self {
        let key = format!("{} {event}", ReasonKind::Paused.description().code);
        Self { key, scope, by: by.to_owned(), at, sentence, run: None, change: None, origin: None }
    }

    /// A user has asked for the pause.
    pub fn of_request(by: &str, at: Timestamp, why: &str) -> Self {
        let sentence = if why.is_empty() { "paused it".to_owned() } else { format!("paused it (\"{why}\")") };
        Self::new(&format!("request {}", ChangeId::generate()), Scope::Workspace, by, at, sentence)
    }

    /// A user has discarded or canceled the run, or has stopped its change.
    pub fn of_stop(run: &RunProfile, by: &str, at: Timestamp) -> Self {
        let scope = if run.creator == by { Scope::Others } else { Scope::Downstream };
        let sentence = format!("stopped {}", quoted(&run.title, run.id));
        // The change of an undo marks what that undo has caused itself.
        let change = run.change.filter(|_| !matches!(run.purpose, Purpose::Undo(_)));
        let event = format!("stop {} {at}", named(run.id));
        Self { run: run.id, change, ..Self::new(&event, scope, by, at, sentence) }
    }

    /// A user takes back this run, or stops it, as a part of the undo that is `change`.
    pub fn of_undo(undone: RunId, title: &str, change: Option<ChangeId>, by: &str, at: Timestamp) -> Self {
        let sentence = format!("undid {}", quoted(title, Some(undone)));
        let event = format!("undo {undone} {}", change.map(|change| change.to_string()).unwrap_or_default());
        Self { run: Some(undone), change, ..Self::new(&event, Scope::Downstream, by, at, sentence) }
    }

    /// The reason that an undo or a repair starts, so that no other run gets ahead of it. `undone` is the title of the undone run.
    pub fn of_remedy(run: &RunProfile, undone: &str, by: &str, at: Timestamp) -> Option<Self> {
        match &run.purpose {
            Purpose::Undo(id) => Some(Self::of_undo(*id, undone, run.change, by, at)),
            Purpose::Repair(command) => {
                let sentence = format!("repaired the state ({command:.MAX_COMMAND_CHARS$})");
                let event = format!("repair {}", named(run.id));
                Some(Self { run: run.id, ..Self::new(&event, Scope::Workspace, by, at, sentence) })
            }
            Purpose::Code | Purpose::Destroy | Purpose::Refresh => None,
        }
    }

    /// A user has pushed this state over another. A rollback is a forced push.
    pub fn of_state(version: StateVersionId, is_forced: bool, by: &str, at: Timestamp) -> Self {
        let (scope, sentence) = if is_forced {
            (Scope::Downstream, format!("rolled the state back or replaced it, in {version}"))
        } else {
            (Scope::Workspace, format!("pushed the state {version}"))
        };
        Self::new(&format!("state {version}"), scope, by, at, sentence)
    }

    /// The state may lack whatever was applied after the backup.
    pub fn of_restore(at: Timestamp) -> Self {
        let sentence = "a backup was restored or the database was adopted".to_owned();
        Self::new(&format!("restore {at}"), Scope::Workspace, DAEMON, at, sentence)
    }

    /// The run's Terraform was killed, or its state was lost or came late.
    pub fn of_incomplete_apply(run: Option<RunId>, at: Timestamp) -> Self {
        let id = named(run);
        let sentence =
            format!("the apply of {id} was incomplete, so resources may exist that the state lacks");
        Self { run, ..Self::new(&format!("incomplete {id} {at}"), Scope::Workspace, DAEMON, at, sentence) }
    }

    /// The reasons that the end of an apply starts.
    pub fn of_apply(run: &RunProfile, apply: EndedApply<'_>) -> Vec<Self> {
        let id = named(run.id);
        let own = |event: &str, scope: Scope, by: &str, sentence: String| Self {
            run: run.id,
            ..Self::new(&format!("{event} {id}"), scope, by, apply.at, sentence)
        };
        let mut all = Vec::new();
        if !apply.is_complete {
            all.push(Self::of_incomplete_apply(run.id, apply.at));
        }
        if apply.is_partial_change {
            let sentence = format!("{id} applied only part of a change of the workspace's source or state");
            all.push(own("partial", Scope::Workspace, DAEMON, sentence));
        }
        // Whoever confirms the run of the daemon, or of a user who may only plan, answers for it.
        let is_creators = run.creator_may_apply && run.creator != DAEMON;
        let by = apply.confirmer.filter(|_| !is_creators).unwrap_or(&run.creator);
        let departure = match (&run.purpose, run.provenance) {
            (Purpose::Undo(_) | Purpose::Repair(_), _) => None,
            (Purpose::Destroy, _) => Some((Scope::Others, format!("destroyed resources in {id}"))),
            (Purpose::Code, Provenance::Older) => {
                Some((Scope::Downstream, format!("applied older code in {id}")))
            }
            (Purpose::Code, Provenance::Uploaded) => {
                Some((Scope::Others, format!("applied code in {id} that the source lacks")))
            }
            _ if run.variables.is_empty() => None,
            _ => {
                let names = text::listed(&run.variables, "and");
                Some((Scope::Others, format!("applied a value of {names} that the source lacks")))
            }
        };
        all.extend(departure.map(|(scope, sentence)| own("apply", scope, by, sentence)));
        all
    }
}
