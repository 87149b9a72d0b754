//! The rounds of a history. Each follows one piece of work from start to end, with every step optional.

use std::collections::BTreeSet;

use super::dice::Dice;
use crate::actions::Action::{self, *};
use crate::actions::Change::{self, *};
use crate::actions::Operation::{self, *};
use crate::actions::{Edit, Edits, Layout, Target};
use crate::settings::Workspace::{self, *};
use crate::settings::{DISCOVERED, Kind, Mode};
use crate::simulation::forge::{Author, Outage};
use crate::simulation::machine::Fault;
use crate::simulation::outside::Command;
use crate::simulation::repository::File::*;
use crate::switches::Switch;

pub const RUN: Operation = Queue(Kind::Normal);

const EDITS: &[Edits] = &[
    &[(Net, A)],
    &[(Net, A)],
    &[(Net, B)],
    &[(App, A)],
    &[(App, B)],
    &[(App, Keyed)],
    &[(App, Forbidden)],
    &[(Net, Keyed), (Net, Forbidden)],
    &[(Net, Broken), (App, A)],
    &[(Net, B), (App, B)],
    &[(Net, A), (App, NeedsNet)],
    &[(Net, B), (Web, A)],
    &[(Db, A), (App, A), (Web, B)],
    &[(Prod, A)],
];

#[derive(Debug, Clone, Copy)]
pub enum Round {
    /// A run, and faults of the machine that applies it.
    Apply,
    /// A push, a pull request or a release, and users' reactions.
    Git,
    /// Applied changes, then maintenance of the state or the config file, and further runs.
    Upkeep,
    /// A change that passes through dependent workspaces, its failures and their remedies, and a teardown.
    Rollout,
    /// A change that is applied, and then undone.
    Undo,
    /// Pull requests that are finished by comment.
    Comments,
    /// A directory is added, moved or deleted, by a push or a pull request.
    Layout,
    /// A change of the code, and the approvals and freezes that decide when it is applied.
    Approval,
    /// A pull request whose reviews may count as approvals.
    Reviews,
    /// Something pauses a workspace, further runs arrive, and someone may end the pause.
    Pause,
    /// Unfinished runs, on which several features and faults act in a row.
    Overlap,
}

pub struct Rounds {
    pub dice: Dice,
    pub workspaces: &'static [Workspace],
    pub on: BTreeSet<Switch>,
    pub actions: Vec<Action>,
}

impl Rounds {
    pub fn add(&mut self, round: Round) {
        let workspace = self.dice.pick(self.workspaces);
        match round {
            Round::Apply => self.apply_round(workspace),
            Round::Git => self.git_round(),
            Round::Upkeep => self.upkeep_round(workspace),
            Round::Rollout => self.rollout_round(),
            Round::Undo => self.undo_round(),
            Round::Comments => self.comment_round(),
            Round::Layout => self.layout_round(),
            Round::Approval => self.approval_round(workspace),
            Round::Reviews => self.review_round(),
            Round::Pause => self.pause_round(),
            Round::Overlap => self.overlap_round(workspace),
        }
    }

    pub(super) fn mode(&mut self) -> Mode {
        let mut has = |switch, odds| self.on.contains(&switch) && self.dice.chance(odds);
        match (has(Switch::AutoApply, 0.9), has(Switch::AutoApplyReviewed, 0.8)) {
            (false, false) => Mode::Manual,
            (true, false) => Mode::Auto,
            (false, true) => Mode::Reviewed,
            (true, true) => Mode::AutoAndReviewed,
        }
    }

    pub(super) fn maybe(&mut self, probability: f64, choose: impl FnOnce(&mut Self) -> Action) {
        if self.dice.chance(probability) {
            let action = choose(self);
            self.actions.push(action);
        }
    }

    pub(super) fn one_of(&mut self, probability: f64, actions: &[Action]) {
        self.maybe(probability, |this| this.dice.pick(actions));
    }

    pub(super) fn git(&mut self, probability: f64, changes: &[Change]) {
        self.maybe(probability, |this| Git(this.dice.pick(changes)));
    }

    pub(super) fn user(&mut self, probability: f64, operations: &[Operation]) {
        self.maybe(probability, |this| User(this.dice.pick(this.workspaces), this.dice.pick(operations)));
    }

    fn ticks(&mut self, probability: f64, most: u32) {
        self.maybe(probability, |this| Ticks(this.dice.between(1, most)));
    }

