//! Words the steps in which a person decides on a plan.

use super::step::{Audience, NextStep, Offer, Turn};
use crate::access::Action;
use crate::approvals::Tally;
use crate::confirmation::Reason;
use crate::readiness::Readiness;

/// The most names in a sentence.
const MAX_NAMED: usize = 5;

pub(super) fn override_step(audience: Audience<'_>) -> NextStep {
    if audience.access.allows(Action::OverridePolicies) {
        let sentence = "A policy failed. You can override it.";
        return NextStep::new(Turn::You, sentence).offering(Offer::OverridePolicies);
    }
    let who = permitted(audience, Action::OverridePolicies, "an owner");
    NextStep::new(Turn::Others, format!("A policy failed. Waiting for {who} to override it."))
}

pub(super) fn confirmation_step(readiness: &Readiness, audience: Audience<'_>) -> NextStep {
    if audience.access.allows(Action::Apply) {
        let offer = if readiness.blockers.is_empty() { Offer::Apply } else { Offer::ApplyLater };
        return NextStep::new(Turn::You, "This plan waits for a decision. You can apply it.").offering(offer);
    }
    let who = permitted(audience, Action::Apply, "a user with write access");
    NextStep::new(Turn::Others, format!("Waiting for {who} to apply or discard this plan."))
}

pub(super) fn approval_step(readiness: &Readiness, audience: Audience<'_>) -> NextStep {
    let unmet = Vec::from_iter(readiness.unmet());
    if let Some(Tally { rule, .. }) = unmet.iter().find(|tally| tally.is_impossible()) {
        let sentence =
            "This plan cannot get its approvals, because too few people other than its authors may approve.";
        return NextStep::new(Turn::Problem, sentence)
            .noting(format!("an owner must add people to the teams of the rule {rule}"));
    }
    if audience.access.allows(Action::Apply) && readiness.awaits(audience.name) {
        return own_approval(readiness, &unmet, audience.name);
    }
    let mut awaited = Vec::new();
    for phrase in unmet.iter().map(|tally| approvers(tally)) {
        if !awaited.contains(&phrase) {
            awaited.push(phrase);
        }
    }
    let is_among = |names: fn(&Tally) -> &Vec<String>| {
        unmet.iter().flat_map(|tally| names(tally)).any(|name| name == audience.name)
    };
    let note = match (is_among(|tally| &tally.approved), is_among(|tally| &tally.authors)) {
        (true, _) => "you have approved it",
        (false, true) => "you cannot approve your own change",
        (false, false) => "",
    };
    NextStep::new(Turn::Others, format!("Waiting for {}.", awaited.join(", and for "))).noting(note)
}

fn own_approval(readiness: &Readiness, unmet: &[&Tally], user: &str) -> NextStep {
    let more = if readiness.approvals.iter().all(|tally| tally.approved.is_empty()) { "" } else { "more " };
    if !readiness.is_approved_after(user) {
        let missing = unmet.iter().map(|tally| tally.missing()).fold(2, usize::max);
        let sentence = format!("This plan needs {missing} {more}approvals. You can give one.");
        return NextStep::new(Turn::You, sentence).offering(Offer::Approve);
    }
    let offer = if readiness.blockers.is_empty() { Offer::ApproveAndApply } else { Offer::Approve };
    NextStep::new(Turn::You, format!("This plan needs one {more}approval. You can give it.")).offering(offer)
}

/// Whose approvals a rule lacks: `approval by ada or cy`.
fn approvers(tally: &Tally) -> String {
    let named = |conjunction| text::some_listed(&tally.remaining, MAX_NAMED, conjunction);
    match tally.missing() {
        1 => format!("approval by {}", named("or")),
        all if all == tally.remaining.len() => format!("approval by {}", named("and")),
        some => format!("{some} approvals from {}", named("or")),
    }
}

fn permitted(audience: Audience<'_>, action: Action, otherwise: &str) -> String {
    match &(audience.permitted)(action)[..] {
        [] => otherwise.to_owned(),
        users => text::some_listed(users, MAX_NAMED, "or"),
    }
}

/// Explains a wait that a user would not expect, unless the step or a warning does.
pub(super) fn background(reason: &Reason, readiness: &Readiness) -> Option<String> {
    match reason {
        Reason::NoPermission | Reason::CreatorDistrusted => {
            Some(format!("It was not auto-applied, because {reason}."))
        }
        Reason::Lapsed(by, cause)
            if readiness.warnings().any(|warning| warning.for_any_reader() == *cause) =>
        {
            Some(format!("The confirmation of {by} no longer covers it."))
        }
        Reason::Lapsed(by, cause) => {
            Some(format!("The confirmation of {by} no longer covers it, because {cause}."))
        }
        _ => None,
    }
}

/// Says how the pause that holds a plan ends.
pub(super) fn end_of_pause(readiness: &Readiness) -> Option<&'static str> {
    let is_paused = readiness.warnings().any(|one| matches!(one, Reason::Paused { has_ended: false, .. }));
    is_paused.then_some(if readiness.can_end_pause {
        "Applying this plan ends the pause."
    } else {
        "The pause outlasts this plan, until someone resumes the workspace or applies a plan of its source without options."
    })
}
