//! Loads the snapshots for [`lifecycle::readiness`]. The number of queries does not depend on the number of runs.

use std::collections::{BTreeSet, HashMap};

use authz::Principal;
use futures::future::BoxFuture;
use lifecycle::access::Action;
use lifecycle::approvals::Confirmation;
use lifecycle::consent::AutoApplySettings;
use lifecycle::id::{ConfigurationVersionId, RunId, StateVersionId, WorkspaceId};
use lifecycle::queue::Entry;
use lifecycle::readiness::{
    self, AgentWait, Blocker, CommitSnapshot, Lock, PlanSnapshot, Readiness, Relations, Removal, Review,
    RunSnapshot, Settings, Upload, WorkspaceSnapshot,
};
use lifecycle::{Consent, State, gate};
use store::{ConfigurationVersion, Origin, PlanSummary, Run, Verdict, Waiver, Workspace};
use watcher_rules::Cursor;

use super::order::{Planned, is_held};
use crate::Engine;
use crate::context::Context;
use crate::readiness::stamp_changes::Lookups;

/// A run to examine.
#[derive(Clone, Copy)]
pub(crate) struct Subject<'a> {
    pub(crate) workspace: &'a Workspace,
    pub(crate) entry: Entry,
    /// `None` if the record is damaged or was not read.
    pub(crate) run: Option<&'a Run>,
    /// The plan to find confirmation reasons for, which may not be recorded yet.
    pub(crate) plan: Option<&'a PlanSummary>,
}

impl Subject<'_> {
    /// Whether the other runs of the workspace can block it, or take its place.
    fn needs_queue(&self) -> bool {
        self.entry.state.has_waiting_plan()
            || self.entry.state == State::Pending && !self.entry.bypasses_queue
    }

    /// Whether the baseline or the position in the repository can matter.
    fn needs_history(&self) -> bool {
        let has_commit =
            |run: &Run| !run.facts.plan_only && (run.options.commit.is_some() || run.facts.fetches);
        self.plan.is_some() || self.entry.state.has_waiting_plan() || self.run.is_some_and(has_commit)
    }

    /// The configuration version that names the run's commit or uploader, if that matters.
    fn configuration(&self) -> Option<ConfigurationVersionId> {
        let run = self.run.filter(|run| run.options.commit.is_none() && self.needs_history())?;
        run.configuration_version.filter(|_| self.plan.is_some() || run.facts.fetches)
    }
}

/// The records that a batch of subjects refers to.
#[derive(Default)]
struct Batch {
    workspaces: HashMap<WorkspaceId, WorkspaceSnapshot>,
    states: HashMap<WorkspaceId, Option<StateVersionId>>,
    configurations: HashMap<ConfigurationVersionId, ConfigurationVersion>,
    verdicts: HashMap<ConfigurationVersionId, Verdict>,
    /// The sequence number of each workspace's newest push.
    pushes: HashMap<WorkspaceId, i64>,
}

impl Batch {
    /// The commit of a run that was not pinned to one.
    fn fetched_commit(&self, subject: &Subject<'_>) -> Option<&str> {
        Some(&self.configurations.get(&subject.configuration()?)?.commit.as_ref()?.sha)
    }
}

impl Engine {
    /// Returns what each run waits for. The messages name only workspaces that `caller` may read.
    pub fn readiness<'a>(
        &'a self,
        caller: Principal<'a>,
        runs: &'a [(&'a Run, &'a Workspace)],
    ) -> BoxFuture<'a, Result<Vec<Readiness>, store::Error>> {
        Box::pin(self.context.readiness_of_all(runs, Some(caller)))
    }
}

impl Context {
    /// Returns what each run waits for. A finished run costs no query.
    async fn readiness_of_all(
        &self,
        runs: &[(&Run, &Workspace)],
        viewer: Option<Principal<'_>>,
    ) -> Result<Vec<Readiness>, store::Error> {
        let unfinished = runs.iter().filter(|(run, _)| !run.state.is_final());
        let subjects: Vec<_> = unfinished
            .map(|(run, workspace)| {
                let plan = run.plan.as_ref().filter(|_| run.state.has_waiting_plan());
                Subject { workspace, entry: run.entry(), run: Some(run), plan }
            })
            .collect();
        let mut found = self.examine(&subjects, None, viewer).await?.into_iter();
        let next = |(run, _): &(&Run, _)| if run.state.is_final() { None } else { found.next() };
        Ok(runs.iter().map(next).map(Option::unwrap_or_default).collect())
    }