    fn apply_round(&mut self, workspace: Workspace) {
        let user = |operation| [User(workspace, operation)];
        let lost_replies = [Fault::LostReplies, Fault::LostReplies, Fault::LostLaunchReplies]
            .map(|fault| Inject(Target::Worker, fault));
        self.one_of(0.1, &[Backup]);
        self.one_of(0.15, &[RewindBackend(workspace)]);
        self.maybe(0.3, |this| this.edit(workspace));
        self.maybe(0.2, Self::machine_fault);
        self.one_of(0.15, &lost_replies);
        if self.dice.chance(0.6) {
            self.change_code(workspace);
        } else {
            self.maybe(0.9, |this| this.queue(workspace));
        }
        self.maybe(0.2, |this| this.anything(workspace));
        self.one_of(0.3, &[Heal]);
        self.one_of(0.3, &user(Unlock));
        self.one_of(0.15, &lost_replies);
        self.one_of(0.7, &user(Confirm));
        self.one_of(0.8, &[AwaitLaunch]);
        self.ticks(0.7, 3);
        self.maybe(0.7, Self::machine_fault);
        self.one_of(0.15, &user(Cancel));
        self.one_of(0.04, &[Hours]);
        self.ticks(0.6, 4);
        self.maybe(0.2, |this| this.anything(workspace));
        self.one_of(0.6, &user(ForceCancel));
        self.one_of(0.8, &user(Unlock));
    }

    fn git_round(&mut self) {
        self.maybe(0.6, Self::disturbance);
        if self.workspaces == [Prod] {
            self.release();
        } else if self.dice.chance(0.5) {
            self.maybe(0.95, Self::push);
            self.maybe(0.3, Self::push);
        } else {
            self.pull_request();
        }
        self.one_of(0.4, &[Heal]);
        self.one_of(
            0.2,
            &[StartChange, StartChange, StartChange, DiscardChange, CancelChange, RetryChange, UndoChange(0)],
        );
        self.one_of(0.5, &[Review]);
        self.one_of(0.3, &[ConfirmReviewed]);
        self.user(0.8, &[Confirm, Confirm, Discard, Discard, Cancel, Cancel, Release]);
        self.maybe(0.2, Self::disturbance);
        self.one_of(0.5, &[Resume]);
        self.one_of(0.3, &[ConfirmReviewed]);
        self.user(0.5, &[RUN, RUN, Queue(Kind::ConfirmedInAdvance), Retry(0), Retry(0), Retry(1)]);
        self.user(0.3, &[Confirm, Discard, Cancel, Release]);
    }

    fn upkeep_round(&mut self, workspace: Workspace) {
        let is_first = self.actions.is_empty();
        for probability in [if is_first { 1.0 } else { 0.3 }, 0.5] {
            if self.dice.chance(probability) {
                self.change_code(workspace);
                self.actions.extend([User(workspace, Confirm), Ticks(3)]);
            }
        }
        self.one_of(0.1, &[Backup]);
        self.maybe(0.15, Self::disturbance);
        self.maybe(1.0, |this| this.maintenance(workspace));
        self.maybe(0.4, |this| this.maintenance(workspace));
        self.user(0.3, &[CheckDrift]);
        if self.dice.chance(0.6) {
            self.change_code(workspace);
        } else {
            let retry = [User(workspace, Retry(0)), StartChange, Schedule(workspace, Kind::Normal)];
            self.one_of(0.8, &retry);
        }
        self.maybe(0.2, |this| this.anything(workspace));
        self.one_of(0.2, &[Review]);
        self.one_of(0.5, &[User(workspace, Confirm), User(workspace, Discard), ConfirmReviewed]);
        self.user(0.3, &[CheckDrift]);
    }

    fn overlap_round(&mut self, workspace: Workspace) {
        if self.on.contains(&Switch::Drift) && self.actions.is_empty() {
            self.change_code(workspace);
            self.actions.extend([User(workspace, Confirm), Ticks(3)]);
        }
        self.one_of(
            0.9,
            &[
                Slow(workspace, Command::Plan),
                Slow(workspace, Command::Plan),
                Slow(workspace, Command::Apply),
            ],
        );
        if self.on.contains(&Switch::FewSlots) {
            // A slow plan takes the daemon's only slot, and another waits for it.
            let other = self.dice.pick(self.workspaces);
            self.one_of(0.5, &[Config(other, Edit::Pool)]);
            self.actions.extend([
                Slow(other, Command::Plan),
                User(other, Queue(Kind::PlanOnly)),
                User(other, Queue(Kind::PlanOnly)),
            ]);
        }
        self.maybe(0.3, |this| Git(Open(Author::Member, 0, this.edits())));
        for _ in 0..self.dice.between(2, 3) {
            let other = self.dice.pick(self.workspaces);
            match self.dice.between(1, 4) {
                1 if self.on.contains(&Switch::Drift) => self.actions.push(User(workspace, CheckDrift)),
                2 if self.on.contains(&Switch::Schedules) => self.actions.push(ScheduleAll(Kind::Normal)),
                3 if self.on.contains(&Switch::Discovery) => {
                    self.git(1.0, &DISCOVERED.map(|one| PushLayout(Layout::Write(one))))
                }
                _ => self.change_code(other),
            }
        }
        self.maybe(0.6, Self::git_fault);
        self.maybe(0.4, |this| this.edit(workspace));
        self.maybe(0.6, Self::machine_fault);
        self.one_of(0.5, &[Restart(Target::Daemon)]);
        self.maybe(0.3, Self::git_fault);
        self.one_of(0.7, &[Heal]);
        self.one_of(0.8, &[Resume]);
        self.user(0.6, &[Confirm, Confirm, Discard]);
    }

