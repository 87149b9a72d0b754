//! The next step of a stored run.

use lifecycle::State;
use lifecycle::access::WorkspacePermissionSet;
use lifecycle::id::AgentPoolId;
use lifecycle::next_step::{Audience, NextStep, Situation};
use lifecycle::readiness::{Blocker, Readiness};
use store::Run;

/// A run's situation, also where its state hides a failure. `deserted` are the pools that have no agent online.
pub(crate) fn situation<'r>(run: &Run, readiness: &'r Readiness, deserted: &[AgentPoolId]) -> Situation<'r> {
    let is_deserted = run.options.agent_pool.as_ref().is_some_and(|pool| deserted.contains(&pool.id));
    match (run.state, Situation::of(run.state, readiness)) {
        (State::Applied, _) if run.has_failed_hook() => Situation::HookFailed,
        (State::Canceled(_), _) if run.has_launched_apply() => Situation::Interrupted,
        (_, Situation::Blocked(Blocker::Agent { pool, .. })) if is_deserted => Situation::NoAgent(pool),
        (_, situation) => situation,
    }
}

/// The next step for a list, in which looking up every user's permissions for every run would cost too much.
pub(crate) fn brief(
    run: &Run,
    readiness: &Readiness,
    name: &str,
    access: WorkspacePermissionSet,
    deserted: &[AgentPoolId],
) -> NextStep {
    let audience = Audience { name, access, permitted: &|_| Vec::new() };
    NextStep::of(run.state, situation(run, readiness, deserted), readiness, audience)
}
