//! Users' requests about one workspace.

use std::time::Duration;

use authz::Principal;
use engine::{Engine, Refusal, RunAction, RunRequest, StatePush};
use lifecycle::id::{OrganizationId, RunId};
use lifecycle::obstacle::Obstacle;
use lifecycle::{PlanOptions, RunVariable, State};
use store::{PageRequest, RunOptions, StateVersion};

use super::kinds::{Operation, Options};
use crate::OWNER;
use crate::oracle::facts::{Origin, Request, RunFacts};
use crate::oracle::ledger::Ledger;
use crate::oracle::seen::SeenRun;
use crate::process::now;
use crate::settings::{Kind, Workspace};
use crate::simulation::controls::Person;
use crate::simulation::forge::Author;
use crate::simulation::repository::File;
use crate::simulation::state;
use crate::world::{PAUSE, World};

/// More than any file's content, and less than drift adds.
const FIRST_HOTFIX: usize = 500;

impl World {
    /// Returns `None` if the operation does not apply, or has changed nothing.
    pub fn operate(&mut self, workspace: Workspace, operation: Operation) -> Option<()> {
        let id = *self.ids.get(&workspace)?;
        let newest = |skip: usize, matches: fn(&RunFacts) -> bool| {
            self.oracle.runs_of(workspace).rev().filter(|run| matches(run)).nth(skip).map(|run| run.id)
        };
        match operation {
            Operation::Queue(kind) => self.queue(workspace, Request { kind, ..Request::default() })?,
            Operation::Deploy(person, options) => self.deploy(person, workspace, options)?,
            Operation::PauseAs(person) => self.pause(person, workspace)?,
            Operation::ResumeAs(person) => self.resume(person, workspace)?,
            Operation::RepeatHook => {
                self.queue(workspace, Request { allows_empty_apply: true, ..Request::default() })?
            }
            Operation::Confirm => self.confirm(newest(0, |run| run.state.waits_for_person())?),
            Operation::Discard => self.operate(workspace, Operation::DiscardAs(Person::Owner))?,
            Operation::DiscardAs(person) => self
                .discard_as(person, self.oracle.seen_in(workspace).rfind(|run| run.has_waiting_plan())?.id)?,
            Operation::DestroyTargets => self
                .queue(workspace, Request { kind: Kind::Destroy, has_targets: true, ..Request::default() })?,
            Operation::PlanAgain => self.plan_again(workspace)?,
            Operation::Cancel => self.operate(workspace, Operation::CancelAs(Person::Owner))?,
            Operation::CancelAs(person) => {
                self.act_as(person, workspace, RunAction::Cancel, |run| self.oracle.run(run.id).is_queued())?;
            }
            Operation::ForceCancel => self.force_cancel(workspace, |run| run.state.execution().is_some())?,
            Operation::ForceExecute => {
                let run = newest(0, |run| !run.state.is_final())?;
                let _ = self.call_engine(async |engine| engine.force_execute(OWNER, run, None).await);
            }
            Operation::Override => {
                let run = newest(0, |run| run.state == State::PolicyOverride)
                    .or_else(|| newest(0, |run| run.state == State::PolicySoftFailed))?;
                self.act(workspace, RunAction::OverridePolicies, |other| other.id == run)?;
                self.oracle.overridden.insert(run);
                self.oracle.count("policy overrides");
            }
            Operation::Waive => {
                let run =
                    newest(0, |run| is_of_pull_request(run) && matches!(run.state, State::PlanErrored(_)))?;
                self.call_engine(async |engine| lift(engine, run, Obstacle::Failure).await).ok()?;
                self.oracle.overridden.insert(run);
                self.oracle.count("waived failures");
            }
            Operation::Release => {
                let run = self
                    .oracle
                    .runs_of(workspace)
                    .find(|run| {
                        run.is_queued() && run.state == State::Pending
                            || self.oracle.seen(run.id).is_queued_undo()
                    })?
                    .id;
                self.call_engine(async |engine| lift(engine, run, Obstacle::Order).await).ok()?;
                self.oracle.released.insert(run);
                self.oracle.count("releases");
            }
            Operation::Retry(skip) => {
                self.retry(newest(skip, |run| run.is_full() && run.state.is_final())?, Kind::Normal)?
            }
            Operation::RetryPlan(skip) => self.retry(
                newest(skip, |run| is_of_pull_request(run) && run.state.is_final())?,
                Kind::PlanOnly,
            )?,
            Operation::ApplyPlan => self.retry(newest(0, is_of_pull_request)?, Kind::Normal)?,
            Operation::Approve => self.plan_pull_requests(workspace, true)?,
            Operation::Replan => self.plan_pull_requests(workspace, false)?,
            Operation::PlanEdit(behind) => self.plan_edit(workspace, behind)?,
            Operation::Unlock => {
                self.outside.lock().ledger.locked.remove(&workspace);
                self.call_engine(async |engine| engine.unlock_workspace(OWNER, id).await).ok()?;
            }
            Operation::PushState => self.push_state(workspace)?,
            Operation::RollBack(versions) => self.roll_back(workspace, versions)?,
            Operation::Undo => self.undo_run(Person::Owner, workspace)?,
            Operation::UndoAs(person) => self.undo_run(person, workspace)?,
            Operation::Forget => self.forget(workspace)?,
            Operation::CheckDrift => {
                let at = now();
                self.call_engine(async |engine| {
                    watcher::Watcher::new(engine).request_drift_check(OWNER, id).await
                })
                .ok()?;
                self.oracle.check_requests.insert(workspace, at);
                self.oracle.count("requested drift checks");
                self.advance(PAUSE);
            }
        }
        Some(())
    }

