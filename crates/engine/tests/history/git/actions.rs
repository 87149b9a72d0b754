//! The actions in a Git history. An inapplicable action is a no-op.

use engine::{RunAction, RunRequest};
use lifecycle::State;
use lifecycle::id::RunId;

use super::forge::{Author, Fault, PullRequest};
use super::oracle::{Request, RunFacts};
use super::outside::{Command, Outside};
use super::repository::File;
use super::settings::{Feature, Mode, Workspace};
use super::world::{TICK, World};
use crate::OWNER;
use crate::process::now;

pub type Edits = &'static [(Workspace, File)];

/// A change on the forge. A `usize` chooses among the open pull requests, oldest first.
#[derive(Debug, Clone, Copy)]
pub enum Change {
    Push(Edits),
    /// Pushes a commit that undoes the last one.
    Revert,
    /// Force-pushes the parent of `main`.
    Rewind,
    /// Force-pushes a replacement for the last commit.
    Amend(Edits),
    /// Creates or moves a major version's tag to the given number of commits before `main`.
    Tag(u8, u8),
    DeleteHighestTag,
    /// Opens a pull request the given number of commits behind `main`.
    Open(Author, u8, Edits),
    Update(usize, Edits),
    Merge(usize),
    Squash(usize),
    Close(usize),
    Reopen,
}

/// A request to the daemon about one workspace.
#[derive(Debug, Clone, Copy)]
pub enum Operation {
    Queue,
    QueueConfirmed,
    Confirm,
    Discard,
    /// Cancels the newest unfinished full run.
    Cancel,
    Release,
    Override,
    /// Retries a finished full run, counted from the newest.
    Retry(usize),
    /// Retries a finished pull request plan, counted from the newest.
    RetryPlan(usize),
    /// Asks for a full run of a pull request's configuration version.
    ApplyPlan,
    /// Approves the heads of the open untrusted pull requests.
    Approve,
    /// Asks for plans of the open pull requests, without approving them.
    Replan,
}

#[derive(Debug, Clone, Copy)]
pub enum Action {
    Git(Change),
    User(Workspace, Operation),
    /// Adds the workspace to the config file, or changes it.
    Configure(Workspace, Mode),
    RotateSecret,
    StartChange,
    Review,
    ConfirmReviewed,
    /// Restarts the daemon with a connection to the forge.
    Connect,
    Fail(Workspace, Command),
    Slow(Workspace, Command),
    Resume,
    Inject(Fault),
    /// Ends the forge's fault, and starts the daemon.
    Heal,
    Stop,
    Restart,
    CrashAfter(u32),
}

impl World {
    pub fn perform(&mut self, actions: &[Action]) -> &mut Self {
        for action in actions {
            if matches!(
                action,
                Action::User(..)
                    | Action::Configure(..)
                    | Action::RotateSecret
                    | Action::StartChange
                    | Action::Review
                    | Action::ConfirmReviewed
            ) && !self.is_up()
            {
                self.perform(&[Action::Restart]);
            }
            self.oracle.trace.push(format!("{action:?}"));
            if self.begin(*action) {
                self.settle();
                self.advance(TICK);
                self.verify_step();
            }
        }
        self
    }

