//! The plans that a pull request needs.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use config::PullRequestConfig;
use lifecycle::Refresh;
use lifecycle::access::DAEMON;
use lifecycle::id::{RunId, WorkspaceId};
use store::Digest;
use vcs_types::{Refs, StatusState};

use crate::dataflow::Dataflow;
use crate::dependencies::Dependencies;
use crate::discovery::Proposals;
use crate::records::{
    Closed, Entry, Failure, Followed, Hold, Merge, PreviousHead, Progress, Provisional, PullRequest, Pushed,
    Retried, Start,
};

/// How many earlier plans of a head can count as reviewed.
const MAX_EARLIER: usize = 3;

/// A workspace that plans pull requests.
#[derive(Debug)]
pub struct PlanningWorkspace<'a> {
    /// The workspace's name.
    pub name: &'a str,
    /// Whether its root was deleted, so that only a pull request that restores it has anything to plan.
    pub is_deleted: bool,
    /// The branch that the workspace tracks.
    pub branch: String,
    /// The workspace's pull request settings.
    pub config: &'a PullRequestConfig,
    /// A digest that changes with each apply or state version in the workspace or its direct dependencies.
    pub inputs: Digest,
    /// Whether the tracked branch has unapplied changes for the workspace.
    pub has_unapplied_base: bool,
    /// Whether a recent push has an unfinished run in the workspace or its direct dependencies.
    pub expects_apply: bool,
}

/// The facts that all pull requests of a repository share.
#[derive(Debug)]
pub struct Observed<'a> {
    /// The workspaces that plan pull requests.
    pub workspaces: HashMap<WorkspaceId, PlanningWorkspace<'a>>,
    /// The workspace dependency graph.
    pub dependencies: &'a Dependencies,
    /// Retries not yet linked to a pull request's record.
    pub retries: &'a [Retried],
}

/// The result of merging a pull request into the current commit of its target branch.
#[derive(Debug, Default)]
pub struct Analysis {
    /// The merge result.
    pub merge: Merge,
    /// Whether the merge changes no file.
    pub is_contained: bool,
    /// The workspaces that the merge changes, each with a reason.
    pub affected: BTreeMap<WorkspaceId, String>,
    /// The workspaces whose code differs between this merge and the one that was planned.
    pub changed: HashSet<WorkspaceId>,
    /// The workspaces for which the previous head's plan is also that of this merge's code.
    pub unchanged: HashSet<WorkspaceId>,
    /// The workspaces that the merge changes and that plan no pull requests, with their names.
    pub unplanned: BTreeMap<WorkspaceId, String>,
    /// The roots that the merge adds, moves and deletes.
    pub roots: Proposals,
}

/// What a user asks for, besides a plan.
#[derive(Debug, Clone, Copy, Default)]
pub struct PlanRequest {
    /// Approves an untrusted head.
    pub approves: bool,
    /// Refreshes every resource, even if the workspace's pull request plans do not.
    pub refreshes: bool,
}

