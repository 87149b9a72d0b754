//! Judges each transition of a run by what was pushed and what users decided. It uses none of Signalbox's own rules.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use lifecycle::id::{ChangeId, RunId};
use lifecycle::{State, Work};
use store::{Actor, JournalEntry, Run};

use super::forge::Author;
use super::outside::Outside;
use super::repository::Commit;
use super::settings::{FULL_CREDENTIALS, Feature, Link, Mode, SECRET, WEAK_CREDENTIALS, Workspace};
use crate::search::Counts;

/// The error describes a violation.
pub type Verdict = Result<(), String>;

pub fn require(holds: bool, violation: &str) -> Verdict {
    if holds { Ok(()) } else { Err(violation.to_owned()) }
}

/// How a user queued a run.
#[derive(Debug, Clone, Copy, Default)]
pub struct Request {
    pub is_confirmed: bool,
    pub retries: Option<RunId>,
    pub command: Option<ChangeId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    Push,
    Trigger,
    PullRequest,
    User,
    Retry,
}

#[derive(Debug, Clone, Copy)]
pub struct RunFacts {
    pub id: RunId,
    pub workspace: Workspace,
    pub origin: Origin,
    pub is_full: bool,
    pub commit: Option<Commit>,
    /// An index into the revisions.
    pub revision: Option<usize>,
    pub state: State,
    /// False until the journal has been read up to its creation.
    exists: bool,
    queued_at: Timestamp,
    /// Whether the forge was connected when it was queued.
    pub is_reported: bool,
}

impl RunFacts {
    pub const fn has_succeeded(&self) -> bool {
        matches!(self.state, State::Applied | State::NoChanges | State::PlannedAndFinished)
    }
}

#[derive(Default)]
pub struct Oracle {
    /// Oldest first.
    pub runs: Vec<RunFacts>,
    pub requests: BTreeMap<RunId, Request>,
    pub confirmed: BTreeSet<RunId>,
    /// The runs of the last review, with their states and tokens.
    pub reviewed: Vec<(RunId, State, String)>,
    pub released: BTreeSet<RunId>,
    pub overridden: BTreeSet<RunId>,
    pub approved: BTreeSet<(Workspace, Commit)>,
    /// Workspaces in which no run has left the queue since a parent's apply triggered them.
    pub triggered: BTreeSet<Workspace>,
    rejected: BTreeSet<usize>,
    /// The revision that each workspace accepted last.
    accepted: BTreeMap<Workspace, usize>,
    /// Merges without changes, which count as accepted if their pull requests had none either.
    maybe_accepted: BTreeSet<usize>,
    pub journal_position: i64,
    pub trace: Vec<String>,
    pub counts: Counts,
}

impl Oracle {
    pub fn count(&mut self, situation: &'static str) {
        *self.counts.entry(situation).or_default() += 1;
    }

    pub fn run(&self, id: RunId) -> RunFacts {
        *self.runs.iter().find(|run| run.id == id).unwrap()
    }

    pub fn runs_of(&self, workspace: Workspace) -> impl DoubleEndedIterator<Item = &RunFacts> {
        self.runs.iter().filter(move |run| run.workspace == workspace)
    }

    pub fn add_run(&mut self, outside: &Outside, workspace: Workspace, run: &Run) {
        let request = self.requests.get(&run.id).copied();
        let original = request.and_then(|request| request.retries).map(|id| self.run(id));
        let (origin, name) = match (request, original) {
            (_, Some(_)) => (Origin::Retry, "runs: retries"),
            (Some(_), _) => (Origin::User, "runs of users"),
            _ if run.facts.plan_only => (Origin::PullRequest, "runs of pull requests"),
            _ if run.options.triggered_by.is_some() => (Origin::Trigger, "runs of triggers"),
            _ => (Origin::Push, "runs of pushes"),
        };
        self.count(name);
        self.confirmed.extend(request.filter(|request| request.is_confirmed).map(|_| run.id));
        let pinned =
            run.options.commit.as_ref().map(|commit| {
                Commit::parse(commit.merge.as_ref().map_or(&commit.sha, |merge| &merge.commit))
            });
        let commit = original.map_or(pinned, |original| original.commit);
        self.runs.push(RunFacts {
            id: run.id,
            workspace,
            origin,
            is_full: !run.facts.plan_only,
            commit,
            revision: commit.and_then(|commit| outside.revisions.find(workspace, commit)),
            state: State::Pending,
            exists: false,
            queued_at: run.created_at,
            is_reported: !outside.settings.has(Feature::NoConnection),
        });
    }