    /// Returns whether the daemon may have something to do.
    fn begin(&mut self, action: Action) -> bool {
        match action {
            Action::Git(change) => {
                let Some(name) = change.make(&mut self.outside.lock()) else { return false };
                self.oracle.count(name);
                if self.outside.lock().forge.fault != Some(Fault::LostWebhooks) {
                    self.notify();
                }
            }
            Action::User(workspace, operation) => return self.operate(workspace, operation).is_some(),
            Action::Configure(workspace, mode) => {
                self.oracle.count("config edits");
                self.edit(|settings| settings.workspaces.extend([(workspace, mode)]));
            }
            Action::RotateSecret => {
                self.oracle.count("secret rotations");
                self.edit(|settings| settings.rotations += 1);
            }
            Action::StartChange => self.start_change(),
            Action::Review => self.review(),
            Action::ConfirmReviewed => self.confirm_reviewed(),
            Action::Connect => {
                self.outside.lock().settings.features.retain(|feature| *feature != Feature::NoConnection);
                self.begin(Action::Restart);
            }
            Action::Fail(workspace, command) => self.outside.lock().failing.extend([(workspace, command)]),
            Action::Slow(workspace, command) => self.outside.lock().slow.extend([(workspace, command)]),
            Action::Resume if self.outside.lock().slow.is_empty() => return false,
            Action::Resume => self.executions.resume(),
            Action::Inject(fault) => self.outside.lock().forge.fault = Some(fault),
            Action::Heal => {
                if self.outside.lock().forge.fault.take().is_none() && self.is_up() {
                    return false;
                }
                self.notify();
                self.start();
            }
            Action::Stop => {
                self.oracle.count("daemon kills");
                self.kill();
            }
            Action::Restart => {
                self.begin(Action::Stop);
                self.start();
            }
            Action::CrashAfter(wakes) => self.crash_after = Some(wakes),
        }
        !matches!(action, Action::Fail(..) | Action::Slow(..) | Action::Inject(_) | Action::CrashAfter(_))
    }

    fn operate(&mut self, workspace: Workspace, operation: Operation) -> Option<()> {
        self.ids.get(&workspace)?;
        let newest = |skip: usize, matches: fn(&RunFacts) -> bool| {
            self.oracle.runs_of(workspace).rev().filter(|run| matches(run)).nth(skip).map(|run| run.id)
        };
        let act = |action, run| {
            self.call_engine(async |engine| engine.act(OWNER, run, action, None).await).ok().map(drop)
        };
        match operation {
            Operation::Queue => self.queue(workspace, Request::default(), false),
            Operation::QueueConfirmed => {
                self.queue(workspace, Request { is_confirmed: true, ..Request::default() }, false)
            }
            Operation::Confirm => {
                let run = newest(0, |run| run.state.waits_for_person())?;
                act(RunAction::Apply, run)?;
                self.oracle.confirmed.insert(run);
                Some(())
            }
            Operation::Discard => act(RunAction::Discard, newest(0, |run| run.state.waits_for_person())?),
            Operation::Cancel => {
                act(RunAction::Cancel, newest(0, |run| run.is_full && !run.state.is_final())?)
            }
            Operation::Override => {
                let run = newest(0, |run| run.state == State::PolicyOverride)
                    .or_else(|| newest(0, |run| run.state == State::PolicySoftFailed))?;
                act(RunAction::OverridePolicies, run)?;
                self.oracle.overridden.insert(run);
                self.oracle.count("policy overrides");
                Some(())
            }
            Operation::Release => {
                let run =
                    self.oracle.runs_of(workspace).find(|run| run.is_full && run.state == State::Pending)?.id;
                self.call_engine(async |engine| engine.release_run(OWNER, run, None).await).ok()?;
                self.oracle.released.insert(run);
                self.oracle.count("releases");
                Some(())
            }
            Operation::Retry(skip) => {
                self.retry(newest(skip, |run| run.is_full && run.state.is_final())?, false)
            }
            Operation::RetryPlan(skip) => {
                self.retry(newest(skip, |run| !run.is_full && run.state.is_final())?, true)
            }
            Operation::ApplyPlan => self.retry(newest(0, |run| !run.is_full)?, false),
            Operation::Approve => self.plan_pull_requests(workspace, true),
            Operation::Replan => self.plan_pull_requests(workspace, false),
        }
    }

    fn retry(&mut self, run: RunId, plan_only: bool) -> Option<()> {
        self.queue(
            self.oracle.run(run).workspace,
            Request { retries: Some(run), ..Request::default() },
            plan_only,
        )
    }

