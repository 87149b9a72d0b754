//! The actions in a history. Each is legal at any time, so shrinking can remove any of them.

use std::fs::{self, File};
use std::time::Duration;

use engine::{Recovery, RunAction, RunRequest, StatePush};
use lifecycle::{State, Work};
use store::{Change, Run, Storage, Store};

use crate::OWNER;
use crate::machine::Fault;
use crate::process::{Process, now};
use crate::world::{DAEMON, World};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Normal,
    ConfirmedInAdvance,
    Destroy,
    Saved,
    PlanOnly,
}

/// A host, chosen when the action happens.
#[derive(Debug, Clone, Copy)]
pub enum Target {
    /// The one that is applying, or else the last agent.
    Worker,
    Daemon,
    FirstAgent,
}

#[derive(Debug, Clone, Copy)]
pub enum Edit {
    Source,
    /// The simulated configuration puts `terraform.workspace` in the names of its resources.
    TerraformWorkspace,
    AutoApply,
    Pool,
    Rename,
    /// Removes the workspace, and adds one with the same name and another source.
    ReuseName,
}

#[derive(Debug, Clone, Copy)]
pub enum Action {
    /// A commit sets the number of resources.
    Declare(usize),
    Config(Edit),
    Queue(Kind),
    Confirm,
    Discard,
    Cancel,
    /// Cancels, force-cancels, and waits for a lease to expire.
    ForceCancel,
    ForceExecute,
    Unlock,
    /// Locks the workspace, pushes the current state with a higher serial, and unlocks it.
    PushState,
    Ticks(u32),
    /// Gives an agent that loses replies the time to retry its way to an apply's launch.
    AwaitLaunch,
    /// More time than any timeout, in which applies work on one slow resource.
    Hours,
    ProviderError,
    Inject(Target, Fault),
    /// Ends all faults, and starts all processes.
    Heal,
    Stop(Target),
    Restart(Target),
    /// Restarts the process in the middle of later work.
    CrashAfter(Target, u32),
    Reboot(Target),
    /// Replaces an agent's machine, with its disk.
    LoseAgent,
    /// Starts another agent with a copy of one's key and claims.
    CopyAgent,

    /// The backend's state is replaced by the oldest one that an apply wrote.
    RewindBackend,
    Backup,
    /// Replaces the daemon's machine, and restores the last backup.
    Restore,
    /// Stops the daemon. `signalbox storage adopt` is then killed after it has locked the workspace, before it ends the runs.
    InterruptAdoption,
}

impl World {
    pub fn perform(&mut self, actions: &[Action]) -> &mut Self {
        for action in actions {
            self.begin(*action);
            self.settle();
            if matches!(action, Action::Queue(_) | Action::Confirm) {
                self.repeat_lost_offers();
            }
            self.verify_step(*action);
        }
        self
    }

    /// An agent abandons its poll when a job ends. An offer that this poll had taken returns at the next reconcile.
    fn repeat_lost_offers(&mut self) {
        let can_claim = self.hosts.iter().all(|host| host.process.is_some() && !host.machine.loses_replies());
        for _ in 0..3 {
            if !can_claim || self.unfinished_runs().iter().all(|run| run.entry().awaits_agent().is_none()) {
                return;
            }
            self.advance(Duration::from_secs(3));
        }
    }

    fn await_launch(&mut self) {
        let lost = self.ledger().lost_launch_replies;
        let is_working = |run: &Run| matches!(run.state, State::Planning(_) | State::Applying(_));
        for _ in 0..40 {
            if self.ledger().lost_launch_replies > lost
                || !self.hosts[1..].iter().any(|host| host.machine.loses_replies())
                || self.hosts.iter().any(|host| !host.machine.applying().is_empty())
                || !self.unfinished_runs().iter().any(is_working)
            {
                return;
            }
            self.advance(Duration::from_secs(3));
        }
    }

    fn host(&self, target: Target) -> usize {
        let last = self.hosts.len() - 1;
        match target {
            Target::Worker => {
                self.hosts.iter().position(|host| !host.machine.applying().is_empty()).unwrap_or(last)
            }
            Target::Daemon => DAEMON,
            Target::FirstAgent => last.min(1),
        }
    }

