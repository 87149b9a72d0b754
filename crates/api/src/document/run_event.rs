//! The journal of a run as the API's run events, with comments.

use lifecycle::id::{CommentId, RunEventId, RunId};
use lifecycle::{Rule, wire as status};
use store::{Actor, Comment, JournalEntry, NoteKind, Object};
use wire::{
    CommentAttributes, CommentResource, Identifier, Relationship, RunAttributes, RunEvent,
    RunEventAttributes, RunEventRelationships, User,
};

use super::user;

/// A run event or comment, with its includable resources.
pub(crate) struct TimelineEntry {
    pub(crate) event: RunEvent,
    /// The user who acted or commented.
    pub(crate) actor: Option<User>,
    /// The attached comment.
    pub(crate) comment: Option<CommentResource>,
}

/// Converts a journal entry to a timeline entry.
pub(crate) fn from_journal(entry: &JournalEntry) -> TimelineEntry {
    let attributes = RunEventAttributes {
        action: action(entry).into(),
        description: description(entry),
        created_at: entry.at,
    };
    let said = comment_text(entry).map(|body| CommentAttributes {
        body: body.to_owned(),
        created_by: entry.by.user().map(str::to_owned),
        created_at: Some(entry.at),
    });
    timeline_entry(entry.id, entry.run, attributes, entry.by.user(), said)
}

/// The IDs of a run's events and comments, oldest first.
pub(crate) struct History {
    /// The IDs of the run's journal entries.
    pub(crate) events: Vec<RunEventId>,
    pub(crate) comments: Vec<Identifier>,
}

impl History {
    pub(crate) fn of(run: RunId, journal: &[JournalEntry], comments: &[Object<Comment>]) -> Self {
        let said = timeline(run, journal, comments).into_iter().filter_map(|moment| moment.comment);
        Self {
            events: journal.iter().map(|entry| entry.id).collect(),
            comments: said.map(|comment| Identifier::of::<CommentAttributes>(comment.id)).collect(),
        }
    }
}

/// Merges a run's events and comments, oldest first.
pub(crate) fn timeline(
    run: RunId,
    journal: &[JournalEntry],
    comments: &[Object<Comment>],
) -> Vec<TimelineEntry> {
    let mut moments: Vec<_> = journal.iter().map(from_journal).collect();
    moments.extend(comments.iter().map(|comment| from_comment(comment, run)));
    moments.sort_by_key(|moment| moment.event.attributes.created_at);
    moments
}

/// Converts a standalone comment, or the record of a decision that changed no state, to a timeline entry.
pub(crate) fn from_comment(comment: &Object<Comment>, run: RunId) -> TimelineEntry {
    let Comment { by, decision, .. } = &comment.data;
    let action = match comment.data.kind() {
        None => RunEventAttributes::COMMENTED,
        Some(NoteKind::Approval) => RunEventAttributes::APPROVED,
        Some(NoteKind::Withdrawal) => RunEventAttributes::WITHDRAWN,
        Some(NoteKind::Override) => RunEventAttributes::OVERRIDDEN,
    };
    let deed =
        decision.as_ref().map_or_else(|| "commented".to_owned(), |decision| uncapitalized(&decision.deed));
    let attributes = RunEventAttributes {
        action: action.into(),
        description: format!("{by} {deed}"),
        created_at: comment.created_at,
    };
    let said = comment.data.text().map(|text| CommentAttributes {
        body: text.to_owned(),
        created_by: Some(by.clone()),
        created_at: Some(comment.created_at),
    });
    timeline_entry(comment.id.sibling(), run, attributes, Some(by), said)
}

fn uncapitalized(deed: &str) -> String {
    let mut letters = deed.chars();
    letters.next().into_iter().flat_map(char::to_lowercase).chain(letters).collect()
}

fn timeline_entry(
    id: RunEventId,
    run: RunId,
    attributes: RunEventAttributes,
    by: Option<&str>,
    said: Option<CommentAttributes>,
) -> TimelineEntry {
    let comment = said.map(|said| CommentResource::new(comment_id(id), said));
    let relationships = RunEventRelationships {
        run: Relationship::one::<RunAttributes>(run),
        actor: Relationship::optional(by.map(user::identifier)),
        comment: Relationship::optional(
            comment.as_ref().map(|comment| Identifier::of::<CommentAttributes>(&comment.id)),
        ),
    };
    let event =
        RunEvent::new(id, attributes).related(relationships).link("self", format!("/api/v2/run-events/{id}"));
    TimelineEntry { event, actor: by.map(user::resource), comment }
}

fn comment_id(entry: RunEventId) -> CommentId {
    entry.sibling()
}

/// Returns the user's comment. System reasons go in the description instead.
fn comment_text(entry: &JournalEntry) -> Option<&str> {
    match entry.by {
        Actor::User(_) => entry.why.as_deref(),
        Actor::System => None,
    }
}

