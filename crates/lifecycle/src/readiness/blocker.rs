//! What can keep a stage from starting.

use std::fmt;

use jiff::Timestamp;

use crate::catalog::{BlockerKind, Description};
use crate::controls::Freeze;
use crate::id::RunId;
use crate::slots::{Pool, SlotUsage};
use crate::{Stage, State, rollout};

/// A workspace's lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lock {
    /// The lock holder.
    pub by: String,
    /// When the lock was acquired.
    pub since: Timestamp,
    /// The holder's reason, which may be empty.
    pub reason: String,
}

/// Insufficient disk space for new runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LowSpace {
    /// The free space, in bytes.
    pub free: u64,
    /// The required free space, in bytes.
    pub required: u64,
}

/// A fault that keeps a run from making progress.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Stall {
    /// The affected machine, such as `agent builder-1`.
    pub machine: String,
    /// A one-line description of the fault.
    pub cause: String,
}

/// What keeps a run's next stage from starting. `Display` is phrased to follow "waiting for".
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Blocker {
    /// The workspace's block of the config file cannot take effect, for this reason.
    Conflict(String),
    /// These entries of `depends_on` match no workspace.
    Unmatched(Vec<String>),
    /// A run of the upstream workspace with this name comes first.
    Upstream(String, rollout::Blocker),
    /// The destroy run of the downstream workspace with this name comes first.
    Downstream(String, rollout::Blocker),
    /// The undo of the downstream workspace with this name is applied first.
    DownstreamUndo(String, rollout::Blocker),
    /// This run is first in the queue, and a failure in another workspace holds it.
    HeldRun(RunId),
    /// This run comes first, and its plan waits during a freeze.
    FrozenRun(RunId),
    /// The launcher of the run's pool reports this wait.
    Launcher(String),
    /// A machine has a fault.
    Recovery(Stall),
    /// Another run comes first: the one that holds the workspace, or else the first of its queue.
    Run {
        /// The blocking run's ID.
        run: RunId,
        /// The blocking run's state.
        state: State,
    },
    /// The workspace is locked.
    Lock(Lock),
    /// Applies are frozen.
    Freeze(Freeze),
    /// Disk space is low.
    Space(LowSpace),
    /// A wide push is being recorded, which checkouts would slow down.
    RecordingPush,
    /// The repository cannot be fetched, so it may have newer commits or policies.
    Fetch,
    /// No agent has started the plan or apply.
    Agent {
        /// The name of the pool.
        pool: String,
        /// The stage that needs an agent.
        stage: Stage,
        /// About how many runs get an agent before it.
        ahead: usize,
    },
    /// All slots are in use.
    Slot(SlotUsage),
}

/// Whether it is worth following a blocked run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outlook {
    /// The run continues as soon as it gets the capacity.
    Continues,
    /// The run continues if this run does.
    Behind(RunId),
    /// The run stays until a user decides something.
    Stopped,
}

impl Blocker {
    /// What to do about it, with commands for this run and workspace.
    pub fn remedy(&self, run: &str, workspace: &str) -> String {
        let description = self.description();
        match self {
            Self::Upstream(other, rollout::Blocker::NeverRun) => format!(
                "Use `signalbox run start {other}`. To go ahead without it, use `signalbox run override {run} {} --reason TEXT`.",
                description.code
            ),
            Self::Upstream(other, _) | Self::Downstream(other, _) | Self::DownstreamUndo(other, _) => {
                description.remedy_with(run, workspace, other)
            }
            Self::Unmatched(_) => format!(
                "Correct `depends_on`, or add the workspace. To go ahead without it, use `signalbox run override {run} {} --reason TEXT`.",
                description.code
            ),
            _ => description.remedy(run, workspace),
        }
    }