    fn begin(&mut self, action: Action) {
        let workspace = self.workspace;
        match action {
            Action::Declare(resources) => self.ledger().declared = resources,
            Action::Config(edit) => self.edit(edit),
            Action::Queue(kind) => self.queue(kind),
            Action::Confirm => self.confirm(),
            Action::Discard => drop(self.act(RunAction::Discard, |run| run.state.waits_for_person())),
            Action::Cancel => drop(self.act(RunAction::Cancel, |run| !run.entry().bypasses_queue)),
            Action::ForceCancel => self.force_cancel(|run| run.state.execution().is_some()),
            Action::ForceExecute => {
                if let Some(run) = self.unfinished_runs().pop() {
                    let _ = self.call_engine(async |engine| engine.force_execute(OWNER, run.id, None).await);
                }
            }
            Action::Unlock => {
                self.ledger().is_locked = false;
                drop(self.call_engine(async |engine| engine.unlock_workspace(OWNER, workspace).await))
            }
            Action::Ticks(ticks) => (0..ticks).for_each(|_| self.tick()),
            // Errors more than two minutes apart would not count as one series.
            Action::Hours => (0..34).for_each(|_| self.advance(Duration::from_secs(115))),
            Action::ProviderError => self.hosts[self.host(Target::Worker)].machine.fail_applies(),
            Action::Inject(target, fault) => self.hosts[self.host(target)].machine.set_fault(Some(fault)),
            Action::Heal => {
                for host in 0..self.hosts.len() {
                    self.hosts[host].machine.set_fault(None);
                    self.start(host);
                }
                self.tick();
            }
            Action::Stop(target) => self.kill(self.host(target)),
            Action::Restart(target) | Action::Reboot(target) => {
                let host = self.host(target);
                self.kill(host);
                if matches!(action, Action::Reboot(_)) {
                    self.hosts[host].machine.lose_power();
                }
                self.start(host);
            }
            Action::CrashAfter(target, wakes) => self.crash_after = Some((self.host(target), wakes)),
            Action::LoseAgent => self.lose_agent(),
            Action::CopyAgent => self.copy_agent(),
            Action::RewindBackend => self.rewind_backend(),
            Action::PushState => self.push_state(),
            Action::Backup => self.back_up(),
            Action::Restore => self.restore(),
            Action::InterruptAdoption => self.interrupt_adoption(),
            Action::AwaitLaunch => self.await_launch(),
        }
    }

    fn edit(&mut self, edit: Edit) {
        self.start(DAEMON);
        self.settle();
        match edit {
            Edit::Source => self.block.source = if self.block.source == "a" { "b" } else { "a" },
            Edit::TerraformWorkspace => self.block.terraform_workspace = Some("prod"),
            Edit::Pool => self.block.on_agents = !self.block.on_agents && self.setup.agents > 0,
            Edit::Rename => (self.block.name, self.block.renamed_from) = ("renamed", Some("app")),
            Edit::AutoApply => {
                self.block.auto_apply ^= true;
                for run in self.unfinished_runs() {
                    let has_started = matches!(run.state, State::Applying(Work::Executing(_)));
                    self.ledger().run(run.id).lost_auto_apply = !self.block.auto_apply && !has_started;
                }
            }
            Edit::ReuseName => {
                self.block.is_removed = true;
                self.edit(Edit::Source);
                self.settle();
                self.block.is_removed = false;
            }
        }
        let config = self.config();
        self.call_engine(async |engine| engine.reload(config).await).unwrap();
    }

    fn queue(&mut self, kind: Kind) {
        let request = RunRequest {
            auto_apply: (kind == Kind::ConfirmedInAdvance).then_some(true),
            destroy: kind == Kind::Destroy,
            save_plan: kind == Kind::Saved,
            plan_only: kind == Kind::PlanOnly,
            ..RunRequest::default()
        };
        self.ledger().next_run.is_confirmed_in_advance = kind == Kind::ConfirmedInAdvance;
        self.ledger().next_run.was_queued_with_auto_apply = self.block.auto_apply && kind == Kind::Normal;
        let workspace = self.workspace;
        let run =
            self.call_engine(async |engine| engine.queue_run(OWNER, workspace, &request).await.unwrap());
        self.ledger().run(run.id);
    }

    /// Acts on the newest run that matches and allows it, and returns that run as the user saw it.
    fn act(&mut self, action: RunAction, matches: fn(&Run) -> bool) -> Option<Run> {
        let mut runs = self.unfinished_runs().into_iter().rev().filter(matches);
        runs.find(|run| {
            self.call_engine(async |engine| engine.act(OWNER, run.id, action, None).await.is_ok())
        })
    }

    fn confirm(&mut self) {
        let Some(run) = self.unfinished_runs().into_iter().rfind(|run| run.state.waits_for_person()) else {
            return;
        };
        let was_warned = self.read_workspace().restored_at.is_some()
            || run.basis().is_some_and(|basis| basis.hazard.is_some());
        // The apply may begin before the reply arrives.
        self.ledger().run(run.id).is_confirmed = true;
        if self.call_engine(async |engine| engine.act(OWNER, run.id, RunAction::Apply, None).await).is_err() {
            self.ledger().run(run.id).is_confirmed = false;
        } else if was_warned {
            self.ledger().write_off_unknown_objects(run.id);
        }
    }

    fn push_state(&mut self) {
        let workspace = self.workspace;
        let pushed = self.call_engine(async |engine| {
            let current = engine.store().current_state(workspace).await.unwrap()?;
            engine.lock_workspace(OWNER, workspace, String::new()).await.ok()?;
            let state = engine.store().blobs().open(current.digest).await.unwrap();
            let push =
                StatePush { state, serial: Some(current.meta.serial + 1), lineage: None, force: false };
            engine.push_state(OWNER, workspace, push).await.unwrap();
            engine.unlock_workspace(OWNER, workspace).await.ok()
        });
        let ledger = &mut *self.ledger();
        ledger.pushed_at.extend(pushed.map(|_| ledger.moment));
    }