    pub fn discard(&self, run: RunId) -> Option<()> {
        self.discard_as(Person::Owner, run)
    }

    fn discard_as(&self, person: Person, run: RunId) -> Option<()> {
        let user = Principal::User(person.name());
        self.call_engine(async |engine| engine.act(user, run, RunAction::Discard, None).await).ok()?;
        self.outside.lock().ledger.run(run).is_rejected = true;
        Some(())
    }

    fn plan_again(&mut self, workspace: Workspace) -> Option<()> {
        let is_plain =
            |run: &&RunFacts| run.kind == Kind::Normal && run.batch.is_none() && run.origin != Origin::Retry;
        let waits = |run: &&RunFacts| run.state == State::Pending || run.state.waits_for_person();
        let old = *self.oracle.runs_of(workspace).filter(is_plain).find(waits)?;
        self.oracle.replanned.insert(old.id);
        let new = self.request(|engine| async move { engine.replan(OWNER, old.id, None).await }).ok()?;
        self.oracle.requests.extend(self.oracle.requests.get(&old.id).map(|request| (new.id, *request)));
        self.oracle.count("runs that were planned again");
        Some(())
    }

    fn retry(&mut self, original: RunId, kind: Kind) -> Option<()> {
        let RunFacts { workspace, commit, .. } = self.oracle.run(original);
        // Without a commit, a retry is an upload, which may replace the source's resources.
        commit?;
        self.queue(workspace, Request { kind, retries: Some(original), ..Request::default() })
    }

    fn queue(&mut self, workspace: Workspace, asked: Request) -> Option<()> {
        self.queue_as(Person::Owner, workspace, asked)
    }

    fn deploy(&mut self, person: Person, workspace: Workspace, options: Options) -> Option<()> {
        let asked = Request {
            kind: Kind::ConfirmedInAdvance,
            has_targets: options == Options::Targets,
            hotfix: (options == Options::Variables).then_some(FIRST_HOTFIX + person as usize),
            ..Request::default()
        };
        self.queue_as(person, workspace, asked)
    }

    pub fn queue_as(&mut self, person: Person, workspace: Workspace, asked: Request) -> Option<()> {
        let mut request = run_request(asked);
        if let Some(original) = asked.retries {
            request.configuration_version = Some(self.find_run(original)?.configuration_version?);
        }
        let (id, user) = (*self.ids.get(&workspace)?, Principal::User(person.name()));
        match self.request(|engine| async move { engine.queue_run(user, id, &request).await }) {
            Ok(run) => self.oracle.requests.extend([(run.id, asked)]),
            Err(refusal) if workspace == Workspace::Local && person != Person::Eve => {
                self.fail(&format!("a run was refused: {refusal}"))
            }
            Err(refusal) => self.oracle.trace.push(format!("  refused: {refusal}")),
        }
        Some(())
    }

