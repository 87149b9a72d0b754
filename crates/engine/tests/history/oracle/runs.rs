//! Judges each transition of a run, and the code that it executed.

use lifecycle::{State, Work};
use store::{Actor, JournalEntry, Run};

use super::facts::{Batch, Oracle, Origin, Request, RunFacts, Verdict, require};
use crate::settings::{FULL_CREDENTIALS, Feature, Kind, Link, SECRET, WEAK_CREDENTIALS, Workspace};
use crate::simulation::outside::{Checkout, Outside};
use crate::simulation::repository::Commit;

impl Oracle {
    pub fn add_run(&mut self, outside: &mut Outside, workspace: Workspace, run: &Run) -> Verdict {
        let undone = run.options.undoes.as_deref();
        undone
            .filter(|_| {
                !self.runs.iter().any(|other| {
                    other.is_undo
                        && self.seen(other.id).change == run.options.change
                        && other.workspace == workspace
                })
            })
            .map_or(Ok(()), |undone| self.check_restored(undone))?;
        let of_undo = undone.map(|undone| Request { retries: Some(undone.restores), ..Request::default() });
        let request = of_undo.or(self.requests.get(&run.id).copied());
        let original = request.and_then(|request| request.retries).map(|id| self.run(id));
        let (origin, name) = match (request, original) {
            (_, Some(_)) => (Origin::Retry, "runs: retries"),
            (Some(_), _) => (Origin::User, "runs of users"),
            _ if run.options.message.starts_with("Scheduled by") => (Origin::Schedule, "runs of schedules"),
            _ if run.options.message.starts_with("Drift check") => (Origin::DriftCheck, "runs: drift checks"),
            _ if run.facts.cause == lifecycle::RunCause::WorkingTree => {
                (Origin::WorkingTree, "runs of working trees")
            }
            _ if run.facts.plan_only => (Origin::PullRequest, "runs of pull requests"),
            _ if run.options.triggered_by.is_some() => (Origin::Trigger, "runs of triggers"),
            _ => (Origin::Push, "runs of pushes"),
        };
        self.count(name);
        let block = &outside.settings.workspaces[&workspace];
        let kind = match origin {
            Origin::User | Origin::Retry => request.unwrap().kind,
            Origin::Schedule => block.schedule.ok_or("a run has no schedule")?.1,
            Origin::DriftCheck | Origin::PullRequest | Origin::WorkingTree => Kind::PlanOnly,
            Origin::Push | Origin::Trigger => Kind::Normal,
        };
        let has_options =
            (run.facts.plan_only, run.facts.destroy) == (kind == Kind::PlanOnly, kind == Kind::Destroy);
        require(has_options, &format!("{} has other options than were asked for", run.id))?;
        let is_triggered_by_destroy = run.options.triggered_by.is_some_and(|by| {
            outside.ledger.runs.get(&by.run).is_some_and(|record| record.kind == Kind::Destroy)
        });
        require(!is_triggered_by_destroy, &format!("{} was triggered by a destroy", run.id))?;
        let batch = match origin {
            Origin::Schedule => block.schedule.map(|(at, _)| Batch::Schedule(at)),
            _ => request.and_then(|request| request.command).map(Batch::Command),
        };
        let is_confirmed =
            kind == Kind::ConfirmedInAdvance || request.is_some_and(|one| one.confirms_destroy);
        self.confirmed_in_advance.extend(is_confirmed.then_some(run.id));
        let record = outside.ledger.run(run.id);
        (record.kind, record.is_confirmed_in_advance) = (kind, is_confirmed);
        let repeated = run.options.triggered_by.filter(|by| by.workspace == run.workspace);
        let is_of_push = origin == Origin::Push || repeated.is_some_and(|by| self.run(by.run).is_of_push);
        record.was_queued_with_auto_apply = outside.settings.may_auto_apply(workspace, is_of_push);
        let pinned =
            run.options.commit.as_ref().map(|commit| {
                Commit::parse(commit.merge.as_ref().map_or(&commit.sha, |merge| &merge.commit))
            });
        let commit = original.map_or(pinned, |original| original.commit);
        self.runs.push(RunFacts {
            id: run.id,
            workspace,
            origin,
            is_of_push,
            kind,
            batch,
            is_undo: undone.is_some(),
            undo: run.options.change.filter(|_| undone.is_some() && run.options.triggered_by.is_none()),
            source: block.source,
            is_renamed: block.is_renamed,
            commit,
            revision: commit.and_then(|commit| outside.revisions.find(workspace, commit)),
            state: State::Pending,
            exists: false,
            queued_at: run.created_at,
            started_at: None,
            ended_at: None,
            is_reported: !outside.settings.has(Feature::NoConnection),
        });
        Ok(())
    }

