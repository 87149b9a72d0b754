//! Which plans a pull request has shown, and since when.

use std::collections::BTreeMap;

use forge_client::{Review, Verdict};
use jiff::Timestamp;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::reviews::Flaw;
use serde::{Deserialize, Serialize};
use store::Tracked;

use crate::records::{Closed, PullRequest};

/// How many plans of one head and workspace a review can be of.
const MAX_PLANS: usize = 20;

/// The plans that were posted for a pull request's head.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sightings {
    /// The pull request's number.
    pub number: u64,
    head: String,
    base: String,
    /// Oldest first, each with a time at which the forge had it.
    plans: BTreeMap<WorkspaceId, Vec<(RunId, Timestamp)>>,
    /// The stamp of the workspace's settings when each of these plans was posted. `None` if they had changed since the plan.
    #[serde(default)]
    pub inputs: BTreeMap<RunId, Option<String>>,
}

impl Tracked for Sightings {
    const KIND: &'static str = "sightings";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.number.to_string()
    }
}

impl Sightings {
    /// Adds the finished plans that the forge shows now. A new head starts afresh, even with a plan that it keeps.
    pub fn of(
        record: &PullRequest,
        known: Option<&Self>,
        is_posted: impl Fn(WorkspaceId, RunId) -> bool,
        now: Timestamp,
    ) -> Self {
        let known = known.filter(|known| known.is_of(&record.head, &record.base));
        let mut plans = known.map(|known| known.plans.clone()).unwrap_or_default();
        let ended = record.plans.iter().filter_map(|(id, entry)| Some((*id, entry.ended()?.run)));
        for (id, run) in ended.filter(|(id, run)| is_posted(*id, *run)) {
            let shown = plans.entry(id).or_default();
            if shown.last().is_none_or(|(last, _)| *last != run) {
                shown.push((run, now));
                shown.drain(..shown.len().saturating_sub(MAX_PLANS));
            }
        }
        let mut inputs = known.map(|known| known.inputs.clone()).unwrap_or_default();
        inputs.retain(|id, _| plans.values().flatten().any(|(run, _)| run == id));
        Self {
            number: record.link.number,
            head: record.head.clone(),
            base: record.base.clone(),
            plans,
            inputs,
        }
    }

    /// The plans that have no entry in `inputs` yet.
    pub fn without_inputs(&self) -> Vec<(WorkspaceId, RunId)> {
        let all = self.plans.iter().flat_map(|(id, shown)| shown.iter().map(|(run, _)| (*id, *run)));
        all.filter(|(_, run)| !self.inputs.contains_key(run)).collect()
    }

    fn is_of(&self, head: &str, base: &str) -> bool {
        self.head == head && self.base == base
    }

    /// The plan that a review of the merged pull request approves in a workspace, and the review's time.
    ///
    /// # Errors
    /// Why it approves none.
    pub fn approved_by(
        &self,
        review: &Review,
        record: &PullRequest,
        workspace: WorkspaceId,
    ) -> Result<(RunId, Timestamp), Flaw> {
        let at = match review.verdict {
            Verdict::Approved => review.at.ok_or(Flaw::Undated)?,
            Verdict::ChangesRequested => return Err(Flaw::ChangesRequested),
            Verdict::Dismissed => return Err(Flaw::Dismissed),
        };
        let is_of_recorded_head = review.commit.as_ref() == Some(&record.head);
        match record.closed {
            // The recorded head is not the merged one.
            Some(Closed { head_was_planned: false, .. }) if !is_of_recorded_head => {
                return Err(Flaw::BeforePlan);
            }
            Some(Closed { head_was_planned: true, merged_at, .. }) if is_of_recorded_head => {
                if at > merged_at.ok_or(Flaw::Undated)? {
                    return Err(Flaw::AfterMerge);
                }
            }
            _ => return Err(Flaw::OlderHead),
        }
        let shown = self.plans.get(&workspace).filter(|_| self.is_of(&record.head, &record.base));
        let last = shown.and_then(|shown| shown.iter().rfind(|(_, since)| *since < at));
        last.map(|(run, _)| (*run, at)).ok_or(Flaw::BeforePlan)
    }
}