    fn act(
        &self,
        workspace: Workspace,
        action: RunAction,
        matches: impl Fn(&SeenRun) -> bool,
    ) -> Option<RunId> {
        self.act_as(Person::Owner, workspace, action, matches)
    }

    /// Acts on the newest run that matches and allows it.
    fn act_as(
        &self,
        person: Person,
        workspace: Workspace,
        action: RunAction,
        matches: impl Fn(&SeenRun) -> bool,
    ) -> Option<RunId> {
        let user = Principal::User(person.name());
        let mut runs = self.oracle.seen_in(workspace).rev().filter(|run| matches(run)).map(|run| run.id);
        runs.find(|run| self.call_engine(async |engine| engine.act(user, *run, action, None).await.is_ok()))
    }

    pub fn force_cancel(&mut self, workspace: Workspace, matches: impl Fn(&SeenRun) -> bool) -> Option<()> {
        let canceled = self.act(workspace, RunAction::Cancel, &matches);
        let Some(run) = self.act(workspace, RunAction::ForceCancel, &matches) else {
            return canceled.map(drop);
        };
        self.outside.lock().ledger.run(run).is_abandoned = true;
        self.oracle.count("force-cancels");
        self.disturb();
        self.settle();
        for _ in 0..8 {
            if self.find_run(run).is_none_or(|run| run.state.is_final()) {
                break;
            }
            self.advance(Duration::from_secs(11));
        }
        Some(())
    }

    /// Only a workspace that plans pull requests has weaker credentials for it.
    fn plan_edit(&mut self, workspace: Workspace, behind: u8) -> Option<()> {
        let (parent, head) = {
            let outside = &mut *self.outside.lock();
            (!workspace.is_discovered() && outside.settings.plans_pull_requests(workspace)).then_some(())?;
            let repository = &mut outside.repository;
            let parent = repository.before_main(behind);
            let head = repository.propose(parent, repository.edited(parent, &[(workspace, File::B)]));
            repository.working_trees.push(head);
            (parent, head)
        };
        let tree = watcher::WorkingTree {
            remotes: vec!["git@forge.invalid:acme/infra.git".to_owned()],
            parents: vec![parent.hash()],
            branch: None,
            edits: vec![("commit".to_owned(), watcher::Edit::Plain(head.hash().into_bytes()))],
        };
        let planned = self.request(|engine| async move {
            let (watcher, all) = (watcher::Watcher::new(&engine), watcher::Selection::Affected);
            watcher
                .plan_working_tree(OWNER, OrganizationId::CONFIG_FILE, &tree, &all, RunRequest::default())
                .await
        });
        if let Err(refusal) = planned {
            self.oracle.trace.push(format!("  refused: {refusal}"));
        }
        Some(())
    }

    fn plan_pull_requests(&mut self, workspace: Workspace, approves: bool) -> Option<()> {
        let mut pulls = self.outside.lock().forge.pull_requests.clone();
        pulls.retain(|pull| pull.is_open && !(approves && pull.author == Author::Member));
        for pull in &pulls {
            let (id, number, head) = (self.ids[&workspace], pull.number, pull.head());
            let planned = self.request(|engine| async move {
                watcher::Watcher::new(&engine)
                    .plan_pull_request(
                        OWNER,
                        id,
                        number,
                        Some(&head.hash()),
                        watcher::PlanRequest { approves, refreshes: false },
                    )
                    .await
            });
            match planned {
                Ok(_) if approves => {
                    self.oracle.approved.insert((workspace, head));
                    self.oracle.count("approvals");
                }
                Ok(_) => {}
                Err(refusal) => self.oracle.trace.push(format!("  refused: {refusal}")),
            }
        }
        pulls.first().map(drop)
    }