impl PullRequest {
    /// Queues, holds and invalidates the plans of an open pull request. `analysis` is `None` if the previous analysis
    /// is still valid.
    pub fn reconcile(
        &mut self,
        observed: &Observed<'_>,
        analysis: Option<&Analysis>,
        mut new_id: impl FnMut() -> RunId,
    ) {
        let mut plans = std::mem::take(&mut self.plans);
        if let Some(analysis) = analysis {
            (self.merge, self.roots) = (analysis.merge.clone(), analysis.roots.clone());
            self.is_contained = analysis.is_contained;
            let start = |name: &String| Start { workspace: name.clone(), is_triggered: false };
            self.starts = analysis.unplanned.iter().map(|(id, name)| (*id, start(name))).collect();
            let mut kept = self.keep_plans(observed, analysis);
            for (id, reason) in &analysis.affected {
                let entry = plans.entry(*id).or_insert_with(|| {
                    kept.remove(id).unwrap_or_else(|| Entry::new("", Progress::Held(Hold::Unaffected)))
                });
                if !entry.is_requested {
                    entry.reason.clone_from(reason);
                }
            }
        }
        for (id, entry) in &mut plans {
            let is_affected = entry.is_requested
                || analysis.map_or(entry.is_affected(), |analysis| analysis.affected.contains_key(id));
            let has_root = |planning: &PlanningWorkspace<'_>| {
                planning.branch == self.base && (!planning.is_deleted || self.roots.has_root(planning.name))
            };
            let Some(planning) = observed.workspaces.get(id).filter(|one| is_affected && has_root(one))
            else {
                self.outdated.extend(entry.replace(Progress::Held(Hold::Unaffected)));
                continue;
            };
            planning.name.clone_into(&mut entry.workspace);
            entry.has_unapplied_base = planning.has_unapplied_base;
            for retry in observed
                .retries
                .iter()
                .filter(|retry| (retry.number, retry.workspace) == (self.link.number, *id))
            {
                entry.adopt_retry(retry);
            }
            let has_current_code = match entry.progress {
                // Other holds are derived again below. Repeating a refused request is futile until the merge changes.
                Progress::Held(hold) => hold == Hold::Refused && analysis.is_none(),
                // The run may have been queued with either merge result.
                Progress::Requested { .. } => entry.commit.is_none() || analysis.is_none(),
                Progress::Started(_) => analysis.is_none_or(|analysis| !analysis.changed.contains(id)),
            };
            // Records of earlier releases have no inputs. Adopting them avoids planning everything again after an upgrade.
            let is_current = has_current_code
                && !entry.has_old_settings
                && *entry.inputs.get_or_insert(planning.inputs) == planning.inputs;
            self.reconcile_entry(entry, planning, is_current, &mut new_id);
        }
        self.plans = plans;
        self.mark_provisional(observed.dependencies);
    }

    /// Takes the plans of the previous head that are still current, once the merge result is known.
    fn keep_plans(&mut self, observed: &Observed<'_>, analysis: &Analysis) -> BTreeMap<WorkspaceId, Entry> {
        let previous = self.previous.take_if(|_| analysis.merge != Merge::Unknown);
        let mut plans = previous.map(|previous| previous.plans).unwrap_or_default();
        plans.retain(|id, entry| {
            analysis.unchanged.contains(id)
                && observed.workspaces.get(id).is_some_and(|planning| {
                    entry.inputs == Some(planning.inputs)
                        && self.provenance().hold(planning.config, false).is_none()
                })
        });
        plans
    }

    fn reconcile_entry(
        &mut self,
        entry: &mut Entry,
        planning: &PlanningWorkspace<'_>,
        is_current: bool,
        new_id: impl FnOnce() -> RunId,
    ) {
        let untrusted = self.provenance().hold(planning.config, entry.is_approved);
        let was_held = entry.progress == Progress::Held(Hold::AwaitsApply);
        let progress = match (&self.merge, untrusted) {
            (Merge::Conflict, _) => Progress::Held(Hold::Conflict),
            // Lost trust stops a running plan and prevents new ones. A finished plan of the same code executes nothing more.
            (_, Some(hold)) if !is_current || entry.progress.active_run().is_some() => Progress::Held(hold),
            // Without a merge result there is nothing to plan, and no evidence that the last plan is outdated.
            (Merge::Unknown | Merge::Skipped, _) => return,
            _ if is_current => return,
            _ if self.dormant => Progress::Held(Hold::Dormant),
            _ if self.draft && !planning.config.drafts && !entry.is_requested => Progress::Held(Hold::Draft),
            _ if planning.expects_apply && (was_held || entry.ended().is_some()) => {
                Progress::Held(Hold::AwaitsApply)
            }
            (Merge::Clean { commit, .. }, _) => {
                (entry.commit, entry.inputs) = (Some(commit.clone()), Some(planning.inputs));
                Progress::Requested {
                    run: new_id(),
                    by: DAEMON.to_owned(),
                    is_replan: was_held || entry.progress.run().is_some(),
                }
            }
        };
        // `cancel_outdated = false` keeps a plan for every head, not for every move of the base.
        self.outdated.extend(entry.replace(progress));
    }

    /// Notes which plans read outputs that another plan changes.
    pub fn mark_provisional(&mut self, dependencies: &Dependencies) {
        let mut ids: Vec<_> = self.plans.keys().copied().collect();
        ids.sort_by_key(|id| dependencies.depth(*id));
        for id in ids {
            // An earlier release has marked the plans of a closed pull request, without their data flow.
            let is_legacy = |entry: &Entry| entry.ended().is_some_and(|plan| plan.dataflow.is_none());
            if self.closed.is_none() || !self.plans.get(&id).is_some_and(is_legacy) {
                let mark = self.provisional(id, &dependencies.ancestors(id));
                self.plans.entry(id).and_modify(|entry| entry.provisional = mark);
            }
        }
    }

    fn provisional(&self, id: WorkspaceId, ancestors: &[WorkspaceId]) -> Option<Provisional> {
        let plan = self.plans.get(&id)?.ended()?;
        let flow = plan.dataflow.as_deref()?;
        let is_read =
            |other| flow.inputs.contains(other) || flow.has_unknown_input && ancestors.contains(other);
        let read: Vec<_> =
            self.plans.iter().filter(|(other, _)| is_read(other)).map(|(_, entry)| entry).collect();
        // The outputs of an upstream plan that itself needs the merge are unknown.
        let any_changes = |changes: &dyn Fn(&Dataflow) -> bool| {
            read.iter().any(|entry| {
                entry.is_excused()
                    || entry.ended().and_then(|plan| plan.dataflow.as_deref()).is_some_and(changes)
            })
        };
        if plan.failure != Some(Failure::Evaluation) {
            return any_changes(&|upstream| !upstream.changed_outputs.is_empty())
                .then_some(Provisional::UpstreamChanges);
        }
        let involves_upstream = !flow.needs.is_empty();
        if involves_upstream
            && flow.needs.iter().all(|need| any_changes(&|upstream| need.is_met_by(upstream)))
        {
            Some(Provisional::UpstreamChanges)
        } else if involves_upstream && read.iter().any(|entry| entry.outcome().state == StatusState::Pending)
        {
            Some(Provisional::UpstreamPending)
        } else {
            let mut upstream = ancestors.iter().filter_map(|other| self.plans.get(other)?.ended());
            upstream.any(|plan| plan.has_changes).then_some(Provisional::Unrelated)
        }
    }

    /// The workspaces that the merge triggers, and that have no plan or push run of their own.
    pub fn triggered(&self, triggers: &Dependencies, readers: &Dependencies) -> BTreeSet<WorkspaceId> {
        let may_apply = |entry: &Entry| entry.has_changes() || entry.is_excused();
        let pushed = || self.starts.iter().filter(|(_, start)| !start.is_triggered).map(|(id, _)| *id);
        let applying =
            self.plans.iter().filter(|(_, entry)| may_apply(entry)).map(|(id, _)| *id).chain(pushed());
        let mut triggered: BTreeSet<_> = applying.flat_map(|id| triggers.descendants(id)).collect();
        let changes_outputs = |entry: &Entry| {
            entry
                .ended()
                .and_then(|plan| plan.dataflow.as_deref())
                .is_some_and(|flow| !flow.changed_outputs.is_empty())
        };
        triggered.extend(
            self.plans
                .iter()
                .filter(|(_, entry)| changes_outputs(entry))
                .flat_map(|(id, _)| readers.descendants(*id)),
        );
        triggered.retain(|id| {
            !self.plans.get(id).is_some_and(Entry::is_affected) && pushed().all(|other| other != *id)
        });
        triggered
    }

    /// Saves `starts` for [`Self::close`], if every plan has ended.
    pub fn remember_starts(&mut self) {
        let mut affected = self.plans.values().filter(|entry| entry.is_affected()).peekable();
        if affected.peek().is_some() && affected.all(|entry| entry.ended().is_some()) {
            self.planned_starts.clone_from(&self.starts);
        }
    }

    /// Finds the pull request's branches in GitHub's merge queue.
    pub fn find_merge_queue(&mut self, refs: &Refs) {
        let prefix = format!("gh-readonly-queue/{}/pr-{}-", self.base, self.link.number);
        let queued = refs.branches.iter().filter(|(name, _)| name.starts_with(&prefix));
        self.merge_queue = queued.map(|(name, commit)| (name.clone(), commit.clone())).collect();
    }

    /// Records a user's request for a plan of this head.
    pub fn request(&mut self, workspace: WorkspaceId, run: RunId, user: &str, request: PlanRequest) {
        let PlanRequest { approves, refreshes } = request;
        let entry =
            self.plans.entry(workspace).or_insert_with(|| Entry::new("", Progress::Held(Hold::Unaffected)));
        self.outdated.extend(entry.replace(Progress::Requested {
            run,
            by: user.to_owned(),
            is_replan: false,
        }));
        entry.reason =
            format!("{user} {}", if approves { "approved this commit" } else { "asked for a plan" });
        (entry.commit, entry.inputs, entry.is_requested) = (None, None, true);
        entry.is_approved |= approves;
        entry.needs_refresh |= refreshes;
        self.dormant = false;
    }

    /// The refresh of a workspace's plans. A user's request for a full one, at any head, lasts, so that no later plan hides the drift.
    pub fn refresh(&self, workspace: WorkspaceId, configured: Refresh) -> Refresh {
        let is_requested = self.refreshed.contains(&workspace)
            || self.plans.get(&workspace).is_some_and(|entry| entry.needs_refresh);
        if is_requested { Refresh::Full } else { configured }
    }

    /// Replaces an earlier record. Plans of the same head and target are kept; an approval never outlasts its commit.
    pub fn supersede(mut self, old: Option<Self>, cancels: impl Fn(WorkspaceId) -> bool) -> Self {
        let Some(old) = old else { return self };
        if old.head != self.head && old.base == self.base {
            self.previous = old.finished_plans();
        }
        // The proposed workspaces stay until the new head has been analyzed.
        (self.outdated, self.roots.workspaces) = (old.outdated, old.roots.workspaces);
        self.refreshed = old.refreshed;
        for (id, mut entry) in old.plans {
            self.refreshed.extend(entry.needs_refresh.then_some(id));
            if (&old.head, &old.base) != (&self.head, &self.base) {
                self.outdated.extend(entry.progress.active_run().filter(|_| cancels(id)));
                entry = Entry::new(&entry.workspace, Progress::Held(Hold::Unaffected));
            } else if entry.progress.outcome().state == StatusState::Canceled
                || (old.closed.is_some() && entry.progress.active_run().is_some())
            {
                entry.progress = Progress::Held(Hold::Closed);
            }
            // The head still shows the workspace's status.
            if old.head == self.head {
                self.plans.insert(id, entry);
            }
        }
        self
    }

    /// The successful plans, without the requests and approvals of their head.
    fn finished_plans(&self) -> Option<PreviousHead> {
        let plans = self.plans.iter().filter_map(|(id, entry)| {
            let plan = entry.ended().filter(|plan| plan.outcome.state == StatusState::Success)?;
            let kept = Entry {
                commit: entry.commit.clone(),
                inputs: entry.inputs,
                kept_from: Some(entry.kept_from.as_ref().unwrap_or(&self.head).clone()),
                stamp: entry.stamp,
                has_old_settings: entry.has_old_settings,
                forecast: entry.forecast,
                approvals: entry.approvals.clone(),
                ..Entry::new(&entry.workspace, Progress::Started(plan.clone()))
            };
            Some((*id, kept))
        });
        let previous =
            PreviousHead { head: self.head.clone(), plans: plans.collect(), roots: self.roots.clone() };
        Some(previous).filter(|previous| !previous.plans.is_empty())
    }

    /// Links a merged pull request to the runs that cover its merge, which are given oldest first.
    pub fn link_applies<'a>(&mut self, covering: impl Iterator<Item = &'a Pushed>) {
        let is_unplanned = self.closed.as_ref().is_some_and(|closed| !closed.head_was_planned);
        let mut chosen: BTreeMap<WorkspaceId, &Pushed> = BTreeMap::new();
        let is_own = |push: &&Pushed| {
            is_unplanned
                || push.is_triggered
                || self.plans.contains_key(&push.workspace)
                || self.starts.contains_key(&push.workspace)
        };
        for push in covering.filter(is_own) {
            if chosen.get(&push.workspace).is_none_or(|earlier| push.replaces(&earlier.followed)) {
                chosen.insert(push.workspace, push);
            }
        }
        let merged_as = self.closed.as_ref().and_then(|closed| closed.merged_as.as_ref());
        for (id, push) in chosen {
            let same_run = self.applies.get(&id).filter(|old| old.progress.run() == Some(push.followed.run));
            let entry = Entry {
                commit: (merged_as != Some(&push.tip.sha)).then(|| push.tip.sha.clone()),
                is_undone: same_run.is_some_and(|old| old.is_undone),
                ..Entry::new(&push.name, Progress::Started(push.followed.clone()))
            };
            self.applies.insert(id, entry);
        }
    }

    /// Closes the pull request and ends its plans. A merge can appear in Git before the forge reports it, which
    /// invalidates the plans, so the last complete ones are restored, with the runs that they announced.
    pub fn close(mut self, closed: Closed) -> Self {
        let planned_starts = std::mem::take(&mut self.planned_starts);
        if closed.merged_as.is_some() {
            self.starts.extend(planned_starts);
        }
        // The last analysis was of the branch after the merge, and says nothing about what that has changed.
        let is_misjudged = closed.merged_as.is_some() && self.is_contained;
        for entry in self.plans.values_mut() {
            self.outdated.extend(entry.progress.active_run());
            // Nothing updates it from now on.
            entry.has_unapplied_base = false;
            match entry.progress {
                Progress::Started(Followed { ended: true, .. }) => {}
                _ if closed.merged_as.is_some() && !entry.earlier.is_empty() => {
                    entry.progress = Progress::Started(entry.earlier.remove(0));
                }
                Progress::Held(_) if entry.is_affected() || is_misjudged && entry.commit.is_some() => {
                    entry.progress = Progress::Held(Hold::Closed)
                }
                _ => {}
            }
        }
        let has_result = self.plans.values().any(Entry::is_affected);
        let merge = match closed.merged_as {
            Some(_) if is_misjudged && !has_result => Merge::Unknown,
            Some(_) if !self.plans.is_empty() => Merge::Skipped,
            _ => self.merge,
        };
        Self { closed: Some(closed), merge, previous: None, ..self }
    }
}

