//! Readiness: blockers, reasons for confirmation and endings.

mod causes;
mod consent;
mod manual;
mod next_step;
mod queue;
mod standing;

use jiff::Timestamp;
use lifecycle::consent::{AutoApplySettings, Requester};
use lifecycle::id::RunId;
use lifecycle::pause::{PauseReason, RunProfile};
use lifecycle::queue::{Entry, Fetch};
use lifecycle::readiness::{Lock, PlanSnapshot, RunSnapshot, WorkspaceSnapshot};
use lifecycle::slots::{Pool, SlotUsage};
use lifecycle::{Consent, Execution, Facts, Priority, RunCause, State, Work};

const FREE: SlotUsage = SlotUsage { pool: Pool::Terraform, held: 1, limit: 2, waits: false, ahead: 0 };
const FULL: SlotUsage = SlotUsage { held: 2, ..FREE };
const PLANNING: State = State::Planning(Work::Executing(Execution::Running));
const ON: AutoApplySettings = AutoApplySettings { user_runs: true, triggered_runs: true };

fn id(n: u8) -> RunId {
    RunId::from_entropy([n; 16])
}

fn lock() -> Lock {
    Lock { by: "ada".into(), since: Timestamp::UNIX_EPOCH, reason: "maintenance".into() }
}

fn stop(run: u8) -> PauseReason {
    let run = RunProfile { id: Some(id(run)), title: "Release".into(), ..RunProfile::default() };
    PauseReason::of_stop(&run, "bob", Timestamp::UNIX_EPOCH)
}

fn entry(n: u8, state: State) -> Entry {
    Entry {
        run: id(n),
        state,
        bypasses_queue: false,
        fetch: Fetch::None,
        on_agent: false,
        priority: Priority::Automatic,
        is_ordered: false,
        is_repair: false,
        lane: Default::default(),
    }
}

/// A run that nothing blocks, alone in a workspace with auto-apply.
pub(crate) fn unblocked(cause: RunCause, state: State) -> (WorkspaceSnapshot, RunSnapshot) {
    let plan_only = matches!(cause, RunCause::PullRequest | RunCause::WorkingTree | RunCause::DriftCheck);
    let requester =
        if cause == RunCause::Trigger { Requester::System } else { Requester::User { auto_apply: None } };
    let consent = if plan_only { Consent::None } else { Consent::of(requester, ON) };
    let entry = Entry { bypasses_queue: plan_only, is_ordered: cause.is_ordered(), ..entry(9, state) };
    let mut workspace = WorkspaceSnapshot { queue: vec![entry], ..WorkspaceSnapshot::default() };
    workspace.settings.auto_apply = ON;
    workspace.settings.confirms_first_plan = Some(false);
    let run = RunSnapshot {
        facts: Facts { cause, plan_only, consent, queued_with_apply_right: true, ..Facts::default() },
        origin: cause,
        slots: Some(FREE),
        plan: state
            .has_waiting_plan()
            .then(|| PlanSnapshot { creator_may_apply: true, ..PlanSnapshot::default() }),
        ..RunSnapshot::new(entry)
    };
    (workspace, run)
}