    pub(crate) async fn readiness_of(
        &self,
        run: &Run,
        workspace: &Workspace,
    ) -> Result<Readiness, store::Error> {
        Ok(self.readiness_of_all(&[(run, workspace)], None).await?.pop().unwrap_or_default())
    }

    /// Whether a run that is not executing may not take a slot.
    pub(crate) async fn is_blocked(&self, run: &Run) -> Result<bool, store::Error> {
        if run.state.execution().is_some() {
            return Ok(false);
        }
        let workspace = self.store.workspace(run.workspace).await?;
        Ok(!self.readiness_of(run, &workspace).await?.may_take_slot())
    }

    /// Like [`Self::readiness_of_all`], for callers that have not read the workspaces.
    pub(crate) async fn readiness_by_run(
        &self,
        runs: &HashMap<RunId, Run>,
    ) -> Result<HashMap<RunId, Readiness>, store::Error> {
        let unfinished = || runs.values().filter(|run| !run.state.is_final());
        let ids = distinct(unfinished().map(|run| run.workspace));
        if ids.is_empty() {
            return Ok(HashMap::new());
        }
        let workspaces = self.store.workspaces_with(&ids).await?;
        let pairs: Vec<_> =
            unfinished().filter_map(|run| Some((run, workspaces.get(&run.workspace)?))).collect();
        Ok(pairs.iter().map(|(run, _)| run.id).zip(self.readiness_of_all(&pairs, None).await?).collect())
    }

    /// Returns the blockers and endings of a workspace's whole queue. Only plans with some consent are examined.
    pub(crate) async fn readiness_of_queue(
        &self,
        workspace: &Workspace,
        queue: &[Entry],
        runs: &HashMap<RunId, Run>,
    ) -> Result<Vec<Readiness>, store::Error> {
        // A run that has changed meanwhile causes another pass.
        let subject = |entry: &Entry| {
            let run = runs.get(&entry.run).filter(|run| run.state == entry.state);
            Subject {
                workspace,
                entry: *entry,
                run,
                plan: run.filter(|run| has_consent(run)).and_then(|run| run.plan.as_ref()),
            }
        };
        self.examine(&queue.iter().map(subject).collect::<Vec<_>>(), Some(queue), None).await
    }

    /// What would block a run that joined the workspace's queue now.
    pub(crate) async fn blockers_of_new_run(
        &self,
        workspace: &Workspace,
    ) -> Result<Vec<Blocker>, store::Error> {
        let queue = self.store.queue(workspace.id).await?;
        Ok(readiness::of_new_run(&WorkspaceSnapshot { queue, ..self.workspace_snapshot(workspace) }))
    }