    pub fn observe(&mut self, outside: &Outside, entry: &JournalEntry) -> Verdict {
        let Some(run) = self.runs.iter_mut().find(|run| run.id == entry.run) else { return Ok(()) };
        let checkout = outside.checkouts.get(&run.id).and_then(|checkout| checkout.code.commit());
        (run.state, run.exists, run.commit) = (entry.to, true, run.commit.or(checkout));
        run.revision = run.revision.or_else(|| outside.revisions.find(run.workspace, run.commit?));
        if entry.to.is_final() {
            run.ended_at.get_or_insert(entry.at);
        } else if entry.to != State::Pending {
            // The daemon's own run takes the directory that the workspace has when it starts.
            let current = outside.settings.workspaces[&run.workspace].source;
            let is_own =
                matches!(run.origin, Origin::Push | Origin::Trigger | Origin::Schedule) && run.is_full();
            let has_same_origin = run.workspace != Workspace::Local
                && run.source.follows_stable == current.follows_stable
                || run.workspace == Workspace::Local && run.source.is_moved == current.is_moved;
            if run.started_at.is_none() && is_own && has_same_origin {
                run.source = current;
            }
            run.started_at.get_or_insert(entry.at);
        }
        let run @ RunFacts { id, workspace, origin, commit, state, .. } = *run;
        if state.execution().is_none() && !matches!(state, State::Planning(_)) {
            let why = entry.why.as_deref().unwrap_or_default();
            self.trace.push(format!("  {id} {workspace:?} {origin:?} {commit:?}: {state:?} {why}"));
        }
        require(checkout.is_none() || checkout == commit, "a run fetched another commit than its own")?;
        if origin == Origin::DriftCheck && entry.from.is_none() {
            let applied =
                self.last_success.get(&workspace).ok_or("a workspace without an apply is checked")?;
            self.checked.insert(id, *applied);
        }
        if run.kind == Kind::Repair {
            if state == State::Applied {
                self.count("applies of repairs");
            }
            return Ok(());
        }
        if !run.is_full() {
            self.canceled.extend((matches!(entry.by, Actor::User(_)) && entry.from.is_some()).then_some(id));
            return Ok(());
        }
        self.track_source(&run);
        self.track_resources(&run);
        self.track_inputs(outside, &run, entry);
        self.check_order(outside, &run, entry.from)?;
        if entry.from == Some(State::Pending) && state != State::Pending {
            self.triggered.remove(&workspace);
        }
        let is_rejected =
            matches!(entry.by, Actor::User(_)) && (state.is_final() || state.execution().is_some());
        if is_rejected {
            self.count("rejections");
        }
        self.judge(outside, &run, entry)
    }