    fn queue(&mut self, workspace: Workspace, asked: Request, plan_only: bool) -> Option<()> {
        let mut request =
            RunRequest { plan_only, auto_apply: asked.is_confirmed.then_some(true), ..RunRequest::default() };
        if let Some(original) = asked.retries {
            request.configuration_version = Some(self.run(original).configuration_version?);
        }
        let id = self.ids[&workspace];
        match self.request(|engine| async move { engine.queue_run(OWNER, id, &request).await }) {
            Ok(run) => self.oracle.requests.extend([(run.id, asked)]),
            Err(refusal) => self.oracle.trace.push(format!("  refused: {refusal}")),
        }
        Some(())
    }

    fn plan_pull_requests(&mut self, workspace: Workspace, approves: bool) -> Option<()> {
        let mut pulls = self.outside.lock().forge.pull_requests.clone();
        pulls.retain(|pull| pull.is_open && !(approves && pull.author == Author::Member));
        for pull in &pulls {
            let (id, number, head) = (self.ids[&workspace], pull.number, pull.head());
            let planned = self.request(|engine| async move {
                engine.plan_pull_request(OWNER, id, number, Some(&head.hash()), approves).await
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
}

impl Change {
    /// Applies the change, and returns its statistics label, or `None` if it is inapplicable.
    fn make(self, Outside { repository, forge, .. }: &mut Outside) -> Option<&'static str> {
        let pulls = &mut forge.pull_requests;
        Some(match self {
            Self::Push(edits) => {
                repository.push(repository.edited(repository.main, edits), None);
                "pushes"
            }
            Self::Revert => {
                let parent = *repository.get(repository.main).parents.first()?;
                repository.push(repository.get(parent).files.clone(), None);
                "reverts"
            }
            Self::Rewind | Self::Amend(_) => {
                repository.main = *repository.get(repository.main).parents.first()?;
                if let Self::Amend(edits) = self {
                    repository.push(repository.edited(repository.main, edits), None);
                }
                "force pushes"
            }
            Self::Tag(version, behind) => {
                repository.tags.retain(|(other, _)| *other != version);
                repository.tags.push((version, repository.before_main(behind)));
                "tags"
            }
            Self::DeleteHighestTag => {
                let highest = *repository.tags.iter().max()?;
                repository.tags.retain(|tag| *tag != highest);
                "tag deletions"
            }
            // Pull requests from before the first listing are deliberately not planned.
            Self::Open(..) if !forge.was_listed => return None,
            Self::Open(author, behind, edits) => {
                let parent = repository.before_main(behind);
                let heads = vec![repository.propose(parent, repository.edited(parent, edits))];
                let number = pulls.len() as u64 + 1;
                pulls.push(PullRequest {
                    number,
                    author,
                    heads,
                    is_open: true,
                    merged: None,
                    comments: Vec::new(),
                });
                if author == Author::Member {
                    "pull requests of members"
                } else {
                    "pull requests of forks and bots"
                }
            }
            Self::Update(index, edits) => {
                let pull = open(pulls, index)?;
                pull.heads.push(repository.propose(pull.head(), repository.edited(pull.head(), edits)));
                "pull request updates"
            }
            Self::Merge(index) | Self::Squash(index) => {
                let pull = open(pulls, index)?;
                let result = repository.merge(repository.main, pull.head())?;
                let parent = matches!(self, Self::Merge(_)).then(|| pull.head());
                repository.push(repository.get(result).files.clone(), parent);
                (pull.is_open, pull.merged) = (false, Some((repository.main, now())));
                if parent.is_some() { "merges" } else { "squash merges" }
            }
            Self::Close(index) => {
                open(pulls, index)?.is_open = false;
                "pull requests closed"
            }
            Self::Reopen => {
                pulls.iter_mut().find(|pull| !pull.is_open && pull.merged.is_none())?.is_open = true;
                "pull requests reopened"
            }
        })
    }
}

fn open(pulls: &mut [PullRequest], index: usize) -> Option<&mut PullRequest> {
    pulls.iter_mut().filter(|pull| pull.is_open).take(index + 1).last()
}
