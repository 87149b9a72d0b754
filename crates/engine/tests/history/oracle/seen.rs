//! What a user sees of each run, in any workspace.

use std::collections::BTreeSet;

use jiff::Timestamp;
use lifecycle::id::{ChangeId, RunId};
use lifecycle::{Consent, RunCause, State, Work};
use store::{Actor, JournalEntry, Run};

use super::facts::{Oracle, Verdict};
use crate::settings::{Feature, Link, Workspace};
use crate::simulation::controls::Person;
use crate::simulation::outside::Outside;
use crate::simulation::repository::Commit;
use crate::switches::Switch;

#[derive(Debug, Clone)]
pub struct SeenRun {
    pub id: RunId,
    pub workspace: Workspace,
    pub cause: RunCause,
    pub change: Option<ChangeId>,
    pub is_destroy: bool,
    /// Whether the daemon may apply it without a confirmation.
    pub has_consent: bool,
    /// The commit that it was queued for.
    pub pinned: Option<Commit>,
    /// For a destroy that discovery has queued, the commit that deleted the root.
    pub deleted_in: Option<Commit>,
    pub creator: Option<Person>,
    pub queued_at: Timestamp,
    /// When it left the queue, and when its policies were checked.
    pub started_at: Option<Timestamp>,
    pub checked_at: Option<Timestamp>,
    /// Whether the journal has reached its first entry. Concurrent writes need not commit in the order of their timestamps.
    pub is_recorded: bool,
    pub state: State,
    /// Whether a user ended it.
    pub is_stopped: bool,
    /// Whether a user said no to its changes.
    pub is_refused: bool,
    pub is_plan_only: bool,
    pub is_repair: bool,
    /// Whether it has targets or variables.
    pub has_options: bool,
    /// The run that it takes back.
    pub undoes: Option<RunId>,
    /// The features that have acted on it.
    pub switches: BTreeSet<Switch>,
}

impl SeenRun {
    /// Whether its code has succeeded.
    pub const fn has_succeeded(&self) -> bool {
        matches!(self.state, State::Applied | State::NoChanges) && !self.is_repair
    }

    /// Whether it would apply the code that it was queued for, as opposed to earlier code or none.
    pub const fn applies_its_code(&self) -> bool {
        self.undoes.is_none() && !(self.is_plan_only || self.is_destroy || self.is_repair)
    }

    pub const fn is_plain(&self) -> bool {
        self.applies_its_code() && !self.has_options
    }

    pub fn is_queued_undo(&self) -> bool {
        self.cause == RunCause::Undo && self.state == State::Applying(Work::Queued)
    }

    /// Whether it has a plan to apply, and Terraform has not started on it.
    pub fn has_waiting_plan(&self) -> bool {
        self.state.waits_for_person() || self.state == State::Applying(Work::Queued)
    }
}

impl Oracle {
    pub fn seen(&self, id: RunId) -> &SeenRun {
        self.seen.iter().find(|run| run.id == id).unwrap()
    }

    pub fn seen_in(&self, workspace: Workspace) -> impl DoubleEndedIterator<Item = &SeenRun> {
        self.seen.iter().filter(move |run| run.workspace == workspace)
    }

    pub fn unfinished(&self) -> impl Iterator<Item = &SeenRun> {
        self.seen.iter().filter(|run| !run.state.is_final())
    }

    pub fn see_run(&mut self, outside: &Outside, workspace: Workspace, run: &Run) {
        let (settings, facts) = (&outside.settings, run.facts);
        let pinned = run.options.commit.as_ref().map(|commit| Commit::parse(&commit.sha));
        let is_explicit = !workspace.is_discovered();
        let has_parents = is_explicit && !settings.parents(workspace).is_empty();
        let has_consent = facts.consent != Consent::None;
        let switches = [
            (Switch::Agents, facts.on_agent),
            (Switch::Pushes, pinned.is_some_and(|commit| outside.repository.get(commit).proposal.is_none())),
            (
                Switch::PullRequests,
                facts.cause == RunCause::PullRequest
                    || pinned.is_some_and(|commit| outside.forge.merged_as(commit).is_some()),
            ),
            (
                Switch::AutoApply,
                has_consent && (!is_explicit || settings.workspaces[&workspace].mode.auto_applies()),
            ),
            (Switch::AutoApplyReviewed, has_consent && is_explicit && settings.needs_review(workspace)),
            (Switch::Supersede, settings.has(Feature::Supersede) && pinned.is_some()),
            (Switch::Order, has_parents && facts.cause.is_ordered()),
            (Switch::Triggers, has_parents && settings.link == Link::Triggers),
            (Switch::Schedules, facts.cause == RunCause::Schedule),
            (Switch::Discovery, !is_explicit),
            (
                Switch::Undo,
                facts.cause == RunCause::Undo
                    || self.seen_in(workspace).any(|other| other.cause == RunCause::Undo),
            ),
            (Switch::Drift, facts.cause == RunCause::DriftCheck),
        ];
        // A drift check plans what the last successful run has applied.
        if facts.cause == RunCause::DriftCheck {
            let checked = self.seen.iter_mut().rfind(|one| one.workspace == workspace && one.has_succeeded());
            checked.into_iter().for_each(|one| one.switches.extend([Switch::Drift]));
        }
        self.seen.push(SeenRun {
            id: run.id,
            workspace,
            cause: facts.cause,
            change: run.options.change,
            is_destroy: facts.destroy,
            has_consent,
            pinned,
            deleted_in: run
                .options
                .message
                .split_once(" was deleted in ")
                .map(|(_, hash)| Commit::parse(&hash[..10])),
            creator: Person::ALL.into_iter().find(|person| person.name() == run.created_by),
            queued_at: run.created_at,
            started_at: None,
            checked_at: None,
            is_recorded: false,
            state: State::Pending,
            is_stopped: false,
            is_refused: false,
            is_plan_only: facts.plan_only,
            is_repair: run.options.state_edit.is_some(),
            has_options: !(run.options.plan.target_addrs.is_empty() && run.options.variable_names.is_empty()),
            undoes: run.options.undoes.as_ref().map(|undone| undone.run),
            switches: switches.into_iter().filter_map(|(switch, acts)| acts.then_some(switch)).collect(),
        });
    }

