//! Collects the facts about a repository, and brings its records and plans in line with them.

use std::collections::{HashMap, HashSet};

use engine::repositories::Error;
use engine::repositories::Ranges;
use jiff::SignedDuration;
use lifecycle::State;
use lifecycle::id::{RunId, WorkspaceId};
use store::{Digest, Run, Tracked as _, Waiver};
use vcs_types::{Refs, StatusState};
use watcher_rules::{
    Dependencies, Failure, Followed, LastRead, Merge, Observed, PlanningWorkspace, Progress, PullRequest,
    Pushed, Retried,
};

use crate::pull_requests::PullRequests;
use crate::stamps::Stamps;
use crate::{dataflow, discover};

/// How long after a push an outdated plan waits for that push's run, so that it is repeated only once.
const APPLY_AWAITED: SignedDuration = SignedDuration::from_mins(15);

impl PullRequests<'_> {
    /// Returns the records to report. It needs no forge API. With `analyzes_new`, it also merges new heads, and returns the
    /// first error of git after all other pull requests have been handled.
    pub(crate) async fn reconcile(
        &self,
        analyzes_new: bool,
    ) -> Result<(Vec<PullRequest>, Vec<Pushed>), Error> {
        let (store, key) = (self.context.store(), &self.repository.key);
        let (ranges, last_read) = &mut *self.repository.live.pull_requests.lock().await;
        last_read.begin_pass();
        self.context.note_reviewers(self.repository).await?;
        // The pushes and roots of these refs have been recorded.
        let recording = self.repository.live.cursors.lock().await;
        let refs = self.repository.live.refs();
        drop(recording);
        let pushes = self.follow_pushes(ranges, last_read).await?;
        let retries: Vec<Retried> = store.tracked(key).await?;
        // Runs are read first. Whatever state a finished plan has seen, the facts below are at least as new.
        let mut pairs = Vec::new();
        for stored in self.all().await?.into_values() {
            pairs.push((self.follow_runs(stored.clone(), &pushes, ranges, last_read).await?, stored));
        }
        watcher_rules::relate_merges(pairs.iter_mut().map(|(record, _)| record), &pushes);
        pairs.sort_by_key(|(record, _)| record.merge != Merge::Unknown);
        let registry = self.context.repositories().registry().await?;
        let refs = refs.filter(|_| pairs.iter().any(|(record, _)| record.closed.is_none()));
        let workspaces = match &refs {
            Some(refs) => self.planning_workspaces(refs, &registry.dependencies, &pushes).await?,
            None => HashMap::new(),
        };
        let observed = Observed { workspaces, dependencies: &registry.dependencies, retries: &retries };
        let settings = self.trigger_settings(&observed);

        let (mut records, mut result, mut stamps) = (Vec::new(), Ok(()), Stamps::default());
        for (mut record, stored) in pairs {
            match refs.as_ref().filter(|_| record.closed.is_none()) {
                Some(_) if record.merge == Merge::Unknown && !analyzes_new => {}
                Some(refs) => result = result.and(self.decide(&mut record, refs, &observed, settings).await),
                None => record.mark_provisional(observed.dependencies),
            }
            if record.closed.is_none() {
                Box::pin(stamps.note(self, &mut record, analyzes_new)).await?;
                dataflow::note_triggers(self.context, &mut record, &registry).await?;
            }
            store.track((record != stored).then(|| record.saved(key)).into_iter().collect()).await?;
            let settled = self.carry_out(&record).await?;
            store.track((settled != record).then(|| settled.saved(key)).into_iter().collect()).await?;
            records.push(settled);
        }
        let is_undecided = |record: &&PullRequest| {
            record.closed.is_none() && (refs.is_none() || record.merge == Merge::Unknown)
        };
        let undecided: HashSet<_> =
            records.iter().filter(is_undecided).map(|record| record.link.number).collect();
        let handled: Vec<_> = retries
            .iter()
            .filter(|retry| !undecided.contains(&retry.number))
            .map(|retry| retry.removed(key))
            .collect();
        if !handled.is_empty() {
            store.track(handled).await?;
            // They may have finished already.
            self.repository.live.report.notify_one();
        }
        result = result.and(Box::pin(discover::withdraw(self.context, self.repository, &records)).await);
        if analyzes_new {
            result?;
        }
        Ok((records, pushes))
    }

    async fn decide(
        &self,
        record: &mut PullRequest,
        refs: &Refs,
        observed: &Observed<'_>,
        settings: Digest,
    ) -> Result<(), Error> {
        let base = refs.branches.get(&record.base).map(String::as_str);
        let key = Digest::of_json(&(base, settings));
        let analysis = match record.analyzed {
            Some(analyzed) if analyzed == key => None,
            _ => {
                // If git fails, the previous result must not stay green.
                (record.merge, record.analyzed) = (Merge::Unknown, None);
                let analysis = self.analyze(record, base, observed).await?;
                record.analyzed = (analysis.merge != Merge::Unknown).then_some(key);
                Some(analysis)
            }
        };
        record.find_merge_queue(refs);
        record.reconcile(observed, analysis.as_ref(), RunId::generate);
        Ok(())
    }

    /// Identifies the settings that decide which workspaces a pull request affects.
    fn trigger_settings(&self, observed: &Observed<'_>) -> Digest {
        let settings = self.repository.watches.iter().filter(|(_, watch)| !watch.is_proposed()).filter_map(
            |(id, watch)| {
                let root = watch
                    .root
                    .as_ref()
                    .map(|root| (&root.directory, &root.files, root.patterns.as_slice(), &root.variables));
                Some((id, &observed.workspaces.get(id)?.branch, root))
            },
        );
        let settings: Vec<_> = settings.collect();
        let blocks = self.repository.blocks.iter().map(|block| {
            let plans = block.template.vcs.as_ref().map(|vcs| {
                format!(
                    "{:?}",
                    vcs.pull_requests.as_ref().map(|it| (&it.untrusted_authors, &it.untrusted_branches))
                )
            });
            (&block.selector.label, block.selector.patterns.as_slice(), plans)
        });
        if self.repository.blocks.is_empty() {
            Digest::of_json(&settings)
        } else {
            Digest::of_json(&(settings, Vec::from_iter(blocks)))
        }
    }

    async fn planning_workspaces(
        &self,
        refs: &Refs,
        dependencies: &Dependencies,
        pushes: &[Pushed],
    ) -> Result<HashMap<WorkspaceId, PlanningWorkspace<'_>>, store::Error> {
        let with_parents = |id: WorkspaceId| dependencies.parents(id).iter().copied().chain([id]);
        let ids: HashSet<_> = self
            .repository
            .planning_workspaces()
            .flat_map(|(watch, _)| with_parents(watch.workspace))
            .collect();
        let standings = self.context.store().baselines(&Vec::from_iter(ids)).await?;
        let unfinished: HashSet<_> = pushes
            .iter()
            .filter(|push| !(push.followed.ended || push.is_repeat || push.is_triggered))
            .map(|push| push.workspace)
            .collect();
        let now = self.context.now();
        let is_recent = |push: &&Pushed| !push.followed.ended && now.duration_since(push.at) < APPLY_AWAITED;
        let applying: HashSet<_> = pushes.iter().filter(is_recent).map(|push| push.workspace).collect();
        let workspaces = self.repository.planning_workspaces().filter_map(|(watch, config)| {
            let id = watch.workspace;
            let states: Vec<_> = with_parents(id)
                .filter_map(|id| standings.get(&id))
                .map(|one| (one.state, one.baseline.rollout.last_write()))
                .collect();
            let planning = PlanningWorkspace {
                name: &watch.name,
                is_deleted: self.repository.retired.contains_key(&id),
                branch: refs.resolve(&watch.reference)?.name.branch()?.to_owned(),
                config,
                inputs: Digest::of_json(&(
                    states,
                    watch.root.as_ref().map(|root| (&root.directory, &root.files)),
                )),
                has_unapplied_base: unfinished.contains(&id)
                    || standings.get(&id)?.baseline.rollout.has_failed_push(),
                expects_apply: with_parents(id).any(|id| applying.contains(&id)),
            };
            Some((id, planning))
        });
        Ok(workspaces.collect())
    }

    /// Copies the states of a record's runs into it.
    async fn follow_runs(
        &self,
        mut record: PullRequest,
        pushes: &[Pushed],
        ranges: &Ranges,
        last_read: &mut LastRead,
    ) -> Result<PullRequest, store::Error> {
        let covering: HashSet<_> = ranges
            .iter()
            .filter(|(_, commits)| record.is_merged_in(commits))
            .map(|(range, _)| range)
            .collect();
        if !covering.is_empty() {
            record.link_applies(
                pushes.iter().filter(|push| range(push).is_some_and(|range| covering.contains(&range))),
            );
        }
        for entry in record.plans.values_mut().filter(|_| record.closed.is_none()) {
            // The run is read again if the override has lapsed with its person.
            if let Progress::Started(plan) = &mut entry.progress
                && let Some(waiver) = plan.waiver
                && !self.context.has_waiver(plan.run, waiver).await?
            {
                *plan = Followed::queued(plan.run);
            }
        }
        let entries = record.plans.values_mut().chain(record.applies.values_mut());
        let active = entries.filter_map(|entry| match &mut entry.progress {
            Progress::Started(followed) if !followed.ended => Some(followed),
            _ => None,
        });
        let runs = self.update_statuses(active.collect(), last_read).await?;
        let is_open = record.closed.is_none();
        let planned = Vec::from_iter(
            record
                .plans
                .iter()
                .filter(|_| is_open)
                .filter_map(|(id, entry)| Some((*id, entry.progress.run()?))),
        );
        let forecasts = self.context.controls_after_merge(self.repository, &planned, &record.roots).await?;
        for entry in record.plans.values_mut() {
            (entry.forecast, entry.approvals) =
                entry.progress.run().and_then(|run| forecasts.get(&run).cloned()).unwrap_or_default();
        }
        for entry in record.plans.values_mut() {
            let Progress::Started(plan @ Followed { ended: true, .. }) = &mut entry.progress else {
                continue;
            };
            if plan.dataflow.is_none() && (is_open || runs.contains_key(&plan.run)) {
                let run = self.context.store().runs_with(&[plan.run]).await?.remove(&plan.run);
                plan.dataflow = Some(Box::new(match run {
                    Some(run) => dataflow::of(self.context, &run).await?,
                    None => Default::default(),
                }));
            }
            if !is_open || plan.outcome.state != StatusState::Failure {
                continue;
            }
            if plan.failure == Some(Failure::SoftPolicy) {
                if self.context.has_waiver(plan.run, Waiver::Policies).await? {
                    plan.override_policies();
                }
            } else if self.context.has_waiver(plan.run, Waiver::Failure).await? {
                plan.waive();
            }
        }
        Ok(record)
    }

    /// The recent pushes, oldest first, with the states of their runs.
    async fn follow_pushes(
        &self,
        ranges: &mut Ranges,
        last_read: &mut LastRead,
    ) -> Result<Vec<Pushed>, store::Error> {
        let (store, key) = (self.context.store(), &self.repository.key);
        let mut pushes: Vec<Pushed> = store.tracked(key).await?;
        pushes.sort_by(|one, other| {
            (one.at, &one.name, one.is_repeat).cmp(&(other.at, &other.name, other.is_repeat))
        });
        // After a rename, a repeat must still replace the status that the commit has.
        let mut names = HashMap::new();
        for push in &mut pushes {
            let first =
                names.entry((push.workspace, push.tip.sha.clone())).or_insert_with(|| push.name.clone());
            if push.is_repeat {
                push.name.clone_from(first);
            }
        }
        let mut active = HashMap::<_, Vec<_>>::new();
        for push in pushes.iter_mut().filter(|push| !push.followed.ended) {
            active.entry(push.tip.sha.clone()).or_default().push(push);
        }
        let mut writes = Vec::new();
        for mut of_commit in active.into_values() {
            let followed = Vec::from_iter(of_commit.iter_mut().map(|push| &mut push.followed));
            self.update_statuses(followed, last_read).await?;
            writes.extend(of_commit.iter().filter(|push| push.followed.ended).map(|push| push.saved(key)));
        }
        store.track(writes).await?;
        let needed: HashSet<_> = pushes.iter().filter_map(range).collect();
        ranges.retain(|range, _| needed.contains(range));
        for range in needed {
            if !ranges.contains_key(&range)
                && let Ok(commits) = self.repository.live.mirror.commits(&range.0, &range.1).await
            {
                ranges.insert(range, commits);
            }
        }
        Ok(pushes)
    }

    /// Updates the unfinished runs of one push or pull request. Returns those that it has read, which include all that ended.
    async fn update_statuses(
        &self,
        mut group: Vec<&mut Followed>,
        last_read: &mut LastRead,
    ) -> Result<HashMap<RunId, Run>, store::Error> {
        let (store, mut versions) = (self.context.store(), HashMap::new());
        if group.len() > LastRead::UNCHANGED_PER_PASS {
            versions = store.run_versions(&Vec::from_iter(group.iter().map(|one| one.run))).await?;
        }
        let due = last_read.recall(&mut group, &versions);
        let runs = store.runs_with(&due).await?;
        let (readiness, due) = (self.context.readiness_by_run(&runs).await?, HashSet::<_>::from_iter(due));
        let has_errored = |run: &&Run| matches!(run.state, State::PlanErrored(_) | State::ApplyErrored);
        let errored = Vec::from_iter(runs.values().filter(has_errored));
        let checks = self.context.checks(&errored).await?;
        let checks = HashMap::<_, _>::from_iter(errored.iter().map(|run| run.id).zip(checks));
        for followed in group.into_iter().filter(|followed| due.contains(&followed.run)) {
            let run = runs.get(&followed.run);
            followed.update(run, readiness.get(&followed.run));
            if let Some(checks) = checks.get(&followed.run) {
                followed.name_failed_hook(checks);
            }
            if let Some(run) = run.filter(|_| !followed.ended) {
                last_read.remember(followed, run.version);
            }
        }
        Ok(runs)
    }
}

fn range(push: &Pushed) -> Option<(String, String)> {
    Some((push.previous.clone()?, push.tip.sha.clone()))
}