    /// The blocker's entry in the catalog.
    pub const fn description(&self) -> Description {
        let kind = match self {
            Self::Conflict(_) | Self::Unmatched(_) => BlockerKind::Conflict,
            Self::Upstream(_, rollout::Blocker::Unfinished(_)) => BlockerKind::UpstreamUnfinished,
            Self::Upstream(_, rollout::Blocker::FailedHook(_)) => BlockerKind::UpstreamHook,
            Self::Upstream(..) => BlockerKind::UpstreamFailed,
            Self::Downstream(_, rollout::Blocker::Unfinished(_))
            | Self::DownstreamUndo(_, rollout::Blocker::Unfinished(_)) => BlockerKind::DownstreamUnfinished,
            Self::Downstream(..) | Self::DownstreamUndo(..) => BlockerKind::DownstreamFailed,
            Self::HeldRun(_) => BlockerKind::EarlierHeld,
            Self::Recovery(_) => BlockerKind::Recovery,
            Self::Run { state, .. } if state.waits_for_person() => BlockerKind::EarlierDecision,
            Self::FrozenRun(_) => BlockerKind::EarlierDecision,
            Self::Run { .. } => BlockerKind::EarlierRun,
            Self::Lock(_) => BlockerKind::Lock,
            Self::Freeze(_) => BlockerKind::Freeze,
            Self::Fetch => BlockerKind::Fetch,
            Self::Space(_) => BlockerKind::Space,
            Self::RecordingPush => BlockerKind::RecordingPush,
            Self::Launcher(_) | Self::Agent { .. } => BlockerKind::Agent,
            Self::Slot(_) => BlockerKind::Slot,
        };
        kind.description()
    }

    /// Whether the run still asks for its slot. These blockers arise only once it does, or while its processes may be alive.
    pub const fn allows_slot(&self) -> bool {
        match self {
            Self::Launcher(_) | Self::Recovery(_) | Self::Agent { .. } | Self::Slot(_) => true,
            Self::Conflict(_)
            | Self::Unmatched(_)
            | Self::Upstream(..)
            | Self::Downstream(..)
            | Self::DownstreamUndo(..)
            | Self::HeldRun(_)
            | Self::Run { .. }
            | Self::FrozenRun(_)
            | Self::Lock(_)
            | Self::Freeze(_)
            | Self::Space(_)
            | Self::Fetch
            | Self::RecordingPush => false,
        }
    }

    /// Whether the run would still not start after the runs ahead of it were stopped.
    pub const fn outlasts_preemption(&self) -> bool {
        match self {
            Self::Conflict(_)
            | Self::Unmatched(_)
            | Self::Upstream(..)
            | Self::Downstream(..)
            | Self::DownstreamUndo(..)
            | Self::Lock(_)
            | Self::Freeze(_)
            | Self::Space(_) => true,
            Self::Launcher(_)
            | Self::HeldRun(_)
            | Self::Recovery(_)
            | Self::Run { .. }
            | Self::FrozenRun(_)
            | Self::Fetch
            | Self::RecordingPush
            | Self::Agent { .. }
            | Self::Slot(_) => false,
        }
    }

    /// Whether it is worth following the run.
    pub const fn outlook(&self) -> Outlook {
        match self {
            Self::Upstream(_, rollout::Blocker::Unfinished(run))
            | Self::Downstream(_, rollout::Blocker::Unfinished(run))
            | Self::DownstreamUndo(_, rollout::Blocker::Unfinished(run))
            | Self::FrozenRun(run)
            | Self::Run { run, .. } => Outlook::Behind(*run),
            Self::Conflict(_)
            | Self::Unmatched(_)
            | Self::Lock(_)
            | Self::Upstream(..)
            | Self::Downstream(..)
            | Self::DownstreamUndo(..)
            | Self::Freeze(_)
            | Self::HeldRun(_) => Outlook::Stopped,
            Self::Launcher(_)
            | Self::Recovery(_)
            | Self::Space(_)
            | Self::Fetch
            | Self::RecordingPush
            | Self::Agent { .. }
            | Self::Slot(_) => Outlook::Continues,
        }
    }
}