    /// `queue` is given if all subjects are in one workspace, whose queue the caller has read. `viewer` is the user who
    /// will see the messages, if any.
    pub(crate) fn examine<'a>(
        &'a self,
        subjects: &'a [Subject<'a>],
        queue: Option<&'a [Entry]>,
        viewer: Option<Principal<'a>>,
    ) -> BoxFuture<'a, Result<Vec<Readiness>, store::Error>> {
        Box::pin(async move {
            let mut batch = Batch::default();
            for Subject { workspace, .. } in subjects {
                batch.workspaces.entry(workspace.id).or_insert_with(|| WorkspaceSnapshot {
                    queue: queue.unwrap_or_default().to_vec(),
                    ..self.workspace_snapshot(workspace)
                });
            }
            if queue.is_none() {
                for waiting in self.store.queues(&workspaces_of(subjects, Subject::needs_queue)).await? {
                    batch.workspaces.entry(waiting.workspace).or_default().queue.push(waiting.entry);
                }
            }
            self.load_history(subjects, &mut batch).await?;
            self.load_settings(subjects, &mut batch).await?;
            self.load_configurations(subjects, &mut batch).await?;
            let mut relations = self.load_relations(subjects, &batch, viewer).await?;
            let absent = WorkspaceSnapshot::default();
            let mut lookups = Lookups::default();
            let mut examined = Vec::with_capacity(subjects.len());
            for subject in subjects {
                let workspace = batch.workspaces.get(&subject.workspace.id).unwrap_or(&absent);
                let mut run = self.run_snapshot(subject, workspace, &batch);
                run.relations = relations.remove(&subject.entry.run).unwrap_or_default();
                self.load_conditions(subject, &mut run, &mut lookups).await?;
                examined.push(readiness::of(workspace, &run));
            }
            Ok(examined)
        })
    }

    /// Adds what binds the run's apply: its rules and freezes, its stamp, and the state of its repository.
    async fn load_conditions(
        &self,
        &Subject { run, workspace, plan, .. }: &Subject<'_>,
        snapshot: &mut RunSnapshot,
        lookups: &mut Lookups,
    ) -> Result<(), store::Error> {
        let Some(run) = run else { return Ok(()) };
        snapshot.controls = self.controls(run, workspace, plan).await?;
        if let Some(plan) = plan.or(run.plan.as_ref().filter(|_| run.state.has_waiting_plan())) {
            snapshot.stamp = Box::pin(self.stamp_changes(run, workspace, plan, lookups)).await?;
            snapshot.lapsed_override = Box::pin(self.lapsed_override(run, workspace)).await?;
            let repositories = self.repositories_of_run(run, workspace).await?;
            snapshot.is_repository_unreachable = repositories.iter().any(|live| live.fetches.is_failing());
        }
        Ok(())
    }

    /// The parts of a snapshot that need no query.
    fn workspace_snapshot(&self, workspace: &Workspace) -> WorkspaceSnapshot {
        let may_decide =
            |user: &String| self.access(Principal::parse(user), workspace).allows(Action::Discard);
        WorkspaceSnapshot {
            lock: workspace.lock.clone().map(|lock| Lock {
                by: lock.by,
                since: lock.at,
                reason: lock.reason,
            }),
            conflict: workspace.hold_reason().map(str::to_owned),
            removal: workspace
                .removed_at
                .map(|at| Removal { at, has_approver: self.config().users.keys().any(may_decide) }),
            low_space: self.capacity.disk.low_space(),
            is_recording_push: self.repositories.is_recording_wide_push(workspace.id),
            ..WorkspaceSnapshot::default()
        }
    }

    async fn load_history(&self, subjects: &[Subject<'_>], batch: &mut Batch) -> Result<(), store::Error> {
        let ids = workspaces_of(subjects, Subject::needs_history);
        for (id, state, baseline, cursor) in self.store.baselines_with::<Cursor>(&ids).await? {
            let snapshot = batch.workspaces.entry(id).or_default();
            (snapshot.baseline, snapshot.tracking) = (baseline, self.tracking(id, cursor).await?);
            batch.states.insert(id, state);
        }
        let is_unplaced = |run: &Run| {
            run.options.commit.as_ref().is_none_or(|commit| commit.revision.is_none() || commit.was_outdated)
        };
        let without_revision = workspaces_of(subjects, |one| one.run.is_some_and(is_unplaced));
        let newest = without_revision.iter().filter_map(|id| batch.workspaces.get(id)?.tracking.newest_run);
        let newest = self.store.runs_with(&newest.collect::<Vec<_>>()).await?;
        batch.pushes = newest.values().map(|run| (run.workspace, run.seq)).collect();
        Ok(())
    }

    async fn load_settings(&self, subjects: &[Subject<'_>], batch: &mut Batch) -> Result<(), store::Error> {
        let planned: Vec<_> =
            subjects.iter().filter(|one| one.plan.is_some()).map(|one| one.workspace).collect();
        for (id, reasons) in
            self.store.pause_reasons(&workspaces_of(subjects, |one| one.plan.is_some())).await?
        {
            batch.workspaces.entry(id).or_default().pause = reasons;
        }
        for (id, settings) in self.settings.public(&planned).await? {
            batch.workspaces.entry(id).or_default().settings = Settings {
                auto_apply: AutoApplySettings {
                    user_runs: settings.auto_apply,
                    triggered_runs: settings.auto_apply_run_trigger,
                },
                requires_review: settings.auto_apply_reviewed,
                deletable: settings.command_options.auto_apply_deletes.unwrap_or_default(),
                confirms_first_plan: settings.command_options.confirm_first_plan,
            };
        }
        Ok(())
    }

    async fn load_configurations(
        &self,
        subjects: &[Subject<'_>],
        batch: &mut Batch,
    ) -> Result<(), store::Error> {
        let all = distinct(subjects.iter().filter_map(Subject::configuration));
        let reusing = subjects.iter().filter(|one| one.run.is_some_and(|run| run.facts.reuses_upload));
        let uploads = distinct(reusing.filter_map(Subject::configuration));
        for ids in all.chunks(500) {
            batch.configurations.extend(self.store.configuration_versions_with(ids).await?);
        }
        for ids in uploads.chunks(500) {
            batch.verdicts.extend(self.store.configuration_verdicts(ids).await?);
        }
        Ok(())
    }

    async fn load_relations(
        &self,
        subjects: &[Subject<'_>],
        batch: &Batch,
        viewer: Option<Principal<'_>>,
    ) -> Result<HashMap<RunId, Relations>, store::Error> {
        let is_ordered = |entry: &Entry| entry.state == State::Pending && entry.is_ordered;
        let mut pending: HashMap<_, _> = subjects
            .iter()
            .filter(|one| {
                is_ordered(&one.entry)
                    || one.entry.state.is_apply_queued() && one.run.is_some_and(|run| run.ordered().is_undo())
            })
            .filter_map(|one| Some((one.entry.run, one.run?)))
            .collect();
        // The pairs of a pending run and the first run of its queue, which may be held.
        let behind = subjects.iter().filter(|one| one.entry.state == State::Pending).filter_map(|one| {
            let first =
                batch.workspaces.get(&one.workspace.id)?.queue.iter().find(|entry| !entry.bypasses_queue)?;
            (is_ordered(first) && first.run != one.entry.run).then_some((one.entry.run, first.run))
        });
        let behind: Vec<_> = behind.collect();
        let unread =
            distinct(behind.iter().map(|(_, first)| *first).filter(|first| !pending.contains_key(first)));
        let unread = self.store.runs_with(&unread).await?;
        pending.extend(unread.values().map(|run| (run.id, run)));
        let planned = subjects.iter().filter_map(|subject| {
            let run = subject.run.filter(|run| !run.facts.plan_only)?;
            let plan = subject.plan.or(run.plan.as_ref().filter(|_| run.state.has_waiting_plan()))?;
            let pause = &batch.workspaces.get(&subject.workspace.id)?.pause;
            Some(Planned { run, plan, pause, needs_reasons: subject.plan.is_some() })
        });
        let (pending, planned): (Vec<_>, Vec<_>) = (pending.into_values().collect(), planned.collect());
        let mut relations = self.relations(&pending, &planned, viewer).await?;
        let config = self.config();
        let unmatched = subjects
            .iter()
            .filter(|one| is_ordered(&one.entry) && one.workspace.origin == Origin::ConfigFile);
        let unmatched =
            unmatched.map(|one| (one.entry.run, config.unmatched_dependencies(&one.workspace.name)));
        let mut unmatched: HashMap<_, _> = unmatched.filter(|(_, entries)| !entries.is_empty()).collect();
        for released in self.waived(&Vec::from_iter(unmatched.keys().copied()), Waiver::Order).await? {
            unmatched.remove(&released);
        }
        for (run, entries) in unmatched {
            relations.entry(run).or_default().unmatched = entries.to_vec();
        }
        for (run, first) in behind {
            if relations.get(&first).is_some_and(is_held) {
                relations.entry(run).or_default().held_ahead = Some(first);
            }
        }
        Ok(relations)
    }

    fn run_snapshot(
        &self,
        subject: &Subject<'_>,
        workspace: &WorkspaceSnapshot,
        batch: &Batch,
    ) -> RunSnapshot {
        let Some(run) = subject.run else { return RunSnapshot::new(subject.entry) };
        let pinned = run.options.commit.as_deref();
        let key = run.pinned_key().or_else(|| batch.fetched_commit(subject));
        let is_outdated = |current: &Option<_>| {
            gate::is_outdated(run.id, run.planned_on(*current), *current, &workspace.baseline)
        };
        let mut approvals = subject.plan.map_or(run.approvals(), |plan| &plan.approvals).clone();
        // Releases up to format 4 recorded only the name.
        let unrecorded = run.confirmed_by.clone().filter(|by| !approvals.is_confirmed_by(by));
        approvals.confirmations.extend(unrecorded.map(|by| Confirmation { by, ..Confirmation::default() }));
        self.without_lapsed_overrides(&mut approvals, subject.workspace);
        RunSnapshot {
            facts: run.facts,
            origin: run.origin(),
            is_repeat: run.options.repeats.is_some(),
            short_lived: run.options.repeats.as_ref().map_or(0, |repeats| repeats.short_lived),
            created_at: run.created_at,
            is_partial: run.is_partial(),
            has_own_lock: subject.workspace.lock.is_some() && subject.workspace.lock_for(run).is_none(),
            is_of_deleted_root: run.options.deleted_in.is_some(),
            slots: Some(self.capacity.slots.borrow().usage_for(run.id)),
            stall: run.stall.as_deref().cloned(),
            agent: run.options.agent_pool.as_ref().map(|pool| AgentWait {
                pool: pool.name.clone(),
                note: self.capacity.board.notes().get(&pool.id).and_then(|notes| notes.get(&run.id).cloned()),
                ahead: self.capacity.board.place(run.id).map_or(0, |(ahead, _)| ahead),
            }),
            commit: key.map(|key| CommitSnapshot {
                key: key.to_owned(),
                pinned: pinned.map(|commit| commit.sha.clone()),
                arrival: run.revision().map(|revision| revision.arrival),
                was_outdated: pinned.is_some_and(|commit| commit.was_outdated),
                precedes_newest_push: batch.pushes.get(&run.workspace).is_some_and(|seq| *seq > run.seq),
            }),
            is_outdated: batch.states.get(&run.workspace).is_some_and(is_outdated),
            plan: subject.plan.map(|plan| self.plan_snapshot(run, subject.workspace, plan, batch)),
            approvals,
            plan_age: run.plan_age(self.now()),
            ..RunSnapshot::new(subject.entry)
        }
    }

    fn plan_snapshot(
        &self,
        run: &Run,
        workspace: &Workspace,
        plan: &PlanSummary,
        batch: &Batch,
    ) -> PlanSnapshot {
        let may_apply = |user: &String| self.access(Principal::parse(user), workspace).allows(Action::Apply);
        // What a user did before a suspension or a revocation may have been done with a stolen token.
        let vouches =
            |user: &String, since| may_apply(user) && !self.authorizer().was_distrusted_since(user, since);
        let upload = |id| match batch.verdicts.get(&id) {
            Some(Verdict::Accepted) => Upload::Accepted,
            Some(Verdict::Rejected) => Upload::Rejected,
            None => {
                let is_vouched_for = |version: &store::ConfigurationVersion| {
                    version.created_by.as_ref().is_some_and(|user| vouches(user, version.created_at))
                };
                Upload::Undecided {
                    uploader_may_apply: batch.configurations.get(&id).is_some_and(is_vouched_for),
                }
            }
        };
        // A queued apply still names the user who released it, after a withdrawal has removed their confirmation.
        let unrecorded = run.confirmed_by.clone().filter(|by| !plan.approvals.is_confirmed_by(by));
        PlanSnapshot {
            basis: plan.basis.as_deref().cloned(),
            profile: run.profile(plan.basis.as_deref()),
            facts: plan.facts.clone(),
            review: plan.reviewed.as_ref().map(|one| Review {
                number: one.pull_request.number,
                matches: one.matches(),
                refresh: one.refresh,
            }),
            creator_may_apply: may_apply(&run.created_by),
            creator_was_distrusted: self.authorizer().was_distrusted_since(&run.created_by, run.created_at),
            former_approvers: plan
                .approvals
                .confirmations
                .iter()
                .map(|one| one.by.clone())
                .filter(|by| !may_apply(by))
                .chain(unrecorded.filter(|by| !vouches(by, run.created_at)))
                .collect(),
            upload: run.configuration_version.filter(|_| run.facts.reuses_upload).map(upload),
        }
    }
}

/// Whether the run's plan waits, and is confirmed or may be auto-applied.
pub(crate) fn has_consent(run: &Run) -> bool {
    let is_given = run.facts.consent != Consent::None || !run.approvals().confirmations.is_empty();
    run.state.is_apply_queued() || run.state.waits_for_person() && is_given
}

fn workspaces_of<'a>(subjects: &[Subject<'a>], wanted: impl Fn(&Subject<'a>) -> bool) -> Vec<WorkspaceId> {
    distinct(subjects.iter().filter(|subject| wanted(subject)).map(|subject| subject.workspace.id))
}

fn distinct<T: Ord>(items: impl Iterator<Item = T>) -> Vec<T> {
    items.collect::<BTreeSet<_>>().into_iter().collect()
}