    pub fn observe(&mut self, outside: &Outside, entry: &JournalEntry) -> Verdict {
        self.journal_position = entry.seq;
        let run = self.runs.iter_mut().find(|run| run.id == entry.run).unwrap();
        let checkout = outside.checkouts.get(&run.id).map(|(_, commit)| *commit);
        (run.state, run.exists, run.commit) = (entry.to, true, run.commit.or(checkout));
        run.revision = run.revision.or_else(|| outside.revisions.find(run.workspace, run.commit?));
        let run @ RunFacts { id, workspace, origin, commit, state, .. } = *run;
        if state.execution().is_none() && !matches!(state, State::Planning(_)) {
            let why = entry.why.as_deref().unwrap_or_default();
            self.trace.push(format!("  {id} {workspace:?} {origin:?} {commit:?}: {state:?} {why}"));
        }
        require(checkout.is_none() || checkout == commit, "a run fetched another commit than its own")?;
        if !run.is_full {
            return Ok(());
        }
        if entry.from == Some(State::Pending) && state != State::Pending {
            self.triggered.remove(&workspace);
            if !state.is_final()
                && let Some(upstream) = self.obstacle(outside, &run)
            {
                return Err(format!("{id} did not wait for {upstream}"));
            }
        }
        if matches!(entry.by, Actor::User(_))
            && (state.is_final() || state.execution().is_some())
            && let Some(revision) = run.revision
            && self.accepted.get(&workspace) != Some(&revision)
        {
            self.count("rejections");
            self.rejected.insert(revision);
        }
        match state {
            State::Applying(Work::Queued) => self.check_apply(outside, &run, entry.at)?,
            State::Pending if self.obstacle(outside, &run).is_some() => {
                self.count("runs that waited for an ancestor")
            }
            State::NeedsConfirmation | State::PolicyChecked => {
                if let Some(objection) = self.objection(outside, &run, entry.at) {
                    self.count(objection);
                }
            }
            State::Applied => {
                self.accept(&run);
                let settings = &outside.settings;
                let children =
                    settings.workspaces.keys().filter(|child| settings.parents(**child).contains(&workspace));
                self.triggered.extend(children.filter(|_| settings.link == Link::Triggers));
            }
            State::NoChanges if self.confirmed.contains(&id) => self.accept(&run),
            State::NoChanges
                if origin == Origin::Push
                    && outside.forge.pull_requests.iter().any(|pull| pull.merged.is_some()) =>
            {
                self.maybe_accepted.extend(run.revision)
            }
            State::PlanErrored(_) => self.count("failed plans"),
            State::ApplyErrored if outside.applies.contains(&id) => {
                self.count("failed applies");
                self.accept(&run);
            }
            State::Discarded(_) if entry.by == Actor::System && origin == Origin::User => {
                self.count("abandoned runs of commands");
                let command = |id| self.requests.get(&id)?.command;
                let upstream = outside.settings.ancestors(workspace);
                let has_failed = |other: &RunFacts| {
                    upstream.contains(&other.workspace)
                        && command(other.id) == command(id)
                        && other.state.is_final()
                        && !other.has_succeeded()
                };
                require(
                    command(id).is_some() && self.runs.iter().any(has_failed),
                    "a user's run was discarded",
                )?;
            }
            State::Discarded(_) if entry.by == Actor::System => {
                self.count("superseded runs");
                let may_discard =
                    entry.from == Some(State::Pending) || outside.settings.has(Feature::Supersede);
                let is_outdated = run.revision != outside.revisions.current(workspace);
                require(may_discard && is_outdated, "a run was discarded without a reason")?;
            }
            _ => {}
        }
        Ok(())
    }

    fn accept(&mut self, run: &RunFacts) {
        if let Some(revision) = run.revision {
            self.rejected.remove(&revision);
            self.accepted.insert(run.workspace, revision);
        }
    }

    fn check_apply(&mut self, outside: &Outside, run: &RunFacts, at: Timestamp) -> Verdict {
        require(outside.repository.get(run.commit.unwrap()).proposal.is_none(), "unmerged code was applied")?;
        if self.confirmed.contains(&run.id) {
            self.count("applies with a confirmation");
            return Ok(());
        }
        let needs_review = outside.settings.workspaces[&run.workspace].needs_review();
        self.count(if needs_review { "applies by auto_apply_reviewed" } else { "applies by auto_apply" });
        self.objection(outside, run, at)
            .map_or(Ok(()), |why| Err(format!("{} was applied, but should be {why}", run.id)))
    }