    /// Changes the workspace's configuration, and starts a run in the usual way.
    fn change_code(&mut self, workspace: Workspace) {
        if workspace == Local {
            self.maybe(1.0, |this| Declare(this.dice.between(1, 5) as usize));
            return self.maybe(0.95, |this| this.queue(workspace));
        }
        let affects = |edits: &Edits| edits.iter().any(|(other, _)| *other == workspace);
        let edits = self.dice.pick(&Vec::from_iter(EDITS.iter().copied().filter(affects)));
        if self.on.contains(&Switch::PullRequests) && self.dice.chance(0.25) {
            self.actions.push(Git(Open(Author::Member, 0, edits)));
            self.git(1.0, &[Merge(0), Squash(0)]);
        } else {
            self.actions.push(Git(Push(edits)));
        }
        if workspace == Prod {
            self.git(0.9, &[Tag(9, 0), Tag(10, 0)]);
        }
    }

    fn pull_request(&mut self) {
        use Author::{Dependabot, Fork, Member, Renovate};
        let open = |this: &mut Self| {
            let author = this.dice.weighted(&[(4, Member), (2, Fork), (1, Dependabot), (1, Renovate)]);
            Git(Open(author, this.dice.pick(&[0, 1]), this.edits()))
        };
        let ends = [Merge(0), Merge(1), Squash(0), Squash(1), Close(0)];
        self.maybe(0.95, open);
        self.maybe(0.3, open);
        self.user(0.6, &[Approve]);
        self.maybe(0.3, Self::disturbance);
        self.maybe(0.3, Self::push);
        self.maybe(0.4, |this| Git(Update(0, this.edits())));
        self.user(0.25, &[PlanEdit(0), PlanEdit(1)]);
        self.user(0.4, &[RetryPlan(0), RetryPlan(0), RetryPlan(1), ApplyPlan, Replan, Override, Waive]);
        self.git(0.6, &ends);
        self.git(0.2, &ends);
        self.git(0.5, &[Reopen]);
    }

    fn release(&mut self) {
        let tag = |this: &mut Self| Git(Tag(this.dice.pick(&[1, 2, 9, 10]), this.dice.pick(&[0, 0, 1])));
        let push = [Push(&[(Prod, A)])];
        self.git(0.9, &push);
        self.maybe(0.9, tag);
        self.git(0.6, &push);
        self.maybe(0.5, tag);
        self.git(0.3, &[DeleteHighestTag]);
        self.maybe(0.3, tag);
    }

    fn edits(&mut self) -> Edits {
        let is_relevant =
            |edits: &Edits| edits.iter().any(|(workspace, _)| self.workspaces.contains(workspace));
        let relevant = Vec::from_iter(EDITS.iter().copied().filter(is_relevant));
        let options = if relevant.is_empty() || self.dice.chance(1.0 / 6.0) { EDITS } else { &relevant };
        self.dice.pick(options)
    }

    fn push(&mut self) -> Action {
        let edits = self.edits();
        Git(self.dice.weighted(&[
            (12, Push(edits)),
            (2, Amend(edits)),
            (3, Revert),
            (3, Rewind),
            (1, Clear(Net)),
        ]))
    }

    fn queue(&mut self, workspace: Workspace) -> Action {
        let other = self.dice.pick(&[Kind::ConfirmedInAdvance, Kind::Destroy, Kind::Saved, Kind::PlanOnly]);
        User(workspace, Queue(self.dice.weighted(&[(2, Kind::Normal), (1, other)])))
    }