    pub fn force_cancel(&mut self, matches: fn(&Run) -> bool) {
        self.act(RunAction::Cancel, matches);
        let Some(run) = self.act(RunAction::ForceCancel, matches) else { return };
        self.ledger().run(run.id).is_abandoned = true;
        self.settle();
        for _ in 0..8 {
            if self.find_run(run.id).is_some_and(|run| !run.state.is_final()) {
                self.advance(Duration::from_secs(11));
            }
        }
    }

    fn replace_machine(&mut self, host: usize) {
        self.kill(host);
        fs::remove_dir_all(&self.hosts[host].machine.directory).unwrap();
        self.hosts[host].machine = self.new_machine();
    }

    fn lose_agent(&mut self) {
        let host @ 1.. = self.host(Target::Worker) else { return };
        for object in self
            .ledger()
            .objects
            .values_mut()
            .filter(|object| object.machine == self.hosts[host].machine.number)
        {
            object.must_be_recoverable &= object.connected_ticks >= 2 && !self.setup.local_backend;
        }
        self.replace_machine(host);
        self.start(host);
    }

    fn copy_agent(&mut self) {
        let host @ 1.. = self.host(Target::Worker) else { return };
        let (original, machine) = (self.hosts[host].machine.data_dir(), self.new_machine());
        let claims = fs::read_dir(original.join("jobs")).unwrap().map(|claim| claim.unwrap().path());
        for file in claims.chain([original.join("agent.key")]) {
            let copy = machine.data_dir().join(file.strip_prefix(&original).unwrap());
            runner::run_files::replace(&copy, &fs::read(&file).unwrap()).unwrap();
        }
        self.hosts.push(crate::world::Host { machine, process: None });
        self.start(self.hosts.len() - 1);
    }

    fn rewind_backend(&mut self) {
        let machine = self.hosts[self.host(Target::Worker)].machine.clone();
        let state = machine.directory.join("backend.tfstate");
        // Signalbox knows a backend's serial only after a successful apply.
        let newest = self.call_engine(async |engine| {
            engine.store().newest_runs(&Default::default(), store::PageRequest::first(1)).await.unwrap().items
        });
        let is_settled = newest.first().is_some_and(|run| run.state == State::Applied)
            && self.unfinished_runs().is_empty();
        if is_settled
            && machine.applying().is_empty()
            && fs::copy(state.with_extension("first"), state).is_ok()
        {
            self.ledger().objects.values_mut().for_each(|object| object.must_be_recoverable = false);
        }
    }

    fn back_up(&self) {
        let storage = Storage::local(self.hosts[DAEMON].machine.data_dir(), &Default::default());
        let (archive, scratch) = (
            File::create(self.root.path().join("backup")).unwrap(),
            tempfile::tempdir_in(&self.root).unwrap(),
        );
        let backup =
            Process::new().run(Box::pin(store::back_up(&storage, archive, scratch.path(), "test"))).unwrap();
        assert_eq!(backup.contents.problems, []);
    }

    fn interrupt_adoption(&mut self) {
        self.kill(DAEMON);
        let is_locked = Process::new().run(Box::pin(async {
            let store = Store::open(self.hosts[DAEMON].machine.data_dir()).await.unwrap();
            let mut changes = store.changes();
            tokio::select! {
                biased;
                () = async { while !matches!(changes.recv().await, Ok(Change::Workspace { .. })) {} } => {}
                ended = engine::cancel_unfinished_runs(&store, Recovery::Adoption, now()) => drop(ended.unwrap()),
            }
            let lock = store.workspace(self.workspace).await.unwrap().lock;
            store.close().await;
            lock.is_some()
        }));
        self.ledger().is_locked = is_locked;
    }

    fn restore(&mut self) {
        let Ok(archive) = File::open(self.root.path().join("backup")) else { return };
        self.replace_machine(DAEMON);
        let data_dir = self.hosts[DAEMON].machine.data_dir();
        Process::new().run(Box::pin(async {
            let restoring = store::restore(archive, &data_dir, &Default::default()).await.unwrap();
            let store = Store::open(restoring.path()).await.unwrap();
            engine::cancel_unfinished_runs(&store, Recovery::Restore(now()), now()).await.unwrap();
            store.close().await;
            assert_eq!(restoring.finish().unwrap().1, []);
        }));
        // The states of running applies are the only ones that certainly survive.
        let applying = Vec::from_iter(self.hosts.iter().flat_map(|host| host.machine.applying()));
        for object in self.ledger().objects.values_mut() {
            object.must_be_recoverable &= applying.contains(&object.run);
            object.connected_ticks = 0;
        }
        self.ledger().runs.values_mut().for_each(|facts| facts.is_abandoned = true);
        self.start(DAEMON);
    }
}