    /// Writes a state under the workspace's lock, as the owner and then as each approver, until it is accepted.
    fn write_state(
        &mut self,
        workspace: Workspace,
        write: impl AsyncFn(&Engine, Principal<'_>) -> Result<StateVersion, Refusal>,
        written: impl Fn(&mut Ledger),
    ) -> Option<()> {
        let id = self.ids[&workspace];
        for person in [Person::Owner, Person::Ada, Person::Bob, Person::Cyd] {
            let user = Principal::User(person.name());
            let reply = self.call_engine(async |engine| {
                engine.lock_workspace(user, id, String::new()).await.ok()?;
                let reply = write(engine, user).await;
                if reply.is_ok() {
                    written(&mut self.outside.lock().ledger);
                }
                engine.unlock_workspace(user, id).await.ok().map(|_| reply)
            })?;
            let verdict = self.outside.lock().judge_state_write(workspace, person, reply.is_ok());
            if let Err(violation) = verdict {
                self.fail(&format!("{violation}: {reply:?}"));
            }
            if reply.is_ok() {
                let ledger = &mut self.outside.lock().ledger;
                ledger.pushed_at.push((workspace, ledger.moment));
                return Some(());
            }
            self.oracle.count("held states");
        }
        None
    }

    fn push_state(&mut self, workspace: Workspace) -> Option<()> {
        let id = self.ids[&workspace];
        let current = self.call_engine(async |engine| engine.store().current_state(id).await.unwrap())?;
        let push = async |engine: &Engine, user: Principal<'_>| {
            let state = engine.store().blobs().open(current.digest).await.unwrap();
            let push =
                StatePush { state, serial: Some(current.meta.serial + 1), lineage: None, force: false };
            engine.push_state(user, id, push).await
        };
        self.write_state(workspace, push, |_| {})
    }

    fn roll_back(&mut self, workspace: Workspace, versions: usize) -> Option<()> {
        let id = self.ids[&workspace];
        let (version, state, current) = self.call_engine(async |engine| {
            let newest_first =
                engine.store().state_versions(id, PageRequest::first(100)).await.unwrap().items;
            let earlier = newest_first.iter().skip(1).take(versions).next_back()?;
            let read =
                async |digest| state::State::parse(&engine.store().blobs().read(digest).await.unwrap());
            Some((earlier.id, read(earlier.digest).await, read(newest_first[0].digest).await))
        })?;
        let roll_back =
            async |engine: &Engine, user: Principal<'_>| engine.roll_back_state(user, id, version).await;
        self.write_state(workspace, roll_back, |ledger| {
            if state.outputs != current.outputs {
                ledger.write_outputs(workspace, state.outputs.clone(), None);
            }
        })?;
        self.oracle.count("state rollbacks");
        self.disturb();
        for (id, object) in self.outside.lock().ledger.objects_of(workspace) {
            object.was_forgotten |= !state.has(id);
        }
        Some(())
    }
}

pub fn run_request(asked: Request) -> RunRequest {
    let target_addrs = Vec::from_iter(asked.has_targets.then(|| "module.all".to_owned()));
    let plan = PlanOptions { target_addrs, ..PlanOptions::default() };
    let variable = |value: usize| RunVariable { key: "size".to_owned(), value: value.to_string() };
    let variables = Vec::from_iter(asked.hotfix.map(variable));
    RunRequest {
        options: RunOptions { change: asked.command, plan, variables, ..RunOptions::default() },
        auto_apply: (asked.kind == Kind::ConfirmedInAdvance || asked.confirms_destroy).then_some(true),
        destroy: asked.kind == Kind::Destroy,
        save_plan: asked.kind == Kind::Saved,
        plan_only: asked.kind == Kind::PlanOnly,
        allow_empty_apply: asked.allows_empty_apply,
        ..RunRequest::default()
    }
}

fn is_of_pull_request(run: &RunFacts) -> bool {
    !run.is_full() && matches!(run.origin, Origin::PullRequest | Origin::WorkingTree | Origin::Retry)
}

/// Overrides an obstacle by one of its codes, as a user does.
async fn lift(engine: &Engine, run: RunId, obstacle: Obstacle) -> Result<(), Refusal> {
    let (run, workspace) = engine.run_for(OWNER, run, lifecycle::access::Action::Read).await?;
    let readiness = engine.readiness(OWNER, &[(&run, &workspace)]).await?.remove(0);
    let mut codes = Obstacle::among(&readiness).into_iter().chain(Obstacle::FAILURES);
    let code = codes.find(|(_, own)| *own == obstacle).map(|(code, _)| code.to_owned());
    engine.override_run(OWNER, run.id, code.as_slice(), "It may go ahead", None).await
}
