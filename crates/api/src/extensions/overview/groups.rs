//! Sorts runs into the parts of an overview, and groups them by change.

use std::cmp::Reverse;
use std::collections::HashMap;

use lifecycle::RunCause;
use lifecycle::id::{ChangeId, RunId};
use lifecycle::next_step::{NextStep, Turn};
use lifecycle::queue::Fetch;
use store::Run;

/// A run, with the caller's next step.
pub(super) struct Member<'r> {
    pub(super) run: &'r Run,
    pub(super) workspace: &'r str,
    pub(super) step: NextStep,
}

/// The runs of one item. The first stands for all.
pub(super) type Group<'m> = Vec<&'m Member<'m>>;

#[derive(Default)]
pub(super) struct Parts<'m> {
    pub(super) for_you: Vec<Group<'m>>,
    pub(super) in_progress: Vec<Group<'m>>,
    pub(super) needs_attention: Vec<Group<'m>>,
    pub(super) for_others: Vec<Group<'m>>,
    pub(super) applied: Vec<Group<'m>>,
}

/// What the runs of a group have in common.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Bond {
    Change(ChangeId),
    /// Scheduled runs belong to no change, but an expired credential fails them all.
    Error(String),
    DriftCheck,
    Alone(RunId),
}

impl Member<'_> {
    /// Whether the run holds a slot or an agent.
    pub(super) fn is_running(&self) -> bool {
        self.run.state.execution().is_some() && !self.step.is_queued()
    }

    /// Whether it is still fetching its configuration, which takes no execution slot.
    pub(super) fn is_fetching(&self) -> bool {
        self.run.entry().fetch == Fetch::Due
    }

    pub(super) fn error(&self) -> Option<String> {
        if self.step.turn != Turn::Problem {
            return None;
        }
        Some(self.run.error()?.trim().to_owned())
    }

    fn bond(&self) -> Bond {
        if let Some(change) = self.run.options.change {
            return Bond::Change(change);
        }
        match self.error() {
            Some(error) => Bond::Error(error),
            _ if self.run.facts.cause == RunCause::DriftCheck => Bond::DriftCheck,
            _ => Bond::Alone(self.run.id),
        }
    }
}

/// An item has one status, so runs that differ in theirs get an item each. Runs in progress share one, which counts them, and
/// the runs that a failure holds stay with the first failure.
fn by_status(turn: Turn, group: Group<'_>) -> Vec<Group<'_>> {
    let has_failure = turn == Turn::Problem && group.iter().any(|member| member.run.state.is_final());
    let mut parts: Vec<Group<'_>> = Vec::new();
    for member in group {
        let joins_any = turn == Turn::Daemon || has_failure && !member.run.state.is_final();
        match parts.iter_mut().find(|part| joins_any || part[0].step.status == member.step.status) {
            Some(part) => part.push(member),
            None => parts.push(vec![member]),
        }
    }
    parts
}

pub(super) fn of<'m>(members: &'m [Member<'m>]) -> Parts<'m> {
    let bonds: HashMap<_, _> =
        members.iter().map(|member| (member.run.id.to_string(), member.bond())).collect();
    // The later environments of a rollout are no news while the page has the run of that change that they wait for.
    let follows_own_change = |member: &Member<'_>| {
        let earlier = member.step.other_run.as_ref().filter(|_| member.step.turn != Turn::Problem);
        earlier.and_then(|run| bonds.get(run)) == Some(&member.bond())
    };
    let mut groups: HashMap<_, Group<'m>> = HashMap::new();
    for member in members.iter().filter(|member| !follows_own_change(member)) {
        groups.entry((member.step.turn, member.bond())).or_default().push(member);
    }
    let mut parts = Parts::default();
    groups.values_mut().for_each(|group| {
        group.sort_by_key(|member| {
            (
                !member.is_running(),
                member.is_running() && member.is_fetching(),
                !member.run.state.is_final(),
                member.run.seq,
            )
        });
    });
    let items = groups
        .into_iter()
        .flat_map(|((turn, _), group)| by_status(turn, group).into_iter().map(move |group| (turn, group)));
    for (turn, group) in items {
        match turn {
            Turn::You => parts.for_you.push(group),
            Turn::Others => parts.for_others.push(group),
            Turn::Problem => parts.needs_attention.push(group),
            Turn::Done => parts.applied.push(group),
            Turn::Daemon => parts.in_progress.push(group),
        }
    }
    let oldest = |group: &Group<'_>| group.first().map(|lead| lead.run.seq);
    let newest = |group: &Group<'_>| {
        Reverse(group.iter().map(|member| (member.run.state_changed_at, member.run.seq)).max())
    };
    parts.for_you.sort_by_key(oldest);
    parts.for_others.sort_by_key(oldest);
    parts.in_progress.sort_by_key(|group| {
        group.first().map(|lead| (!lead.is_running(), !lead.step.is_queued(), lead.run.seq))
    });
    parts.needs_attention.sort_by_cached_key(newest);
    parts.applied.sort_by_cached_key(newest);
    parts
}