impl Entry {
    /// The current plan, once it has ended.
    pub(crate) fn ended(&self) -> Option<&Followed> {
        self.followed().filter(|plan| plan.ended)
    }

    /// Whether the current plan has ended with changes.
    pub(crate) fn has_changes(&self) -> bool {
        self.ended().is_some_and(|plan| plan.has_changes)
    }

    /// Whether the plan failed only because it needs the merge.
    fn is_excused(&self) -> bool {
        self.provisional == Some(Provisional::UpstreamChanges)
            && self.ended().is_some_and(|plan| plan.failure == Some(Failure::Evaluation))
    }

    /// Returns the run that is no longer needed.
    fn replace(&mut self, progress: Progress) -> Option<RunId> {
        (self.kept_from, self.stamp, self.has_old_settings) = (None, None, false);
        match std::mem::replace(&mut self.progress, progress) {
            Progress::Started(plan)
                if matches!(plan.outcome.state, StatusState::Success | StatusState::Failure) =>
            {
                self.earlier.insert(0, plan);
                self.earlier.truncate(MAX_EARLIER);
                None
            }
            other => other.active_run(),
        }
    }

    /// Makes a retry the current plan, unless it plans an outdated merge result.
    fn adopt_retry(&mut self, retry: &Retried) {
        let has_ended =
            matches!(&self.progress, Progress::Started(plan) if plan.ended && plan.run != retry.run);
        if has_ended && self.commit.as_ref() == Some(&retry.commit) {
            let kept_from = self.kept_from.take();
            self.replace(Progress::Started(Followed::planning(retry.run)));
            self.kept_from = kept_from;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use vcs_types::Outcome;

    use super::*;

    #[test]
    fn merge_restores_a_failed_plan_that_was_about_to_be_repeated() {
        let outcome = Outcome::new(StatusState::Failure, "The plan failed");
        let failed =
            Progress::Started(Followed { outcome, ended: true, ..Followed::queued(RunId::generate()) });
        let mut entry = Entry::new("w", failed.clone());
        entry.replace(Progress::Held(Hold::AwaitsApply));
        let id = WorkspaceId::generate();
        let record = json!({
            "link": { "number": 1, "title": "", "author": "", "url": "" }, "head": "c", "head_branch": "topic",
            "base": "main", "draft": false, "trusted": true, "dormant": false, "closed": null,
            "plans": BTreeMap::from([(id, entry)]), "applies": {}, "outdated": [],
        });
        let merge = json!({ "at": "2020-01-01T00:00:00Z", "merged_as": "d", "head_was_planned": true });

        let record: PullRequest = serde_json::from_value(record).unwrap();
        let closed = record.close(serde_json::from_value(merge).unwrap());

        assert_eq!(closed.plans[&id].progress, failed);
    }
}
