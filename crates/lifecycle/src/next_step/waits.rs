//! Words the step of a run that something blocks.

use super::step::{Audience, NextStep, Offer, Turn};
use crate::access::{self, Action, DAEMON};
use crate::controls::Freeze;
use crate::readiness::{Blocker, HIDDEN, Lock, LowSpace, Stall};
use crate::rollout::Blocker as Earlier;

pub(super) fn step(blocker: &Blocker, audience: Audience<'_>) -> NextStep {
    let problem = |sentence: &str| NextStep::new(Turn::Problem, sentence);
    let automatic = |sentence: &str| NextStep::new(Turn::Daemon, sentence);
    match blocker {
        Blocker::Upstream(other, earlier)
        | Blocker::Downstream(other, earlier)
        | Blocker::DownstreamUndo(other, earlier)
            if other == HIDDEN =>
        {
            match earlier {
                Earlier::Unfinished(_) => {
                    automatic("Waiting for a workspace that runs first, and that you may not read.")
                }
                _ => problem("Held, because a workspace that you may not read has no successful run.")
                    .noting("ask an owner"),
            }
        }
        Blocker::Conflict(reason) => problem("Waiting for an operator to correct the config file.")
            .noting(format!("the conflict: {reason}")),
        Blocker::Unmatched(entries) => {
            let entries = text::escaped(&text::listed(entries, "and"));
            problem(&format!("This workspace depends on {entries}, which no workspace matches."))
                .noting("an operator must correct the config file")
        }
        Blocker::Upstream(other, Earlier::Unfinished(run)) => {
            automatic(&format!("Waiting for {other}, which runs first.")).behind(*run)
        }
        Blocker::Downstream(other, Earlier::Unfinished(run)) => {
            automatic(&format!("Waiting for {other}, which is destroyed first.")).behind(*run)
        }
        Blocker::DownstreamUndo(other, Earlier::Failed(run)) => {
            problem(&format!("Held, because the undo in {other} was not applied."))
                .noting("retry that run, or override the hold")
                .behind(*run)
                .offering(Offer::OpenRun)
        }
        Blocker::DownstreamUndo(other, earlier) => {
            let step = automatic(&format!("Waiting for {other}, which is undone first."));
            if let Earlier::Unfinished(run) = earlier { step.behind(*run) } else { step }
        }
        Blocker::Upstream(other, Earlier::NeverRun) | Blocker::Downstream(other, Earlier::NeverRun) => {
            problem(&format!("Waiting for someone to start the first run of {other}."))
        }
        Blocker::Upstream(other, Earlier::FailedHook(run)) => {
            problem(&format!("Held, because an after_apply hook failed in {other}."))
                .noting("push a fix or a revert")
                .behind(*run)
                .offering(Offer::OpenRun)
        }
        Blocker::Upstream(other, Earlier::Failed(run) | Earlier::Abandoned(run))
        | Blocker::Downstream(
            other,
            Earlier::Failed(run) | Earlier::FailedHook(run) | Earlier::Abandoned(run),
        ) => problem(&format!("Held, because the run in {other} did not succeed."))
            .noting("retry that run, or push a fix")
            .behind(*run)
            .offering(Offer::OpenRun),
        Blocker::HeldRun(run) => {
            problem("Waiting for an earlier run, which is held by a failure in another workspace.")
                .behind(*run)
                .offering(Offer::OpenRun)
        }
        Blocker::FrozenRun(run) => {
            automatic("Waiting for an earlier run, whose plan waits during a freeze.").behind(*run)
        }
        Blocker::Run { run, state } if state.waits_for_person() => {
            NextStep::new(Turn::Others, "Waiting for a decision on an earlier run of this workspace.")
                .behind(*run)
                .offering(Offer::OpenRun)
        }
        Blocker::Run { run, .. } => {
            automatic("Waiting for an earlier run of this workspace to finish.").behind(*run)
        }
        Blocker::Lock(lock) => locked(lock, audience),
        Blocker::Freeze(freeze) => automatic(&frozen(freeze)),
        Blocker::Fetch => problem("The apply starts once the repository can be fetched again."),
        Blocker::Space(LowSpace { free, required }) => problem(
            "Waiting for an operator to free space in the data directory.",
        )
        .noting(format!("it has {} free, and needs {}", text::bytes(*free), text::bytes(*required))),
        Blocker::Recovery(Stall { machine, cause }) => {
            problem(&format!("Waiting for an operator to repair {machine}."))
                .noting(format!("the fault: {cause}"))
        }
        Blocker::RecordingPush => automatic("Waiting until the repository's pushes are recorded."),
        Blocker::Launcher(note) => automatic(&format!("Queued: waiting for {note}.")),
        Blocker::Agent { pool, ahead, .. } => {
            automatic(&format!("Queued: {} for an agent of the pool {pool}.", place(*ahead)))
        }
        Blocker::Slot(usage) => automatic(&format!("Queued: {} for a slot.", place(usage.ahead))),
    }
}

/// Says what the apply of an undecided plan would still wait for.
pub(super) fn delay_of_apply(blocker: &Blocker) -> Option<String> {
    match blocker {
        Blocker::Freeze(freeze) => Some(frozen(freeze)),
        Blocker::Fetch => Some("The apply also waits until the repository can be fetched.".to_owned()),
        _ => None,
    }
}

fn frozen(Freeze { name, until, reason, started_by, .. }: &Freeze) -> String {
    // The name of a freeze that a user started is generated, and says nothing.
    let end = match (started_by, until) {
        (Some(by), None) => format!("an owner ends the freeze that {by} started"),
        (Some(by), Some(_)) => format!("the freeze that {by} started ends"),
        (None, _) => format!("the freeze {name} ends"),
    };
    let time =
        until.map(|until| format!(", at {}", until.strftime("%Y-%m-%d %H:%M UTC"))).unwrap_or_default();
    let reason = if reason.is_empty() { String::new() } else { format!(" ({reason})") };
    format!("The apply waits until {end}{time}{reason}.")
}

fn locked(Lock { by, reason, .. }: &Lock, audience: Audience<'_>) -> NextStep {
    let can_unlock =
        access::needed_to_unlock(by, audience.name) == Action::Lock && audience.access.allows(Action::Lock);
    let step = match (by == DAEMON, can_unlock) {
        (true, _) => {
            NextStep::new(Turn::Problem, "Signalbox has locked this workspace, until a user unlocks it.")
        }
        (false, true) => {
            NextStep::new(Turn::You, "You have locked this workspace. The run continues when you unlock it.")
        }
        (false, false) => NextStep::new(Turn::Others, format!("Waiting for {by} to unlock the workspace.")),
    };
    let step = if reason.is_empty() { step } else { step.noting(format!("the reason: {reason}")) };
    let may_force = !can_unlock && audience.access.allows(Action::ForceUnlock);
    let step = step.noting(if may_force { "if they cannot, you may force the unlock" } else { "" });
    NextStep { offer: can_unlock.then_some(Offer::Unlock), ..step }
}

fn place(ahead: usize) -> String {
    match ["next", "second", "third", "fourth", "fifth"].get(ahead) {
        Some(word) => format!("{word} in line"),
        None => format!("number {} in line", ahead + 1),
    }
}