/// Returns the new status, or the name of the action if no status describes it.
fn action(entry: &JournalEntry) -> &'static str {
    match entry.rule {
        None => "queued",
        Some(Rule::CancelRequested) => "cancel_requested",
        Some(Rule::ForceCancelRequested) => "force_cancel_requested",
        Some(Rule::Fetched) => "fetched",
        Some(Rule::Overridden) => RunEventAttributes::OVERRIDDEN,
        Some(Rule::PlanConfirmed) => "confirmed",
        Some(Rule::CheckedDecided) if entry.to == lifecycle::State::Applying(lifecycle::Work::Queued) => {
            "confirmed"
        }
        Some(_) => status::run_status(entry.to),
    }
}

fn description(entry: &JournalEntry) -> String {
    let by = &entry.by;
    let what = match (entry.rule, entry.from) {
        (Some(Rule::CancelRequested), _) => format!("Cancel requested by {by}"),
        (Some(Rule::ForceCancelRequested), _) => format!("Force-cancel requested by {by}"),
        (Some(_), Some(from)) if from.name() != entry.to.name() => {
            format!("{} to {} by {by}", from.name(), entry.to.name())
        }
        (Some(Rule::Fetched), _) => "Configuration fetched".to_owned(),
        (Some(Rule::Launched), _) => format!("{} started", entry.to.name()),
        _ => format!("Queued by {by}"),
    };
    match (&entry.by, &entry.why) {
        (Actor::System, Some(why)) => format!("{what}: {why}"),
        _ => what,
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::{Execution, State, Work};

    use super::super::fixture;
    use super::*;

    fn entry(
        by: Actor,
        from: Option<State>,
        to: State,
        rule: Option<Rule>,
        why: Option<&str>,
    ) -> JournalEntry {
        JournalEntry {
            id: RunEventId::from_entropy([5; 16]),
            run: fixture::run_id(),
            seq: 1,
            at: fixture::at(1),
            by,
            from,
            to,
            rule,
            why: why.map(str::to_owned),
        }
    }

    #[test]
    fn describes_action_and_actor() {
        let user = || Actor::User("owner".into());
        let running = Execution::Running;
        let planning = |execution| State::Planning(Work::Executing(execution));
        let table = [
            (entry(user(), None, State::Pending, None, None), "queued", "Queued by owner"),
            (
                entry(
                    Actor::System,
                    Some(State::Pending),
                    State::Planning(Work::Queued),
                    Some(Rule::Started),
                    None,
                ),
                "plan_queued",
                "Pending to Planning by system",
            ),
            (
                entry(
                    Actor::System,
                    Some(State::Planning(Work::Queued)),
                    planning(running),
                    Some(Rule::Launched),
                    None,
                ),
                "planning",
                "Planning started",
            ),
            (
                entry(
                    Actor::System,
                    Some(planning(running)),
                    State::PlanErrored(lifecycle::Stage::Plan),
                    Some(Rule::PlanFailed),
                    Some("init exited 1"),
                ),
                "errored",
                "Planning to Plan Errored by system: init exited 1",
            ),
            (
                entry(
                    user(),
                    Some(planning(running)),
                    planning(Execution::Canceling),
                    Some(Rule::CancelRequested),
                    Some("wrong region"),
                ),
                "cancel_requested",
                "Cancel requested by owner",
            ),
            (
                entry(
                    user(),
                    Some(State::PolicyOverride),
                    State::PolicyChecked,
                    Some(Rule::Overridden),
                    Some("agreed"),
                ),
                "overridden",
                "Policy Override to Policy Checked by owner",
            ),
            (
                entry(
                    user(),
                    Some(State::PolicyChecked),
                    State::Applying(Work::Queued),
                    Some(Rule::CheckedDecided),
                    None,
                ),
                "confirmed",
                "Policy Checked to Applying by owner",
            ),
            (
                entry(
                    user(),
                    Some(State::PolicyChecked),
                    State::Discarded(lifecycle::Stage::Plan),
                    Some(Rule::CheckedDecided),
                    None,
                ),
                "discarded",
                "Policy Checked to Discarded by owner",
            ),
        ];
        for (entry, expected_action, expected_words) in table {
            assert_eq!((action(&entry), description(&entry).as_str()), (expected_action, expected_words));
        }
    }

    #[test]
    fn override_with_comment_matches_snapshot() {
        let by = Actor::User("owner".into());
        let entry = entry(
            by,
            Some(State::PolicyOverride),
            State::PolicyChecked,
            Some(Rule::Overridden),
            Some("agreed"),
        );
        let moment = from_journal(&entry);
        fixture::snapshot("run_event_overridden", &moment.event);
        fixture::snapshot("comment", &moment.comment.unwrap());
    }

    #[test]
    fn system_reason_is_not_comment() {
        let entry = entry(Actor::System, None, State::Pending, None, Some("lost"));
        let moment = from_journal(&entry);
        assert!(moment.comment.is_none() && moment.actor.is_none());
    }
}
