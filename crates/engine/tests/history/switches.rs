//! The features that each history switches on or off independently, and the pairs of them that can act on one run.

use crate::actions::{Action, Change, Edit, Operation};
use crate::controls::Control;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Switch {
    Agents,
    /// Direct pushes and tags. Every run of a commit of the branch counts for it.
    Pushes,
    PullRequests,
    AutoApply,
    AutoApplyReviewed,
    Supersede,
    /// Dependencies between workspaces.
    Order,
    /// The dependencies are run triggers.
    Triggers,
    Schedules,
    Drift,
    Discovery,
    Rules,
    Freezes,
    Policies,
    FewSlots,
    /// Edits of workspaces' blocks and variables.
    ConfigEdits,
    /// Failing and slow commands.
    CommandFaults,
    ForgeFaults,
    /// Processes stop, and start again.
    Crashes,
    /// Faults of disks and networks, lost machines and restores.
    MachineFaults,
    /// Changes are undone. Every run that is queued after an undo in its workspace counts for it.
    Undo,
    /// Commands in comments, and edits of them.
    Comments,
    /// Users pause and resume workspaces, and deploy with options.
    Pauses,
}

impl Switch {
    /// Each switch, with the probability that it is on.
    pub const ODDS: [(Self, f64); 23] = [
        (Self::Agents, 0.25),
        (Self::Pushes, 0.9),
        (Self::PullRequests, 0.7),
        (Self::AutoApply, 0.75),
        (Self::AutoApplyReviewed, 0.4),
        (Self::Supersede, 0.3),
        (Self::Order, 0.7),
        (Self::Triggers, 0.5),
        (Self::Schedules, 0.6),
        (Self::Drift, 0.3),
        (Self::Discovery, 0.3),
        (Self::Rules, 0.35),
        (Self::Freezes, 0.4),
        (Self::Policies, 0.3),
        (Self::FewSlots, 0.2),
        (Self::ConfigEdits, 0.6),
        (Self::CommandFaults, 0.7),
        (Self::ForgeFaults, 0.6),
        (Self::Crashes, 0.6),
        (Self::MachineFaults, 0.5),
        (Self::Undo, 0.3),
        (Self::Comments, 0.4),
        (Self::Pauses, 0.6),
    ];

    /// Every pair that can act on the same run, each in ascending order.
    pub fn pairs() -> impl Iterator<Item = (Self, Self)> {
        use Switch::*;
        let all = || Self::ODDS.into_iter().map(|(switch, _)| switch);
        // The block that discovers workspaces has none of these settings.
        let is_apart = |pair| {
            matches!(
                pair,
                (AutoApplyReviewed | Order | Triggers | Schedules | Drift, Discovery)
                    | (Discovery, Policies | Undo | Pauses)
            )
        };
        all()
            .flat_map(move |one| all().map(move |other| (one, other)))
            .filter(move |pair| pair.0 < pair.1 && !is_apart(*pair))
    }
}

impl Action {
    /// The switch without which the action is left out.
    pub const fn switch(self) -> Option<Switch> {
        use Action::*;
        Some(match self {
            Git(
                Change::Push(_)
                | Change::PushLayout(_)
                | Change::Amend(_)
                | Change::Rewind
                | Change::Clear(_)
                | Change::Remove(..),
            ) => Switch::Pushes,
            Git(Change::Open(..) | Change::OpenLayout(..) | Change::OpenRemoval(..)) => Switch::PullRequests,
            Schedule(..) | ScheduleAll(_) => Switch::Schedules,
            Drift(_) | User(_, Operation::CheckDrift) => Switch::Drift,
            Control(
                self::Control::SetRule(_) | self::Control::TakeReviews(_) | self::Control::SelectByProject,
            )
            | ForgeReview(..) => Switch::Rules,
            Control(self::Control::StartFreeze | self::Control::AddFreeze) => Switch::Freezes,
            Config(_, Edit::Pool) => Switch::Agents,
            Configure(..) | Config(..) | RotateSecret | EditPolicy => Switch::ConfigEdits,
            Fail(..) | Slow(..) | ProviderError => Switch::CommandFaults,
            UndoChange(_) | User(_, Operation::Undo | Operation::UndoAs(_)) => Switch::Undo,
            User(_, Operation::PauseAs(_) | Operation::ResumeAs(_) | Operation::Deploy(..)) => Switch::Pauses,
            Comment(_) => Switch::Comments,
            Forge(_) => Switch::ForgeFaults,
            Stop(_) | Restart(_) | CrashAfter(..) => Switch::Crashes,
            Inject(..) | Reboot(_) | LoseAgent | CopyAgent | RewindBackend(_) | Restore => {
                Switch::MachineFaults
            }
            _ => return None,
        })
    }
}