    fn source_edit(&mut self, workspace: Workspace) -> Action {
        let other = if workspace == Local { Edit::ReuseName } else { Edit::Ref };
        let edits = [(3, Edit::Path), (1, Edit::WorkingDirectory), (2, other), (1, Edit::TerraformWorkspace)];
        Config(workspace, self.dice.weighted(&edits))
    }

    fn edit(&mut self, workspace: Workspace) -> Action {
        let other = [
            (2, Edit::Backend),
            (2, Edit::AutoApply),
            (2, Edit::Pool),
            (2, Edit::Rename),
            (1, Edit::Conflict),
        ];
        if self.dice.chance(0.4) {
            self.source_edit(workspace)
        } else if self.dice.chance(0.35) {
            self.dice.pick(&[EditPolicy, RotateSecret, User(workspace, PlanAgain)])
        } else {
            Config(workspace, self.dice.weighted(&other))
        }
    }

    fn maintenance(&mut self, workspace: Workspace) -> Action {
        let options = [
            (4, self.source_edit(workspace)),
            (4, User(workspace, RollBack(self.dice.pick(&[1, 1, 2])))),
            (3, User(workspace, Forget)),
            (2, User(workspace, Queue(Kind::Destroy))),
            (2, Schedule(workspace, self.dice.pick(&[Kind::Normal, Kind::Destroy, Kind::PlanOnly]))),
            (2, Drift(workspace)),
            (2, User(workspace, CheckDrift)),
            (1, Config(workspace, Edit::Conflict)),
            (1, User(workspace, PushState)),
        ];
        self.dice.weighted(&options)
    }

    fn anything(&mut self, workspace: Workspace) -> Action {
        let operation = self.dice.pick(&[
            Cancel,
            Confirm,
            Discard,
            PlanAgain,
            ForceCancel,
            ForceExecute,
            PushState,
            Unlock,
        ]);
        let fault = if self.dice.chance(0.5) { self.git_fault() } else { self.machine_fault() };
        let options = [
            (10, self.edit(workspace)),
            (10, self.queue(workspace)),
            (10, fault),
            (7, User(workspace, operation)),
            (3, self.dice.pick(&[Backup, Heal, Restore])),
            (3, self.maintenance(workspace)),
        ];
        self.dice.weighted(&options)
    }

    pub(super) fn disturbance(&mut self) -> Action {
        let workspace = self.dice.pick(self.workspaces);
        if self.dice.chance(0.6) { self.anything(workspace) } else { self.git_fault() }
    }

    fn machine_fault(&mut self) -> Action {
        use Fault::{
            BodyLimit, BrokenDisk, DiskFull, DuplicatedRequests, IoErrors, LostReplies, Partition, Suspended,
        };
        let target = self.dice.pick(&[Target::Worker, Target::Worker, Target::Daemon, Target::FirstAgent]);
        let lasting = [
            Partition,
            Partition,
            BodyLimit,
            BrokenDisk,
            DiskFull,
            IoErrors,
            Suspended,
            LostReplies,
            DuplicatedRequests,
        ];
        let options = [
            (9, Inject(Target::Worker, self.dice.pick(&lasting))),
            (3, self.dice.pick(&[Stop(target), Restart(target), Reboot(target)])),
            (2, CrashAfter(target, self.wakes())),
            (5, self.dice.pick(&[ProviderError, LoseAgent, CopyAgent, Restore])),
        ];
        self.dice.weighted(&options)
    }

    fn git_fault(&mut self) -> Action {
        use Outage::{ApiDown, GitDown, LostReplies, LostWebhooks, RateLimit, RefusedWrites};
        let (workspace, command) = (
            self.dice.pick(self.workspaces),
            self.dice.pick(&[Command::Plan, Command::Plan, Command::Apply]),
        );
        let options = [
            (
                5,
                Forge(self.dice.pick(&[
                    ApiDown,
                    GitDown,
                    LostReplies,
                    LostWebhooks,
                    RateLimit,
                    RefusedWrites,
                ])),
            ),
            (3, Fail(workspace, command)),
            (1, Fail(workspace, Command::Hook)),
            (4, Slow(workspace, command)),
            (2, Configure(self.dice.weighted(&[(3, workspace), (1, App)]), self.mode())),
            (2, CrashAfter(Target::Daemon, self.wakes())),
            (3, self.dice.pick(&[RotateSecret, RotateSecret, EditPolicy, Stop(Target::Daemon), Connect])),
        ];
        self.dice.weighted(&options)
    }

    fn wakes(&mut self) -> u32 {
        let most = self.dice.pick(&[40, 400]);
        self.dice.between(0, most)
    }
}