    /// Judges a full run's new state, and notes its consequences.
    fn judge(&mut self, outside: &Outside, &run: &RunFacts, entry: &JournalEntry) -> Verdict {
        let RunFacts { id, workspace, origin, state, .. } = run;
        // The daemon cannot tell that the agent of a force-canceled apply never began it.
        let never_began = |other: &RunFacts| {
            other.state == State::Canceled(lifecycle::Stage::Apply)
                && outside.ledger.runs[&other.id].applied_in.is_none()
        };
        match state {
            State::Applying(Work::Queued) if !matches!(entry.from, Some(State::Applying(_))) => {
                self.check_apply(outside, &run, entry.at)?
            }
            // A plan that had started can still queue its apply.
            State::Applying(Work::Executing(_)) if entry.from == Some(State::Applying(Work::Queued)) => {
                require(!outside.settings.workspaces[&workspace].is_held, "a held run was applied")?;
                if run.is_undo {
                    self.count("applies of undos");
                    self.check_undo(outside, &run)?;
                }
            }
            State::Pending if self.obstacle(outside, &run).is_some() => {
                self.count("runs that waited for another workspace")
            }
            State::NeedsConfirmation | State::PolicyChecked => {
                if let Some(objection) = self.objection(outside, &run, entry.at) {
                    self.count(objection);
                } else if self.has_new_source(&run) {
                    self.count("withheld: changed source");
                }
            }
            State::Applied => {
                self.accept(&run);
                let settings = &outside.settings;
                let children =
                    settings.workspaces.keys().filter(|child| settings.parents(**child).contains(&workspace));
                let fires = settings.link == Link::Triggers && run.kind != Kind::Destroy;
                self.triggered.extend(children.filter(|_| fires));
            }
            State::NoChanges if self.confirmed_in_advance.contains(&id) => self.accept(&run),
            State::NoChanges
                if origin == Origin::Push
                    && outside.forge.pull_requests.iter().any(|pull| pull.merged.is_some()) =>
            {
                self.maybe_accepted.extend(run.revision)
            }
            State::PlanErrored(_) => self.count("failed plans"),
            State::ApplyErrored => {
                self.count("failed applies");
                self.accept(&run);
            }
            State::Discarded(_) if self.replanned.contains(&id) => {}
            State::Discarded(_)
                if entry.by == Actor::System
                    && entry.from.is_some_and(State::waits_for_person)
                    && self
                        .runs_of(workspace)
                        .any(|other| other.kind == Kind::Repair && other.state == State::Pending) =>
            {
                self.count("discarded plans that a repair went ahead of")
            }
            State::Discarded(_)
                if entry.by == Actor::System
                    && entry.from.is_some_and(State::waits_for_person)
                    && self.may_have_lost_consent(outside, id) =>
            {
                self.count("discarded plans whose consent had lapsed")
            }
            State::Discarded(_)
                if entry.by == Actor::System
                    && entry.from.is_some_and(State::waits_for_person)
                    && (outside.ledger.may_be_outdated(id, workspace)
                        || self.runs_of(workspace).any(never_began)) =>
            {
                self.count("discarded plans of older states")
            }
            State::Discarded(_)
                if entry.by == Actor::System
                    && entry.from.is_some_and(State::waits_for_person)
                    && self.may_have_outdated_inputs(outside, &run) =>
            {
                self.count("discarded plans of older outputs")
            }
            State::Discarded(_)
                if entry.by == Actor::System
                    && (origin == Origin::User
                        || origin == Origin::Retry && run.batch.is_some()
                        || run.kind == Kind::Destroy) =>
            {
                self.count("abandoned runs of commands and teardowns");
                require(self.may_be_abandoned(outside, &run), "a user's run or a destroy was discarded")?;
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

    fn track_source(&mut self, run: &RunFacts) {
        if run.has_succeeded() {
            self.last_success.insert(run.workspace, run.id);
        }
        if run.state == State::Applied && run.origin != Origin::Retry {
            self.sources.insert(run.workspace, [run.source].into());
        } else if run.has_succeeded()
            && let Some(known) = self.sources.get_mut(&run.workspace)
        {
            known.insert(run.source);
        }
    }

    fn accept(&mut self, run: &RunFacts) {
        if let Some(revision) = run.revision.filter(|_| run.kind != Kind::Destroy) {
            self.accepted.insert(run.workspace, revision);
        }
    }

    /// Checks the code that was executed, and the texts that were sent to the forge.
    pub fn check_effects(&mut self, outside: &mut Outside) -> Verdict {
        for (run, credentials) in std::mem::take(&mut outside.executed) {
            let Checkout { workspace, code, .. } = outside.checkouts[&run];
            if let Some(applied) = self.checked.get(&run) {
                let is_applied = outside.checkouts[applied].code == code;
                require(is_applied, "a drift check planned another configuration than the applied one")?;
            }
            let Some(commit) = code.commit() else { continue };
            let head = outside.repository.get(commit).proposal;
            require(
                head.is_none_or(|head| {
                    outside.repository.working_trees.contains(&head)
                        || self.may_plan(outside, workspace, head)
                }),
                "untrusted code ran unapproved",
            )?;
            // A pull request that deletes a root plans the destruction of merged code.
            let is_preview =
                self.seen.iter().any(|one| one.id == run && one.cause == lifecycle::RunCause::PullRequest);
            let expected = if head.is_some() || is_preview { WEAK_CREDENTIALS } else { FULL_CREDENTIALS };
            require(credentials == expected, &format!("{run} got {credentials:?} instead of {expected:?}"))?;
        }
        self.check_outdated_applies(outside)?;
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