    /// Why the run must not be applied unattended.
    fn objection(&self, outside: &Outside, run: &RunFacts, at: Timestamp) -> Option<&'static str> {
        let Outside { settings, revisions, .. } = outside;
        let mode = settings.workspaces[&run.workspace];
        let needs_review = mode.needs_review() && settings.plans_pull_requests(run.workspace);
        if mode == Mode::Manual {
            return Some("withheld: auto-apply is off");
        }
        let Some(index) = run.revision else { return needs_review.then_some("withheld: not reviewed") };
        let (revision, accepted) = (&revisions.all[index], self.accepted.get(&run.workspace).copied());
        let is_accepted = self.maybe_accepted.contains(&index)
            || accepted
                .is_some_and(|accepted| revisions.all[accepted].commits.contains(&revision.commits[0]));
        // A retry that precedes a push in the queue rolls nothing back. A push in the same tick may have come after the decision.
        let at = if run.origin == Origin::Retry { run.queued_at } else { at };
        let is_outdated = revisions.after(index).any(|later| later.seen_at + Duration::from_millis(500) < at)
            && revisions.find(run.workspace, run.commit?) != revisions.current(run.workspace);
        let objections = [
            (self.rejected.contains(&index) && !is_accepted, "withheld: rejected"),
            (!is_accepted && (revision.is_rollback || accepted > Some(index)), "withheld: rollback"),
            (is_outdated && run.origin == Origin::Retry, "withheld: outdated retry"),
            (
                is_outdated && run.origin == Origin::Push && settings.has(Feature::Supersede),
                "withheld: superseded",
            ),
            (
                needs_review && revision.starts_run && !is_accepted && !self.was_reviewed(outside, run),
                "withheld: not reviewed",
            ),
        ];
        objections.into_iter().find_map(|(applies, why)| applies.then_some(why))
    }

    /// Whether each change was in a plan of a pull request's last head before its merge.
    fn was_reviewed(&self, outside: &Outside, run: &RunFacts) -> bool {
        let history = outside.repository.history(run.commit.unwrap());
        let mut reviewed = BTreeSet::new();
        for pull in &outside.forge.pull_requests {
            let Some((_, merged_at)) = pull.merged.filter(|(commit, _)| history.contains(commit)) else {
                continue;
            };
            let plans = self
                .plans_of(outside, run.workspace, pull.head())
                .filter_map(|run| outside.plans.get(&run.id));
            reviewed.extend(
                plans.filter(|plan| !plan.has_failed && plan.at <= merged_at).flat_map(|plan| plan.changes()),
            );
        }
        outside.plans[&run.id].changes().into_iter().all(|change| reviewed.contains(&change))
    }

    pub fn plans_of(
        &self,
        outside: &Outside,
        workspace: Workspace,
        head: Commit,
    ) -> impl Iterator<Item = &RunFacts> {
        let is_of_head = move |commit| outside.repository.get(commit).proposal == Some(head);
        self.runs_of(workspace).filter(move |run| run.commit.is_some_and(is_of_head))
    }

    pub fn is_ordered(&self, run: &RunFacts) -> bool {
        matches!(run.origin, Origin::Push | Origin::Trigger)
            || self.requests.get(&run.id).is_some_and(|request| request.command.is_some())
    }

    /// A run of an ancestor that this one must wait for.
    pub fn obstacle(&self, outside: &Outside, run: &RunFacts) -> Option<RunId> {
        let command = |run: &RunFacts| self.requests.get(&run.id)?.command;
        if !self.is_ordered(run) || self.released.contains(&run.id) {
            return None;
        }
        let push = |run: &RunFacts| run.revision.map(|index| outside.revisions.all[index].push);
        outside.settings.ancestors(run.workspace).into_iter().find_map(|ancestor| {
            let newest_first = self.runs_of(ancestor).rev().filter(|other| other.is_full);
            let found =
                newest_first.take_while(|other| !other.has_succeeded()).find(|other| match other.origin {
                    Origin::Push if command(run).is_some() => other.queued_at < run.queued_at,
                    Origin::Push => {
                        push(other) <= push(run)
                            || other.queued_at < run.queued_at
                                && other.commit == run.commit
                                && run.origin == Origin::Trigger
                    }
                    Origin::Trigger => other.exists && !other.state.is_final(),
                    _ => command(run).is_some() && command(other) == command(run),
                });
            found.map(|other| other.id)
        })
    }

    pub fn may_plan(&self, outside: &Outside, workspace: Workspace, head: Commit) -> bool {
        let pull = outside.forge.pull_requests.iter().find(|pull| pull.heads.contains(&head)).unwrap();
        let is_trusted = match pull.author {
            Author::Member => true,
            Author::Fork => false,
            Author::Dependabot | Author::Renovate => !outside.settings.has(Feature::DistrustBots),
        };
        is_trusted || self.approved.contains(&(workspace, head))
    }

    /// Checks the code that was executed, and the texts that were sent to the forge.
    pub fn check_effects(&mut self, outside: &mut Outside) -> Verdict {
        for (run, credentials) in std::mem::take(&mut outside.executed) {
            let (workspace, commit) = outside.checkouts[&run];
            let head = outside.repository.get(commit).proposal;
            require(
                head.is_none_or(|head| self.may_plan(outside, workspace, head)),
                "untrusted code ran unapproved",
            )?;
            let expected = if head.is_some() { WEAK_CREDENTIALS } else { FULL_CREDENTIALS };
            require(credentials == expected, &format!("{run} got {credentials:?} instead of {expected:?}"))?;
        }
        self.counts.insert("failed forge requests", outside.forge.failed_requests);
        for text in outside.forge.received.drain(..) {
            require(!text.contains(SECRET), &format!("a secret reached the forge: {text}"))?;
            if text.contains("t.keyed") {
                self.count("comments with a masked key");
            }
        }
        Ok(())
    }
}