    pub fn see_transition(&mut self, outside: &Outside, entry: &JournalEntry) -> Verdict {
        self.journal_position = entry.seq;
        // The runs of a proposed workspace are deleted with it.
        let Some(run) = self.seen.iter_mut().find(|run| run.id == entry.run) else { return Ok(()) };
        (run.state, run.is_recorded) = (entry.to, true);
        if entry.from == Some(State::Pending) {
            run.started_at = Some(entry.at);
        }
        if matches!(entry.from, Some(State::PolicyCheck(_))) {
            run.checked_at = Some(entry.at);
        }
        let stops = matches!(entry.by, Actor::User(_))
            && entry.from.is_some()
            && (entry.to.is_final() || entry.to.execution().is_some());
        let is_displaced = entry.why.as_ref().is_some_and(|why| why.ends_with(" goes first"));
        let is_refusal = stops && !(run.is_stopped || is_displaced) && run.applies_its_code();
        let stopper = Person::ALL.into_iter().find(|one| is_refusal && entry.by.user() == Some(one.name()));
        run.is_refused |= is_refusal;
        run.is_stopped |= stops;
        if run.workspace.is_discovered() && entry.to.execution().is_none() {
            let (SeenRun { id, workspace, cause, pinned, .. }, why) =
                (&*run, entry.why.as_deref().unwrap_or_default());
            self.trace.push(format!("  {id} {workspace:?} {cause:?} {pinned:?}: {:?} {why}", entry.to));
        }
        run.switches.extend(conditions(outside, run, entry.at));
        let run = run.clone();
        self.track_taints(outside, entry, stopper);
        if run.has_succeeded() && entry.from != Some(entry.to) {
            self.pauses.settle(outside, &run);
        }
        if entry.from == Some(State::Applying(Work::Queued)) && entry.to.execution().is_some() {
            self.check_taints(outside, &run)?;
            self.check_unseen(outside, &run)?;
            self.pauses.check_launch(outside, &run)?;
            super::settings::check(outside, &run, entry.at)?;
            if Person::ALL.into_iter().any(|one| outside.is_approved_by_review(&run, one)) {
                self.count("applies of plans that a review has approved");
            }
            return self.check_launch(outside, &run, entry.at);
        }
        Ok(())
    }

    /// Notes the conditions that the unfinished runs are exposed to, and a feature that acts on all of them.
    pub fn expose_runs(&mut self, outside: &Outside, acting: Option<Switch>, at: Timestamp) {
        for run in self.seen.iter_mut().filter(|run| !run.state.is_final()) {
            run.switches.extend(conditions(outside, run, at).chain(acting));
        }
    }
}

fn conditions(outside: &Outside, run: &SeenRun, at: Timestamp) -> impl Iterator<Item = Switch> + use<> {
    let Outside { settings, forge, failing, slow, .. } = outside;
    let has_failed = matches!(run.state, State::PlanErrored(_) | State::ApplyErrored);
    let conditions = [
        (Switch::Rules, run.has_waiting_plan() && settings.controls.rule.is_some()),
        (Switch::Freezes, run.has_waiting_plan() && !settings.controls.freezes(at).is_empty()),
        (Switch::Policies, matches!(run.state, State::PolicyCheck(_))),
        (Switch::ForgeFaults, forge.outage.is_some()),
        (
            Switch::CommandFaults,
            has_failed || failing.iter().chain(slow).any(|(one, _)| *one == run.workspace),
        ),
    ];
    conditions.into_iter().filter_map(|(switch, holds)| holds.then_some(switch))
}