impl fmt::Display for Blocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Conflict(reason) => write!(f, "a config file conflict to be resolved: {reason}"),
            Self::Upstream(workspace, rollout::Blocker::Unfinished(run)) => {
                write!(f, "upstream workspace {workspace} to finish {run}")
            }
            Self::Upstream(workspace, rollout::Blocker::FailedHook(run)) => {
                write!(
                    f,
                    "a successful apply in upstream workspace {workspace}, because an after_apply hook of {run} failed"
                )
            }
            Self::Upstream(workspace, rollout::Blocker::Failed(run) | rollout::Blocker::Abandoned(run)) => {
                write!(f, "a successful run in upstream workspace {workspace}, because {run} was not applied")
            }
            Self::Upstream(workspace, rollout::Blocker::NeverRun)
            | Self::Downstream(workspace, rollout::Blocker::NeverRun) => {
                write!(f, "the first run of the new workspace {workspace}")
            }
            Self::Downstream(workspace, rollout::Blocker::Unfinished(run)) => {
                write!(f, "downstream workspace {workspace} to be destroyed by {run}")
            }
            Self::Downstream(
                workspace,
                rollout::Blocker::Failed(run)
                | rollout::Blocker::FailedHook(run)
                | rollout::Blocker::Abandoned(run),
            ) => write!(f, "downstream workspace {workspace} to be destroyed, because {run} was not applied"),
            Self::DownstreamUndo(workspace, rollout::Blocker::Failed(run)) => {
                write!(f, "the undo in downstream workspace {workspace}, because {run} was not applied")
            }
            Self::DownstreamUndo(workspace, _) => write!(f, "the undo in downstream workspace {workspace}"),
            Self::HeldRun(run) => write!(f, "{run}, which is held by a failure in another workspace"),
            Self::Unmatched(entries) => {
                write!(
                    f,
                    "a workspace that matches {} in depends_on",
                    text::escaped(&text::listed(entries, "and"))
                )
            }
            Self::FrozenRun(run) => write!(f, "{run}, whose plan waits during a freeze"),
            Self::Fetch => f.write_str("a successful fetch of the repository, which may have newer commits"),
            Self::Launcher(note) => f.write_str(note),
            Self::Recovery(Stall { machine, cause }) => write!(f, "{machine}: {cause}"),
            Self::Run { run, state: State::NeedsConfirmation | State::PolicyChecked } => {
                write!(f, "confirmation of {run}")
            }
            Self::Run { run, state: State::PolicyOverride } => {
                write!(f, "an override of the failed policies of {run}")
            }
            Self::Run { run, state } => write!(f, "{run} to end ({})", state.name()),
            Self::Lock(Lock { by, since, reason }) => {
                let since = since.strftime("%Y-%m-%d %H:%M:%S UTC");
                write!(f, "the workspace to be unlocked: locked by {by} since {since}")?;
                if reason.is_empty() { Ok(()) } else { write!(f, ": {reason}") }
            }
            Self::Freeze(freeze) => write!(f, "the end of {freeze}"),
            Self::Space(LowSpace { free, required }) => {
                let (free, required) = (free >> 20, required >> 20);
                write!(f, "free space: {free} MiB are left, and {required} MiB are required (min_free_space)")
            }
            Self::RecordingPush => f.write_str("the repository's pushes to be recorded"),
            Self::Agent { pool, stage, ahead } => {
                write!(f, "an agent in pool {pool}")?;
                if *stage == Stage::Apply {
                    f.write_str(" with the platform and data directory that the plan used")?;
                }
                write_place(f, *ahead)
            }
            Self::Slot(SlotUsage { pool, held, limit, ahead, .. }) => {
                let what = match pool {
                    Pool::Terraform | Pool::Agent => "a free execution slot",
                    Pool::Fetch => "a free slot to fetch its configuration",
                    Pool::PolicyCheck => "a free slot for its policy check",
                };
                write!(f, "{what}: {held} of {limit} are in use")?;
                write_place(f, *ahead)
            }
        }
    }
}

fn write_place(f: &mut fmt::Formatter<'_>, ahead: usize) -> fmt::Result {
    if ahead > 0 { write!(f, " (number {} in the queue)", ahead + 1) } else { Ok(()) }
}
